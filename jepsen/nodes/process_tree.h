// A shell command of the user with all processes that it starts, even those that detach themselves.
// They descend from a keeper (keeper.h). Main thread.
#pragma once

#include <cstddef>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/nodes/descendants.h"
#include "jepsen/nodes/keeper.h"
#include "jepsen/user_command.h"

namespace jepsen {

class ProcessTree {
 public:
  /// Output is appended to the log.
  ProcessTree(const std::string& line, const std::vector<std::string>& variables,
              const std::string& log_path, const Wiring& wiring);
  /// Kills all processes, and waits for their end.
  ~ProcessTree();

  /// Stops all processes. Returns how many there are.
  std::size_t pause();
  /// Whether there are processes, and all of them stand still.
  bool is_paused();
  /// Whether each of their threads has also left its last system call.
  bool stands_still();
  void resume();
  /// Sends SIGTERM to all processes.
  void ask_to_end() { tell(kAskAll); }
  /// Lets the keeper see that the mode of its Disk has changed.
  void tell_of_disk() { tell(kLookAtDisk); }
  bool has_socket();
  /// Whether a socket of TCP takes connections.
  bool listens();
  /// Paths below /proc of the regular files that are open with O_SYNC or O_DSYNC. Nothing if a
  /// process hides them.
  std::optional<std::vector<std::filesystem::path>> synchronous_files();
  /// A tree ends with its last process, or when its command fails.
  bool has_ended() { return keeper_.has_exited(); }
  /// Whether the shell has not found the program, or may not run it.
  bool cannot_run() {
    return has_ended() && (keeper_.exit_code() == 126 || keeper_.exit_code() == 127);
  }
  /// "exited with code 1: ITS LAST LINE; read LOG". Requires: has_ended().
  std::string ending();

 private:
  void tell(int signal);
  std::vector<Descendant> processes();

  const std::string log_path_;
  const bool is_timed_;
  UserCommand keeper_;
};

}  // namespace jepsen
