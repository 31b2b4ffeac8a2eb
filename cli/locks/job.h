// The command that runs under a lock, with all that it starts. The lock may be given back only when
// that work has ended. In `sh -c 'timeout 1h a; b'`, a signal ends the shell at once, and `a` is in
// another process group, which it does not reach.
//
// This process is a subreaper, so each descendant of the command stays its own descendant, and the
// job can be read anew from /proc when it matters. A process whose parent still runs is left to
// that parent. `holdfast lock --help` has the rules, and tests/operations/jobs_test.py checks them
// on drawn jobs. Loop thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "cli/command/child.h"
#include "cli/locks/orphan_guard.h"
#include "cli/locks/process_tree.h"

namespace client::ctl {

class Job {
 public:
  using Reap = std::function<void()>;
  /// `verb` begins its messages. `reap_other` is set if this process starts other children, too.
  /// It collects their exit codes, before this job discards those of all children that have exited.
  Job(std::string verb, std::uint64_t ttl_ms, Reap reap_other);

  /// Requires: no other job has the last of the `variables` with this value. Errors:
  /// kInvalidArgument if the command cannot be run.
  base::Status start(const std::vector<std::string>& command, const Variables& variables);
  pid_t pid() const { return child_.pid(); }
  bool command_runs() { return child_.runs(); }
  /// The command's exit code once the job has ended, and else -1. Call it when the command exits,
  /// and at least every poll_every_ms().
  int poll();
  std::uint64_t poll_every_ms() const;

  /// Sends the signal to the command's process alone, if that runs.
  void pass_on(int signal);
  /// This process has got SIGINT, SIGTERM or SIGHUP. The job may take any time to end.
  void ask_to_stop(int signal);
  /// The lock is lost. All processes get SIGTERM, and SIGKILL after two seconds. `lease_runs_out`:
  /// a tenth of the TTL is left, and SIGKILL must come within that time.
  void kill(bool lease_runs_out);
  /// Kills the command if it still runs, and ends the guard.
  void close();

 private:
  bool is_root(const Descendant& each) const;
  const Descendants& keep(const Descendants& job);
  void send(const Descendant& to, int signal) const;
  void stop_orphans(const Descendants& job);
  void signal_all(int signal);
  void reap();

  const std::string verb_;
  const std::uint64_t ttl_ms_;
  const Reap reap_other_;
  const bool has_others_;  // then not each orphan is the command's
  std::string mark_;       // the variable that tells which ones are
  const IsRoot is_root_ = [this](const Descendant& each) { return is_root(each); };
  OrphanGuard guard_;
  Child child_;
  bool at_terminal_ = false;               // the command shares our process group
  std::set<pid_t> sessions_;               // an orphan in any other is a daemon
  Descendants kept_;                       // the job, when it was last signalled
  std::vector<pid_t> children_;            // of this process, when the command was last seen to run
  std::optional<std::uint64_t> asked_ms_;  // when the last request to stop came
  /// Each request was a SIGHUP while the command ran, so perhaps a reload.
  bool only_hangups_ = true;
  Descendants owed_;  // they ran at the last request, and it has not reached them
  std::uint64_t scan_at_ms_ = 0;
  std::optional<std::uint64_t> ended_ms_, kill_at_ms_;
  bool has_named_leftover_ = false;
};

}  // namespace client::ctl
