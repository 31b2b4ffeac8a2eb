// Stops the command of a lock, with all that descends from it. Its process group is not
// enough: at a terminal it has none of its own, and programs such as `timeout` begin another.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace client::ctl {

/// A process that was found once stays in the tree when its parent exits. It is known by its id and
/// its start time, so a later process with that id gets no signal. Without /proc, the tree is only
/// its target.
class ProcessTree {
 public:
  struct Process {
    pid_t pid = 0, parent = 0, group = 0, session = 0;
    std::uint64_t started = 0;
    bool has_exited = false;
    std::string name;
  };

  using IsOrphan = std::function<bool(const Process& child)>;

  /// `target`: a process or a group, as for kill(2). 0: none. `is_orphan`: which children of this
  /// process belong to the tree, too. It inherits them as a subreaper.
  explicit ProcessTree(pid_t target, IsOrphan is_orphan = nullptr);

  /// Adds the descendants that there are now, and sends no signal.
  void find() { find_and_signal(0); }
  const std::vector<Process>& found() const { return found_; }
  /// Adds a process that another tree has found.
  void add(pid_t pid, std::uint64_t started);
  /// A tree of those that were found, and that a kill(2) of `target` would not reach.
  ProcessTree outside(pid_t target) const;
  /// Sends the signal, and SIGCONT. Returns those that it may not signal, as in "sleep (4711)".
  std::vector<std::string> signal(int number);
  /// Whether a process still runs that was found, and may be signalled. Call it often.
  bool runs();
  /// Names a process that was found and still runs, whoever its user is. Empty: there is none.
  std::string first_running() const;
  /// Whether the target was there at the last look, if only as a zombie.
  bool has_target() const { return target_ != 0; }

 private:
  bool find_and_signal(int number);
  void check_target();

  pid_t target_;  // 0 once it has gone
  const IsOrphan is_orphan_;
  const bool has_proc_;
  std::vector<Process> found_;  // parents before their children
};

}  // namespace client::ctl
