// CLI11 gives some words a meaning of its own. `++` ends a command, and newer versions read
// `[[11]]` as `[1]`. Keys and values must arrive as typed.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace base::verbatim {

/// At its end, this hides a word from CLI11. Nobody can type it. App::remaining() still has it.
constexpr char kShield = '\0';

inline std::string unshielded(std::string text) {
  std::erase(text, kShield);
  return text;
}

inline void unshield_values(CLI::App& app) {
  for (CLI::Option* option : app.get_options()) option->transform(unshielded);
  for (CLI::App* each : app.get_subcommands([](CLI::App*) { return true; })) unshield_values(*each);
}

/// Only `--endpoints [A,B]` and the like stay lists.
inline bool is_special(std::string_view word) {
  return word == "++" || word == "[]" || (word.ends_with("]]") && word.find("[[") != word.npos);
}

/// As app.parse(). `words` lacks the name of the program.
inline void parse(CLI::App& app, std::span<const char* const> words) {
  std::vector<std::string> reversed(words.rbegin(), words.rend());
  if (std::ranges::any_of(reversed, is_special)) unshield_values(app);
  for (std::string& word : reversed)
    if (is_special(word)) word += kShield;
  app.parse(reversed);
}

}  // namespace base::verbatim
