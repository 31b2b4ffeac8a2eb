// The one way of all calls, whichever protocol has brought them. A door decodes a call, and gets
// its answer back. The pipeline has no clock, socket, thread or log of its own (ports.h), so the
// simulator runs it, too. Door thread.
//
//   Cap'n Proto -+                                                    +-> loop -> apply -> reader
//                +-> admission -> rights -> turn -> window -> session +
//   gRPC, JSON --+                           ^                        +-> forwarder -> the leader
//                                            +----------- retry -----------+
//
// Sessions and retries are for managed calls only (call.h). A call meets these limits:
//
// | Limit | What it bounds |
// |---|---|
// | AdmissionLimits, kMaxLeaseCalls | calls under way, of one connection and of all |
// | kv::Limits | keys, values and operations of one transaction |
// | TurnLimits | work of long calls under way; connections take turns |
// | WriteWindow | bytes of writes in flight, by their latency; connections take turns |
// | LoopThread::kRequestBytes | requests that wait for the loop thread |
// | ReplicaOptions::pending_requests, pending_bytes | requests that the replica works on |
// | raft::Options::uncommitted_bytes | writes that are not committed yet |
//
// pipeline.cc has the way there, pipeline_answers.cc the way back, pipeline_rights.cc who may go
// on, pipeline_window.cc when a write begins, and pipeline_standing.cc when clients should leave.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "server/pipeline/ack_flag.h"
#include "server/pipeline/admission.h"
#include "server/pipeline/call.h"
#include "server/pipeline/options.h"
#include "server/pipeline/passwords.h"
#include "server/pipeline/ports.h"
#include "server/pipeline/read_lag.h"
#include "server/pipeline/reader.h"
#include "server/pipeline/sessions.h"
#include "server/pipeline/turns.h"
#include "server/pipeline/write_window.h"
#include "server/status/door_counters.h"

namespace server {

/// Invariants:
/// - Each call gets one answer, at its deadline at the latest. That of a managed call moves while
///   the call waits behind others that succeed, or is being read.
/// - No answer says "not applied" after an attempt that may have been applied.
/// - A serializable read of a managed call shows all writes that this member has acknowledged to
///   such calls, also before a restart (ack_flag.h has the exceptions), or fails.
/// - The calls of one turn of the event loop reach the loop thread together.
/// - The loop only gets requests that kv::validate has accepted.
class Pipeline {
 public:
  static constexpr std::uint32_t kMaxTimeoutMs = 60'000;
  /// Questions about leases need no admission, so that a flood of writes delays no renewal.
  static constexpr std::size_t kMaxLeaseCalls = 4096;

  Pipeline(PipelineOptions options, PipelinePorts ports, DoorCounters& counters);

  /// The answer may come at once. A call that is not managed is admitted: its door asks
  /// admission() first, before it decodes the call.
  void begin(const CallPtr& call);
  /// Nobody waits for the answer. A call that was sent counts for its connection until it ends.
  void cancel(const CallPtr& call);
  /// The answers of the ReplicaPort.
  void answer(std::vector<ClientAnswer> answers);
  /// An answer of the LeaderPort.
  void forwarded(std::uint64_t attempt, Answer&& answer) { answered(attempt, std::move(answer)); }
  /// Call this when SchedulerPort::flush_soon() has asked for it.
  void flush();
  /// Call this every 10 ms. While is_idle(), it may be rarer.
  void tick(std::uint64_t now_ms);
  bool is_idle() const { return calls_.empty(); }

  /// The process will end. Call this until it returns true, for a while at most. Then the next
  /// process knows that the log has all acknowledged writes.
  bool drain();

  /// Calls `then` later: once this member has applied all that anybody was told by now, or with why
  /// it cannot.
  void with_fresh_rights(std::function<void(const base::Status&)> then);
  /// Whether the state may allow this user what the cluster has long refused: a restart has taken a
  /// change back (replay_point.h), or this member began empty and has never caught up.
  bool rights_may_be_lost(const kv::Author& author) const;
  /// Only the first of these.
  bool restart_has_lost_rights(const kv::Author& author) const;
  /// As in tokens.h.
  std::optional<base::Result<kv::Author>> find_login(const std::string& token) const;
  /// To be called now and then while a token is in use. Some clients of etcd log in only once.
  void renew_token(const CallerPtr& caller);

  std::uint32_t managed_timeout_ms() const { return options_.managed_timeout_ms; }
  /// Whether this member has had no leader for longer than a failover takes.
  bool is_leaderless() const;
  /// Whether this member cannot serve, and others may. A managed call that needs a leader then
  /// fails at once, unless it may have been applied.
  bool sends_clients_on() const { return sends_clients_on_; }
  /// Whether the reason is that the cluster does not take it for a member.
  bool is_left_out() const { return is_left_out_; }
  /// Not empty if managed writes have waited for longer than a failover, and none was answered.
  std::string why_writes_hang() const;
  /// Whether the state has been current at some time since this process started.
  bool has_caught_up() const { return floor_.has_caught_up(); }
  /// Whether an earlier process may have acknowledged writes that the state lacks.
  bool may_lack_earlier_writes() const { return floor_.may_lack_earlier_writes(); }
  /// Whether calls wait or are refused because more of them come than the cluster gets done.
  bool holds_back() const;
  Admission& admission() { return admission_; }
  Reader& reader() { return reader_; }
  /// The managed calls that went to the replica of this member.
  const client::EndpointReport& report() const { return own_report_; }

 private:
  using Stage = Call::Stage;
  struct Batch {
    std::vector<ClientRequest> requests;
    std::size_t size_bytes = 0;
  };
  struct Sent {
    CallPtr call;
    std::uint64_t at_ms = 0;
    bool is_forwarded = false;
  };
  bool overtakes(const Sent& earlier, const Answer& answer);

