// For how long a client may hold a snapshot of RocksDB. No row that it shows leaves the disk, so a
// reader that pauses would keep a full store full. Any thread.
#pragma once

#include <cstdint>

#include "server/status/shared.h"

namespace server {

/// `idle_ms`: since the client has last asked for a part of the snapshot of `frozen`.
inline bool has_expired(const Shared& shared, const kv::Position& frozen, std::uint64_t idle_ms) {
  constexpr std::uint64_t kIdleMs = 60'000, kIdleInTheWayMs = 1000;
  const bool is_in_the_way =
      shared.space.full() && shared.board.read()->replica.position.compacted > frozen.compacted;
  return idle_ms >= (is_in_the_way ? kIdleInTheWayMs : kIdleMs);
}

}  // namespace server
