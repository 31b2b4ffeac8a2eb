// Which members are dead, cut off, slow, or look well and are not: found from what every member
// says of every other. So a dead member can be told from a broken link, and a slow member from one
// that is late itself and therefore complains about everybody.
//
// Ten times a second each member sends the others one `Row`. `Matrix` keeps the newest row of each
// member, and judge() finds conditions in them (condition.h). They are shown to people, and help to
// choose a leader. No vote depends on them. Runs on the loop thread; times are milliseconds of the
// caller's clock.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "health/agreed_time.h"
#include "health/condition.h"
#include "health/delay.h"
#include "health/headroom.h"
#include "health/slow_score.h"
#include "health/space.h"
#include "health/timeouts.h"

namespace health {

/// What one member, the observer, sees of another one, `peer`.
struct LinkView {
  base::MemberId peer;
  std::uint32_t silent_ms = 0;  // since the last row of `peer` came
  double phi = 0;               // how unusual that silence is (health/phi.h)
  std::optional<double> round_trip_ms;
  /// If the observer leads: for how long `peer` has lacked entries and acknowledged none.
  std::uint32_t append_age_ms = 0;
  /// Since the last silence of `peer` ended: for how long its rows have come without a break.
  std::uint32_t heard_for_ms = 0;
  Delay trip = {};  // of rows, there and back
  /// If the observer leads: from an append to its answer, less the time that `peer` needs itself.
  /// Unlike rows, appends show a link that is narrow or loses a few packets.
  Delay append = {};
  /// After a longer silence, the observer takes `peer` for silent.
  std::uint32_t limit_ms = 0;
  double possible_loss_ms = 0;  // LossMeter::possible_cost_ms() of what the observer sends
};

/// What a member measures of the stages that do not depend on others.
struct OwnDelays {
  Delay disk;   // from a log write to the end of its fsync
  Delay apply;  // what the apply thread waits within a batch; time on the CPU is load
  Delay cpu;    // the longest time for which its loop stood still
  bool operator==(const OwnDelays&) const = default;
};

/// Why a leader last transferred leadership. Its successor reads this (cooldown.h).
struct Transfer {
  std::uint64_t term = 0;       // in which it led
  std::optional<Stage> stage;   // that was slow; nothing: an operator asked
  std::uint64_t log_bytes = 0;  // the most that it logged in one of its slow seconds
  std::uint8_t in_vain = 0;     // how many transfers in a row have not helped for long
  bool operator==(const Transfer&) const = default;
};

/// What one member, the observer, says of itself and of the others.
struct Row {
  base::MemberId observer;
  std::uint64_t epoch = 0;     // counts the starts of the observer
  std::uint64_t sequence = 0;  // counts its rows since that start
  SpeedClass speed = SpeedClass::kHealthy;
  double score = 0;               // 0 to 100; see SlowScore
  std::optional<double> sync_ms;  // how long its log writes take: the median of late
  bool starved = false;  // its loop stood still lately, so its word about others is no evidence
  bool leads = false;
  std::optional<ThreadLoad> load;  // of the last minute
  ClockState clock = ClockState::kAgreed;
  std::int64_t clock_off_ms = 0;        // its clock minus the time that a majority agrees on
  std::vector<Condition> conditions;    // what it finds of itself
  std::uint64_t scrub_index = 0;        // the entry after which `scrub` was taken
  std::vector<std::uint64_t> scrub;     // digests of the parts of its state; empty: none yet
  std::vector<std::uint32_t> moves_ms;  // how long ago it gave up leadership for being slow
  std::vector<LinkView> links;
  OwnDelays delays;
  std::optional<Transfer> transfer;
  std::optional<LowSpace> low_space;
  std::uint32_t late_call_ms = 0;    // DiskWatch::late_ms()
  std::uint32_t min_silence_ms = 0;  // its limit for a steady peer; members may differ in T
  double cpu_wait = 0;               // the share of the last round that its loop waited for a core

  const LinkView* find(base::MemberId peer) const;
  bool has(ConditionKind kind) const;
  bool is_irregular(const LinkView& link) const { return link.limit_ms > min_silence_ms; }
};

/// The newest row of each member.
///
/// Invariant: a row gives way only to a newer one, by epoch and sequence. There is one exception:
/// if nothing has followed a row for ten seconds, any later one replaces it.
class Matrix {
 public:
  /// `age_ms`: how old the row was when it came, since members also pass on each other's rows.
  /// Returns false if the row is not newer than the known one.
  bool take(Row row, std::uint64_t now_ms, std::uint32_t age_ms);
  /// Forgets the rows of everybody who is not among `members`.
  void keep(const std::vector<base::MemberId>& members);

  struct Known {
    Row row;
    std::uint64_t at_ms = 0;  // when the row was written, by the caller's clock
    std::uint32_t age_ms(std::uint64_t now_ms) const {
      return static_cast<std::uint32_t>(now_ms > at_ms ? now_ms - at_ms : 0);
    }
  };
  const std::map<base::MemberId, Known>& rows() const { return rows_; }
  /// The shortest round trip between these two that any row has told within the last day. It may
  /// forget after half a day. Nothing if no row has told one.
  std::optional<double> shortest_trip_ms(base::MemberId one, base::MemberId other) const;

 private:
  using Link = std::pair<base::MemberId, base::MemberId>;  // the lower id comes first
  struct ShortestTrip {
    double before_ms = 0;  // in the period before this one
    double now_ms = 0;     // in this period
    std::uint64_t period_began_ms = 0;
  };
  void note_trips(const Row& row, std::uint64_t now_ms);

  std::map<base::MemberId, Known> rows_;
  std::map<Link, ShortestTrip> shortest_trips_;
};

using NameOf = std::function<std::string(base::MemberId)>;
/// Names the part of the state that a digest belongs to.
using RangeName = std::string (*)(std::size_t);

/// Those who send each other rows.
struct Members {
  std::vector<base::MemberId> voters;
  std::vector<base::MemberId> learners = {};
};

/// What `self`, one of `members`, finds of all of them, sorted by kind and subject. It includes
/// what they have told of themselves (is_repeated()). `since_ms` is not set.
///
/// Only fresh rows count. What a starved member says of others does not count. If `self` is
/// starved, it judges nobody. If it hears no majority, it finds only that. A majority is one of the
/// voters. Learners are judged like voters, but nobody looks for a bad link between a learner and
/// another member.
std::vector<Condition> judge(const Matrix& matrix, base::MemberId self, const Members& members,
                             std::uint64_t now_ms, const Timeouts& timeouts, const NameOf& name_of,
                             RangeName range_name = nullptr);

}  // namespace health
