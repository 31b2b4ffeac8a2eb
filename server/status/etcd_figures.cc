#include "server/status/etcd_figures.h"

#include <algorithm>

namespace server {

std::uint64_t db_bytes(const Shared& shared) {
  constexpr std::uint64_t kPageBytes = 4096;
  return std::max(shared.space.state_bytes(), kPageBytes);
}

std::uint64_t db_quota_bytes(const Shared& shared) {
  if (shared.space.quota_bytes() != 0) return shared.space.quota_bytes();
  constexpr std::uint64_t kMaxBytes = 1ULL
                                      << 60;  // until the volume is measured, its room is endless
  const std::uint64_t free = std::min(shared.space.free_bytes(), kMaxBytes);
  return db_bytes(shared) + free - std::min(free, shared.space.reserve_bytes());
}

}  // namespace server
