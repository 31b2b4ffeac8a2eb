#include "server/process/machine_limits.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <vector>

namespace server {
namespace {

struct Cgroup {
  std::string folder;
  bool is_v2;
};

/// The groups of the process for this controller, and all above them. A container may see only
/// its own group, at the mount itself.
std::vector<Cgroup> cgroups_of(const std::string& controller, const std::string& root,
                               std::istream& groups) {
  std::vector<Cgroup> found;
  std::string id, controllers, path;
  while (std::getline(groups, id, ':') && std::getline(groups, controllers, ':') &&
         std::getline(groups, path)) {
    const bool is_v2 = controllers.empty();
    if (!is_v2 && !(controllers + ",").starts_with(controller + ",")) continue;
    const std::string mount = is_v2 ? root : root + "/" + controller;
    for (path += "/"; path.starts_with('/');) {
      path.resize(path.rfind('/'));
      found.push_back({mount + path, is_v2});
    }
  }
  return found;
}

}  // namespace

std::optional<double> cpu_quota(const std::string& root, std::istream& groups) {
  std::optional<double> lowest;
  for (const auto& [folder, is_v2] : cgroups_of("cpu", root, groups)) {
    double quota_us = 0, period_us = 0;
    if (is_v2) {
      std::ifstream(folder + "/cpu.max") >> quota_us >> period_us;
    } else {
      std::ifstream(folder + "/cpu.cfs_quota_us") >> quota_us;
      std::ifstream(folder + "/cpu.cfs_period_us") >> period_us;
    }
    if (quota_us <= 0 || period_us <= 0) continue;
    lowest = std::min(lowest.value_or(quota_us / period_us), quota_us / period_us);
  }
  return lowest;
}

std::uint64_t memory_limit(const std::string& root, std::istream& groups) {
  std::uint64_t lowest = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                         static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  for (const auto& [folder, is_v2] : cgroups_of("memory", root, groups)) {
    // Above memory.high, the kernel throttles the process.
    for (const char* name : {is_v2 ? "/memory.max" : "/memory.limit_in_bytes", "/memory.high"}) {
      std::ifstream file(folder + name);
      if (std::uint64_t limit = 0; file >> limit)
        lowest = std::min(lowest, limit);  // "max" is none
    }
  }
  return lowest;
}

std::uint64_t memory_limit() {
  std::ifstream groups("/proc/self/cgroup");
  return memory_limit("/sys/fs/cgroup", groups);
}

storage::MemoryBudget memory_budget(std::uint64_t asked_bytes, std::uint64_t limit_bytes) {
  using Budget = storage::MemoryBudget;
  if (asked_bytes != 0) return {asked_bytes};
  return {std::clamp(limit_bytes / 8, Budget::kLeastBytes, Budget::kDefaultBytes)};
}

}  // namespace server
