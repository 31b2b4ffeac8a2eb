// The Observer finds what is wrong with each member (health/condition.h). Ten times a second it
// sends the other members one row: what this member finds of itself, whom it hears, and how fast.
// From the rows of all members it finds conditions such as "n2 is dead" (health/matrix.h), and how
// many more members may stop (health/survival.h). It also reacts. It tells the Raft core of this
// member when the member is slow or must not lead. It makes an unfit leader hand over. It reports
// when the state of this member differs from that of a majority. It has no thread and reads no
// clock, so that the simulator can run it. Loop thread.
//
// | File | Holds |
// |---|---|
// | observer.cc | one round, and the rows that members send each other |
// | observer_self.cc | what this member finds of itself: its clock, its conditions |
// | observer_findings.cc | which conditions stand, how many members may stop |
// | observer_transfer.cc | what a write costs here, and the transfer of leadership |
// | observer_pool.cc | SWIM, by which more than nine members find out who is alive |
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/metrics.h"
#include "health/agreed_time.h"
#include "health/disk_watch.h"
#include "health/log_lag.h"
#include "health/matrix.h"
#include "health/packet_loss.h"
#include "health/phi.h"
#include "health/swim.h"
#include "health/transfer_policy.h"
#include "raft/core.h"
#include "server/detector/copy_progress.h"
#include "server/detector/observer_codec.h"
#include "server/detector/own_conditions.h"
#include "server/detector/report_schedule.h"
#include "server/detector/write_meter.h"
#include "server/replica/replica.h"

namespace server {

struct ObserverOptions {
  base::MemberId self = {};
  std::uint64_t epoch = 0;       // counts the starts of this member
  std::uint32_t time_scale = 1;  // all time limits are multiplied by it
  ConditionLimits limits = {};
  // As in Config.
  bool auto_join = false;
  bool awaits_restore = false;
  base::ClusterId pinned = {};
  std::uint32_t election_ms = health::Timeouts().election_ms;
  double phi_threshold = health::kDefaultPhiThreshold;
};

/// Where the effects of an observer go. It makes these calls from within observe(). send_rows() is
/// also called from within advance() and receive().
class ObserverPort {
 public:
  virtual ~ObserverPort() = default;
  virtual void send_rows(base::MemberId to, const std::string& rows) = 0;
  /// Tells the Raft core how this member is.
  virtual void assess(raft::SelfAssessment assessment) = 0;
  /// Hands leadership over to another member. The times are those of raft::TransferLeadership.
  virtual void yield_leadership(base::MemberId to, const std::string& reason,
                                std::uint32_t patience_ms, std::uint32_t catch_up_ms) = 0;
  /// The name of a member, or its id if it has none.
  virtual std::string name_of(base::MemberId id) const = 0;
  /// A condition now stands, or has ended.
  virtual void condition_changed(const health::Condition& condition, bool stands) = 0;
  /// The state of this member differs from the one that a majority has, so it is damaged.
  virtual void diverged(const std::string& reason) = 0;
};

/// What a member measures of itself, apart from the status of its replica.
struct OwnReading {
  ThreadTimes times;
  base::DiskCalls disk;
  /// For each peer: TCP's totals of sent and of lost segments, on the connection for entries.
  std::map<base::MemberId, std::pair<std::uint64_t, std::uint64_t>> segments;
  std::string unserved;  // why its own calls as a client fail (probe_complaint()); empty: they work
  std::optional<health::ThreadLoad> load;  // of the last minute
  std::string nearly_full;                 // how much of its quota is used; empty: there is room
  std::string at_limit;                    // which limits are reached
  std::string exposed;                     // where other machines reach it without TLS
  std::string certificate;                 // what is wrong with its certificate; empty: nothing
  /// Names of members that take its certificate for expired, or for not valid yet, although it is
  /// valid by its own clock.
  std::vector<std::string> of_another_time;
  /// Names of members whose certificate has expired by its own clock, or is not valid yet.
  std::vector<std::string> expired;
  std::uint64_t unserved_since_ms = 0;      // when the first of these calls began; boot-time clock
  std::vector<health::Condition> of_links;  // kMoved and kCopied
  std::string original;                     // not empty: it is a copy of the member at this address
  std::optional<health::LowSpace> low_space;
};

/// The newest row of a member, and how old it is.
struct SeenRow {
  health::Row row;
  std::uint32_t age_ms = 0;
};
/// What the observer knows now: a copy for other threads.
struct ObserverReport {
  std::vector<SeenRow> rows;  // this member's own row first
  /// What this member finds of itself, and then what stands of the others and of links.
  std::vector<health::Condition> conditions;
  /// How many members must stop, at worst, until nobody can write (health/survival.h).
  std::optional<std::uint32_t> stops_to_outage;
  /// How busy the busiest thread would be if one member stopped (health/headroom.h).
  std::optional<double> load_after_a_stop;
  health::WritePath write_path;
  std::optional<health::Stage> bottleneck;  // health::WriteCosts::bottleneck()
  /// What SWIM has counted. Nothing up to kMostInMatrix members, which do without it.
  std::optional<health::SwimFigures> swim;
  /// The clock of each other voter, compared with that of this member.
  std::vector<std::pair<base::MemberId, health::OffsetSample>> clock_offsets;
  /// Of the rows to each member that gets any. They go on counting.
  std::map<base::MemberId, std::shared_ptr<const base::DurationHistogram>> round_trips;
  health::WriteCost write_cost;  // here, in about the last second
  schema::ScrubAgreement agreement;
};

/// A round is one call of observe().
/// Invariants:
/// - What a member finds of itself, it lists at once. All else is listed only once it stands: it
///   was found in three rounds in a row. It ends once it was not found in five rounds in a row.
///   That also decides when ObserverPort::condition_changed() is called. A lasting change of stage,
///   or of the reason of kNoMember, is reported there as an end and a beginning.
///   kNoMember and kCatchingUp leave the list with the first round that does not find them.
/// - If the loop of this member stood still for three rounds, the member accuses nobody for six:
///   the others may have sent rows that it has not read yet.
/// - Calls to its own client port that began while something else kept this member from serving
///   prove nothing.
/// - A member must not lead while the condition kClock stands: its clock is far from the time on
///   which a majority agrees; or it has had no agreed time for ten seconds, although it hears a
///   majority and another member has one.
/// - A member without a configuration answers the rows that it gets, if it expects its data from a
///   leader or from a restore. So the others hear it, and compare clocks with it, during the copy.
/// - Up to kMostInMatrix members all send rows to each other. Of more members, only the voters do,
///   because the cost grows with the square of their number. Then SWIM finds out who is alive
///   (health/swim.h). Among each other, voters go by their rows all the same.
class Observer {
 public:
  static constexpr std::uint32_t kEveryMs = ReportSchedule::kEveryMs;
  static constexpr std::size_t kMostInMatrix = 9;

