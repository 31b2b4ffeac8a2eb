// How long writes to the Raft log take, with their sync. The log thread writes this, any thread may
// read it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/metrics.h"

namespace server {

/// `whole` is the duration of a write. `piece` is the same, divided by the number of pieces of
/// kPieceBytes in that write. The detection of slow disks uses `piece`: a member that catches up
/// writes megabytes at a time, and `whole` would make its disk look slow.
struct AppendTimes {
  static constexpr std::size_t kPieceBytes = 256 << 10;
  base::DurationHistogram whole;  // for metrics
  base::DurationHistogram piece;
  std::atomic<std::uint32_t> pieces_now{1};  // in the write that is under way
};

}  // namespace server
