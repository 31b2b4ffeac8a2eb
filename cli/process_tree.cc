#include "cli/process_tree.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <optional>
#include <set>
#include <sstream>

#include "base/pidfd.h"

namespace client::ctl {
namespace {

using TreeProcess = ProcessTree::Process;

/// The /proc of another PID namespace has other processes under the same ids.
bool has_own_proc() {
  std::error_code error;
  return std::filesystem::read_symlink("/proc/self", error) == std::to_string(::getpid());
}

/// The fields are those of proc(5). A name may hold spaces, line ends and brackets.
std::optional<TreeProcess> read_process(const std::string& pid) {
  std::string text;
  std::getline(std::ifstream("/proc/" + pid + "/stat"), text, '\0');
  const std::size_t open = text.find('('), close = text.rfind(')');
  if (close == std::string::npos) return std::nullopt;
  TreeProcess process{.name = text.substr(open + 1, close - open - 1)};
  std::istringstream fields(pid + text.substr(close + 1));
  std::string state, skipped;
  int threads = 0;
  fields >> process.pid >> state >> process.parent >> process.group;
  for (int field = 6; field < 20; ++field) fields >> skipped;
  fields >> threads >> skipped >> process.started;
  process.has_exited = state == "Z" && threads <= 1;
  return fields ? std::optional(process) : std::nullopt;
}

/// The oldest first.
std::vector<TreeProcess> read_processes() {
  std::vector<TreeProcess> all;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc", error))
    if (const auto process = read_process(entry.path().filename())) all.push_back(*process);
  std::ranges::stable_sort(all, {}, &TreeProcess::started);
  return all;
}

bool still_runs(const TreeProcess& process) {
  const auto now = read_process(std::to_string(process.pid));
  return now && now->started == process.started && !now->has_exited;
}

/// Returns 0, or an errno. The pidfd keeps the id from passing on between check and signal.
int signal_process(const TreeProcess& process, int number) {
  const int pidfd = base::open_pidfd(process.pid);
  int error = ESRCH;
  if (still_runs(process))
    error = (pidfd < 0 ? ::kill(process.pid, number) : base::signal_pidfd(pidfd, number)) == 0
                ? 0
                : errno;
  if (pidfd >= 0) ::close(pidfd);
  return error;
}

}  // namespace

ProcessTree::ProcessTree(pid_t target, bool with_orphans)
    : target_(target), with_orphans_(with_orphans), has_proc_(has_own_proc()) {}

/// Returns whether there were any.
bool ProcessTree::stop_new_descendants() {
  const std::vector<Process> all = read_processes();
  std::erase_if(found_, [](const Process& each) { return !still_runs(each); });
  std::set<pid_t> known;
  for (const Process& each : found_) known.insert(each.pid);
  const std::size_t before = found_.size();
  for (const Process& each : all) {
    const bool is_target = target_ != 0 && (each.pid == target_ || each.group == -target_);
    const bool is_orphan = with_orphans_ && each.parent == ::getpid() && each.group == ::getpgrp();
    if (each.has_exited || !(is_target || is_orphan || known.contains(each.parent)) ||
        !known.insert(each.pid).second)
      continue;
    signal_process(each, SIGSTOP);
    found_.push_back(each);
  }
  return found_.size() > before;
}

std::vector<std::string> ProcessTree::signal(int number) {
  // All stand still first. Otherwise a script could begin its next program, and leave it behind.
  for (const Process& each : found_) signal_process(each, SIGSTOP);
  constexpr int kMostScans = 10;  // one that may not be stopped could fork for ever
  for (int scan = 0; has_proc_ && scan < kMostScans && stop_new_descendants(); ++scan) {
  }
  if (found_.empty() && target_ != 0) {  // /proc does not show it
    ::kill(target_, number);
    ::kill(target_, SIGCONT);
  }
  // Children first: a stopped group gets a SIGHUP if its parent exits.
  std::vector<std::string> refused;
  for (auto each = found_.rbegin(); each != found_.rend(); ++each) {
    if (signal_process(*each, number) == EPERM)
      refused.push_back(each->name + " (" + std::to_string(each->pid) + ")");
    signal_process(*each, SIGCONT);
  }
  return refused;
}

bool ProcessTree::runs() {
  if (target_ != 0 && ::kill(target_, 0) != 0) target_ = 0;  // another process may get its id
  return std::ranges::any_of(found_,
                             [](const Process& each) { return signal_process(each, 0) == 0; });
}

}  // namespace client::ctl
