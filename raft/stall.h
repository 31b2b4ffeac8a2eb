// Finds out whether this member is stalled: its log writes or its applying are pending, and nothing
// completes. A disk can hang while the network of the same machine goes on, so that a leader could
// send heartbeats for ever without committing anything. A stalled leader therefore steps down.
// Pure; time is counted in ticks. Used on the thread of the core.
// Invariant: every completed piece of work begins the count anew. So slow work is no stall. Nor is
// work that takes the others as long: none of them would do better.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "raft/core.h"

namespace raft {

/// For how many ticks work has been pending without any completion; 0 while nothing is pending.
class PendingAge {
 public:
  /// `others`: for how long the same kind of work is pending at the members that could take over.
  void tick(bool pending, std::uint32_t others = 0) {
    ticks_ = pending ? ticks_ + 1 : 0;
    others_ = pending ? std::max(others_, others) : 0;
  }
  void completed() {
    usual_ = std::min(std::max(last_, others_), ticks_);
    last_ = ticks_;
    ticks_ = others_ = 0;
  }
  std::uint32_t ticks() const { return ticks_; }
  /// The longest that others have waited for their work while the present one was pending.
  std::uint32_t others() const { return others_; }
  /// How long the last piece of work took.
  std::uint32_t last() const { return last_; }
  /// The same, but no more than the one before or that of others took. So a single hang does not
  /// count.
  std::uint32_t usual() const { return usual_; }

 private:
  std::uint32_t ticks_ = 0;
  std::uint32_t others_ = 0;
  std::uint32_t last_ = 0;
  std::uint32_t usual_ = 0;
};

/// Work that is pending for so many times `stall_ticks` hangs, however slow the others are.
inline constexpr std::uint32_t kMaxStallFactor = 10;

/// For how long work may be pending where `expected` ticks are normal for it.
std::uint32_t stall_limit(std::uint32_t expected, std::uint32_t stall_ticks);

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

  /// For how long a log write may be pending now.
  std::uint32_t log_limit(std::uint32_t stall_ticks) const {
    return stall_limit(std::max(log.usual(), log.others()), stall_ticks);
  }
  StallCause cause(std::uint32_t stall_ticks) const;
  /// The same as a text for people. Requires: it is not kNone.
  std::string reason(StallCause cause, std::uint32_t tick_ms) const;
};

}  // namespace raft
