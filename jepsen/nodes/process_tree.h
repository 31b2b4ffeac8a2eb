// A shell command of the user with all processes that it starts, even those that detach themselves.
// They descend from a keeper, which kills them when the run ends in any way. Main thread.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "jepsen/user_command.h"

namespace jepsen {

class ProcessTree {
 public:
  /// `pipes` is empty, or has the descriptors that become standard input and output. All other
  /// output is appended to the log.
  ProcessTree(const std::string& line, const std::vector<std::string>& variables,
              const std::string& log_path, const std::vector<int>& pipes = {});
  /// Kills all processes, and waits for their end.
  ~ProcessTree();

  /// Stops all processes. Returns how many there are.
  std::size_t pause();
  /// Whether there are processes, and all of them stand still.
  bool is_paused();
  void resume();
  /// Sends SIGTERM to all processes.
  void ask_to_end();
  bool has_socket();
  /// A tree ends with its last process, or when its command fails.
  bool has_ended() { return keeper_.has_exited(); }
  /// Whether the shell has not found the program, or may not run it.
  bool cannot_run() {
    return has_ended() && (keeper_.exit_code() == 126 || keeper_.exit_code() == 127);
  }
  /// "exited with code 1: ITS LAST LINE; read LOG". Requires: has_ended().
  std::string ending();

 private:
  const std::string log_path_;
  UserCommand keeper_;
};

/// Carries out `holdfast-jepsen keeper PARENT LINE [INPUT OUTPUT]`, which no user types.
int run_keeper(int argc, char** argv);
inline constexpr char kKeeperVerb[] = "keeper";

}  // namespace jepsen
