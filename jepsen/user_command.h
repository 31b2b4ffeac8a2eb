// A command that the user has given. It has a process group of its own, so Ctrl-C does not reach
// it. Main thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lab/process.h"

namespace jepsen {

class UserCommand {
 public:
  /// `variables` are NAME=VALUE. The program is looked for in PATH. With `is_bound`, it dies with
  /// the harness, and what it has started dies with this object. It gets no descriptors but
  /// the `inherited` ones.
  UserCommand(const std::vector<std::string>& words, const std::vector<std::string>& variables,
              const std::string& log_path, bool is_bound, const std::vector<int>& inherited = {});
  /// Kills its process group if it still runs.
  ~UserCommand();
  UserCommand(const UserCommand&) = delete;
  UserCommand& operator=(const UserCommand&) = delete;

  /// Nothing if it does not run.
  std::optional<pid_t> pid() { return has_exited() ? std::nullopt : std::optional(pid_); }
  bool has_exited();
  /// 0 unless it has exited with another code.
  int exit_code() const { return exit_code_; }
  /// "exited with code 1: ITS LAST LINE; read LOG". Empty if it has exited with 0. `trim` may
  /// shorten each line.
  std::string failure(const std::function<void(std::string_view&)>& trim = {});

 private:
  const std::string log_path_;
  const bool is_bound_;
  std::uintmax_t logged_before_ = 0;
  pid_t pid_ = 0;  // not reaped before the destructor, so it names no other process
  int exit_code_ = 0;
  std::optional<std::string> exit_;  // how it went wrong; empty: it did not
};

}  // namespace jepsen
