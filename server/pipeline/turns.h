// Turns: calls that may take long take turns. While a member applies one of them, everything behind
// it waits. A thousand of them at once would stop the member for a minute. So only a few are handed
// on at a time, and the others wait here. Pure: the door tells the time. Door thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "server/pipeline/fair_queue.h"

namespace server {

/// How much work may be under way at once, by the estimates of Call::work_us. A single
/// call may always begin, however long it takes.
struct TurnLimits {
  std::uint64_t least_us = 0;  // at first
  std::uint64_t most_us = 0;
};

/// Nobody can tell how many keys a range holds without counting them. So the limit follows from
/// what the last calls did: it doubles while committed entries wait little to be applied, and
/// halves once they wait long. After a pause it begins anew, because the next calls may be others.
class Turns {
 public:
  static constexpr std::size_t kWaitingBytes = FairQueue::kMaxBytes;
  static constexpr std::uint64_t kReviewEveryMs = 100;
  static constexpr std::uint64_t kWaitUs = 50'000;  // halve the limit if entries wait for longer

  explicit Turns(TurnLimits limits) : limits_(limits), limit_us_(limits.least_us) {}

  /// As FairQueue::add().
  bool add(std::uint64_t id, std::uint64_t work_us, std::size_t size_bytes,
           const void* connection) {
    return waiting_.add(id, work_us, size_bytes, connection);
  }
  /// The requests whose turn it is now. Call ended() when each is answered. Those that are not
  /// `wanted` any more are left out.
  std::vector<std::uint64_t> take(const FairQueue::Wanted& wanted);
  /// `work_us` is that of the request.
  void ended(std::uint64_t work_us);
  /// Call it often. `waited_us`: how long the oldest committed entry has waited to be applied.
  void tick(std::uint64_t now_ms, std::uint64_t waited_us);
  std::uint64_t limit_us() const { return limit_us_; }

 private:
  const TurnLimits limits_;
  FairQueue waiting_;
  std::uint64_t under_way_us_ = 0;
  std::uint64_t limit_us_;
  std::uint64_t next_review_ms_ = 0;
  // Since the last review.
  std::uint64_t longest_wait_us_ = 0;
  bool held_back_ = false;
};

}  // namespace server
