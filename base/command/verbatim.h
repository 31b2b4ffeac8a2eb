// CLI11 gives some words a meaning of its own. `++` ends a command, newer versions read `[[11]]` as
// `[1]`, and `--flag=` takes the next flag for its value. Keys and values must arrive as typed.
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

inline void refuse_taken_flag(const CLI::App& app, const std::string& flag,
                              const std::string& next) {
  const CLI::Option* option = app.get_option_no_throw(flag);
  if (option != nullptr && std::ranges::count(option->results(), next) > 0) {
    throw CLI::ParseError(flag + "= has no value; for an empty one, write " + flag + " ''",
                          CLI::ExitCodes::ArgumentMismatch);
  }
  for (const CLI::App* each : app.get_subcommands()) refuse_taken_flag(*each, flag, next);
}

/// As app.parse(). `words` lacks the name of the program.
inline void parse(CLI::App& app, std::span<const char* const> words) {
  std::vector<std::string> reversed(words.rbegin(), words.rend());
  if (std::ranges::any_of(reversed, is_special)) unshield_values(app);
  for (std::string& word : reversed)
    if (is_special(word)) word += kShield;
  app.parse(reversed);
  for (std::size_t i = 0; i + 1 < words.size(); ++i) {
    const std::string word = words[i], next = words[i + 1];
    const bool is_flag = next.size() > 1 && next[0] == '-' && (next[1] < '0' || next[1] > '9');
    if (word.starts_with("--") && word.ends_with('=') && is_flag)
      refuse_taken_flag(app, word.substr(0, word.size() - 1), next);
  }
}

}  // namespace base::verbatim
