// `holdfast completion`: prints a script that completes command lines in a shell. The script
// asks this program at each press of the tab key. So it completes what the program knows.
#include "cli/completion.h"

#include <algorithm>
#include <optional>

#include "base/command/usage.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "cli/command_line.h"
#include "cli/completion_values.h"

namespace client::ctl {
namespace {

// Others choose the names of keys, so the shell must neither expand them nor insert them unquoted.
constexpr char kBash[] = R"sh(# Completes the commands, flags, keys and members of holdfast in bash.
_holdfast() {
  local word
  COMPREPLY=()
  while IFS= read -r word; do
    [[ -z $word || ${COMP_WORDS[COMP_CWORD]} == [\"\']* && $word != *[\"\'\$\`\\!]* ]] ||
      printf -v word %q "$word"
    COMPREPLY+=("$word")
  done < <("${COMP_WORDS[0]}" completion bash -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
  if [[ ${COMPREPLY[0]-} == */ ]]; then compopt -o nospace 2>/dev/null || :; fi
}
complete -o default -F _holdfast holdfast
)sh";

constexpr char kZsh[] = R"(#compdef holdfast
# Completes the commands, flags, keys and members of holdfast in zsh.
_holdfast() {
  local -a found folders others
  found=("${(@f)$("${words[1]}" completion zsh -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
  folders=(${(M)found:#*/})
  others=(${found:#*/})
  if [[ -n "${found[1]}" ]]; then _describe holdfast others -- folders -S ''; else _files; fi
}
(( $+functions[compdef] )) || { autoload -U compinit && compinit }
if [[ "${funcstack[1]}" == _holdfast ]]; then _holdfast "$@"; else compdef _holdfast holdfast; fi
)";

/// What a program would get of a word whose last quote may still be open.
std::string without_quoting(const std::string& word) {
  std::string plain;
  char quote = 0;
  for (std::size_t i = 0; i < word.size(); ++i) {
    if (quote == 0 ? word[i] == '"' || word[i] == '\'' : word[i] == quote) {
      quote = quote == 0 ? word[i] : '\0';
      continue;
    }
    if (word[i] == '\\' && quote != '\'' && ++i == word.size()) break;
    plain += word[i];
  }
  return plain;
}

Completions::Values values_of(const CLI::App& app, const CLI::Option& option) {
  using enum Completions::Values;
  const std::string name = option.get_name(), command = base::usage::full_name(app);
  if (name == "KEY" || name == "END" || name == "PREFIX" || name == "--prefix") return kKeys;
  if (name == "SCENARIO") return kScenarios;
  if (name == "NODE" || name == "OTHER")
    return command.starts_with("holdfast playground") ? kNodes : kMembers;
  const bool names_a_member = command == "holdfast move-leader" ||
                              (command.starts_with("holdfast member") && app.get_name() != "add");
  return name == "NAME" && names_a_member ? kMembers : kNone;
}

/// The option with that name, of this command or of those that it belongs to. Null if there is
/// none.
const CLI::Option* find_option(const CLI::App* app, const std::string& name) {
  for (; app != nullptr; app = app->get_fallthrough() ? app->get_parent() : nullptr) {
    const CLI::Option* option = app->get_option_no_throw(name);
    if (option != nullptr) return option;
  }
  return nullptr;
}

/// The flags of a command, and of those that it belongs to. Each has --help, which is added once.
std::vector<Completion> flags_of(const CLI::App* app) {
  std::vector<Completion> all;
  const auto add = [&](const std::string& word, const std::string& what) {
    const auto known = std::find_if(all.begin(), all.end(),
                                    [&](const Completion& each) { return each.word == word; });
    if (known == all.end()) all.push_back({word, what});
  };
  for (; app != nullptr; app = app->get_fallthrough() ? app->get_parent() : nullptr) {
    for (const CLI::Option* option : app->get_options()) {
      for (const std::string& name : option->get_lnames())
        add("--" + name, option->get_description());
      for (const std::string& name : option->get_snames())
        add("-" + name, option->get_description());
    }
  }
  return all;
}

class CompletionVerb final : public Verb {
 public:
  explicit CompletionVerb(CLI::App& app) : app_(app) {
    app.add_option("SHELL", shell_, "bash or zsh")
        ->required()
        ->check(CLI::IsMember({"bash", "zsh"}));
    app.footer(
        "For this shell:       source <(holdfast completion bash)\n"
        "For each new shell:   write that line into ~/.bashrc, or ~/.zshrc with zsh\n"
        "The script itself calls `holdfast completion SHELL -- WORD…`, which prints what the last\n"
        "word can become.");
  }

  bool needs_user() const override { return false; }
  bool lists_commands() const override { return true; }
  bool calls_endpoints() const override { return cluster_.has_value(); }
  Global global_flags(const Global& typed) const override { return cluster_.value_or(typed); }
  std::vector<std::string>* program() override { return &words_; }

  base::Status prepare(const Global& /*global*/) override {
    if (words_.empty()) {
      text_ = shell_ == "bash" ? kBash : kZsh;
      return {};
    }
    join_words();
    Completions found = complete(*app_.get_parent(), words_);
    for (const Completion& each : found.words) add(each);
    values_ = found.values;
    if (values_ == Completions::Values::kNone || values_ == Completions::Values::kScenarios)
      return {};
    std::vector<const char*> line = {"holdfast", "status"};
    for (const std::string& word : found.global_flags) line.push_back(word.c_str());
    Parsed parsed = parse(static_cast<int>(line.size()), line.data());
    if (parsed.verb == nullptr) values_ = Completions::Values::kNone;
    if (parsed.verb != nullptr) cluster_ = std::move(parsed.global);
    return {};
  }

  int run(const Global& global) override {
    if (values_ != Completions::Values::kNone)
      for (const std::string& name : complete_values(values_, words_.back(), global))
        add({name, ""});
    return print(stdout, text_, kExitOk);
  }

 private:
  /// Bash splits words at `:` and `=`, and replaces only what follows the last of these.
  void join_words() {
    std::vector<std::string> joined;
    bool was_split = false;
    for (const std::string& word : words_) {
      const bool splits =
          shell_ == "bash" && !word.empty() && word.find_first_not_of(":=") == word.npos;
      if (joined.empty() || (!splits && !was_split)) joined.emplace_back();
      kept_bytes_ = joined.back().size() + (splits ? word.size() : 0);
      joined.back() += without_quoting(word);
      was_split = splits;
    }
    words_ = std::move(joined);
  }

  void add(const Completion& each) {
    std::string line = each.word.substr(kept_bytes_);
    if (shell_ == "zsh") {
      for (const std::string special : {"\\", ":"})
        line = CLI::detail::find_and_replace(line, special, "\\" + special);
      if (!each.what.empty()) line += ":" + each.what;
    }
    std::replace(line.begin(), line.end(), '\n', ' ');
    text_ += line + "\n";
  }

  const CLI::App& app_;  // gone after prepare()
  std::string shell_;
  std::vector<std::string> words_;  // what the user has typed so far; empty: print the script
  std::string text_;
  std::size_t kept_bytes_ = 0;  // of the last word, which the shell does not replace
  Completions::Values values_ = Completions::Values::kNone;
  std::optional<Global> cluster_;  // that has the values
};

}  // namespace

Completions complete(const CLI::App& top, const std::vector<std::string>& words) {
  Completions found;
  const CLI::App* app = &top;
  std::size_t arguments = 0;
  const bool asks_help = words.size() > 1 && words.front() == "help";  // `help put`
  for (std::size_t i = asks_help ? 1 : 0; i + 1 < words.size(); ++i) {
    if (words[i] == "--") return {};  // a command of the system follows
    if (!words[i].starts_with('-')) {
      const auto named =
          app->get_subcommands([&](const CLI::App* each) { return each->get_name() == words[i]; });
      if (!named.empty()) app = named.front();
      arguments = named.empty() ? arguments + 1 : 0;
      continue;
    }
    const std::string name = words[i].substr(0, words[i].find('='));
    const CLI::Option* option = find_option(app, name);
    if (option == nullptr) continue;
    std::string value = words[i].substr(name.size());
    if (value.empty() && option->get_items_expected_max() != 0) value = "=" + words[++i];
    if (i + 1 == words.size()) {
      found.values = values_of(*app, *option);
      return found;
    }
    if (name == "--tag") found.global_flags.push_back("--playground-tag" + value);
    if (option == top.get_option_no_throw(name)) found.global_flags.push_back(name + value);
  }
  const std::string last = words.empty() ? "" : words.back();
  if (last.starts_with('-')) {
    found.words = flags_of(app);
  } else {
    for (const CLI::App* each : app->get_subcommands([](const CLI::App*) { return true; }))
      found.words.push_back({each->get_name(), each->get_description()});
    const auto places =
        app->get_options([](const CLI::Option* each) { return each->get_positional(); });
    if (!asks_help && arguments < places.size()) found.values = values_of(*app, *places[arguments]);
    if (found.values == Completions::Values::kNodes)
      found.global_flags.emplace_back("--playground");
  }
  std::erase_if(found.words, [&](const Completion& each) { return !each.word.starts_with(last); });
  return found;
}

void add_completion(Verbs& to) {
  to.add<CompletionVerb>("completion", "print a script that completes commands in your shell");
}

}  // namespace client::ctl
