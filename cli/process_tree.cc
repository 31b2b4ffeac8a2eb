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
#include <utility>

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
  fields >> process.pid >> state >> process.parent >> process.group >> process.session;
  for (int field = 7; field < 20; ++field) fields >> skipped;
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

bool is_reached(const TreeProcess& process, pid_t target) {
  return target != 0 && (process.pid == target || process.group == -target);
}

std::string name_and_id(const TreeProcess& process) {
  return process.name + " (" + std::to_string(process.pid) + ")";
}

}  // namespace

ProcessTree::ProcessTree(pid_t target, IsOrphan is_orphan)
    : target_(target), is_orphan_(std::move(is_orphan)), has_proc_(has_own_proc()) {}

void ProcessTree::check_target() {
  // Another process may get its id.
  if (target_ != 0 && ::kill(target_, 0) != 0 && errno == ESRCH) target_ = 0;
}

/// Signals only those that are new. Returns whether there were any.
bool ProcessTree::find_and_signal(int number) {
  check_target();
  if (!has_proc_) return false;
  const std::vector<Process> all = read_processes();
  std::erase_if(found_, [](const Process& each) { return !still_runs(each); });
  std::set<pid_t> known;
  for (const Process& each : found_) known.insert(each.pid);
  const std::size_t before = found_.size();
  for (const Process& each : all) {
    const bool is_orphan = each.parent == ::getpid() && is_orphan_ && is_orphan_(each);
    if (each.has_exited ||
        !(is_reached(each, target_) || is_orphan || known.contains(each.parent)) ||
        !known.insert(each.pid).second)
      continue;
    signal_process(each, number);
    found_.push_back(each);
  }
  return found_.size() > before;
}

std::vector<std::string> ProcessTree::signal(int number) {
  // All stand still first. Otherwise a script could begin its next program, and leave it behind.
  for (const Process& each : found_) signal_process(each, SIGSTOP);
  constexpr int kMostScans = 10;  // one that may not be stopped could fork for ever
  for (int scan = 0; scan < kMostScans && find_and_signal(SIGSTOP); ++scan) {
  }
  if (found_.empty() && target_ != 0) {  // /proc does not show it
    ::kill(target_, number);
    ::kill(target_, SIGCONT);
  }
  // Children first: a stopped group gets a SIGHUP if its parent exits.
  std::vector<std::string> refused;
  for (auto each = found_.rbegin(); each != found_.rend(); ++each) {
    if (signal_process(*each, number) == EPERM) refused.push_back(name_and_id(*each));
    signal_process(*each, SIGCONT);
  }
  return refused;
}

void ProcessTree::add(pid_t pid, std::uint64_t started) {
  found_.push_back({.pid = pid, .started = started, .name = ""});
}

ProcessTree ProcessTree::outside(pid_t target) const {
  ProcessTree others(0);
  for (const Process& each : found_)
    if (!is_reached(each, target)) others.found_.push_back(each);
  return others;
}

std::string ProcessTree::first_running() const {
  const auto first = std::ranges::find_if(found_, still_runs);
  return first == found_.end() ? "" : name_and_id(*first);
}

bool ProcessTree::runs() {
  check_target();
  return std::ranges::any_of(found_,
                             [](const Process& each) { return signal_process(each, 0) == 0; });
}

}  // namespace client::ctl
