// `holdfast playground logs`: prints the log of a node, or that of the supervisor.
#include <unistd.h>

#include "cli/command/ask_members.h"
#include "cli/command/bad_argument.h"
#include "cli/command/report.h"
#include "cli/playground/playground.h"
#include "client/client.h"
#include "lab/act.h"

namespace client::ctl::playground {
namespace {

/// The name of the node that is meant by "n1", "1", "leader" or "follower". Errors:
/// kInvalidArgument, kNoLeader.
base::Result<std::string> resolve(const State& state, const std::string& word) {
  std::string leader;
  if (lab::names_by_leader(word)) {
    const base::Status controls = take_control(state);
    if (!controls.is_ok()) return controls;
    net::Loop loop;
    leader = combine(ask_members(loop, state.endpoints(), kMemberMs)).leader;
  }
  const auto node = lab::resolve_node(word, state.names(), leader);
  return node.is_ok() ? base::Result<std::string>(state.nodes[node.value()].name) : node.status();
}

std::string last_lines(const std::string& text, std::uint32_t lines) {
  if (lines == 0) return text;
  std::size_t from = text.size();
  for (std::uint32_t i = 0; i <= lines && from != 0; ++i) {
    from = text.rfind('\n', from - 1);
    if (from == std::string::npos) return text;
  }
  return text.substr(from == 0 ? 0 : from + 1);
}

class LogsVerb final : public PlaygroundVerb {
 public:
  explicit LogsVerb(CLI::App& app) : PlaygroundVerb(app) {
    app.add_option("NODE", node_, "n1, 1, leader, follower; or supervisor")->required();
    app.add_flag("-f,--follow", follow_, "also print new lines as they come");
    app.add_option("-n,--lines", lines_, "only the last lines");
  }

 private:
  /// This also works if the playground's supervisor is gone, because people need the logs most
  /// after a crash.
  int run_at(const Global& global, const std::string& directory) override {
    const auto state = load(directory);
    if (!state.is_ok()) {
      return report("playground", bad(not_up(tag(), directory).detail()), global.format);
    }
    const auto name =
        node_ == "supervisor" ? base::Result<std::string>(node_) : resolve(state.value(), node_);
    if (!name.is_ok()) return report("playground", name.status(), global.format);
    const std::string path = state.value().log_path(name.value());
    auto text = lab::read_file(path);
    if (!text.is_ok()) return report("playground", text.status(), global.format);
    std::size_t shown = text.value().size();
    int exit_code = print(stdout, last_lines(text.value(), lines_), kExitOk);
    while (follow_ && exit_code == kExitOk && is_locked(directory)) {
      usleep(200'000);
      text = lab::read_file(path);
      if (!text.is_ok()) break;
      if (text.value().size() > shown)
        exit_code = print(stdout, text.value().substr(shown), exit_code);
      shown = text.value().size();
    }
    return exit_code;
  }

  std::string node_;
  bool follow_ = false;
  std::uint32_t lines_ = 0;  // 0: all
};

}  // namespace

void add_logs(Verbs& to) {
  to.add<LogsVerb>("logs", "print a node's log");
}

}  // namespace client::ctl::playground
