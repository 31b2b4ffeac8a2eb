// Words that CLI11 accepts, and reads in a way that nobody means. All programs refuse them.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "base/command/help.h"
#include "base/text.h"

namespace base::slips {

/// The flag of `command`, or of a command above it, that `word` names. Null: there is none.
inline const CLI::Option* flag_of(const CLI::App& command, std::string_view word) {
  if (!word.starts_with('-')) return nullptr;
  const std::string name(word.substr(0, word.find('=')));
  for (const CLI::App* app = &command; app != nullptr; app = app->get_parent())
    if (const CLI::Option* found = app->get_option_no_throw(name)) return found;
  return nullptr;
}

/// CLI11 takes any number for a truth value, and gives a flag whose value is missing the next word,
/// whatever that is. Returns what is wrong. Empty: nothing.
inline std::string in_flags(const CLI::App& command, std::span<const char* const> words) {
  for (std::size_t i = 1; i < words.size() && std::string_view(words[i]) != "--"; ++i) {
    const std::string word = words[i];
    const CLI::Option* flag = flag_of(command, word);
    if (flag == nullptr) continue;
    const std::size_t equals = word.find('=');
    const std::string name = word.substr(0, equals);
    if (equals == std::string::npos) {
      // If a flag may stand alone, CLI11 does not tell that from an empty value.
      const bool may_stand_alone =
          flag->get_items_expected_min() == 0 && flag->get_items_expected_max() > 0;
      if (may_stand_alone && i + 1 < words.size() && *words[i + 1] == '\0')
        return name + " is empty: " + help::text_of(*flag);
      if (flag->get_items_expected_min() == 0 || ++i == words.size()) continue;
      const bool takes_flags = name == "--value" || name == "--server-flag";
      if (!takes_flags && std::string_view(words[i]).starts_with("--") &&
          flag_of(command, words[i]) != nullptr)
        return name + " needs a value before " + words[i] + ": " + help::text_of(*flag);
      continue;
    }
    const std::string value = word.substr(equals + 1), plain = lower_case(value);
    if (flag->get_items_expected_max() > 0) {
      if (value.empty()) return word + " has no value; write one right after the =";
    } else if (flag->get_disable_flag_override()) {
      if (plain != "true") return name + " takes no value";
    } else if (plain != "true" && plain != "false") {
      return name + ": \"" + value + "\" is not true or false; if it is an argument, write " +
             name + " " + shell_word(value);
    }
  }
  return "";
}

/// An empty value mostly comes from a variable that is not set. To take it for a flag that was left
/// out would change other keys or files than were meant. Returns what is wrong. Empty: nothing.
inline std::string in_empty_values(const CLI::App& command) {
  for (const CLI::Option* option : command.get_options()) {
    const std::string name = option->get_name();
    const bool may_be_empty = option->get_items_expected_min() == 0 || name == "--value" ||
                              name == "--beside" || name == "--server-flag" ||
                              name == "--prefix-base64" || name.starts_with("--etcd-");
    if (option->get_positional() || may_be_empty || std::ranges::count(option->results(), "") == 0)
      continue;
    return name + " is empty: " + help::text_of(*option);
  }
  return "";
}

/// A shell leaves the tilde in `--data=~/store` as it is, and the program would make a folder of
/// that name. Returns what is wrong with `path`. Empty: nothing.
inline std::string in_path(const std::string& path) {
  if (!path.starts_with('~')) return "";
  const bool is_home = path == "~" || path.starts_with("~/");
  const std::string rest = path.size() > 1 ? shell_word(path.substr(1)) : "";
  return "no shell has expanded the ~ of " + path + "; write " +
         (is_home ? "\"$HOME\"" + rest : "the whole path") + ", or " + shell_word("./" + path) +
         " for what has that name in this folder";
}

/// The same for all paths of a command line that was parsed.
inline std::string in_paths(const CLI::App& command) {
  for (const CLI::App* app = &command; app != nullptr; app = app->get_parent()) {
    for (const CLI::Option* option : app->get_options()) {
      const std::string kind = help::value_name(*option);
      if (kind != "FILE" && kind != "DIR" && kind != "OUT") continue;
      for (const std::string& path : option->results())
        if (const std::string why = in_path(path); !why.empty())
          return option->get_name() + ": " + why;
    }
  }
  return "";
}

}  // namespace base::slips
