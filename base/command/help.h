// The --help of all programs: commands before flags, and a name for each value in the place of its
// type. Its form is the same with each version of CLI11. scripts/reference and
// tests/released/surface read its titles and its first column.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

namespace base {
namespace help {

/// What stands for the value of a flag. Flags that end alike take the same kind of value. All
/// others get their last word, as in `--prefix PREFIX`.
inline std::string value_name(const CLI::Option& flag) {
  static const std::vector<std::pair<std::string, std::vector<std::string>>> endings = {
      {"FORMAT", {"-write-out"}},
      {"DURATION",
       {"-timeout", "-ttl", "-wait", "-staleness", "-age", "-pause", "-for", "-delay", "-by", "-ms",
        "-patience"}},
      {"SIZE", {"-bytes", "-bytes-max"}},
      {"FILE",
       {"-cacert", "-cert", "-key", "-snapshot", "-mark", "-chrome", "-html", "-server",
        "-scenario", "-resume", "-beside"}},
      {"DIR", {"-certs", "-data", "-out"}},
      {"ADDRESS", {"-listen", "-client", "-peer", "-http", "-etcd"}},
      {"COMMAND", {"-check", "-device", "-fault", "-heal"}},
      {"LIST", {"-cluster", "-off", "-only"}},
      {"BOOL", {"-auth", "-reactions", "-when-full"}},
      {"TARGET", {"-to"}},
      {"N", {"-scale", "-version"}}};
  const std::string type = flag.get_type_name(), name = flag.get_name();
  if (type.starts_with("UINT") || type.starts_with("INT") || type.starts_with("FLOAT")) return "N";
  if (type == "COMMAND") return type;
  for (const auto& [value, all] : endings) {
    if (std::ranges::any_of(all, [&](const std::string& each) { return name.ends_with(each); }))
      return value;
  }
  std::string word = name.substr(name.rfind('-') + 1);
  for (char& each : word) each = static_cast<char>(std::toupper(each));
  return word;
}

/// CLI11 tells the limits of an option only in the name of its type, between brackets.
inline std::string in_type_name(const CLI::Option& option, char open, char close) {
  const std::string type = option.get_type_name();
  const std::size_t at = type.find(open);
  return at == std::string::npos ? "" : type.substr(at + 1, type.find(close, at) - at - 1);
}

inline std::string range_of(const CLI::Option& option) {
  return CLI::detail::find_and_replace(in_type_name(option, '[', ']'), " - ", " to ");
}

inline std::vector<std::string> choices_of(const CLI::Option& option) {
  return CLI::detail::split(in_type_name(option, '{', '}'), ',');
}

/// The description of an option, with its range or its choices, and its variable.
inline std::string text_of(const CLI::Option& option) {
  std::string text = option.get_description();
  std::vector<std::string> notes;
  if (const std::string range = range_of(option); !range.empty()) notes.push_back(range);
  const std::vector<std::string> choices = choices_of(option);
  const auto is_missing = [&](const std::string& each) { return text.find(each) == text.npos; };
  if (std::ranges::any_of(choices, is_missing)) notes.push_back(CLI::detail::join(choices, ", "));
  if (option.get_expected_max() > 1) notes.emplace_back("repeatable");
  if (!option.get_envname().empty()) notes.push_back("$" + option.get_envname());
  if (!notes.empty()) text += " [" + CLI::detail::join(notes, "; ") + "]";
  return text;
}

inline std::string entry(const std::string& head, const std::string& text) {
  constexpr std::size_t kColumn = 28, kWidth = 100;
  std::string lines, line = "  " + head;
  if (line.size() + 2 > kColumn) lines = std::exchange(line, "") + "\n";
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (line.size() > kColumn && line.size() + word.size() >= kWidth)
      lines += std::exchange(line, "") + "\n";
    line.resize(std::max(kColumn, line.size() + 1), ' ');
    line += word;
  }
  return line.empty() ? lines : lines + line + "\n";
}

inline std::string entry(const CLI::Option& option) {
  std::string head = option.nonpositional() ? option.get_name(false, true) : option.get_name(true);
  if (option.nonpositional() && option.get_items_expected_max() > 0)
    head += " " + value_name(option);
  if (option.get_required()) head += " REQUIRED";
  for (const CLI::Option* other : option.get_needs()) head += " Needs: " + other->get_name();
  for (const CLI::Option* other : option.get_excludes()) head += " Excludes: " + other->get_name();
  return entry(head, text_of(option));
}

/// By their groups, each where its first command was added.
inline std::string commands_of(const CLI::App& app) {
  const auto all =
      app.get_subcommands([](const CLI::App* each) { return !each->get_group().empty(); });
  std::vector<std::string> groups;
  std::string text;
  for (const CLI::App* first : all) {
    const std::string& group = first->get_group();
    if (std::ranges::count(groups, group) > 0) continue;
    groups.push_back(group);
    // A command inherits the group of its parent.
    if (group != app.get_group()) text += (text.empty() ? " " : " \n ") + group + "\n";
    for (const CLI::App* each : all)
      if (each->get_group() == group) text += entry(each->get_name(), each->get_description());
  }
  return text;
}

/// Whether the words after `--` are a program. Such a command shows that in its footer.
inline bool runs_a_program(const CLI::App& app) {
  const std::string footer = app.get_footer();
  return footer.find("-- CMD") != footer.npos || footer.find("-- COMMAND") != footer.npos;
}

inline std::string usage_line(const CLI::App& app, const std::string& name) {
  std::string usage = "Usage: " + name + " [OPTIONS]";
  for (const CLI::Option* option : app.get_options()) {
    if (option->get_group().empty()) continue;
    if (option->nonpositional()) {
      if (option->get_required()) usage += " " + option->get_name() + " " + value_name(*option);
      continue;
    }
    const std::string word = option->get_name(true) + (option->get_expected_max() > 1 ? "..." : "");
    usage += option->get_required() ? " " + word : " [" + word + "]";
  }
  if (!commands_of(app).empty())
    usage += app.get_require_subcommand_min() > 0 ? " SUBCOMMAND" : " [SUBCOMMAND]";
  return usage + (runs_a_program(app) ? " [-- CMD ARG...]\n" : "\n");
}

/// Names the flags of the whole program that this command takes, too.
inline std::string global_flags_of(const CLI::App& app) {
  const CLI::App* top = &app;
  while (top->get_fallthrough() && top->get_parent() != nullptr) top = top->get_parent();
  if (top == &app) return "";
  std::string names;
  for (const CLI::Option* option : top->get_options()) {
    if (option != top->get_help_ptr() && option != top->get_version_ptr())
      names += option->get_name() + " ";
  }
  return "\nGlobal options:\n" + entry("see " + top->get_name() + " --help", names);
}

inline std::string page(const CLI::App* app, const std::string& name, CLI::AppFormatMode /*mode*/) {
  std::string arguments, flags;
  for (const CLI::Option* option : app->get_options()) {
    if (!option->get_group().empty())
      (option->nonpositional() ? flags : arguments) += entry(*option);
  }
  const std::string commands = commands_of(*app), footer = app->get_footer();
  std::string text = app->get_description() + "\n" + usage_line(*app, name);
  if (!commands.empty()) text += "\nSubcommands:\n" + commands;
  if (!arguments.empty()) text += "\nPositionals:\n" + arguments;
  if (!flags.empty()) text += "\nOptions:\n" + flags;
  text += global_flags_of(*app);
  return footer.empty() ? text : text + "\n" + footer + "\n";
}

}  // namespace help

/// Call it before commands are added, which inherit it.
inline void use_plain_help(CLI::App& app) {
  app.formatter_fn(help::page);
  app.get_help_ptr()->description("print this help");
}

}  // namespace base
