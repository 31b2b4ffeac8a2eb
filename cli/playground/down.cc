// `holdfast playground down`: ends a playground and all its processes.
#include <signal.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "cli/command/bad_argument.h"
#include "cli/command/report.h"
#include "cli/playground/control.h"
#include "cli/playground/playground.h"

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
  explicit DownVerb(CLI::App& app) : PlaygroundVerb(app) {
    app.add_flag("--delete", deletes_,
                 "also delete what `up --keep` has kept; never a folder named by --data");
  }

 private:
  int run_at(const Global& global, const std::string& directory) override {
    constexpr std::uint32_t kDownMs = 15000, kKilledMs = 5000;
    if (const std::string doubt = doubt_of_tag(global); deletes_ && !doubt.empty())
      return fail_with(kExitUsage, "playground down",
                       bad("nothing was deleted; give --tag, since " + doubt), global.format);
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
      const auto kept = load_kept(data_of(directory));
      if (!kept.is_ok()) return report("playground down", kept.status(), global.format);
      if (!kept->has_value()) {
        ctl::note(not_up(tag(), directory).detail());
        return kExitOk;
      }
      state = *kept.value();
    }
    const base::Status removed =
        state.is_ok() ? remove_files(state.value(), directory) : state.status();
    if (!removed.is_ok()) return fail_with(kExitFailure, "playground down", removed, global.format);
    return answer(global, "done", farewell(state.value()));
  }

  base::Status remove_files(State& state, const std::string& directory) const {
    if (deletes_ && !state.is_users_folder) state.keep_data = false;
    const auto lock = Lock::take(directory);
    if (!lock.is_ok()) return lock.status();
    if (!lock->has_value()) return bad("\"" + tag() + "\" was started again meanwhile");
    // If this is interrupted, the next command finds that file, and deletes the rest.
    if (deletes_) (void)write_file(directory + "/state.json", to_json(state));
    std::error_code error;
    if (!state.keep_data) std::filesystem::remove_all(directory + "/data", error);
    if (error) return {base::Code::kIo, state.data + " cannot be deleted: " + error.message()};
    if (deletes_ && state.is_users_folder) std::filesystem::remove(directory + "/kept-in", error);
    clear_stale(directory);
    remove_if_empty(directory);
    return {};
  }

  bool deletes_ = false;
};

}  // namespace

void add_down(Verbs& to) {
  to.add<DownVerb>("down", "stop the cluster, and delete its data unless that is kept");
}

}  // namespace client::ctl::playground
