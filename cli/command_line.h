// Parses the command line of `holdfast`. A flag comes before its environment variable, and that
// before the default. What cannot be understood is an error with exit code 2.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/command/verb.h"

namespace client::ctl {

/// Either a command to run, or a text to print and an exit code (help, version, usage errors).
struct Parsed {
  std::shared_ptr<Verb> verb;  // null: print the text
  Global global;
  std::string text;
  int exit_code = kExitOk;
  std::string hint = {};  // the end of the text of a usage error
};

/// `more` adds the commands that are not in the list of verbs.cc.
Parsed parse(int argc, const char* const* argv, const std::vector<AddVerb*>& more = {});

}  // namespace client::ctl
