#include "cli/command_line.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "cli/suggestion.h"
#include "cli/verbs.h"

namespace client::ctl {
namespace {

constexpr char kVersion[] = "holdfast " HOLDFAST_VERSION;

/// Says what is wrong with a command line that has no command, or an unknown one. Empty: something
/// else is wrong with it.
std::string missing_command(const CLI::App& top) {
  const CLI::App* app = &top;
  while (!app->get_subcommands().empty()) app = app->get_subcommands().front();
  if (app->get_require_subcommand_min() == 0) return "";
  const std::string of = app == &top ? "" : " of `" + app->get_name() + "`";
  const std::vector<std::string> words = top.remaining(true);
  if (words.empty()) return "a command" + of + " is missing";
  if (words.front().starts_with('-')) return "";
  std::vector<std::string> names;
  for (const CLI::App* each : app->get_subcommands([](const CLI::App*) { return true; }))
    names.push_back(each->get_name());
  const std::string meant = closest(words.front(), names);
  return "\"" + words.front() + "\" is no command" + of +
         (meant.empty() ? "" : "; did you mean `" + meant + "`?");
}

Parsed refuse(const std::string& why) {
  Parsed parsed;
  parsed.text = "holdfast: " + why + "\nTry `holdfast --help` or `holdfast COMMAND --help`.\n";
  parsed.exit_code = kExitUsage;
  return parsed;
}

Parsed say(const std::string& text) {
  Parsed parsed;
  parsed.text = text;
  return parsed;
}

/// Without this, CLI11 takes -1 for the largest number that there is.
void refuse_negative_numbers(CLI::App& app) {
  for (CLI::Option* option : app.get_options()) {
    if (!option->get_type_name().starts_with("UINT")) continue;
    option->check([](const std::string& text) {
      return text.find('-') == std::string::npos ? "" : text + " is negative";
    });
  }
  for (CLI::App* each : app.get_subcommands([](CLI::App*) { return true; }))
    refuse_negative_numbers(*each);
}

/// The whole command line. Only parse() uses it, and only once.
class CommandLine {
 public:
  explicit CommandLine(const std::vector<AddVerb*>& more) {
    app_.set_version_flag("--version", kVersion);
    app_.require_subcommand(1);
    app_.fallthrough();
    app_.footer(
        "Durations: 500ms, 5s, 2m, 1h; a number without a unit is in seconds.\n"
        "Exit codes: 0 ok; 1 failure; 2 usage; 3 not found or compare failed; 4 unavailable,\n"
        "surely not applied; 5 outcome unknown.");
    Verbs verbs(app_, chosen_);
    add_verbs(verbs);
    for (AddVerb* add : more) add(verbs);
    refuse_negative_numbers(app_);
    app_.add_subcommand("version", "print the version")->callback([] {
      throw CLI::CallForVersion(kVersion, kExitOk);
    });
    app_.add_subcommand("help", "what a command does, as in `help put`")->callback([] {
      throw CLI::CallForHelp();
    });
  }

  /// Returns nothing if the words stand for a command, or else what to print.
  std::optional<Parsed> read(int argc, const char* const* argv) {
    try {
      app_.parse(argc, argv);
    } catch (const CLI::CallForHelp&) {
      return say(app_.help());
    } catch (const CLI::CallForVersion&) {
      return say(std::string(kVersion) + "\n");
    } catch (const CLI::ParseError& error) {
      const std::string missing = missing_command(app_);
      return refuse(missing.empty() ? error.what() : missing);
    }
    return std::nullopt;
  }

  // Both require that read() has found a command.
  Verb& chosen() { return *chosen_; }
  Parsed finish() {
    auto global = global_.convert();
    if (!global.is_ok()) return refuse(global.status().detail());
    const base::Status prepared = chosen_->prepare(global.value());
    if (!prepared.is_ok()) return refuse(prepared.detail());
    return {chosen_, std::move(global).value(), "", kExitOk};
  }

 private:
  CLI::App app_{"The client of Holdfast, a replicated key-value store.", "holdfast"};
  GlobalFlags global_{app_};
  std::shared_ptr<Verb> chosen_;
};

}  // namespace

Parsed parse(int argc, const char* const* argv, const std::vector<AddVerb*>& more) {
  std::vector<const char*> words(argv, argv + argc);
  if (argc > 1 && std::string_view(words[1]) == "help") {
    words.erase(words.begin() + 1);
    words.push_back("--help");
  }
  const auto dashes = std::find_if(words.begin(), words.end(),
                                   [](const char* word) { return std::string_view(word) == "--"; });
  if (dashes != words.end()) {
    // If the verb runs a program, everything that follows `--` is that program, word for word.
    CommandLine line(more);
    const auto no_command = line.read(static_cast<int>(dashes - words.begin()), words.data());
    std::vector<std::string>* program = no_command ? nullptr : line.chosen().program();
    if (program != nullptr) {
      program->assign(dashes + 1, words.end());
      return line.finish();
    }
  }
  CommandLine line(more);
  const auto no_command = line.read(static_cast<int>(words.size()), words.data());
  return no_command ? *no_command : line.finish();
}

}  // namespace client::ctl
