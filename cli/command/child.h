// The process of a program that a command runs, as in `watch KEY -- CMD` and `lock NAME -- CMD`.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <sys/types.h>

#include "base/status.h"

namespace client::ctl {

/// Names and values that are added to the environment of a program.
using Variables = std::vector<std::pair<std::string, std::string>>;

/// Replaces this process by a program, with the environment that the program of a Child gets.
/// Requires: `command` is not empty. Returns only if that fails, with kInvalidArgument.
base::Status become(const std::vector<std::string>& command, const Variables& variables);

/// Invariant: the process has ended, and was waited for, before this object is destroyed.
class Child {
 public:
  /// kOwn: the process gets a group of its own. Signals then also reach the processes that it has
  /// started, even after its end, and ctrl-C does not reach it.
  enum class Group : std::uint8_t { kShared, kOwn };

  Child() = default;
  ~Child();
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;

  /// Starts `command`, which is searched for as a shell does. `variables` are added to its
  /// environment. Requires: nothing was started before. Errors: kInvalidArgument if the command
  /// cannot be run.
  base::Status start(const std::vector<std::string>& command, const Variables& variables,
                     Group group = Group::kShared);
  /// The exit code as in a shell (128 + the number of the signal that ended it), or -1 while the
  /// process runs. Does not wait.
  int poll();
  /// Waits until the process ends, however long that takes. Returns its exit code.
  int wait();
  void signal(int signal) const;
  /// Whom signal() reaches, as for kill(2).
  pid_t target() const { return group_ == Group::kOwn ? -pid_ : pid_; }
  pid_t pid() const { return pid_; }
  /// Whether a signal has ended it. The exit code does not tell, since a program may exit with any.
  bool was_killed() const { return was_killed_; }
  bool runs() { return pid_ > 0 && poll() < 0; }
  /// Whether the process, or something of its group that it has left behind, still runs. This sees
  /// only what became a child of this process, as orphans do after prctl(PR_SET_CHILD_SUBREAPER).
  /// Requires: no other Child shares the group.
  bool group_runs();

 private:
  int ended(int status);

  pid_t pid_ = 0;
  Group group_ = Group::kShared;
  int exit_code_ = -1;
  bool was_killed_ = false;
};

}  // namespace client::ctl