  Observer(ObserverOptions options, ObserverPort& port);

  /// Call this at the beginning of each turn of the loop. `now_us`: boot-time clock. `clock_ms`:
  /// the wall clock from which entries get their timestamps. Returns whether observe() is due.
  bool advance(std::uint64_t now_us, std::uint64_t clock_ms);
  /// Whether observe() is due after all, since this turn has sent a heartbeat or its reply.
  bool joins_heartbeat() const {
    return meter_.sent_heartbeat() && schedule_.joins_heartbeat(turned_us_);
  }
  /// For how long advance() need not be called.
  std::uint32_t idle_ms() const;
  /// Whether some member waits for a core, is late, or has a condition. Only then do the loops tick
  /// between writes. A loop that sleeps through its pauses would seem faster than one that does
  /// not.
  bool compares_loops() const { return turned_us_ < compares_loops_until_us_; }
  /// The loop means to sleep until then, so that is no standstill. Without this, it sleeps for a
  /// tick.
  void sleeps_until(std::uint64_t us) { sleeps_until_us_ = us; }
  /// How that wall clock compares with the clocks of all members.
  health::ClockVerdict clock() const { return clock_.judge(turned_us_, clock_ms_ * 1000); }
  /// One round: sends the row of this member, judges all rows, and reacts.
  void observe(std::uint64_t now_us, const ReplicaStatus& status, OwnReading own);
  /// Finds anew what is wrong with this member. For changes that must show before the next round.
  void look_at_self(std::uint64_t now_us, const ReplicaStatus& status);
  /// Takes the rows that another member has sent. Malformed ones are ignored.
  void receive(base::MemberId from, const std::string& rows, std::uint64_t now_us);
  ObserverReport report(std::uint64_t now_us) const;
  /// Those of report().
  std::vector<health::Condition> conditions() const;
  std::optional<std::uint32_t> stops_to_outage() const { return stops_to_outage_; }
  health::WritePath write_path() const { return write_path_; }
  /// The compaction that this leader should propose, since the voters with room are no majority.
  struct Compaction {
    base::MemberId asked_by;
    base::Revision to;
  };
  std::optional<Compaction> needed_compaction(std::uint64_t now_us,
                                              const ReplicaStatus& status) const;
  /// The owner shows it all writes of the log, and all messages of Raft.
  WriteMeter& meter() { return meter_; }
  /// How long a successor may take to catch up. It follows what a write costs here.
  std::uint32_t patience_ms() const { return policy_.patience_ms(); }
  /// An operator asks for a transfer of leadership. Only a fault undoes it.
  void operator_chose(const raft::CoreSummary& core) {
    if (led_term(core) != 0) policy_.operator_chose(led_term(core));
  }
  /// Takes digests of the state of this member after entry `index`. The members compare theirs, to
  /// notice a state that differs.
  void scrubbed(base::Index index, std::vector<std::uint64_t> digests) {
    scrub_index_ = index.value;
    scrub_ = std::move(digests);
  }

