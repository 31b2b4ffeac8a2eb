#include "cli/locks/job.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <utility>

#include "base/clock.h"
#include "cli/command/report.h"

namespace client::ctl {
namespace {

constexpr std::uint64_t kKillAfterMs = 2000;  // between SIGTERM and SIGKILL, at most
constexpr std::uint64_t kKillTakesMs = 100;
/// A SIGHUP may have meant "reload". So long after it, what the command leaves gets SIGTERM.
constexpr std::uint64_t kReloadMs = 10'000;
/// The ctrl-C that has ended the command may be handled here a moment later.
constexpr std::uint64_t kCtrlCMs = 10;
constexpr std::uint64_t kScanEveryMs = 500;  // unless a child has exited; /proc is slow to read
constexpr std::uint64_t kNameLeftoverAfterMs = 2000;

/// Whether ctrl-C reaches this process, and everything else in its process group.
bool is_at_a_terminal() {
  const int terminal = ::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
  if (terminal < 0) return false;
  const bool in_front = ::tcgetpgrp(terminal) == ::getpgrp();
  ::close(terminal);
  return in_front;
}

/// A child that has exited, and is not collected yet. 0: none. -1: there are no children at all.
pid_t exited_child() {
  siginfo_t info{};
  return ::waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 ? info.si_pid : -1;
}

/// Much cheaper than a scan of /proc. Empty if the kernel does not list them.
std::vector<pid_t> own_children() {
  static const std::string kPath = "/proc/self/task/" + std::to_string(::getpid()) + "/children";
  static const int kFile = ::open(kPath.c_str(), O_RDONLY | O_CLOEXEC);
  std::array<char, 4096> text{};
  std::vector<pid_t> children;
  if (::pread(kFile, text.data(), text.size() - 1, 0) <= 0) return children;
  for (char* rest = text.data(); const long pid = std::strtol(rest, &rest, 10);)
    children.push_back(static_cast<pid_t>(pid));
  return children;
}

/// `variable`: NAME=VALUE.
bool has_variable(pid_t pid, const std::string& variable) {
  std::ifstream all("/proc/" + std::to_string(pid) + "/environ");
  for (std::string each; std::getline(all, each, '\0');)
    if (each == variable) return true;
  return false;
}

}  // namespace

Job::Job(std::string verb, std::uint64_t ttl_ms, Reap reap_other)
    : verb_(std::move(verb)),
      ttl_ms_(ttl_ms),
      reap_other_(std::move(reap_other)),
      has_others_(reap_other_ || exited_child() >= 0),  // as with `holdfast lock … > >(tee log)`
      sessions_{::getsid(0)} {}

base::Status Job::start(const std::vector<std::string>& command, const Variables& variables) {
  mark_ = variables.back().first + "=" + variables.back().second;
  // Only a program in our process group can read what is typed there.
  at_terminal_ = is_at_a_terminal();
  (void)::prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);  // its orphans become our children
  if (auto guards = guard_.start(std::min(kKillAfterMs, ttl_ms_ / 2)); !guards.is_ok())
    return guards;
  base::Status started =
      child_.start(command, variables, at_terminal_ ? Child::Group::kShared : Child::Group::kOwn);
  if (started.is_ok()) guard_.guard(child_.target());
  return started;
}

/// Whether this is the command, or an orphan that belongs to the job.
bool Job::is_root(const Descendant& each) const {
  if (each.parent != ::getpid() || each.pid == guard_.pid()) return false;
  if (each.pid == child_.pid() || each.group == child_.pid()) return true;
  if (std::ranges::count(kept_, each) > 0) return true;
  return sessions_.contains(each.session) && (!has_others_ || has_variable(each.pid, mark_));
}

/// What belongs to the job now stays in it, also if a signal ends its parent.
const Descendants& Job::keep(const Descendants& job) {
  for (const Descendant& each : job) sessions_.insert(each.session);
  kept_ = job;
  guard_.guard(job);
  return job;
}

/// With the signal 0, it only continues a process that is stopped.
void Job::send(const Descendant& to, int signal) const {
  if (!to.signal(signal))
    note(verb_ + ": no permission to signal " + to.name + "; if it runs on, stop it as its user");
  to.signal(SIGCONT);
}

void Job::pass_on(int signal) {
  if (child_.runs()) ::kill(child_.pid(), signal);
}

void Job::ask_to_stop(int signal) {
  // At a terminal our group has got its own ctrl-C or hangup. Many programs take a second one for
  // an order to end at once. But only the leader of a session hears that its terminal has gone.
  const bool group_has_it =
      at_terminal_ && signal != SIGTERM && (::getsid(0) != ::getpid() || is_at_a_terminal());
  // A signal that has come before this call may have made orphans. They are no daemons.
  const bool may_be_hit = group_has_it || (!child_.runs() && (!asked_ms_ || child_.was_killed()));
  if (only_hangups_ && may_be_hit) {
    for (const pid_t each : own_children())
      if (std::ranges::count(children_, each) == 0) sessions_.insert(::getsid(each));
  }
  only_hangups_ = only_hangups_ && signal == SIGHUP && !(asked_ms_ && ended_ms_);
  asked_ms_ = base::boot_ms();
  owed_ = keep(read_tree(is_root_));
  const bool by_group = at_terminal_ ? owed_.empty() : child_.group_runs();
  if (by_group && !group_has_it) child_.signal(signal);  // misses none that is being started
  std::erase_if(owed_, [&](const Descendant& each) {
    const bool is_ours = each.group == ::getpgrp();
    if (!is_ours && each.group != child_.pid()) return false;
    send(each, (is_ours ? group_has_it : by_group) ? 0 : signal);
    return true;
  });
}

