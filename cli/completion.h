// Finds what a half-typed command line can go on with. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace client::ctl {

struct Completion {
  std::string word;  // "get" or "--prefix"
  std::string what;  // its description
};

struct Completions {
  /// kNodes: the members of a playground, also by their roles.
  enum class Values : std::uint8_t { kNone, kKeys, kMembers, kNodes, kScenarios };
  std::vector<Completion> words;          // commands or flags
  Values values = Values::kNone;          // what else fits; see completion_values.h
  std::vector<std::string> global_flags;  // that say which cluster has those
};

/// What the last of `words` can become. `words` are those that follow the name of the program.
Completions complete(const CLI::App& top, const std::vector<std::string>& words);

}  // namespace client::ctl
