#include "cli/command_line.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string_view>

#include "base/command/failure.h"
#include "base/command/help.h"
#include "base/command/usage.h"
#include "base/commit.h"
#include "base/size.h"
#include "base/text.h"
#include "cli/command/bad_argument.h"
#include "cli/command/print.h"
#include "cli/verbs.h"
#include "net/address.h"

namespace client::ctl {
namespace {

constexpr char kVersion[] = "holdfast " HOLDFAST_VERSION;

Parsed refuse(const std::string& why, const std::string& hint = "") {
  Parsed parsed;
  parsed.hint = hint;
  parsed.text = why;  // parse() makes a message of it
  parsed.exit_code = kExitUsage;
  return parsed;
}

Parsed say(const std::string& text) {
  Parsed parsed;
  parsed.text = text;
  return parsed;
}

/// How many of the words behind it a flag with a list takes, such as --endpoints.
enum class Lists : std::uint8_t { kOneWord, kAllWords };

/// Makes CLI11 read the values of all flags as people type them.
void tidy_values(CLI::App& app, Lists lists) {
  for (CLI::Option* option : app.get_options()) {
    const std::string type = option->get_type_name();
    if (type.starts_with("UINT")) option->transform(CLI::Validator(base::tidy_unsigned, ""));
    if (!option->get_snames().empty() && option->get_expected_min() > 0) {
      option->transform([](const std::string& typed) {
        return typed.substr(typed.starts_with('=') ? 1 : 0);  // as in -w=json
      });
    }
    if (lists == Lists::kOneWord && option->nonpositional()) option->allow_extra_args(false);
  }
  for (CLI::App* each : app.get_subcommands([](CLI::App*) { return true; }))
    tidy_values(*each, lists);
}

/// Newer versions of CLI11 silently drop a wrong value from the environment. This throws its error.
void check_environment(CLI::App& app) {
  for (CLI::Option* option : app.get_options()) {
    const char* value = std::getenv(option->get_envname().c_str());
    if (option->count() == 0 && value != nullptr && *value != '\0')
      option->add_result(value)->run_callback();
  }
  for (CLI::App* each : app.get_subcommands()) check_environment(*each);
}

/// Which commands a command line gets.
struct Commands {
  const std::vector<AddVerb*>& more;
  std::span<const char* const> only{};  // as in Verbs
};

/// The whole command line. Only parse() uses it, and only once.
class CommandLine {
 public:
  CommandLine(const Commands& commands, Lists lists) {
    base::use_plain_help(app_);
    app_.set_version_flag("--version", kVersion, "print the version");
    app_.require_subcommand(1);
    app_.fallthrough();
    app_.footer(
        "Durations: 500ms, 5s, 2m, 1h30m; a number without a unit is in seconds.\n"
        "Exit codes: 0 ok; 1 failure; 2 usage; 3 not found or compare failed; 4 unavailable,\n"
        "surely not applied; 5 outcome unknown.");
    Verbs verbs(app_, chosen_, commands.only);
    add_verbs(verbs);
    for (AddVerb* add : commands.more) add(verbs);
    tidy_values(app_, lists);
    app_.add_subcommand("version", "print the version")->group("Other")->callback([] {
      throw CLI::CallForVersion(kVersion, kExitOk);
    });
    app_.add_subcommand("help", "what a command does, as in `help put`")
        ->group("Other")
        ->callback([] { throw CLI::CallForHelp(); });
  }

  /// Returns nothing if the words stand for a command, or else what to print.
  std::optional<Parsed> read(int argc, const char* const* argv) {
    try {
      base::parse_words(app_, argc, argv);
      check_environment(app_);
    } catch (const CLI::CallForHelp&) {
      return say(app_.help());
    } catch (const CLI::CallForVersion&) {
      const std::string commit = base::commit();
      if (!base::asks_for_json({argv, argv + argc})) return say(kVersion + (" (" + commit + ")\n"));
      return say("{\"version\":\"" HOLDFAST_VERSION "\",\"commit\":\"" + commit + "\"}\n");
    } catch (const CLI::ParseError& error) {
      return refuse(error.what(), base::usage_hint(app_));
    }
    return std::nullopt;
  }

  bool runs_a_program() const {
    return base::help::runs_a_program(base::usage::typed_command(app_));
  }
  /// Whether what follows `--` can only be a program. In `lock -- -name` it is an argument.
  bool lacks_only_a_program() const {
    const CLI::App& app = base::usage::typed_command(app_);
    return runs_a_program() && std::ranges::none_of(app.get_options(), [](const CLI::Option* each) {
             return each->get_positional() && each->get_required() && each->count() == 0;
           });
  }

  // Both require that read() has found a command.
  Verb& chosen() { return *chosen_; }
  Parsed finish() {
    auto global = global_.convert();
    if (!global.is_ok()) return refuse(global.status().detail(), base::usage_hint(app_));
    const base::Status prepared = chosen_->prepare(global.value());
    const std::string wrong = prepared.is_ok()
                                  ? base::slips::in_empty_values(base::usage::typed_command(app_))
                                  : prepared.detail();
    if (!wrong.empty()) return refuse(wrong, base::usage_hint(app_));
    return {chosen_, std::move(global).value(), "", kExitOk};
  }

