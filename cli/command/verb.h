// A command of `holdfast`, such as `get`, and the place where it joins the command line.
//
// Each command has one file, which is named after it. The file holds a class with the options as
// its members, the help texts and the function, and ends with the function that adds the command:
//
//   class ResolveVerb final : public Verb {
//    public:
//     explicit ResolveVerb(CLI::App& app) {
//       app.add_option("SESSION", session_, "as the failed command printed it")->required();
//     }
//     int run(const Global& global) override;
//    …
//   };
//   void add_resolve(Verbs& to) {
//     to.add<ResolveVerb>("resolve", "find out whether a write with an unknown outcome was
//     applied");
//   }
//
// So a new command needs its file, its name in the list of verbs.cc, and a run of
// scripts/reference. CMake finds the file by itself.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "cli/command/global.h"

namespace client::ctl {

/// Its constructor takes a CLI::App and adds the command's options to it.
class Verb {
 public:
  virtual ~Verb() = default;
  /// Runs after everything is parsed and before run(): checks what CLI11 cannot check, and converts
  /// what depends on the global flags. Errors: kInvalidArgument. It is a usage error.
  virtual base::Status prepare(const Global& /*global*/) { return {}; }
  /// Whether it makes calls that members answer only to a user with the right to them. Otherwise
  /// nobody logs in, which takes a leader: `status` must work without one.
  virtual bool needs_user() const { return true; }
  /// Whether it calls the members at --endpoints. Otherwise it needs no certificates.
  virtual bool calls_endpoints() const { return true; }
  /// Whether it goes on while no member answers, and so never has an error to add advice to.
  virtual bool waits_for_members() const { return false; }
  /// The global flags that it runs with, if these are not the `typed` ones.
  virtual Global global_flags(const Global& typed) const { return typed; }
  /// Whether the command line has no value for it, so that it will read one from stdin.
  virtual bool takes_value_from_stdin() const { return false; }
  /// Whether it looks at the other commands. Otherwise they may not have been added.
  virtual bool lists_commands() const { return false; }
  /// Does what the command says and returns the exit code. Data goes to stdout, everything else to
  /// stderr.
  virtual int run(const Global& global) = 0;
  /// A verb that runs a program, as in `lock NAME -- CMD ARG…`, returns where the words after `--`
  /// belong. They are there before prepare() is called. For all other verbs `--` only means that no
  /// flags follow.
  virtual std::vector<std::string>* program() { return nullptr; }
};

/// The commands of the command line, or those of one group, such as `lease`.
class Verbs {
 public:
  /// `chosen` gets the verb that the user has typed. Unless `only` is empty, a command is left out
  /// if its name is not among these words.
  Verbs(CLI::App& app, std::shared_ptr<Verb>& chosen, std::span<const char* const> only)
      : app_(app), chosen_(chosen), only_(only) {}

  /// The help lists the commands that are added from now on under this title.
  void title(std::string text) { title_ = std::move(text); }

  /// Adds a command. `more` is passed on to the constructor of T.
  template <class T, class... More>
  void add(const std::string& name, const std::string& text, More&&... more) {
    if (!only_.empty() && std::find(only_.begin(), only_.end(), name) == only_.end()) return;
    CLI::App& app = *app_.add_subcommand(name, text)->group(title_);
    auto verb = std::make_shared<T>(app, std::forward<More>(more)...);
    app.callback([&chosen = chosen_, verb] { chosen = verb; });
  }

  /// Adds a word that must be followed by one of the commands of its group.
  Verbs add_group(const std::string& name, const std::string& text) {
    CLI::App& app = *app_.add_subcommand(name, text)->group(title_);
    app.require_subcommand(1);
    return {app, chosen_, only_};
  }

 private:
  CLI::App& app_;
  std::shared_ptr<Verb>& chosen_;
  std::span<const char* const> only_;
  std::string title_ = app_.get_group();
};

/// A function that adds one command, or one group.
using AddVerb = void(Verbs& to);

}  // namespace client::ctl
