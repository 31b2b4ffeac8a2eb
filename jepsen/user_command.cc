#include "jepsen/user_command.h"

#include <fcntl.h>
#include <linux/close_range.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>

#include "base/excerpt.h"

namespace jepsen {

UserCommand::UserCommand(const std::vector<std::string>& words,
                         const std::vector<std::string>& variables, const std::string& log_path,
                         bool is_bound, const std::vector<int>& inherited)
    : log_path_(log_path), is_bound_(is_bound) {
  std::error_code error;
  if (const auto size = std::filesystem::file_size(log_path, error); !error) logged_before_ = size;
  std::vector<std::string> argv = {"/usr/bin/env"};
  argv.insert(argv.end(), variables.begin(), variables.end());
  // env would take a program with = in its path for a variable.
  argv.insert(argv.end(), {"sh", "-c", R"(exec "$@")", "sh"});
  argv.insert(argv.end(), words.begin(), words.end());
  syscall(SYS_close_range, 3U, ~0U, CLOSE_RANGE_CLOEXEC);
  for (const int each : inherited) fcntl(each, F_SETFD, 0);
  // Without a terminal, a prompt for a password fails at once and does not stop the command.
  const auto process = lab::spawn({argv, log_path, is_bound, /*own_session=*/true});
  if (process) {
    pid_ = process->pid;
  } else {
    exit_ = "did not start: " + process.status().detail();
  }
}

UserCommand::~UserCommand() {
  if (pid_ == 0) return;
  if (is_bound_ || !has_exited()) ::kill(-pid_, SIGKILL);
  // The signal may be refused, as for sudo. Then waiting might never end.
  waitpid(pid_, nullptr, WNOHANG);
}

bool UserCommand::has_exited() {
  if (exit_) return true;
  siginfo_t info{};
  waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | WNOHANG | WNOWAIT);
  if (info.si_pid == 0) return false;
  const char* how = info.si_code == CLD_EXITED ? "exited with code " : "was killed by signal ";
  if (info.si_code == CLD_EXITED) exit_code_ = info.si_status;
  exit_ = info.si_status == 0 ? "" : how + std::to_string(info.si_status);
  return true;
}

std::string UserCommand::failure(const std::function<void(std::string_view&)>& trim) {
  if (has_exited() && exit_ == "") return "";
  std::ifstream log(log_path_);
  log.seekg(static_cast<std::streamoff>(logged_before_));
  std::string last;
  for (std::string line; std::getline(log, line);) {
    std::string_view text = line;
    if (trim) trim(text);
    if (!text.empty()) last = ": " + base::excerpt(text);
  }
  return exit_.value_or("did not exit in time") + last + "; read " + log_path_;
}

}  // namespace jepsen
