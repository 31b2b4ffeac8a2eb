// Gathers the options from flags, environment and config file. CLI11 only splits the command line,
// because its own rules are not ours: with CLI11, a config file counts before the environment, and
// exit codes may exceed 100.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <filesystem>
#include <map>

#include "base/command/help.h"
#include "base/command/usage.h"
#include "base/commit.h"
#include "base/text.h"
#include "server/process/config_file.h"
#include "server/process/etcd_settings.h"
#include "server/process/option_table.h"

namespace server {
namespace {

using base::Code;
using base::Result;
using base::Status;

std::vector<OptionRow> all_rows() {
  std::vector<OptionRow> rows(std::begin(kOptions), std::end(kOptions));
  rows.insert(rows.end(), std::begin(kFlags), std::end(kFlags));
  return rows;
}

/// The texts, and where each came from.
struct Settings {
  Texts texts;
  std::map<std::string, std::string> origins;  // by option; none for a default
  std::string overridden;                      // as in Config

  void set(const OptionRow& row, std::string text, std::string origin) {
    texts.*row.text = std::move(text);
    origins[row.name] = std::move(origin);
  }
};

Status take_file(const std::string& path, Settings* settings) {
  const std::vector<OptionRow> rows = all_rows();
  std::vector<std::string> keys;
  keys.reserve(rows.size());
  for (const OptionRow& row : rows) keys.emplace_back(row.name);
  const auto entries = read_config_file(path, keys);
  if (!entries) return entries.status();
  for (auto [key, value, place] : entries.value()) {
    if (value.empty()) continue;
    const OptionRow& row = rows[std::find(keys.begin(), keys.end(), key) - keys.begin()];
    if (row.text == &Texts::data_dir || row.text == &Texts::certs) {
      if (value.starts_with('~') || value.find('$') != std::string::npos) {
        return {Code::kInvalidArgument,
                place + ": " + key + ": ~ and $ are not expanded here; write the whole path"};
      }
      // A member must find the same data from whichever folder it is started.
      std::error_code ignored;
      value = std::filesystem::absolute(path, ignored).parent_path() / value;
    }
    settings->set(row, value, "file " + place);
  }
  return Status::ok();
}

/// A flag wins over the environment, and that over the file. `app` has parsed the command line.
Result<Settings> gather(const CLI::App& app,
                        const std::function<const char*(const char*)>& getenv) {
  const auto variable = [&](const char* option) -> std::string {
    const char* value = getenv(environment_name(option).c_str());
    return value == nullptr ? "" : value;
  };
  const auto flag = [&](const char* option) { return app.get_option(std::string("--") + option); };
  Settings settings;
  const bool file_is_typed = flag(kConfigFile)->count() > 0;
  const auto file = file_is_typed ? flag(kConfigFile)->as<std::string>() : variable(kConfigFile);
  if (file_is_typed || !file.empty()) {
    if (const Status status = take_file(file, &settings); !status.is_ok()) return status;
  }
  for (const OptionRow& row : all_rows()) {
    std::string text = variable(row.name);
    // That variable is for clients. A member must not lose its pin to somebody's shell.
    if (text.empty() || row.text == &Texts::cluster_id) continue;
    const bool is_path = row.text == &Texts::data_dir || row.text == &Texts::certs;
    if (const std::string why = base::slips::in_path(text); is_path && !why.empty())
      return Status(Code::kInvalidArgument, environment_name(row.name) + ": " + why);
    if (settings.origins.contains(row.name) && text != settings.texts.*row.text &&
        flag(row.name)->count() == 0) {
      settings.overridden += (settings.overridden.empty() ? "the variable " : "; the variable ") +
                             environment_name(row.name) + " overrides " +
                             settings.origins[row.name];
    }
    settings.set(row, std::move(text), "environment " + environment_name(row.name));
  }
  for (const OptionRow& row : kOptions) {
    if (flag(row.name)->count() > 0) settings.set(row, flag(row.name)->as<std::string>(), "flag");
  }
  for (const OptionRow& row : kFlags) {
    if (flag(row.name)->count() > 0)
      settings.set(row, flag(row.name)->as<bool>() ? "true" : "false", "flag");
  }
  return settings;
}

/// An error of understand() names a flag. If the value came from elsewhere, this says from where.
std::string with_origin(const std::string& error, const Settings& settings) {
  for (const auto& [option, origin] : settings.origins) {
    if (origin != "flag" && error.starts_with("--" + option + ": "))
      return error + " (from " + origin + ")";
  }
  return error;
}

std::string setting_line(const char* key, const std::string& value) {
  return key + std::string(" =") + (value.empty() ? "" : " " + config_value(value));
}

/// A config file with every value and its origin. `config` is null if the values are wrong.
std::string listing(Settings settings, const Config* config) {
  if (config != nullptr) {
    for (const auto& [text, address] : {std::pair{&Texts::listen_client, config->listen_client},
                                        std::pair{&Texts::listen_peer, config->listen_peer},
                                        std::pair{&Texts::listen_http, config->listen_http}}) {
      if ((settings.texts.*text).empty()) settings.texts.*text = address.to_string();
    }
  }
  std::string text;
  for (const OptionRow& row : all_rows()) {
    std::string line = setting_line(row.name, settings.texts.*row.text);
    line.resize(std::max<std::size_t>(line.size(), 38), ' ');
    const std::string& origin = settings.origins[row.name];
    text += base::printable(line + "  # " + (origin.empty() ? "default" : origin)) + "\n";
  }
  return text;
}

std::string example_config() {
  std::string text =
      "## The settings of one member of a Holdfast cluster, for holdfastd --config-file FILE.\n"
      "## Each key is a flag without its dashes, and stands here with its default. Remove the #\n"
      "## before a key to set it. The first four are required.\n"
      "##\n"
      "## A flag wins over the environment, and that over this file. A relative path begins at\n"
      "## the folder of this file. The systemd unit lets a member write only below\n"
      "## /var/lib/holdfast. holdfastd --config-file FILE --print-config checks the file.\n";
  const Texts defaults;
  for (const OptionRow& row : all_rows()) {
    text += "\n## ";
    for (const char each : std::string_view(row.help))
      text += each == '\n' ? "\n## " : std::string(1, each);
    text += "\n#" + setting_line(row.name, defaults.*row.text) + "\n";
  }
  return text;
}

/// A flag of etcd is no slip of the pen.
std::string advice_on_flags(const std::vector<std::string>& unknown, const char* otherwise) {
  for (const std::string& word : unknown) {
    if (!word.starts_with("--")) continue;
    const std::string advice = advice_on_etcd_setting(word.substr(2, word.find('=') - 2));
    if (!advice.empty()) return "unknown flag " + word.substr(0, word.find('=')) + "; " + advice;
  }
  return otherwise;
}

CommandLine ended(std::string text, int exit_code) {
  CommandLine line;
  line.text = std::move(text);
  line.exit_code = exit_code;
  return line;
}

CommandLine refused(const std::string& why) {
  return ended("holdfastd: " + base::printable(why) +
                   "\nUsage: holdfastd [OPTIONS]\nTry `holdfastd --help`.\n",
               2);
}

}  // namespace

std::string environment_name(std::string flag) {
  for (char& c : flag) {
    c = c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  }
  return "HOLDFAST_" + flag;
}

Result<std::map<std::string, std::string>> settings_of_file(const std::string& path) {
  Settings settings;
  if (Status status = take_file(path, &settings); !status.is_ok()) return status;
  std::map<std::string, std::string> values;
  for (const OptionRow& row : all_rows())
    if (settings.origins.contains(row.name)) values[row.name] = settings.texts.*row.text;
  return values;
}

std::vector<std::string> environment_names() {
  std::vector<std::string> names = {environment_name(kConfigFile)};
  for (const OptionRow& row : all_rows()) names.push_back(environment_name(row.name));
  return names;
}

CommandLine parse_command_line(int argc, const char* const* argv,
                               const std::function<const char*(const char*)>& getenv) {
  bool version = false, print = false, example = false;
  CLI::App app(
      "holdfastd: one member of a Holdfast cluster.\n"
      "Each flag is also read from the environment: --data-dir as HOLDFAST_DATA_DIR.");
  base::use_plain_help(app);
  app.name("holdfastd");
  app.allow_extras(false);
  const auto add = [&](const char* name, const char* help) {
    app.add_option(std::string("--") + name)->description(help)->type_name("TEXT");
  };
  add(kConfigFile,
      "a file with lines such as `name = n1`; a flag wins over the environment, and\n"
      "that over the file");
  for (const auto& row : kOptions) add(row.name, row.help);
  for (const auto& row : kFlags) app.add_flag(std::string("--") + row.name, row.help);
  app.add_flag("--print-config", print,
               "check the settings, print each with where it came from, and end");
  app.add_flag("--example-config", example,
               "print a config file with every key and its default, and end");
  app.add_flag("--version", version, "print the version and the commit, and end");
  Settings settings;
  try {
    base::parse_words(app, argc, argv);
    if (version)
      return ended(std::string("holdfastd " HOLDFAST_VERSION " (") + base::commit() + ")\n", 0);
    if (example) return ended(example_config(), 0);
    auto gathered = gather(app, getenv);
    if (!gathered) return refused(gathered.status().detail());
    settings = std::move(gathered).value();
  } catch (const CLI::CallForHelp&) {
    return ended(app.help(), 0);
  } catch (const CLI::Error& error) {
    return refused(advice_on_flags(app.remaining(), error.what()));
  }
  auto config = understand(settings.texts);
  if (!config) {
    CommandLine refusal = refused(with_origin(config.status().detail(), settings));
    if (print) refusal.text.insert(0, listing(settings, nullptr));
    return refusal;
  }
  config->overridden = settings.overridden;
  CommandLine line;
  if (print) {
    line.text = listing(settings, &config.value());
    line.printed = std::move(config).value();
    return line;
  }
  line.config = std::move(config).value();
  const char* root_token = getenv("HOLDFAST_ROOT_TOKEN");
  if (root_token != nullptr && line.config->allow_faults) line.config->root_token = root_token;
  return line;
}

}  // namespace server
