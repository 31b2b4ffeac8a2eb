// Act: when a leader transfers leadership, and to whom. Pure.
//
// A transfer stops writes for a moment. So it needs a reason, and a successor that does not have
// the same problem. The leader takes the most urgent reason for which there is such a successor,
// and transfers to the best of them. The table of reasons is kRules.
//
// For example, the syncs of n1 take 60 ms, and those of n2 and n3 take 1. After a second the judge
// finds n1 outdone (slowness.h). n2 has stuttered, so n3 ranks first, and leads. If its syncs now
// take 60 ms, too, the load is the likely cause, and it stays (cooldown.h). If its volume fills up
// meanwhile, it leaves at once: the cooldown holds only transfers for slowness.
//
// A leader that stalls or stops does not ask here. Raft chooses its successor.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "health/cooldown.h"
#include "health/slowness.h"

namespace health {

/// What the owner knows in one round, beside the rows.
struct TransferRound {
  std::uint64_t led_term = 0;  // 0: this member does not lead
  Workload load = {};
  std::vector<base::MemberId> caught_up = {};  // the other voters that have nearly all entries
  bool majority_has_room = false;
};

struct Move {
  base::MemberId to;
  std::string reason;
  std::uint32_t patience_ms = 0, catch_up_ms = 0;  // as in raft::TransferLeadership
};

/// Invariants:
/// - Only a leader moves, and only to another voter that has caught up.
/// - The wait after a failed attempt doubles, but never holds up a more urgent reason.
class TransferPolicy {
 public:
  explicit TransferPolicy(std::uint32_t time_scale) : time_scale_(time_scale) {}

  /// Judges one round, and returns the transfer that the caller shall begin.
  std::optional<Move> round(const WriteCosts& costs, const TransferRound& round,
                            const NameOf& name_of);
  /// Instead of a round, while this member is stalled.
  void stalled() { judge_.forget(); }
  /// An operator has asked this leader for a transfer.
  void operator_chose(std::uint64_t led_term) { transfer_ = Transfer{led_term, std::nullopt}; }

  const Slowness& judge() const { return judge_; }
  /// How long a successor may take to catch up. It follows what a write costs here.
  std::uint32_t patience_ms() const;
  /// Puts the last transfer into the row of this member.
  void tell(Row& row, std::uint64_t now_ms) const;

 private:
  struct Term {
    std::uint64_t began_ms = 0;
    std::size_t rule = SIZE_MAX;  // of the last attempt
    std::uint64_t backoff_ms = 0, retry_ms = 0;
  };
  bool attempts(std::size_t rule, std::uint64_t now_ms);

  const std::uint32_t time_scale_;
  Slowness judge_;
  Cooldown cooldown_;
  Term term_;  // in which this member leads
  std::optional<Transfer> transfer_;
  std::optional<std::uint64_t> moved_ms_;  // of the last attempt
};

}  // namespace health
