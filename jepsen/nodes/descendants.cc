#include "jepsen/nodes/descendants.h"

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <map>
#include <set>
#include <sstream>

namespace jepsen {
namespace {

/// The state and the parent of the process or thread with this folder. Zero if it has ended.
std::pair<char, pid_t> state_and_parent(const std::filesystem::path& folder) {
  std::pair<char, pid_t> found;
  if (const auto stat = lab::read_file(folder / "stat"))
    std::istringstream(stat->substr(stat->rfind(')') + 1)) >> found.first >> found.second;
  return found;
}

}  // namespace

std::vector<std::filesystem::path> entries_of(const std::filesystem::path& folder) {
  std::vector<std::filesystem::path> all;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; at != end; at.increment(error))
    all.push_back(at->path());
  return all;
}

bool hides_descriptors(const Descendant& process) {
  std::error_code error;
  const std::filesystem::directory_iterator first(process.folder() / "fd", error);
  if (!error && first != std::filesystem::directory_iterator())
    (void)std::filesystem::read_symlink(first->path(), error);
  return error == std::errc::permission_denied;
}

std::vector<Descendant> descendants_of(pid_t root) {
  std::multimap<pid_t, std::pair<pid_t, char>> children;
  for (const auto& folder : entries_of("/proc")) {
    const auto pid = static_cast<pid_t>(std::strtol(folder.filename().c_str(), nullptr, 10));
    if (pid == 0) continue;
    const auto [state, parent] = state_and_parent(folder);
    children.emplace(parent, std::pair(pid, state));
  }
  std::vector<Descendant> all;
  for (std::vector<pid_t> parents = {root}; !parents.empty();) {
    const pid_t parent = parents.back();
    parents.pop_back();
    while (const auto child = children.extract(parent)) {
      const auto [pid, state] = child.mapped();
      parents.push_back(pid);
      if (const auto id = lab::find_process(pid)) all.push_back({*id, state});
    }
  }
  return all;
}

void signal_descendants(pid_t root, int signal) {
  for (const Descendant& each : descendants_of(root)) lab::send_signal(each.id, signal);
}

/// Looks again until it finds no new one, since a process may fork just before its signal comes.
std::size_t stop_descendants(pid_t root) {
  std::set<pid_t> stopped;
  for (bool has_found = true; has_found;) {
    has_found = false;
    for (const Descendant& each : descendants_of(root)) {
      if (!stopped.contains(each.id.pid) && lab::send_signal(each.id, SIGSTOP))
        has_found = stopped.insert(each.id.pid).second;
    }
  }
  return stopped.size();
}

bool stands_still(const Descendant& process) {
  return std::ranges::all_of(entries_of(process.folder() / "task"), [](const auto& thread) {
    const char state = state_and_parent(thread).first;
    return state == 0 || state == 'T' || state == 't' || state == 'Z';
  });
}

}  // namespace jepsen
