// For how long a client may hold a snapshot of RocksDB. No row that it shows leaves the disk, so a
// reader that pauses would keep a full store full. Any thread.
#pragma once

#include <cstdint>

#include "server/status/shared.h"

namespace server {

/// A backup costs more to repeat than a range, and its receiver may wait for a disk.
inline constexpr std::uint64_t kRangeGraceMs = 1000, kBackupGraceMs = 10'000;

/// `idle_ms`: since the client has last asked for a part of the snapshot of `frozen`.
/// `grace_ms`: for how long it may pause while it is in the way of a full store.
inline bool has_expired(const Shared& shared, const kv::Position& frozen, std::uint64_t idle_ms,
                        std::uint64_t grace_ms) {
  constexpr std::uint64_t kIdleMs = 60'000;
  const bool is_in_the_way =
      shared.space.full() && shared.board.read()->replica.position.compacted > frozen.compacted;
  return idle_ms >= (is_in_the_way ? grace_ms : kIdleMs);
}

}  // namespace server
