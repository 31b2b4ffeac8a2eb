#include "cli/locks/orphan_guard.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <map>
#include <string>
#include <utility>

#include "base/clock.h"

namespace client::ctl {
namespace {

/// What the holder writes into the pipe.
struct Guarded {
  std::int64_t pid = 0;
  std::uint64_t started = 0;  // 0: `pid` is the target
};

/// `pkill -9` of the holder must not hit the guard, neither by the name nor by the arguments.
void take_guard_name() {
  constexpr const char* kName = "lockwait";
  ::prctl(PR_SET_NAME, kName);
  const int file = ::open("/proc/self/cmdline", O_RDONLY);
  std::array<char, 64 << 10> words{};
  const ssize_t bytes = ::read(file, words.data(), words.size() - 1);
  // Behind a loader or an emulator, these are not only the arguments of this program.
  if (std::strcmp(words.data(), program_invocation_name) == 0 && bytes > 0)
    std::strncpy(program_invocation_name, kName, static_cast<std::size_t>(bytes - 1));
}

/// Runs after a fork, so it must use nothing that another thread may have locked. malloc is safe.
[[noreturn]] void run_orphan_guard(pid_t holder, int pipe, std::uint64_t grace_ms) {
  constexpr int kPollMs = 20;
  take_guard_name();
  ::dup2(pipe, STDIN_FILENO);
  ::syscall(SYS_close_range, 1, ~0U, 0);  // before Linux 5.9 they stay open, until the guard exits
  pid_t target = 0;
  std::map<pid_t, std::uint64_t> found;
  for (Guarded told; ::read(STDIN_FILENO, &told, sizeof told) > 0;) {
    const auto pid = static_cast<pid_t>(told.pid);
    if (told.started == 0) {
      target = pid;
    } else {
      found[pid] = told.started;
    }
  }
  if (target == 0 && found.empty()) ::_exit(0);
  // The holder's exit would send a SIGHUP to a group that the tree has stopped.
  while (::getppid() == holder) ::poll(nullptr, 0, 1);
  const auto is_root = [&](const Descendant& each) {
    return (target != 0 && (each.pid == target || each.group == -target)) ||
           (found.contains(each.pid) && found[each.pid] == each.started);
  };
  const auto send = [&](int signal) {
    const Descendants tree = signal_tree(is_root, signal);
    for (const Descendant& each : tree) found[each.pid] = each.started;
    if (tree.empty() && target != 0) ::kill(target, signal);  // /proc does not show it
  };
  const std::uint64_t end_ms = base::boot_ms() + grace_ms;
  for (send(SIGTERM); base::boot_ms() < end_ms; ::poll(nullptr, 0, kPollMs)) {
    if (target != 0 && ::kill(target, 0) != 0 && errno == ESRCH) target = 0;
    if (target == 0 && read_tree(is_root).empty()) ::_exit(0);
  }
  send(SIGKILL);
  ::_exit(0);
}

base::Status cannot_guard(int error) {
  return {base::Code::kInvalidArgument,
          std::string("cannot start a process: ") + std::strerror(error)};
}

}  // namespace

base::Status OrphanGuard::start(std::uint64_t grace_ms) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return cannot_guard(errno);
  pipe_ = ends[1];
  sigset_t all, before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);  // the guard must run no handler of this process
  const pid_t holder = ::getpid();
  pid_ = ::fork();
  if (pid_ == 0) {
    ::close(pipe_);
    run_orphan_guard(holder, ends[0], grace_ms);
  }
  const int error = errno;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  ::close(ends[0]);
  if (pid_ < 0) return cannot_guard(error);
  ::setpgid(pid_, pid_);  // so it outlives a kill of this process's group
  return base::Status::ok();
}

void OrphanGuard::guard(pid_t target) const {
  const Guarded told{target};
  [[maybe_unused]] const ssize_t written = ::write(pipe_, &told, sizeof told);
}

void OrphanGuard::guard(const Descendants& tree) const {
  for (const Descendant& each : tree) {
    const Guarded told{each.pid, each.started};
    [[maybe_unused]] const ssize_t written = ::write(pipe_, &told, sizeof told);
  }
}

void OrphanGuard::dismiss() {
  if (const pid_t pid = std::exchange(pid_, -1); pid > 0) {
    ::kill(pid, SIGKILL);
    while (::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
  if (pipe_ >= 0) ::close(std::exchange(pipe_, -1));
}

}  // namespace client::ctl
