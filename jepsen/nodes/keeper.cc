#include "jepsen/nodes/keeper.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <optional>

#include "jepsen/nodes/descendants.h"
#include "jepsen/nodes/disk_trap.h"
#include "jepsen/nodes/timed_log.h"

namespace jepsen {
namespace {

/// No process sees another one die. One that cannot be killed is left behind after some seconds.
void kill_own_descendants() {
  constexpr int kLooks = 2000, kLookUs = 2000;
  (void)stop_descendants(getpid());
  for (int look = 0; look < kLooks; ++look) {
    signal_descendants(getpid(), SIGKILL);
    usleep(kLookUs);
    pid_t reaped = 0;
    while ((reaped = waitpid(-1, nullptr, WNOHANG)) > 0) continue;
    if (reaped < 0) return;
  }
}

class TreeKeeper {
 public:
  explicit TreeKeeper(const Wiring& wiring) : wiring_(wiring) {
    if (wiring.began_us != 0) log_.emplace(wiring.began_us);
    if (wiring.disk >= 0) trap_.emplace(wiring.disk);
  }

  /// `mask` is the command's mask of signals.
  bool start(const char* line, const sigset_t& mask) {
    command_ = fork();
    if (command_ == 0) become(line, mask);
    if (trap_) trap_->take_listener();
    for (const int each : {wiring_.input, wiring_.output}) close(each);
    if (log_) log_->close_writer();
    return command_ > 0;
  }

  int keep(int signals) {
    bool is_asked = false;
    for (int signal = 0; signal != kKillAll && (exit_code_ == 0 || is_asked);) {
      signal = await_signal(signals);
      if (signal == kAskAll) {
        is_asked = true;
        signal_descendants(getpid(), SIGTERM);
      }
      if (!reap()) return exit_code_;
    }
    // The listener closes only after this, since that would let the held syncs return.
    kill_own_descendants();
    return exit_code_;
  }

 private:
  [[noreturn]] void become(const char* line, const sigset_t& mask) {
    if (trap_ && !trap_->install()) std::perror("the syncs cannot be trapped"), _exit(126);
    if (wiring_.input >= 0) dup2(wiring_.input, STDIN_FILENO), close(wiring_.input);
    if (wiring_.output >= 0) dup2(wiring_.output, STDOUT_FILENO), close(wiring_.output);
    if (log_) dup2(log_->writer(), STDOUT_FILENO), dup2(log_->writer(), STDERR_FILENO);
    setsid();
    std::signal(SIGPIPE, SIG_DFL);
    sigprocmask(SIG_SETMASK, &mask, nullptr);
    execl("/bin/sh", "sh", "-c", line, nullptr);
    _exit(127);
  }

  int await_signal(int signals) {
    for (;;) {
      std::array<pollfd, 3> ready{{{signals, POLLIN, 0},
                                   {log_ ? log_->reader() : -1, POLLIN, 0},
                                   {trap_ ? trap_->listener() : -1, POLLIN, 0}}};
      poll(ready.data(), ready.size(), trap_ ? trap_->wait_ms() : -1);
      if (trap_ && (ready[2].revents & POLLIN) != 0) trap_->take_call();
      if (trap_) trap_->release_calls();
      if (log_ && ready[1].revents != 0) log_->pass_on();
      signalfd_siginfo signal{};
      if (ready[0].revents != 0 && read(signals, &signal, sizeof signal) > 0)
        return static_cast<int>(signal.ssi_signo);
    }
  }

  /// Returns whether a process is left.
  bool reap() {
    int status = 0;
    pid_t reaped = 0;
    while ((reaped = waitpid(-1, &status, WNOHANG)) > 0) {
      if (reaped == command_)
        exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    }
    return reaped == 0;
  }

  const Wiring wiring_;
  std::optional<TimedLog> log_;
  std::optional<DiskTrap> trap_;
  pid_t command_ = 0;
  int exit_code_ = 0;
};

}  // namespace

std::vector<std::string> keeper_words(const std::string& line, const Wiring& wiring) {
  std::vector<std::string> words = {lab::self_path(), kKeeperVerb, line};
  for (const int each : {getpid(), wiring.input, wiring.output, wiring.disk})
    words.push_back(std::to_string(each));
  words.push_back(std::to_string(wiring.began_us));
  return words;
}

int run_keeper(int argc, char** argv) {
  constexpr int kLine = 2, kParent = 3, kInput = 4, kOutput = 5, kDisk = 6, kBegan = 7;
  const auto number = [&](int word) {
    return static_cast<int>(std::strtol(argv[word], nullptr, 10));
  };
  sigset_t awaited, before;
  sigemptyset(&awaited);
  for (const int each : {SIGCHLD, kKillAll, kAskAll, kLookAtDisk}) sigaddset(&awaited, each);
  sigprocmask(SIG_BLOCK, &awaited, &before);
  const int signals = signalfd(-1, &awaited, SFD_CLOEXEC);
  // With another name, it outlives `killall -9 holdfast-jepsen`.
  if (argc <= kBegan || signals < 0 || prctl(PR_SET_NAME, "jepsen-keeper") != 0 ||
      prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 || prctl(PR_SET_PDEATHSIG, kKillAll) != 0 ||
      getppid() != number(kParent))
    return 2;
  TreeKeeper keeper(
      {number(kInput), number(kOutput), number(kDisk), std::strtoull(argv[kBegan], nullptr, 10)});
  return keeper.start(argv[kLine], before) ? keeper.keep(signals) : 1;
}

}  // namespace jepsen