 private:
  CLI::App app_{"The client of Holdfast, a replicated key-value store.", "holdfast"};
  GlobalFlags global_{app_};
  std::shared_ptr<Verb> chosen_;
};

/// In `put KEY --endpoints A db:5432`, the last word is the value or a second endpoint. It is the
/// value if stdin is a terminal or /dev/null, or if the list was given with `=`.
bool may_mean_stdin(const std::vector<const char*>& words) {
  struct stat input {};
  if (::fstat(STDIN_FILENO, &input) != 0 || S_ISCHR(input.st_mode)) return false;
  return std::ranges::none_of(words, [](std::string_view word) {
    return word.starts_with("--endpoints=") || word.starts_with("--fence=");
  });
}

/// The word after the value of --endpoints, if it may be a second endpoint and must not become a
/// key or a value. `user:7` has the form of an address, too. So the word must share its host or
/// port with the endpoint before it, or follow a comma.
std::string stray_endpoint(const std::vector<const char*>& words) {
  for (std::size_t i = 0; i + 2 < words.size(); ++i) {
    if (std::string_view(words[i]) != "--endpoints") continue;
    const std::string list = words[i + 1];
    const auto next = net::parse_typed_address(words[i + 2], /*tls=*/true);
    if (!next) continue;
    const auto last = net::parse_typed_address(list.substr(list.rfind(',') + 1), /*tls=*/true);
    if (!last || last->host == next->host || last->port == next->port) return words[i + 2];
  }
  return "";
}

Parsed read_words(const std::vector<const char*>& words, const Commands& commands, Lists lists) {
  const auto dashes = std::find_if(words.begin(), words.end(),
                                   [](const char* word) { return std::string_view(word) == "--"; });
  if (dashes != words.end()) {
    // If the verb runs a program, everything that follows `--` is that program, word for word.
    CommandLine line(commands, lists);
    const auto no_command = line.read(static_cast<int>(dashes - words.begin()), words.data());
    if (no_command && line.lacks_only_a_program()) return *no_command;
    std::vector<std::string>* program = no_command ? nullptr : line.chosen().program();
    if (program != nullptr) {
      program->assign(dashes + 1, words.end());
      if (line.runs_a_program() && (program->empty() || program->front().empty()))
        return refuse("no program follows --; name one, or leave out --");
      return line.finish();
    }
  }
  CommandLine line(commands, lists);
  const auto no_command = line.read(static_cast<int>(words.size()), words.data());
  return no_command ? *no_command : line.finish();
}

Parsed read_either_way(std::vector<const char*> words, const Commands& commands) {
  if (words.size() > 1 && std::string_view(words[1]) == "help") {
    words.erase(words.begin() + 1);
    words.push_back("--help");
  }
  // `--value="$v"` must work for an empty value, too.
  for (auto at = words.begin(); at != words.end() && std::string_view(*at) != "--"; ++at) {
    if (std::string_view(*at) == "--value=") {
      *at = "";
      at = words.insert(at, "--value") + 1;
    } else if (std::string_view(*at) == "--value" && at + 1 != words.end()) {
      ++at;
    }
  }
  // Both `status --endpoints A B` and `get --endpoints A KEY` are right. So a list takes all words
  // behind it, unless the command then lacks one of its own.
  Parsed all = read_words(words, commands, Lists::kAllWords);
  const bool makes_sense = all.exit_code == kExitOk;
  const bool lacks_value =
      all.verb != nullptr && all.verb->takes_value_from_stdin() && !may_mean_stdin(words);
  if (makes_sense && !lacks_value) return all;
  Parsed one = read_words(words, commands, Lists::kOneWord);
  if (one.exit_code != kExitOk && makes_sense) return all;
  const std::string stray = stray_endpoint(words);
  if (stray.empty()) return one;
  return makes_sense ? all
                     : refuse("'" + stray +
                              "' may be an endpoint or a key. Part endpoints by commas, as in "
                              "--endpoints=A,B; the words after that form are never endpoints");
}

}  // namespace

Parsed parse(int argc, const char* const* argv, const std::vector<AddVerb*>& more) {
  const std::vector<const char*> words(argv, argv + argc);
  // Only help, errors and completions need all commands, which take long to add.
  Parsed parsed = read_either_way(words, {more, words});
  if (parsed.verb == nullptr || parsed.verb->lists_commands())
    parsed = read_either_way(words, {more});
  if (parsed.exit_code == kExitOk) return parsed;
  const char* format = std::getenv("HOLDFAST_WRITE_OUT");
  parsed.text = base::asks_for_json(words, format == nullptr ? "" : format)
                    ? json_line(base::failure_json("holdfast", bad(parsed.text), kExitUsage))
                    : "holdfast: " + base::printable(parsed.text) + "\n" + parsed.hint;
  return parsed;
}

}  // namespace client::ctl
