// Finds the moments whose timestamps a jump of most clocks has made wrong (kv/wrong_times.h). Each
// member follows the agreed time against its boot-time clock, which nobody can set, so whoever
// leads can log them. Pure.
//
// A step alone does not tell whether the old time was wrong or the new one. A step back to an
// earlier level does: the time in between was wrong.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "kv/position.h"

namespace server {

class ClockJumps {
 public:
  /// Call this at each tick at which the members agree on a time.
  void observe(std::uint64_t boot_ms, std::uint64_t now_ms, const kv::Position& state);
  /// What a leader should log. `is_ahead`: the state's time is ahead of the clocks.
  std::optional<kv::Distrust> due(const kv::Position& state, bool is_ahead) const;
  /// This member has proposed what was due.
  void proposed(base::Term term);
  /// Refuses a time that this member knows to be wrong, although its state does not say so yet.
  base::Status check(base::HybridTime time) const;

 private:
  /// The agreed time between two steps, and the last moment before the second.
  struct Level {
    std::int64_t offset_ms = 0;  // the time minus the boot-time clock
    std::uint64_t now_ms = 0;
    base::HybridTime state_time{};
  };
  struct Unlogged {
    kv::Distrust told{};
    base::Term term{};  // in which this member has last proposed it
    std::uint64_t first_proposed_ms = 0;
  };
  void stepped(const Level& from, const Level& to, const kv::Position& state);

  std::optional<Level> level_;
  std::vector<Level> earlier_;  // the oldest first
  std::vector<Unlogged> unlogged_;
  /// After a step back: no entry that is stamped too late was written before this. Otherwise zero.
  base::HybridTime right_until_;
};

}  // namespace server
