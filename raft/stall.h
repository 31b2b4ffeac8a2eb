// Finds out whether this member is stalled: its log writes or its applying are pending, and nothing
// completes. A disk can hang while the network of the same machine goes on, so that a leader could
// send heartbeats for ever without committing anything. A stalled leader therefore steps down.
// Pure; time is counted in ticks. Used on the thread of the core.
// Invariant: every completed piece of work begins the count anew. So slow work is no stall.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

namespace raft {

/// For how many ticks work has been pending without any completion; 0 while nothing is pending.
class PendingAge {
 public:
  void tick(bool pending) { ticks_ = pending ? ticks_ + 1 : 0; }
  void completed() {
    usual_ = std::min(last_, ticks_);
    last_ = ticks_;
    ticks_ = 0;
  }
  std::uint32_t ticks() const { return ticks_; }
  /// How long the faster of the last two pieces of work took. So a single hang does not count.
  std::uint32_t usual() const { return usual_; }

 private:
  std::uint32_t ticks_ = 0;
  std::uint32_t last_ = 0;
  std::uint32_t usual_ = 0;
};

/// What this member knows of its own health. Work that is slow but moves is not stalled: every
/// completed log write resets `log`, and every completed apply resets `apply`.
struct Stall {
  PendingAge log;
  PendingAge apply;
  // The last SelfAssessment. An unfit member is treated as stalled. `slow` and `barred` are no
  // stall: with them it still does its work, but leads last, or not at all.
  bool fit = true;
  std::string unfit_reason;
  bool slow = false;
  std::string barred;

  /// For how long a log write may be pending: `stall_ticks`, or longer on a disk that is slow.
  std::uint32_t log_limit(std::uint32_t stall_ticks) const;
  /// Why this member is stalled, as a text for people; empty if it is not.
  std::string reason(std::uint32_t stall_ticks, std::uint32_t tick_ms) const;
};

}  // namespace raft
