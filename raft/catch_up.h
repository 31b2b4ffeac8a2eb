// The first phase of a leadership transfer. The Raft thesis stops writes, and then lets the
// successor catch up. With 12 MB to go at 2 MB/s, that is an outage of six seconds. So the
// successor first catches up while writes go on. Pure.
#pragma once

#include <cstdint>

#include "raft/log.h"

namespace raft {

/// As for a new member in the thesis, it goes by rounds. In each, the successor must get what was
/// committed when the round began. After a short round, the rest will be short, too.
///
/// If its lag does not shrink, writes get half of the bytes that it acknowledges.
class CatchUp {
 public:
  struct Limits {
    std::uint32_t round_ticks = 0;  // a round is short up to this
    std::uint32_t ticks = 0;        // for all rounds
  };
  CatchUp(Limits limits, Index match, Index commit)
      : limits_(limits), match_(match), goal_(commit) {}

  void tick(const Log& log, Index match, Index commit);
  /// Whether a write of this size may be appended now. If so, it is counted.
  bool admits(std::size_t bytes);

  bool is_close() const { return match_ >= goal_; }
  bool is_late() const { return ticks_ >= limits_.ticks; }
  std::uint32_t round_ticks() const { return round_ticks_; }

 private:
  Limits limits_;
  Index match_, goal_;
  std::uint32_t ticks_ = 0, round_ticks_ = 0;
  std::uint64_t appended_bytes_ = 0, acknowledged_bytes_ = 0;
  bool throttles_ = false;
  std::int64_t credit_bytes_ = 0;
  bool passed_small_ = false;  // in this tick
};

/// The size of the entries above `after` and up to `through`, as far as the log still has them.
std::uint64_t bytes_between(const Log& log, Index after, Index through);

}  // namespace raft
