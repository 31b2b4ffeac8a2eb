// The command that runs under a lock, with all that it starts. The lock may be given back only when
// that work has ended. In `sh -c 'timeout 1h a; b'`, a signal ends the shell at once, and `a` is in
// another process group, which it does not reach. Loop thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "cli/child.h"
#include "cli/orphan_guard.h"
#include "cli/process_tree.h"

namespace client::ctl {

class Job {
 public:
  /// `verb` begins its messages. `other_child`: the id of a child that this process has for another
  /// purpose, or 0.
  Job(std::string verb, std::function<pid_t()> other_child);

  /// Requires: no other job has the last of the `variables` with this value. Errors:
  /// kInvalidArgument if the command cannot be run.
  base::Status start(const std::vector<std::string>& command, const Variables& variables);
  pid_t pid() const { return child_.pid(); }
  bool command_runs() { return child_.runs(); }
  /// The command's exit code once the job has ended, and else -1. Call it often.
  int poll();

  /// Sends the signal to the command's process alone, if that runs.
  void pass_on(int signal);
  /// This process has got SIGINT, SIGTERM or SIGHUP. The job may take any time to end.
  void ask_to_stop(int signal);
  /// The lock is lost. All processes get SIGTERM, and soon SIGKILL.
  void kill();
  /// Kills the command if it still runs, and ends the guard.
  void close();

 private:
  ProcessTree& tree();
  void terminate(ProcessTree& processes) const;
  bool leftovers_run();

  const std::string verb_;
  const std::function<pid_t()> other_child_;
  const bool had_children_;  // then not each orphan is the command's
  std::string mark_;         // the variable that tells which ones are
  OrphanGuard guard_;
  Child child_;
  bool at_terminal_ = false;  // the command shares our process group
  bool is_stopping_ = false;  // the command was to end before it had done its work
  std::optional<ProcessTree> tree_;
  std::optional<ProcessTree> unsignalled_;  // whom the last request to stop has not reached
  std::optional<std::uint64_t> hangup_ms_, ended_ms_, kill_at_ms_;
  bool has_named_leftover_ = false;
};

}  // namespace client::ctl
