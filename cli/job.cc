#include "cli/job.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <fstream>
#include <utility>

#include "base/clock.h"
#include "cli/report.h"

namespace client::ctl {
namespace {

constexpr std::uint64_t kKillAfterMs = 2000;  // between SIGTERM and SIGKILL
/// Services take SIGHUP for "reload". A command that runs on for so long has survived it.
constexpr std::uint64_t kHangupMs = 500;
/// The ctrl-C that has ended the command may be handled here a moment later.
constexpr std::uint64_t kCtrlCMs = 10;
constexpr std::uint64_t kNameLeftoverAfterMs = 2000;

/// Whether ctrl-C reaches this process, and everything else in its process group.
bool is_at_a_terminal() {
  const int terminal = ::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
  if (terminal < 0) return false;
  const bool in_front = ::tcgetpgrp(terminal) == ::getpgrp();
  ::close(terminal);
  return in_front;
}

/// From now on, processes whose parent has ended become children of this one, if they descend from
/// it. Nobody else waits for them, so this should not begin long before it is needed.
void inherit_orphans() {
  (void)::prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
}

/// A shell may have left some, as with `holdfast lock … > >(tee log)`.
bool has_children() {
  siginfo_t info{};
  return ::waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/// `variable`: NAME=VALUE.
bool has_variable(pid_t pid, const std::string& variable) {
  std::ifstream all("/proc/" + std::to_string(pid) + "/environ");
  for (std::string each; std::getline(all, each, '\0');)
    if (each == variable) return true;
  return false;
}

}  // namespace

Job::Job(std::string verb, std::function<pid_t()> other_child)
    : verb_(std::move(verb)), other_child_(std::move(other_child)), had_children_(has_children()) {}

base::Status Job::start(const std::vector<std::string>& command, const Variables& variables) {
  mark_ = variables.back().first + "=" + variables.back().second;
  // Only a program in our process group can read what is typed there.
  at_terminal_ = is_at_a_terminal();
  if (at_terminal_) inherit_orphans();  // ctrl-C may end the command before this process wakes
  if (base::Status guards = guard_.start(kKillAfterMs); !guards.is_ok()) return guards;
  base::Status started =
      child_.start(command, variables, at_terminal_ ? Child::Group::kShared : Child::Group::kOwn);
  if (started.is_ok()) guard_.guard(child_.target());
  return started;
}

ProcessTree& Job::tree() {
  if (tree_) return *tree_;
  inherit_orphans();
  // A daemon has a session of its own. What a run of --check has left does not lead its group.
  const auto is_orphan = [this](const ProcessTree::Process& child) {
    return child.session == ::getsid(0) &&
           (child.group == ::getpgrp() || child.group == child.pid) && child.pid != guard_.pid() &&
           child.pid != other_child_() && (!had_children_ || has_variable(child.pid, mark_));
  };
  return tree_.emplace(child_.target(), is_orphan);
}

void Job::terminate(ProcessTree& processes) const {
  for (const std::string& process : processes.signal(SIGTERM))
    note(verb_ + ": no permission to signal " + process + "; if it runs on, stop it as its user");
}

void Job::pass_on(int signal) {
  if (child_.runs()) ::kill(child_.pid(), signal);
}

void Job::ask_to_stop(int signal) {
  // At a terminal the group has got its own ctrl-C, or the end of the terminal. Many programs take
  // a second one for an order to end at once, without tidying up.
  const bool is_from_terminal = at_terminal_ && signal != SIGTERM;
  tree().find();  // before the signal cuts their ties to the command
  unsignalled_.emplace(tree().outside(is_from_terminal ? -::getpgrp() : child_.target()));
  if (!is_from_terminal && tree().has_target()) child_.signal(signal);
  guard_.guard(tree());
  if (signal == SIGHUP) hangup_ms_ = base::boot_ms();
  is_stopping_ |= signal != SIGHUP;
}

void Job::kill() {
  is_stopping_ = true;
  terminate(tree());
  kill_at_ms_ = base::boot_ms() + kKillAfterMs;
}

int Job::poll() {
  const std::uint64_t now_ms = base::boot_ms();
  if (kill_at_ms_ && now_ms >= *kill_at_ms_) {
    *kill_at_ms_ += kKillAfterMs;
    tree().signal(SIGKILL);
    if (tree().has_target()) child_.signal(SIGKILL);
  }
  const int code = child_.poll();
  if (code < 0) return -1;
  if (!ended_ms_) ended_ms_ = now_ms;
  if (at_terminal_ && now_ms < *ended_ms_ + kCtrlCMs) return -1;
  is_stopping_ |= hangup_ms_ && (code == 128 + SIGHUP || *ended_ms_ < *hangup_ms_ + kHangupMs);
  if (!is_stopping_) {
    if (!child_.was_killed()) return code;
    is_stopping_ = true;
    terminate(tree());
    guard_.guard(tree());
  } else if (unsignalled_ && !kill_at_ms_) {
    tree().find();
    terminate(*unsignalled_);
  }
  unsignalled_.reset();
  return leftovers_run() ? -1 : code;
}

bool Job::leftovers_run() {
  // At a terminal the group may hold the `tee` of our output, which waits for this process.
  const bool group_runs = !(at_terminal_ && had_children_) && child_.group_runs();
  const bool tree_runs = tree().runs();
  if (!tree().has_target()) guard_.guard(0);  // another process may get that id
  if (kill_at_ms_) return group_runs || tree_runs;
  if (tree().first_running().empty() && !group_runs) tree().find();  // begun while they tidied up
  const std::string leftover = tree().first_running();
  if (!leftover.empty() && base::boot_ms() >= *ended_ms_ + kNameLeftoverAfterMs &&
      !std::exchange(has_named_leftover_, true))
    note(verb_ + ": the command has ended, but " + leftover +
         " still runs; the lock is kept until that ends");
  return group_runs || !leftover.empty();
}

void Job::close() {
  if (child_.runs()) {
    child_.signal(SIGKILL);
    (void)child_.wait();
  }
  guard_.dismiss();
}

}  // namespace client::ctl
