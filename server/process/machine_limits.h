// How much of the machine a member may take, by its cgroups of version 1 or 2. Any thread.
#pragma once

#include <cstdint>
#include <istream>
#include <optional>
#include <string>

#include "storage/state/memory_budget.h"

namespace server {

/// How many processors' time the lowest quota allows; nothing without a quota. `root`: where the
/// cgroups are mounted. `groups`: as /proc/self/cgroup.
std::optional<double> cpu_quota(const std::string& root, std::istream& groups);
/// The machine's memory, or the lowest limit if that is less.
std::uint64_t memory_limit(const std::string& root, std::istream& groups);
/// That of this process.
std::uint64_t memory_limit();

/// `asked_bytes`: --memory-bytes; 0: the default, which leaves most of a low limit to the clients'
/// buffers and to the page cache.
storage::MemoryBudget memory_budget(std::uint64_t asked_bytes, std::uint64_t limit_bytes);

}  // namespace server