/// A process in another group is left to its parent. Once it has lost that parent, it gets SIGTERM
/// together with its group, because a shell runs its trap only after its child has ended.
void Job::stop_orphans(const Descendants& job) {
  std::set<pid_t> groups;
  for (const Descendant& each : job)
    if (each.parent == ::getpid() && std::ranges::count(owed_, each) > 0) groups.insert(each.group);
  for (const Descendant& each : job)
    if (groups.contains(each.group) && std::erase(owed_, each) > 0) send(each, SIGTERM);
  std::erase_if(owed_, [&](const Descendant& each) { return std::ranges::count(job, each) == 0; });
}

void Job::kill(bool lease_runs_out) {
  const std::uint64_t left_ms = std::max(ttl_ms_ / 10, kKillTakesMs) - kKillTakesMs;
  kill_at_ms_ = base::boot_ms() + (lease_runs_out ? std::min(kKillAfterMs, left_ms) : kKillAfterMs);
  owed_.clear();
  signal_all(SIGTERM);
}

void Job::signal_all(int signal) {
  const Descendants job = keep(signal_tree(is_root_, signal));
  if (job.empty() && (at_terminal_ || child_.group_runs())) child_.signal(signal);  // no /proc
  if (signal == SIGTERM)
    for (const Descendant& each : job) send(each, 0);  // names those that refuse
}

/// Nobody else waits for the orphans, so they would stay as zombies.
void Job::reap() {
  for (pid_t pid = 0; (pid = exited_child()) > 0; ::waitpid(pid, nullptr, WNOHANG)) {
    if (pid == child_.pid()) child_.poll();
    if (pid == guard_.pid()) guard_.dismiss();
    if (reap_other_) reap_other_();
    scan_at_ms_ = 0;
  }
}

/// The kernel does not tell when a process becomes an orphan. Even a job that merely runs is
/// polled, to learn which daemons it has made before a signal comes.
std::uint64_t Job::poll_every_ms() const {
  constexpr std::uint64_t kEndingMs = 20, kRunningMs = 100;
  const bool has_reloaded = only_hangups_ && asked_ms_ && base::boot_ms() > *asked_ms_ + kReloadMs;
  return (asked_ms_ && !has_reloaded) || kill_at_ms_ || ended_ms_ ? kEndingMs : kRunningMs;
}

int Job::poll() {
  reap();
  const std::uint64_t now_ms = base::boot_ms();
  if (kill_at_ms_ && now_ms >= *kill_at_ms_) signal_all(SIGKILL);
  std::vector<pid_t> children = own_children();
  const int code = child_.poll();
  if (code < 0) children_ = std::move(children);
  const bool may_reload = asked_ms_ && only_hangups_ && code != 128 + SIGHUP;
  if (code < 0 && (owed_.empty() || may_reload)) return -1;
  if (code >= 0 && !ended_ms_) ended_ms_ = now_ms;
  if (code >= 0 && !kill_at_ms_) {
    if (at_terminal_ && now_ms < *ended_ms_ + kCtrlCMs) return -1;
    if (!asked_ms_ && !child_.was_killed()) return code;
    if (!asked_ms_ || (may_reload && (child_.was_killed() || now_ms > *asked_ms_ + kReloadMs)))
      ask_to_stop(SIGTERM);
  }
  if (now_ms < scan_at_ms_) return -1;
  scan_at_ms_ = now_ms + kScanEveryMs;
  Descendants job = read_tree(is_root_);
  if (job.empty()) job = read_tree(is_root_);  // one may have forked and exited during the scan
  if (!may_reload) stop_orphans(job);
  if (code < 0) return -1;
  const bool group_runs = !at_terminal_ && child_.group_runs();
  if (!group_runs) guard_.guard(0);  // another process may get that id
  if (kill_at_ms_) std::erase_if(job, [](const Descendant& each) { return !each.signal(0); });
  if (!job.empty() && !kill_at_ms_ && now_ms >= *ended_ms_ + kNameLeftoverAfterMs &&
      !std::exchange(has_named_leftover_, true))
    note(verb_ + ": the command has ended, but " + job.front().name +
         " still runs; the lock is kept until that ends");
  return group_runs || !job.empty() ? -1 : code;
}

void Job::close() {
  if (child_.runs()) {
    child_.signal(SIGKILL);
    (void)child_.wait();
  }
  guard_.dismiss();
}

}  // namespace client::ctl
