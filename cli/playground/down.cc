// `holdfast playground down`: ends a playground and all its processes.
#include <signal.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "cli/playground/control.h"
#include "cli/playground/playground.h"
#include "cli/report.h"

namespace client::ctl::playground {
namespace {

/// Whether processes of the playground still run. A free lock does not prove that they are gone:
/// the supervisor releases it a moment before it ends, and its nodes die after it.
bool has_processes(const base::Result<State>& state) {
  if (!state.is_ok()) return false;
  const auto& nodes = state.value().nodes;
  return lab::is_alive(state.value().supervisor) ||
         std::any_of(nodes.begin(), nodes.end(),
                     [](const lab::Node& node) { return lab::is_alive(node.process); });
}

class DownVerb final : public PlaygroundVerb {
 public:
  using PlaygroundVerb::PlaygroundVerb;

 private:
  int run_at(const Global& global, const std::string& directory) override {
    constexpr std::uint32_t kDownMs = 15000, kKilledMs = 5000;
    auto state = load(directory);
    const auto gone = [&] { return !is_locked(directory) && !has_processes(state); };
    if (!gone()) {
      // If the supervisor does not listen, it is killed, and its nodes die with it.
      const bool asked = request(directory, "down").is_ok() && wait_until(kDownMs, gone);
      if (!asked && state.is_ok()) lab::send_signal(state.value().supervisor, SIGKILL);
      if (!wait_until(kKilledMs, gone))
        return report("playground down",
                      {base::Code::kTimeout, "\"" + tag() + "\" does not end; " + directory +
                                                 "/state.json names its processes"},
                      global.format);
    } else if (!state.is_ok()) {
      std::fprintf(stderr, "holdfast: there is no playground \"%s\"\n", tag().c_str());
      return kExitOk;
    }
    if (std::filesystem::exists(directory + "/state.json")) {
      auto lock = Lock::take(directory);
      if (lock.is_ok() && lock.value().has_value()) {
        clear_stale(directory);
        remove_if_empty(directory);
      }
    }
    const bool kept = state.is_ok() && state.value().keep_data;
    return answer(global, "done",
                  tag() + " is down" + (kept ? "; its data is kept in " + state.value().data : ""));
  }
};

}  // namespace

void add_down(Verbs& to) {
  to.add<DownVerb>("down", "stop everything");
}

}  // namespace client::ctl::playground
