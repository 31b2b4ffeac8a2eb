// Finds what a half-typed command line can go on with. Any thread.
#pragma once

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

/// The commands or flags that the last of `words` can become. `words` are those that follow the
/// name of the program. Empty if only the user can know how the last word goes on.
std::vector<Completion> complete(const CLI::App& top, const std::vector<std::string>& words);

}  // namespace client::ctl
