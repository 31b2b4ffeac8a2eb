// Turns: calls that may take long take turns. While a member applies one of them, everything behind
// it waits. A thousand of them at once would stop the member for a minute. So only a few are handed
// on at a time, and the others wait here. Pure: the door tells the time. Door thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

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
///
/// The connections that wait have their turns one after the other. So a client with one call does
/// not wait for a thousand calls of another client.
class Turns {
 public:
  static constexpr std::size_t kWaitingBytes = 32 << 20;
  static constexpr std::uint64_t kReviewEveryMs = 100;
  static constexpr std::uint64_t kWaitUs = 50'000;  // halve the limit if entries wait for longer

  explicit Turns(TurnLimits limits) : limits_(limits), limit_us_(limits.least_us) {}

  /// `connection` is only compared. Returns false, and takes nothing, if the waiting requests would
  /// have more than kWaitingBytes. Half of that is kept for connections for which nothing waits.
  bool add(std::uint64_t id, std::uint64_t work_us, std::size_t size_bytes, const void* connection);
  /// The requests whose turn it is now. Call ended() when each is answered. Those that are not
  /// `wanted` any more are left out.
  std::vector<std::uint64_t> take(const std::function<bool(std::uint64_t id)>& wanted);
  /// `work_us` is that of the request.
  void ended(std::uint64_t work_us);
  /// Call it often. `waited_us`: how long the oldest committed entry has waited to be applied.
  void tick(std::uint64_t now_ms, std::uint64_t waited_us);
  std::uint64_t limit_us() const { return limit_us_; }

 private:
  struct Waiting {
    std::uint64_t id, work_us;
    std::size_t size_bytes;
  };
  struct Line {
    const void* connection;
    std::deque<Waiting> waiting;  // never empty
  };
  const TurnLimits limits_;
  std::deque<Line> lines_;  // the front one has the next turn
  std::size_t waiting_bytes_ = 0;
  std::uint64_t under_way_us_ = 0;
  std::uint64_t limit_us_;
  std::uint64_t next_review_ms_ = 0;
  // Since the last review.
  std::uint64_t longest_wait_us_ = 0;
  bool held_back_ = false;
};

}  // namespace server
