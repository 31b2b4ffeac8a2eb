// The usage errors of all programs: what is wrong, in the user's terms, and the way on.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "base/command/help.h"
#include "base/command/slips.h"
#include "base/command/verbatim.h"
#include "base/suggestion.h"

namespace base {
namespace usage {

/// The innermost command that the parser has reached.
inline const CLI::App& typed_command(const CLI::App& top) {
  const CLI::App* app = &top;
  while (!app->get_subcommands().empty()) app = app->get_subcommands().front();
  return *app;
}

/// "holdfast member add".
inline std::string full_name(const CLI::App& app) {
  std::string name = app.get_name();
  for (const CLI::App* above = app.get_parent(); above != nullptr; above = above->get_parent())
    name.insert(0, above->get_name() + " ");
  return name;
}

/// Its own, and the global ones.
inline std::vector<const CLI::Option*> options_of(const CLI::App& command) {
  std::vector<const CLI::Option*> all;
  for (const CLI::App* app = &command; app != nullptr;
       app = app->get_fallthrough() ? app->get_parent() : nullptr) {
    for (const CLI::Option* option : app->get_options()) all.push_back(option);
  }
  return all;
}

/// What other tools call `typed`, or else a name that is nearly the same, or begins with it.
inline std::string nearest(const std::string& typed, const std::vector<std::string>& names) {
  static const std::multimap<std::string, std::string> synonyms = {
      {"set", "put"},       {"delete", "del"},
      {"rm", "del"},        {"rm", "remove"},
      {"rm", "delete"},     {"delete", "remove"},
      {"remove", "delete"}, {"list", "ls"},
      {"keys", "ls"},       {"ls", "list"},
      {"create", "add"},    {"create", "grant"},
      {"start", "restart"}, {"recursive", "prefix"},
      {"members", "nodes"}, {"tag", "playground-tag"},
      {"revision", "rev"}};
  for (auto [at, end] = synonyms.equal_range(typed); at != end; ++at)
    if (std::ranges::count(names, at->second) > 0) return at->second;
  if (std::string meant = closest(typed, names); !meant.empty() || typed.size() < 3) return meant;
  const auto longer =
      std::ranges::find_if(names, [&](const std::string& name) { return name.starts_with(typed); });
  return longer == names.end() ? "" : *longer;
}

inline std::string unknown_command(const CLI::App& app, const std::string& word) {
  std::vector<std::string> names;
  for (const CLI::App* each : app.get_subcommands([](const CLI::App*) { return true; }))
    names.push_back(each->get_name());
  std::vector<std::string> below;  // as `playground heal` for `heal`
  for (const CLI::App* group : app.get_subcommands([](const CLI::App*) { return true; }))
    if (!group->get_subcommands([&](const CLI::App* each) { return each->get_name() == word; })
             .empty())
      below.push_back(group->get_name() + " " + word);
  const std::string meant = below.size() == 1 ? below.front() : nearest(word, names);
  return "\"" + word + "\" is no command" +
         (app.get_parent() == nullptr ? "" : " of `" + app.get_name() + "`") +
         (meant.empty() ? "" : "; did you mean `" + meant + "`?");
}

inline std::string unknown_flag(const CLI::App& app, const std::string& word) {
  const std::string flag = word.substr(0, word.find('='));
  const std::string name = flag.substr(flag.starts_with("--") ? 2 : 1);
  const std::string text = "unknown flag " + flag;
  std::vector<std::string> names;
  bool has_room = false;  // for an argument
  for (const CLI::Option* option : options_of(app)) {
    names.insert(names.end(), option->get_lnames().begin(), option->get_lnames().end());
    has_room = has_room || (option->get_positional() && option->count() == 0);
  }
  const bool means_format = name == "json" || name == "o" || name == "output" || name == "format";
  if (means_format && std::ranges::count(names, "write-out") > 0)
    return text + "; for JSON, write -w json";
  const std::string meant = nearest(name, names);
  if (flag == "-h" || flag == "--help") return "too many words follow --";
  if (!meant.empty() && "--" + meant != flag && (flag.starts_with("--") || meant == name))
    return text + "; did you mean --" + meant + "?";
  return text + (has_room ? "; if it is an argument, put -- before it" : "");
}

/// The first word that the parser had no use for. Empty: there is none.
inline std::string unused_word(const CLI::App& top) {
  const CLI::App& app = typed_command(top);
  std::vector<std::string> words = top.remaining(true);
  std::erase(words, "--");
  if (words.empty() || app.get_prefix_command()) return "";
  const std::string& word = words.front();
  if (word.size() > 1 && word.starts_with('-')) return unknown_flag(app, word);
  if (app.get_require_subcommand_min() > 0) return unknown_command(app, word);
  return "unexpected argument \"" + word + "\"" +
         (help::runs_a_program(app) ? "; if it is a program to run, put -- before it" : "");
}

inline std::string missing_words(const CLI::App& app) {
  if (app.get_require_subcommand_min() > 0) {
    return app.get_parent() == nullptr ? "a command is missing"
                                       : "a command of `" + app.get_name() + "` is missing";
  }
  std::vector<std::string> names;
  for (const CLI::Option* option : app.get_options())
    if (option->get_required() && option->count() == 0) names.push_back(option->get_name());
  if (names.empty()) return "";
  return CLI::detail::join(names, ", ") + (names.size() == 1 ? " is required" : " are required");
}

/// CLI11 names the option only in the text of its error.
inline std::string wrong_value(const CLI::App& app, const CLI::ParseError& error) {
  std::string text = error.what();
  const auto has = [&](const std::string& part) { return text.find(part) != text.npos; };
  const std::vector<const CLI::Option*> options = options_of(app);
  const auto found = std::ranges::find_if(options, [&](const CLI::Option* each) {
    return text.starts_with(each->get_name() + ": ") || has("convert: " + each->get_name() + " = ");
  });
  if (found == options.end()) return text;
  const CLI::Option& option = **found;
  const std::string name = option.get_name();
  if (dynamic_cast<const CLI::ArgumentMismatch*>(&error) != nullptr) {
    return name + (has("At Most") || has("At most") ? " may be given only once"
                                                    : " needs a value: " + help::text_of(option));
  }
  if (option.results().empty()) return text;
  const std::string is_not = name + ": \"" + option.results().back() + "\" is not ";
  if (dynamic_cast<const CLI::ConversionError*>(&error) != nullptr)
    return is_not + (option.get_items_expected_max() == 0 ? "true or false" : "a valid number");
  if (has(" not in range ")) return is_not + "a number from " + help::range_of(option);
  return has(" not in {") ? is_not + "one of " + CLI::detail::join(help::choices_of(option), ", ")
                          : text;
}

inline std::string explain(const CLI::App& top, const CLI::ParseError& error) {
  const CLI::App& app = typed_command(top);
  if (std::string text = unused_word(top); !text.empty()) return text;
  const bool lacks = dynamic_cast<const CLI::RequiredError*>(&error) != nullptr;
  if (std::string text = missing_words(app); lacks && !text.empty()) return text;
  return wrong_value(app, error);
}

/// Why help or the version, with exit code 0, is not what the user wants. Empty: it is.
inline std::string false_success(const CLI::App& top, std::span<const char* const> words) {
  const CLI::App& app = typed_command(top);
  const bool has_arguments = std::ranges::any_of(app.get_options(), [](const CLI::Option* each) {
    return each->get_positional() && each->count() > 0;
  });
  for (const std::string_view word : words) {
    if (word == "-h" || word == "--help") break;
    if (word == "--") return "too many words follow --";
    // CLI11 reads -hello as -h -ello.
    const bool begins_like_help = word.starts_with("-h") && word != "-h" && word != "-help";
    if (begins_like_help || (has_arguments && word == "--version"))
      return unknown_flag(app, std::string(word));
  }
  const std::vector<std::string> unused = top.remaining(true);
  if (app.get_require_subcommand_min() == 0 || unused.empty() || unused[0].starts_with('-'))
    return "";
  return unknown_command(app, unused[0]);
}

}  // namespace usage

/// As app.parse(), but each CLI::ParseError that it throws is worded for the user.
inline void parse_words(CLI::App& app, int argc, const char* const* argv) {
  const auto refuse = [](const std::string& why) {
    if (!why.empty()) throw CLI::ParseError(verbatim::unshielded(why), CLI::ExitCodes::ExtrasError);
  };
  std::string wrong;
  try {
    verbatim::parse(app, {argv + std::min(argc, 1), argv + argc});
  } catch (const CLI::Success&) {
    refuse(usage::false_success(app, {argv, argv + argc}));
    throw;
  } catch (const CLI::ParseError& error) {
    wrong = usage::explain(app, error);
  } catch (const std::logic_error& error) {
    wrong = error.what();  // CLI11 lets this through for a flag with a function and a wrong value
  }
  // A slip in a flag is often the cause of what CLI11 has found.
  refuse(slips::in_flags(usage::typed_command(app), {argv, argv + argc}));
  refuse(wrong);
  refuse(slips::in_paths(usage::typed_command(app)));
}

/// The lines after a usage error: the usage of the typed command, and the commands below it.
inline std::string usage_hint(const CLI::App& top) {
  const CLI::App& app = usage::typed_command(top);
  const std::string name = usage::full_name(app);
  // A long list would push the word that was not understood off the screen.
  std::string commands = help::commands_of(app);
  if (!top.remaining(true).empty() && std::ranges::count(commands, '\n') > 12) commands.clear();
  return help::usage_line(app, name) + commands + "Try `" + name + " --help`.\n";
}

}  // namespace base
