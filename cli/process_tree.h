// Stops the command of a lost lock, with all that descends from it. Its process group is not
// enough: at a terminal it has none of its own, and programs such as `timeout` begin another.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

namespace client::ctl {

/// A process that was found once stays in the tree when its parent exits. It is known by its id and
/// its start time, so a later process with that id gets no signal. Without /proc, the tree is only
/// its target.
class ProcessTree {
 public:
  struct Process {
    pid_t pid = 0, parent = 0, group = 0;
    std::uint64_t started = 0;
    bool has_exited = false;
    std::string name;
  };

  /// `target`: a process or a group, as for kill(2). 0: none. `with_orphans`: also the children of
  /// this process that are in its group, which it has inherited as a subreaper.
  explicit ProcessTree(pid_t target, bool with_orphans = false);

  /// Sends the signal, and SIGCONT. Returns those that it may not signal, as in "sleep (4711)".
  std::vector<std::string> signal(int number);
  /// Whether a process still runs that signal() has found, and may signal. Call it often.
  bool runs();
  /// Whether the target was there at the last runs(), if only as a zombie.
  bool has_target() const { return target_ != 0; }

 private:
  bool stop_new_descendants();

  pid_t target_;  // 0 once it has gone
  const bool with_orphans_, has_proc_;
  std::vector<Process> found_;  // parents before their children
};

}  // namespace client::ctl
