// Stops the command of a lock if `holdfast` itself is killed, since nobody renews the lock then. A
// parent-death signal would not reach what the command has started, and no SIGKILL could follow it.
// So a small process waits for the end of a pipe that only this one holds open.
#pragma once

#include <sys/types.h>

#include <cstdint>

#include "base/status.h"
#include "cli/locks/process_tree.h"

namespace client::ctl {

class OrphanGuard {
 public:
  OrphanGuard() = default;
  ~OrphanGuard() { dismiss(); }
  OrphanGuard(const OrphanGuard&) = delete;
  OrphanGuard& operator=(const OrphanGuard&) = delete;

  /// `grace_ms`: between SIGTERM and SIGKILL. Errors: kInvalidArgument: no process can be started.
  base::Status start(std::uint64_t grace_ms);
  /// `target`: a process or a group, as for kill(2). 0: none. Requires: start() has succeeded.
  void guard(pid_t target) const;
  /// Also these, which may outlive the target.
  void guard(const Descendants& tree) const;
  /// Ends the guard, and waits for it. It sends no signal.
  void dismiss();
  pid_t pid() const { return pid_; }

 private:
  pid_t pid_ = -1;
  int pipe_ = -1;
};

}  // namespace client::ctl
