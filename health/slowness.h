// Judge: whether this member is slow, whether another would lead better, and whether all are slow.
// Pure. A member whose work has stopped is not slow but stalled (raft/stall.h).
//
// One comparison answers all three. A round is bad if a write costs 1.5 times what it usually would
// elsewhere (write_cost.h), and more than the noise there explains. A second of bad rounds is a
// verdict (slow_score.h). For example, syncs of 60 ms beside those of 1 ms make a member slow, but
// not if the others' take 80 ms now and then.
//
// Distance and load are no faults. A leader that is only far away is outdone, but not slow.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "health/cooldown.h"
#include "health/disk_load.h"
#include "health/slow_stages.h"
#include "health/write_cost.h"

namespace health {

/// What a member had to do in one round.
struct Workload {
  int rounds = 1;  // see SlowScore::round()
  /// Its loop was on the CPU for most of the round. The load explains its delays, and would do the
  /// same to any other leader.
  bool busy = false;
  /// A snapshot fills its links, and a transfer would begin that snapshot anew.
  bool sends_snapshot = false;
  LinkRound links = {};  // without the times
};

/// Why a successor would do better than this leader.
struct Outdone {
  BadRound blamed;
  double cost_ms = 0;  // of a write here
  /// Set if the only reason is that its links are full: the bytes that it logs in a second. The
  /// successor's links may be just as narrow.
  std::optional<std::uint64_t> full_rate = {};
};

class Slowness {
 public:
  /// `successor`: what a write would cost at the best one, if this member leads and has one.
  LeaderRound round(const WriteCosts& costs, const Workload& load,
                    const std::optional<Estimate>& successor, const Cooldown& cooldown);
  /// Drops the recent bad rounds. Call it during a stall, whose delays say nothing of speed.
  void forget();

  const SlowStages& slow() const { return slow_; }
  std::optional<Outdone> outdone() const;
  /// The reason of the condition kAllSlow, and the stage that it names. Empty: it is not so.
  const std::string& why_all_slow() const { return leader_.why_all_slow; }
  Stage all_slow_stage() const { return leader_.all_slow_stage; }
  /// What a write costs here, averaged over about a second.
  const WriteCost& cost() const { return average_; }

 private:
  struct Moment;
  struct AsLeader {
    std::optional<Outdone> last;  // in the last round
    SlowScore outdone, all_slow;
    std::string why_all_slow;
    Stage all_slow_stage = Stage::kDisk;
  };

  bool is_load(const Moment& now, Stage stage, const Estimate& other) const;
  std::optional<BadRound> fault(const Moment& now) const;
  bool follow_successor(const Moment& now, const std::optional<Estimate>& successor);
  void follow_all_slow(const Moment& now);

  WriteCost average_;
  std::deque<std::uint64_t> log_bytes_;  // of each round in the last second
  LinkLoad links_;
  DiskLoad disks_;
  SlowStages slow_;
  std::uint64_t led_term_ = 0;
  AsLeader leader_;  // in that term
};

}  // namespace health
