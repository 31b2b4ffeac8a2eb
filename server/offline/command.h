// What the commands that run no member have in common: their flags, their output and their errors.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "base/command/failure.h"
#include "base/command/help.h"
#include "base/command/usage.h"
#include "base/excerpt.h"
#include "base/status.h"
#include "base/text.h"

namespace server {

using nlohmann::ordered_json;

inline constexpr int kExitUsage = 2;

inline std::string text_of(const ordered_json& json) {
  return base::printable_json(json.dump(-1, ' ', false, ordered_json::error_handler_t::replace)) +
         "\n";
}

inline int print(const std::string& raw) {
  const std::string text = base::printable_lines(raw);
  const bool written =
      std::fwrite(text.data(), 1, text.size(), stdout) == text.size() && std::fflush(stdout) == 0;
  if (!written) std::fprintf(stderr, "holdfast: the output cannot be written\n");
  return written ? 0 : 1;
}

/// The failure is definite, since no command here leaves anything half done.
inline int fail(bool json, const std::string& what, const base::Status& status, int exit_code = 1,
                bool is_done = false) {
  ordered_json failure = base::failure_json(what, status, exit_code);
  failure["error"]["applied"] = is_done ? "yes" : "no";
  const std::string text =
      json ? text_of(failure)
           : "holdfast: " + what + ": " + base::printable(cause_of(status)) + "\n";
  std::fputs(text.c_str(), stderr);
  return exit_code;
}

/// What the command lines of all these commands have in common: --write-out, --help, and how errors
/// are shown.
class OfflineCommandLine {
 public:
  OfflineCommandLine(const char* name, const char* text) : app_(text, name) {
    base::use_plain_help(app_);
    app_.add_option("-w,--write-out", format_, "simple or json")
        ->transform([](const std::string& typed) {
          return base::lower_case(typed.substr(typed.starts_with('=') ? 1 : 0));  // as in -w=json
        })
        ->check(CLI::IsMember({"simple", "json"}));
  }
  CLI::App& app() { return app_; }
  bool json() const { return format_ == "json"; }

  /// Returns nullopt if the command is to go on. Otherwise it has printed the help or an error, and
  /// returns the exit code.
  std::optional<int> parse(int argc, const char* const* argv) {
    try {
      base::parse_words(app_, argc, argv);
      const std::string wrong = base::slips::in_empty_values(app_);
      return wrong.empty() ? std::nullopt : std::optional(refuse(wrong));
    } catch (const CLI::CallForHelp&) {
      return print(app_.help());
    } catch (const CLI::ParseError& error) {
      if (base::asks_for_json({argv, argv + argc})) format_ = "json";
      return refuse(error.what());
    }
  }
  int refuse(const std::string& why) const {
    if (json()) return fail(true, app_.get_name(), {base::Code::kInvalidArgument, why}, kExitUsage);
    std::fprintf(stderr, "%s: %s\n%s", app_.get_name().c_str(), base::printable(why).c_str(),
                 base::usage_hint(app_).c_str());
    return kExitUsage;
  }

 private:
  CLI::App app_;
  std::string format_ = "simple";
};

// conversion_commands.cc. Each returns the exit code.
int snapshot_from_etcd(int argc, const char* const* argv);
int snapshot_to_etcd(int argc, const char* const* argv);
int snapshot_rewind(int argc, const char* const* argv);

}  // namespace server
