#include "base/open_files.h"

#include <sys/resource.h>

#include <algorithm>

namespace base {
namespace {

constexpr std::uint64_t kDatabases = 3;  // the log, the state, and a state that is being installed
/// What databases open besides table files: logs of their own, manifests and snapshots.
constexpr std::uint64_t kOtherFiles = 64;
/// How many table files a database keeps open if the limit is just enough for all clients.
constexpr std::uint64_t kUsualOfOne = 256;
/// With a higher limit it keeps up to so many. A state of ten million keys has more than a thousand
/// files, and a read of one that is not open must first load its index and its filter.
constexpr std::uint64_t kMostOfOne = 4096;
/// Kept for connections of other members and operators, but at most a quarter of what databases
/// leave.
constexpr std::uint64_t kForMembers = 320;

}  // namespace

OpenFiles share_open_files(std::uint64_t limit) {
  OpenFiles files;
  files.limit = limit;
  const std::uint64_t spare = limit - std::min(limit, kEnoughOpenFiles);
  // A further file may cost clients two places: it lowers the bound for their descriptors, and it
  // may take a descriptor below that bound.
  const std::uint64_t further = spare / (2 * kDatabases);
  files.each_database =
      std::min(kMostOfOne, std::clamp<std::uint64_t>(limit / 8, 16, kUsualOfOne) + further);
  const std::uint64_t disk = kDatabases * files.each_database + kOtherFiles;
  files.below_for_members = limit > disk ? limit - disk : 0;
  files.below_for_clients =
      files.below_for_members - std::min(kForMembers, files.below_for_members / 4);
  return files;
}

OpenFiles open_files() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return share_open_files(kFewestOpenFiles);
  return share_open_files(limit.rlim_cur);
}

void raise_open_files_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace base