  std::uint64_t clock_ms() const { return ports_.scheduler.now_ms(); }
  // pipeline.cc
  void begin_own(Call::Body body, CallerPtr caller, bool managed,
                 std::function<void(Answer&&)> done);
  void admit(const CallPtr& call);
  void admit_waiting(Connection& connection);
  void dispatch(const CallPtr& call);
  bool has_turn(const CallPtr& call);
  Turns& turns_of(const Call& call);
  void give_turns(Turns& turns);
  void resume(const std::vector<CallPtr>& calls);
  void refuse(const CallPtr& call, const char* why);
  bool goes_to_leader(const Call& call, base::MemberId leader) const;
  std::uint64_t max_wait_ms(const Call& call) const;
  void note_sent(const CallPtr& call, Stage stage);
  void send(const CallPtr& call, ClientRequest request);
  void send_batch(Batch& batch);
  void plan_flush();
  void follow_leader(std::uint64_t now_ms);
  // pipeline_window.cc
  bool has_room(const CallPtr& call);
  bool is_open() const;
  bool writes_wait() const { return !small_writes_.empty() || !large_writes_.empty(); }
  void take_room(Call& write, Call::Room room);
  void free_room(Call& call);
  void give_room();
  void give_room(FairQueue& queue, Call::Room room);
  bool is_late(const Call& write) const;
  void note_applied(const Sent& attempt);
  // pipeline_standing.cc
  void judge_standing(std::uint64_t now_ms);
  bool waits_in_vain(const Call& call) const;
  void turn_away(const CallPtr& call);
  // pipeline_rights.cc
  bool is_allowed(const CallPtr& call);
  base::Status check_certificate(const Call& call) const;
  bool is_new() const { return options_.began_empty && !has_caught_up(); }
  void catch_up(std::uint64_t now_ms);
  void ask_for_fresh_rights();
  void use_password(const CallPtr& call, base::MemberId leader);
  void password_worked(const CallPtr& call, Passwords::Worked worked);
  // pipeline_answers.cc
  void answered(std::uint64_t attempt, Answer&& answer,
                std::shared_ptr<UnfinishedRead> unfinished = nullptr);
  bool awaits_ack_flag(const Call& call, const Answer& answer);
  void answer_unflagged();
  void finish_read(const CallPtr& call, Answer&& answer, UnfinishedRead& unfinished);
  void settle(const CallPtr& call, Answer&& answer);
  void fail(const CallPtr& call, base::Status status);
  bool shows_old_state(const CallPtr& call, const Answer& answer);
  std::uint64_t failover_ms(std::uint64_t round_trip_ms) const;
  bool is_applying_long() const;
  std::uint64_t unanswered_ms(const Call& write) const;
  bool retries(const CallPtr& call, const Answer& answer);
  void wake_at(Call& call, std::uint64_t at_ms);
  void look_at(const CallPtr& call, std::uint64_t now_ms);
  void time_out(const CallPtr& call);
  void end(const CallPtr& call, Answer&& answer);
  void end_turn(Call& call);
  void return_turn(Call& call);
  void record(const Call& call, const Answer& answer);

  const PipelineOptions options_;
  const PipelinePorts ports_;
  DoorCounters& counters_;
  Admission admission_;
  /// Long reads let entries pass. So there may be more of them than of writes.
  Turns read_turns_{{.least_us = 100'000, .most_us = 1'600'000}};
  Turns write_turns_{{.least_us = 50'000, .most_us = 300'000}};
  WriteWindow window_{options_.time_scale};
  /// The writes that wait for room in it. Small ones wait apart, since a follower forwards for all
  /// of its clients on one connection.
  FairQueue small_writes_, large_writes_{2 * FairQueue::kMaxBytes};
  std::uint64_t window_bytes_ = 0, passed_bytes_ = 0;  // in flight, by Call::Room
  Passwords passwords_;
  Sessions sessions_;
  Reader reader_;
  ReadLag lag_;

  std::uint64_t last_id_ = 0;                         // of calls and of their attempts
  std::unordered_map<std::uint64_t, CallPtr> calls_;  // that have not ended
  std::unordered_map<std::uint64_t, Sent> sent_;      // by attempt, until its answer comes
  std::size_t lease_calls_ = 0, range_reads_ = 0, asked_for_rights_ = 0;
  std::uint64_t next_look_ms_ = UINT64_MAX;  // no call needs tick() before
  std::uint64_t led_ms_ = 0;                 // when a leader was last known
  const std::uint64_t started_ms_ = led_ms_;
  std::uint64_t belonged_ms_ = led_ms_;  // when this member was last not left out
  bool is_left_out_ = false, sends_clients_on_ = false;
  base::MemberId leader_;          // as last seen
  std::uint64_t catch_up_ms_ = 0;  // when catch_up() may ask again
  std::uint64_t write_answered_ms_ = 0, write_applied_ms_ = 0;
  struct {
    std::uint64_t at_ms = 0, waited_ms = 0;
  } write_timeout_;  // the last one since then
  ReadFloor floor_{options_.has_ack_flag};
  AckFlag ack_flag_;
  std::vector<std::pair<std::uint64_t, Answer>> unflagged_;  // answers to attempts that wait for it
  client::EndpointReport own_report_;
  std::unordered_set<std::string> renewals_;  // tokens whose renewal is under way

  // For the next flush().
  std::vector<std::shared_ptr<Connection>> roomy_;  // they have calls that may be admitted now
  std::vector<std::function<void(const base::Status&)>> awaiting_rights_;
  Batch batch_, lease_batch_;
  bool flush_planned_ = false;
};

}  // namespace server
