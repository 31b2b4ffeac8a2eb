#include "cli/locks/process_tree.h"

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

/// The /proc of another PID namespace has other processes under the same ids.
bool has_own_proc() {
  std::error_code error;
  return std::filesystem::read_symlink("/proc/self", error) == std::to_string(::getpid());
}

/// The fields are those of proc(5). A name may hold spaces, line ends and brackets.
std::optional<Descendant> read_process(const std::string& pid) {
  std::string text;
  std::getline(std::ifstream("/proc/" + pid + "/stat"), text, '\0');
  const std::size_t open = text.find('('), close = text.rfind(')');
  if (close == std::string::npos) return std::nullopt;
  Descendant process{.name = text.substr(open + 1, close - open - 1) + " (" + pid + ")"};
  std::istringstream fields(pid + text.substr(close + 1));
  std::string state, skipped;
  int threads = 0;
  fields >> process.pid >> state >> process.parent >> process.group >> process.session;
  for (int field = 7; field < 20; ++field) fields >> skipped;
  fields >> threads >> skipped >> process.started;
  const bool has_exited = state == "Z" && threads <= 1;
  return fields && !has_exited ? std::optional(process) : std::nullopt;
}

}  // namespace

bool Descendant::signal(int number) const {
  const int pidfd = base::open_pidfd(pid);  // keeps the id from passing on after the check
  const bool is_refused =
      read_process(std::to_string(pid)) == *this &&
      (pidfd < 0 ? ::kill(pid, number) : base::signal_pidfd(pidfd, number)) != 0 && errno == EPERM;
  if (pidfd >= 0) ::close(pidfd);
  return !is_refused;
}

Descendants read_tree(const IsRoot& is_root) {
  if (!has_own_proc()) return {};
  Descendants all, tree;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc", error))
    if (const auto process = read_process(entry.path().filename())) all.push_back(*process);
  std::ranges::stable_sort(all, {}, &Descendant::started);
  std::set<pid_t> known;
  for (const Descendant& each : all) {
    if (!known.contains(each.parent) && !is_root(each)) continue;
    known.insert(each.pid);
    tree.push_back(each);
  }
  return tree;
}

Descendants signal_tree(const IsRoot& is_root, int number) {
  // All stand still first. Otherwise a script could begin its next program, and leave it behind.
  constexpr int kMostScans = 10;  // one that may not be stopped could fork for ever
  Descendants tree;
  for (int scan = 0; scan < kMostScans; ++scan) {
    Descendants now = read_tree(is_root);
    if (now == tree) break;
    tree = std::move(now);
    for (const Descendant& each : tree) each.signal(SIGSTOP);
  }
  // Children first: a stopped group gets a SIGHUP if its parent exits.
  for (auto each = tree.rbegin(); each != tree.rend(); ++each) {
    each->signal(number);
    each->signal(SIGCONT);
  }
  return tree;
}

}  // namespace client::ctl
