// The acts of the lab (lab/acts.cc), such as `holdfast playground hang-disk leader`.
#include <functional>

#include "cli/command/report.h"
#include "cli/playground/playground.h"
#include "lab/act.h"

namespace client::ctl::playground {
namespace {

/// Why this order can do nothing in this playground. Empty: it can.
std::string why_harmless(const lab::Order& order, const State& state) {
  const std::vector<std::string> names = state.names();
  if (names.empty()) return "";
  const auto aim =
      lab::aim(lab::with_broken(order, names, names.front(), names), names, names.front());
  if (!aim.is_ok()) return "";
  const std::vector<lab::Injection> injections = lab::injections(order, aim.value());
  bool needs_peers = order.act->is("transfer");
  for (const lab::Injection& each : injections) {
    if (each.change.name == "fail-handshakes" && state.certs.empty())
      return "it has no TLS; start one with --secure";
    if (each.change.name.ends_with("-dns"))
      return "its members have addresses, and look up no name";
    for (const auto& [name, value] : each.change.parameters)
      needs_peers |= name == "peer" && value != "clients";
  }
  const bool cuts_nothing = order.act->deed.inject != nullptr && injections.empty();
  if (cuts_nothing || (needs_peers && names.size() == 1))
    return "it has too few members; start one with --nodes 3";
  return "";
}

class ActVerb final : public PlaygroundVerb {
 public:
  ActVerb(CLI::App& app, const lab::Act& act) : PlaygroundVerb(app), words_{act.name} {
    app.group(act.group);
    for (lab::Option& option : act.options()) {
      if (option.is_placed() && act.takes_several()) option.kind = lab::Option::Kind::kMany;
      add_option(app, option);
    }
  }

  base::Status prepare(const Global& /*global*/) override {
    return lab::parse_order(words_).status();
  }

 private:
  /// Adds one option of an act. Its words are appended to words_ as they were typed.
  void add_option(CLI::App& app, const lab::Option& option) {
    using Kind = lab::Option::Kind;
    const std::string name = option.name;
    if (option.kind == Kind::kFlag) {
      app.add_flag_callback(
          name, [this, name] { words_.push_back(name); }, option.what);
      return;
    }
    const std::function<void(const std::string&)> take_one = [this, name](const std::string& word) {
      if (name.starts_with("--")) words_.push_back(name);
      words_.push_back(word);
    };
    const std::function<void(const std::vector<std::string>&)> take_many =
        [this](const std::vector<std::string>& all) {
          words_.insert(words_.end(), all.begin(), all.end());
        };
    auto* added = option.kind == Kind::kMany ? app.add_option_function(name, take_many, option.what)
                                             : app.add_option_function(name, take_one, option.what);
    added->required(option.is_required());
  }

  int run_at(const Global& global, const std::string& directory) override {
    const auto state = ask_state(tag(), directory);
    if (!state.is_ok()) {
      return fail_with(kExitFailure, "playground", state.status(), global.format);
    }
    std::string order;
    for (const std::string& word : words_) order += (order.empty() ? "" : " ") + word;
    const auto done = carry_out(state.value(), order);
    const std::string why = why_harmless(lab::parse_order(words_).value(), state.value());
    if (!why.empty())
      note("playground: warning: " + words_.front() + " does nothing in this playground: " + why);
    return done.is_ok() ? answer(global, "done", done.value())
                        : report("playground", done.status(), global.format);
  }

  std::vector<std::string> words_;  // the order, as lab::parse_order() understands it
};

}  // namespace

/// Makes each act of the lab a command.
void add_acts(Verbs& to) {
  for (const lab::Act& act : lab::acts()) to.add<ActVerb>(act.name, act.summary, act);
}

}  // namespace client::ctl::playground
