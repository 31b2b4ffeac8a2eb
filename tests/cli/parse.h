// Parses a command line in tests, as main() does.
#pragma once

#include <vector>

#include "cli/command_line.h"

namespace client::ctl {

inline Parsed parse(std::vector<const char*> words, const std::vector<AddVerb*>& more = {}) {
  words.insert(words.begin(), "holdfast");
  return parse(static_cast<int>(words.size()), words.data(), more);
}

}  // namespace client::ctl
