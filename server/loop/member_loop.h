// MemberLoop joins the Replica and the Observer, and has all rules of a member's event loop. Its
// owner calls turn() with the time, readings and events, and learns how long it may sleep:
//
//   const std::uint32_t ms = loop.turn({now_us, wall_ms}, [&] { loop.take(std::move(message)); });
//   loop.sleeps(timer.wake_after(ms));
//
// Pure. In holdfastd the owner is the loop thread, and in the simulator a sim::Node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/history_sampler.h"
#include "kv/scrub.h"
#include "server/detector/observer.h"
#include "server/loop/cpu_wait.h"
#include "server/loop/history_pressure.h"
#include "server/loop/intake.h"
#include "server/loop/long_work.h"
#include "server/loop/readings.h"
#include "server/replica/generation_fence.h"
#include "server/replica/replica.h"
#include "server/replica/requests.h"

namespace server {

struct MemberOptions {
  ReplicaOptions replica;
  raft::Options core;
  raft::Recovered recovered;
  kv::Position position;
  ObserverOptions observer;
  // As in Config.
  bool join = false;
  bool compact_when_full = false;
  /// Without it the member has no health reports, and trusts its own clock. So the simulator can
  /// show that safety needs neither, and what the observer is good for.
  bool observes = true;
};

/// What the loop shows of its member. A copy.
struct LoopStatus {
  ReplicaStatus replica;
  ObserverReport observer;
  /// Since when something keeps this member from following the others' writes, so that its state
  /// may be old. On the boot-time clock; 0: nothing does.
  std::uint64_t unready_since_ms = 0;
};

/// The effects of the loop, apart from those of its Replica. All are called within a turn.
class MemberPort {
 public:
  virtual ~MemberPort() = default;
  /// Called once for each health report, before the readings are asked for.
  virtual void begin_round() = 0;
  /// `is_news`: something has changed that others should hear of at once.
  virtual void publish(LoopStatus status, bool is_news) = 0;

  // As in ObserverPort.
  virtual void send_rows(base::MemberId to, const std::string& rows) = 0;
  virtual std::string name_of(base::MemberId id) const = 0;
  virtual void condition_changed(const health::Condition& condition, bool stands) = 0;

  /// The state differs from that of a majority. All of it is to be replaced, because what went
  /// wrong in some rows may have gone wrong in others, too.
  virtual void discard_state(const std::string& reason) = 0;
  /// A newer generation has fenced this member.
  virtual void fenced(const std::string& reason) = 0;
  /// A message of another generation was dropped. `fence` can say why.
  virtual void refused(const raft::Message& message, GenerationFence& fence) = 0;