 private:
  struct Peer {
    Peer(const health::Timeouts& timeouts, double threshold) : phi(timeouts, threshold) {}
    base::Incarnation directory;  // of the member, as the configuration has it
    health::PhiAccrual phi;
    std::uint64_t epoch = 0;     // of its last row
    std::uint64_t heard_us = 0;  // when its last row came, or at first when it was added
    std::uint64_t sent_us = 0;   // when it sent that row, by its own clock; 0: none came yet
    std::uint64_t back_us = 0;   // when the first row came after the last silence
    health::DelayMeter trips;    // the round trips since then
    health::LossMeter loss;
    std::uint64_t returned_us = 0;   // after an outage; 0: it has caught up since
    std::uint64_t hindered_us = 0;   // when it was last silent, stalled or full
    std::uint64_t down_us = 0;       // when its link was last found down
    std::uint64_t agreed_epoch = 0;  // of its process in agreement_
    std::shared_ptr<base::DurationHistogram> all_trips =
        std::make_shared<base::DurationHistogram>();
    bool holds_up_appends = false;  // by its last row
    bool carries_copy = false;      // a first snapshot fills the link, so round trips say nothing
  };
  struct Finding {
    health::Condition condition;
    std::uint32_t found = 0, missed = 0;  // rounds in a row
    bool stands = false;
    health::Condition reported = {};  // to the port, with the newest reason of that stage
    std::uint32_t other_stage = 0;    // rounds in a row in which it had another one
  };

