// Lead from where writes are fastest. Each member compares what a write costs here with what it
// would cost elsewhere (write_cost.h). That tells whether it is slow, whether all are, and whether
// a leader should transfer leadership.
//
// This is about leaders that are slow but work. A leader whose work has stopped steps down in
// raft/, without asking here. Runs on the loop thread; times are milliseconds of the caller's
// clock.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "health/disk_load.h"
#include "health/slow_score.h"
#include "health/slow_stages.h"
#include "health/write_cost.h"

namespace health {

/// Another voter that can lead instead: it is heard, has nearly all entries, and nothing bars it.
struct Candidate {
  base::MemberId id;
  Estimate cost;
};

/// The one with the lowest peak; null if there is none.
const Candidate* cheapest(const std::vector<Candidate>& candidates);

/// What a member knows of itself in one round.
struct LeadershipRound {
  std::uint64_t now_ms = 0;
  int count = 1;                // see SlowScore::round()
  std::uint64_t led_term = 0;   // 0: it does not lead
  std::uint64_t log_bytes = 0;  // logged in this round
  /// Its loop was on the CPU for most of the round. The load explains its delays, and would do the
  /// same to any other leader.
  bool busy = false;
  /// A snapshot fills its links, and a transfer would begin that snapshot anew.
  bool sends_snapshot = false;
  /// The leader of the term before calls itself slow, as a follower.
  bool predecessor_is_slow = false;
  std::vector<Candidate> candidates;
  // At a leader, as in LinkRound.
  std::uint64_t link_bytes = 0;
  double idle_share = 1;
  bool feeds_returned_member = false;
};

/// A round is bad if a write costs 1.5 times what it usually would elsewhere, and the stages are 2
/// ms above their peaks there. A second of bad rounds (SlowScore) makes a member slow, and a leader
/// transfer.
///
/// - A member that is only far away is not slow. As a leader it transfers all the same, unless an
///   operator chose it.
/// - Loaded disks and links are not slow. If clients keep the links full, the leader cannot tell
///   whether only its own are so narrow. It tries one transfer, and all members remember the rate.
/// - The load can make one stage slow wherever the leader is, for example if all links are narrow.
///   So a transfer is a trial. The successor does not blame itself for that stage: for 15 s, and
///   four times as long after each transfer in vain.
/// - A trial is passed by a second without a bad round that begins with the same load; for the
/// network, by five. That may be
///   luck, so it only takes three steps off the wait, and the transfer still counts as in vain if
///   the same stage is slow again.
/// - All is forgotten if the predecessor stays slow as a follower, or after an hour without a bad
/// round.
class Leadership {
 public:
  explicit Leadership(std::uint32_t time_scale) : time_scale_(time_scale) {}

  void round(const WriteCosts& costs, const LeadershipRound& round, const NameOf& name_of);
  /// Takes what another member's row says of its last transfer.
  void heard_of(const Transfer& transfer, std::uint64_t led_term, std::uint64_t now_ms);
  /// An operator has asked this leader for a transfer.
  void operator_chose(std::uint64_t led_term);
  /// A stall says nothing of speed.
  void forget();

  struct Move {
    base::MemberId to;
    std::string reason;
    double cost_ms = 0;     // of a write here
    bool can_wait = false;  // nothing is wrong with this leader
  };
  /// Whether to transfer now. The caller does so, and asks again if it still leads.
  std::optional<Move> move();

  /// For the row of this member.
  const std::optional<Transfer>& transfer() const { return transfer_; }
  /// The reasons of the conditions kSlow and kAllSlow. Empty: it is not so.
  std::string why_slow() const { return slow_.reason(); }
  const std::string& why_all_slow() const { return why_all_slow_; }
  /// The stages that these reasons name.
  std::optional<Stage> slow_stage() const { return slow_.stage(); }
  Stage all_slow_stage() const { return all_slow_stage_; }
  /// How slow the machine of this member is. Slow links do not count.
  SlowScore machine() const { return slow_.machine(); }
  /// What a write costs here, averaged over about a second.
  const WriteCost& cost() const { return average_; }

 private:
  struct Trial {
    Transfer before;
    std::uint64_t began_ms = 0;
    std::uint64_t bad_ms = 0;     // of the last bad round
    std::size_t good_rounds = 0;  // in a row, since one with the same load
    bool passed = false;
  };

  bool is_worse(const WriteCost& own, const Estimate& other) const;
  bool is_excused(Stage stage, const WriteCost& own, const Estimate& other,
                  const LeadershipRound& round) const;
  bool is_on_trial(Stage stage, std::uint64_t now_ms) const;
  void follow_term(std::uint64_t led_term);
  void follow_trial(bool bad, const LeadershipRound& round);
  void follow_load(const WriteCosts& costs, const LeadershipRound& round);
  bool tries_other_links(const LeadershipRound& round);
  void judge_self(const WriteCosts& costs, const LeadershipRound& round);
  void judge_leader(const WriteCosts& costs, const LeadershipRound& round, const NameOf& name_of);
  void judge_all(const WriteCosts& costs, const LeadershipRound& round);
  std::uint64_t log_bytes() const;

  const std::uint32_t time_scale_;
  WriteCost average_;
  std::deque<std::uint64_t> log_bytes_;  // of each round in the last second

  SlowStages slow_;
  LinkLoad links_;
  DiskLoad disks_;
  /// The last transfer for slow links, and when this member heard of it.
  Transfer tried_;
  std::uint64_t tried_ms_ = 0;

  // Of the term in which this member leads.
  std::uint64_t led_term_ = 0;
  bool chosen_ = false;  // by an operator
  bool heard_ = false;   // of the transfer that began this term
  std::optional<Trial> trial_;
  SlowScore outdone_;
  std::uint64_t slow_load_ = 0;  // see Transfer::log_bytes
  std::uint64_t worse_ms_ = 0;   // of the last round in which another member would have done better
  std::optional<Move> move_;     // if the last round was bad
  Stage move_stage_ = Stage::kDisk;
  SlowScore all_slow_;
  std::string why_all_slow_;
  Stage all_slow_stage_ = Stage::kDisk;

  std::optional<Transfer> transfer_;
};

}  // namespace health