  /// Completes with a kv::HistoryUsage.
  virtual void sample_history() = 0;
  /// As SpaceProbe::note_history().
  virtual void note_history(std::uint64_t old_bytes, bool awaits_space) = 0;
  /// A compaction that this leader has proposed for room was applied.
  virtual void compacted_for_room(const std::string& reason, base::Term term) = 0;
};

/// All of them outlive the MemberLoop.
struct MemberPorts {
  ReplicaPorts replica;
  ReadingsPort* readings = nullptr;
  MemberPort* member = nullptr;
};

// ---- The events of a turn, besides raft::Message, Completion and ClientRequest ----

/// What a peer has observed. The bytes may be anything.
struct RowsEvent {
  base::MemberId from;
  std::string rows;
};
struct LinkUpEvent {
  base::MemberId peer;
  bool has_data = true;  // the peer belongs to a cluster
};
/// A member of the configuration has answered with a newer generation.
struct SupersededEvent {
  std::uint64_t generation = 0;
  std::string by;  // such as "n3 at host:7401"
};
/// The digests of the state after the entry at `index`. If `status` is not ok, the state could not
/// be read.
struct ScrubbedEvent {
  base::Index index;
  base::Status status;
  kv::ScrubDigests digests;
};
/// The process is about to end: Replica::drain().
struct DrainEvent {};

/// Whether a message has reached the Replica, or why it was dropped.
enum class Reception : std::uint8_t { kTaken, kOtherCluster, kNoRoom, kOtherGeneration };

/// Invariants:
/// - Each turn first tells the core what time it is. So a leader whose loop stood still for too
///   long steps down before it answers anything.
/// - Each turn ends with Replica::pump(), and then publishes the status if that is due. The owner
///   passes the answers of a turn on only after it.
class MemberLoop final : private LogPort,
                         private Transport,
                         private TraceSink,
                         private ObserverPort {
 public:
  MemberLoop(MemberOptions options, const MemberPorts& ports);

  /// `events` calls take() any number of times. Returns after how many milliseconds the next turn
  /// is due, if nothing happens before.
  template <class Events>
  std::uint32_t turn(TurnReadings readings, const Events& events) {
    begin_turn(std::move(readings));
    events();
    return end_turn();
  }
  /// Call it after a turn, with the time at which the timer will really wake the loop.
  void sleeps(std::uint64_t us);
  bool is_turning() const { return is_turning_; }

  // Only within a turn.
  Reception take(raft::Message message);
  void take(const RowsEvent& event) { observer_.receive(event.from, event.rows, now_.now_us); }
  void take(const LinkUpEvent& link);
  void take(const raft::LinkDown& link) { replica_.link_down(link.peer); }
  void take(const SupersededEvent& event);
  void take(Completion completion);
  void take(const ScrubbedEvent& scrubbed);
  void take(const kv::HistoryUsage& usage) { pressure_.sampled(usage, now_ms()); }
  void take(DrainEvent);
  void take(ClientRequest request);
  /// Answers a request that is not to be taken.
  void refuse(std::uint64_t request, base::Status status) {
    replica_.refuse(request, std::move(status));
  }

  const Replica& replica() const { return replica_; }
  const Observer& observer() const { return observer_; }
  const GenerationFence& generation() const { return generation_; }
  /// When the present turn began, or else the last one.
  std::uint64_t now_us() const { return now_.now_us; }
  std::uint64_t now_ms() const { return now_.now_us / 1000; }

 private:
  void begin_turn(TurnReadings readings);
  std::uint32_t end_turn();
  std::uint32_t idle_ms();
  void begin_round();
  void note_calling_stores();
  void note_applied(const EntriesApplied& applied);

  // The status, and what follows from it (member_loop_status.cc).
  void publish(bool observes);
  void observe(const ReplicaStatus& status);
  void relieve_pressure(const ReplicaStatus& status);
  void refuse_stores_for_others(LoopStatus& status);
  void follow_readiness(const std::vector<health::Condition>& conditions);

  // The loop stands between the Replica and these three ports.
  void append(raft::PersistRequest request) override;
  void load(raft::LoadRequest request) override { ports_.replica.log->load(std::move(request)); }
  void cut(const raft::EntryId& through) override { ports_.replica.log->cut(through); }
  void quarantine(std::string reason) override {
    ports_.replica.log->quarantine(std::move(reason));
  }
  void reopen(raft::Reopening reopening) override {
    ports_.replica.log->reopen(std::move(reopening));
  }
  std::uint64_t size_bytes() const override { return ports_.replica.log->size_bytes(); }
  void send(raft::Message message) override;
  std::vector<raft::BulkLane> take_lanes() override {
    return ports_.replica.transport->take_lanes();
  }
  void members_changed(const raft::Configuration& configuration) override;
  void trace(const raft::TraceEvent& event) override;

  // ObserverPort
  void send_rows(base::MemberId to, const std::string& rows) override {
    ports_.member->send_rows(to, rows);
  }
  void assess(raft::SelfAssessment assessment) override { replica_.assess(std::move(assessment)); }
  void yield_leadership(base::MemberId to, const std::string& reason, std::uint32_t patience_ms,
                        std::uint32_t catch_up_ms) override {
    replica_.yield_leadership(to, reason, patience_ms, catch_up_ms);
  }
  std::string name_of(base::MemberId id) const override { return ports_.member->name_of(id); }
  void condition_changed(const health::Condition& condition, bool stands) override;
  void diverged(const std::string& reason) override { ports_.member->discard_state(reason); }

  const MemberPorts ports_;
  const base::MemberId self_;
  const std::uint32_t tick_ms_;
  const bool joins_, observes_;
  GenerationFence generation_;
  Replica replica_;
  Observer observer_;
  Intake intake_;
  LongWork long_work_;
  CpuWait cpu_wait_;
  HistoryPressure pressure_;

  TurnReadings now_;
  bool is_turning_ = false;
  bool is_round_ = false;       // this turn sends a health report
  bool has_news_ = false;       // something has changed that the status must show at once
  bool says_farewell_ = false;  // sends a row at once: the process may end before the next round
  bool drains_ = false;         // each turn publishes: the shutdown waits for what the status says
  std::uint64_t next_publish_ms_ = 0;
  std::uint64_t unready_since_ms_ = 0;  // see LoopStatus
  /// That this leader refuses writes because others have no room.
  std::optional<health::Condition> full_for_others_;
  bool own_full_stands_ = false;  // as the observer has last reported it

  std::uint64_t cpu_wait_us_ = 0;  // for how long the loop has waited for the CPU since it began
  std::uint64_t applied_ms_ = 0;   // when the apply thread last reported applied entries
  base::Revision compacted_;       // the compacted revision of that report
  base::Index last_index_;         // the end of the log after the last turn
  std::uint64_t appended_ms_ = 0;  // when the end of the log last changed
  std::uint64_t busy_until_ms_ = 0;
  std::uint64_t idle_until_ms_ = 0;  // the last tick that the loop means to sleep through; 0: none
};

}  // namespace server