  bool is_quiet() const;
  bool doubts_a_loop() const;
  bool has_late_link() const;
  std::uint64_t scaled_us(std::uint64_t ms) const { return ms * 1000 * options_.time_scale; }
  bool is_fresh(const health::Matrix::Known& known, std::uint64_t now_us) const {
    return known.age_ms(now_us / 1000) <= timeouts_.fresh_ms;
  }
  static std::uint64_t led_term(const raft::CoreSummary& core) {
    return core.role == raft::Role::kLeader ? core.term.value : 0;
  }
  void follow_members(std::uint64_t now_us, const raft::CoreStatus& core);
  std::vector<base::MemberId> row_partners(const raft::Configuration& configuration,
                                           std::uint64_t now_us) const;
  void follow_pool(const raft::Configuration& configuration);
  void send(const std::vector<health::SwimLetter>& letters);
  std::vector<health::Condition> judge_pool(const raft::Configuration& configuration,
                                            std::uint64_t now_us) const;
  void follow_clock(std::uint64_t now_us);
  bool another_knows_time(std::uint64_t now_us) const;
  bool hears_majority(std::uint64_t now_us) const;
  std::vector<base::MemberId> unheard(const std::vector<std::string>& names) const;
  std::vector<health::Condition> judge_times() const;
  void doubt_own_time(SelfReading& reading) const;
  std::uint64_t shared_late_ms(std::uint64_t now_us) const;
  SelfReading read_self(std::uint64_t now_us) const;
  void assess(std::uint64_t now_us);
  health::Row own_row(std::uint64_t now_us, const raft::CoreStatus& core) const;
  std::vector<base::MemberId> rows_for(base::MemberId to, std::uint64_t now_us) const;
  void send(std::uint64_t now_us, const health::Row& own);
  void judge(std::uint64_t now_us, const raft::CoreStatus& core);
  std::vector<health::Condition> judge_rows(std::uint64_t now_us,
                                            const raft::CoreStatus& core) const;
  std::vector<base::MemberId> learners_with_rows(const raft::CoreStatus& core) const;
  void follow_commit(std::uint64_t now_us, const raft::CoreStatus& core);
  std::string why_behind(const raft::CoreStatus& core, const raft::PeerStatus& peer) const;
  void judge_logs(std::uint64_t now_us, const raft::CoreStatus& core,
                  std::vector<health::Condition>& found) const;
  void compare_scrubs(std::uint64_t now_us, const ReplicaStatus& status);
  void follow(std::vector<health::Condition> found);
  void follow_stage(Finding& finding);
  void count_stops(std::uint64_t now_us, const raft::CoreStatus& core);
  std::optional<double> load_after_a_stop(std::uint64_t now_us) const;
  bool feeds_returned_member(std::uint64_t now_us, const raft::CoreStatus& core);
  void judge_cost(std::uint64_t now_us, const raft::CoreStatus& core);
  bool majority_has_room(std::uint64_t now_us, const raft::CoreStatus& core) const;
  const health::Condition* standing(health::ConditionKind kind, base::MemberId subject) const;

  const ObserverOptions options_;
  const health::Timeouts timeouts_;
  ObserverPort& port_;
  std::map<base::MemberId, Peer> peers_;  // with whom this member exchanges rows
  std::vector<base::MemberId> voters_;
  health::Matrix matrix_;
  health::Swim swim_;
  bool in_pool_ = false;  // there are more than kMostInMatrix members
  health::AgreedTime clock_;
  health::LogLag lag_;
  CopyProgress copy_{options_.time_scale};
  bool answers_rows_ = false;                      // it has no configuration, and expects its data
  std::vector<health::Condition> own_conditions_;  // what this member finds of itself now
  std::uint64_t hindered_ms_ = 0;  // when something else than kUnserved last hindered writes here
  std::vector<Finding> findings_;  // of all members; those of this one, too
  std::optional<std::uint32_t> stops_to_outage_;
  health::WritePath write_path_;
  std::optional<health::Stage> bottleneck_;
  std::uint64_t sequence_ = 0;

  std::uint64_t turned_us_ = 0;
  std::uint64_t sleeps_until_us_ = 0;
  std::uint64_t compares_loops_until_us_ = 0;
  bool stays_awake_ = false;  // until the next round
  std::uint64_t clock_ms_ = 0;
  health::ClockState clock_state_ = health::ClockState::kUnknown;
  std::uint64_t clock_since_us_ = 0;    // since when clock_state_ holds, with a majority heard
  raft::SelfAssessment assessed_;       // what the Raft core was told last
  std::uint64_t starved_until_us_ = 0;  // until then this member accuses nobody
  std::uint64_t woke_us_ = 0, paused_us_ = 0;  // the end and the length of its last pause
  /// They cost the same at each T.
  health::PhiAccrual own_pauses_{
      {.time_scale = options_.time_scale, .max_silence_ms = timeouts_.max_silence_ms}};
  ReportSchedule schedule_{options_.self.value, options_.time_scale};
  std::size_t report_bytes_ = 0;  // of the largest one in the last round

  health::DiskWatch disk_;
  WriteMeter meter_;
  WriteMeter::Round measured_;  // in the last round
  health::TransferPolicy policy_;
  std::uint64_t scrub_index_ = 0;
  std::vector<std::uint64_t> scrub_;
  schema::ScrubAgreement agreement_;
  std::uint64_t agreed_index_ = 0;  // the scrub of agreement_
  OwnReading own_;

  std::uint64_t led_since_us_ = 0;  // in led_term_
  base::Term led_term_;
};

}  // namespace server
