// `holdfast completion`: prints a script that completes commands and flags in a shell. The script
// asks this program at each press of the tab key. So it completes what the program knows.
#include "cli/completion.h"

#include <algorithm>

#include "cli/report.h"
#include "cli/verb.h"

namespace client::ctl {
namespace {

constexpr char kBash[] = R"(# Completes the commands and flags of holdfast in bash.
_holdfast() {
  local IFS=$'\n'
  COMPREPLY=($("${COMP_WORDS[0]}" completion bash -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o default -F _holdfast holdfast
)";

constexpr char kZsh[] = R"(#compdef holdfast
# Completes the commands and flags of holdfast in zsh.
_holdfast() {
  local -a found
  found=("${(@f)$("${words[1]}" completion zsh -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
  if [[ -n "${found[1]}" ]]; then _describe holdfast found; else _files; fi
}
if [[ "${funcstack[1]}" == _holdfast ]]; then _holdfast "$@"; else compdef _holdfast holdfast; fi
)";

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
  std::vector<std::string>* program() override { return &words_; }

  base::Status prepare(const Global& /*global*/) override {
    if (words_.empty()) {
      text_ = shell_ == "bash" ? kBash : kZsh;
      return {};
    }
    for (const Completion& each : complete(*app_.get_parent(), words_)) {
      std::string line = each.word;
      if (shell_ == "zsh") line += ":" + each.what;
      std::replace(line.begin(), line.end(), '\n', ' ');
      text_ += line + "\n";
    }
    return {};
  }

  int run(const Global& /*global*/) override { return print(stdout, text_, kExitOk); }

 private:
  const CLI::App& app_;  // gone after prepare()
  std::string shell_;
  std::vector<std::string> words_;  // what the user has typed so far; empty: print the script
  std::string text_;
};

}  // namespace

std::vector<Completion> complete(const CLI::App& top, const std::vector<std::string>& words) {
  const CLI::App* app = &top;
  const bool asks_help = words.size() > 1 && words.front() == "help";  // `help put`
  for (std::size_t i = asks_help ? 1 : 0; i + 1 < words.size(); ++i) {
    if (words[i] == "--") return {};  // a command of the system follows
    if (words[i].starts_with('-')) {
      const CLI::Option* option = find_option(app, words[i]);
      const bool has_value = option != nullptr && option->get_items_expected_max() != 0;
      if (has_value && ++i + 1 == words.size()) return {};  // the last word is its value
      continue;
    }
    const auto named =
        app->get_subcommands([&](const CLI::App* each) { return each->get_name() == words[i]; });
    if (!named.empty()) app = named.front();
  }
  const std::string last = words.empty() ? "" : words.back();
  std::vector<Completion> all;
  if (last.starts_with('-')) {
    all = flags_of(app);
  } else {
    for (const CLI::App* each : app->get_subcommands([](const CLI::App*) { return true; }))
      all.push_back({each->get_name(), each->get_description()});
  }
  std::erase_if(all, [&](const Completion& each) { return !each.word.starts_with(last); });
  return all;
}

void add_completion(Verbs& to) {
  to.add<CompletionVerb>("completion", "print a script that completes commands in your shell");
}

}  // namespace client::ctl
