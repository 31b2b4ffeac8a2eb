// The way back: what an answer, or the lack of one, means for a call.
#include <algorithm>
#include <utility>

#include "kv/size.h"
#include "server/pipeline/pipeline.h"

namespace server {
namespace {

using base::Code;
using base::Status;

/// The pause before a retry doubles up to the last of these if the member is overloaded.
constexpr std::uint64_t kFirstPauseMs = 5, kMaxPauseMs = 20, kMaxOverloadPauseMs = 200;
constexpr std::size_t kMaxLongReads = 192;

/// A session keeps only small results for a repetition.
bool lacks_results(const Call& call, const Answer& answer) {
  const kv::Transaction& asked = std::get<kv::Write>(call.body).transaction;
  return answer.status.is_ok() && answer.repeated && answer.result.results.empty() &&
         !(answer.result.succeeded ? asked.then : asked.otherwise).empty();
}

}  // namespace

void Pipeline::answer(std::vector<ClientAnswer> answers) {
  for (ClientAnswer& each : answers) {
    auto unfinished = std::move(each.outcome.unfinished);
    answered(each.id, answer_of(std::move(each.outcome), ports_.status), std::move(unfinished));
  }
}

void Pipeline::answered(std::uint64_t attempt, Answer&& answer,
                        std::shared_ptr<UnfinishedRead> unfinished) {
  const auto sent = sent_.find(attempt);
  CHECK(sent != sent_.end(), "each request is answered once");
  // The attempt stays under way meanwhile, so that its outcome is unknown at the deadline.
  if (awaits_ack_flag(*sent->second.call, answer))
    return unflagged_.push_back({attempt, std::move(answer)});
  const auto found = sent_.extract(sent);
  const CallPtr& call = found.mapped().call;
  if (attempt == call->first_attempt) {
    call->first_attempt = 0;
    if (answer.status.is_ok()) call->attempt = attempt;
    // The leader may never get the call, and then cannot audit it.
    if (answer.status.is_ok() && !call->has_ended() && call->repetition == nullptr)
      call->move_to(Stage::kLoop);
    if (call->repetition != nullptr) wake_at(*call, clock_ms());
  }
  if (call->attempt != attempt) {
    if (!overtakes(found.mapped(), answer)) return;
    call->move_to(Stage::kLoop);
  }
  call->attempt = 0;
  call->wake_ms = UINT64_MAX;
  if (call->room != Call::Room::kNone && answer.status.is_ok()) note_applied(found.mapped());
  if (call->has_ended()) return end_turn(*call);
  if (call->first_attempt != 0 && call->done != nullptr && lacks_results(*call, answer)) {
    call->repetition = std::make_shared<Answer>(std::move(answer));
    end_turn(*call);
    return look_at(call, clock_ms());
  }
  if (!call->is<kv::Write>()) answer.recorded = false;
  if (call->stage == Stage::kLoop && call->managed) {
    own_report_.answered += answer.status.is_ok();
    own_report_.refused += answer.status.code() == Code::kOverloaded;
  }
  if (const auto* read = std::get_if<ReadRequest>(&call->body)) {
    if (read->serializable && call->managed && shows_old_state(call, answer)) return;
    if (!read->serializable && call->stage == Stage::kLoop && answer.status.is_ok()) {
      floor_.note_caught_up(answer.header);
      ack_flag_.caught_up(answer.header.applied);
    }
  }
  if (unfinished != nullptr) return finish_read(call, std::move(answer), *unfinished);
  if (const auto* login = std::get_if<LogInRequest>(&call->body);
      login != nullptr && call->stage == Stage::kLoop && answer.status.is_ok()) {
    answer.secret = call->token + "." + std::to_string(answer.index.value);
    for (const CallPtr& same : passwords_.remember(*login, answer.secret)) {
      if (same->stage != Stage::kPassword) continue;
      Answer shared = answer_of(Status::ok(), ports_.status);
      shared.secret = answer.secret;
      end(same, std::move(shared));
    }
  }
  settle(call, std::move(answer));
}

/// Whether the answer to an earlier attempt counts. A read that has gone to the leader meanwhile
/// takes this member's answer if that comes first: it has waited for its read index, too.
bool Pipeline::overtakes(const Sent& earlier, const Answer& answer) {
  const Call& call = *earlier.call;
  if (!call.is<ReadRequest>() || earlier.is_forwarded) return false;
  const std::uint64_t now_ms = clock_ms();
  lag_.waited(now_ms - earlier.at_ms, now_ms);
  return call.stage == Stage::kLeader && !call.serializable && answer.status.is_ok();
}

bool Pipeline::awaits_ack_flag(const Call& call, const Answer& answer) {
  if (!call.managed || !call.is<kv::Write>() || call.has_ended() || !answer.status.is_ok())
    return false;
  ack_flag_.raise(clock_ms());
  if (!ack_flag_.is_raised()) ack_flag_.limit_wait(clock_ms(), ports_.status.stall_ms());
  if (ack_flag_.is_raised()) ack_flag_.acknowledged(answer.header.applied);
  return !ack_flag_.is_raised();
}

/// Answers that must still wait for the flag are queued again.
void Pipeline::answer_unflagged() {
  for (auto& [attempt, answer] : std::exchange(unflagged_, {}))
    answered(attempt, std::move(answer));
}

/// If the state of a serializable read is too old (read_floor.h), this repeats or fails the call.
bool Pipeline::shows_old_state(const CallPtr& call, const Answer& answer) {
  const Code code = answer.status.code();
  if ((code != Code::kOk && code != Code::kFutureRevision) ||
      call->floor.is_reached_by(answer.header))
    return false;
  if (ports_.status.leader() && call->done != nullptr) {
    std::get<ReadRequest>(call->body).serializable = false;
    dispatch(call);
    return true;
  }
  // What this member acknowledged before its start is known only from its own log.
  const bool is_starting =
      clock_ms() < started_ms_ + failover_ms(0) || call->stage == Stage::kLeader;
  Status status = call->floor.check_without_leader(answer.header, is_starting);
  if (status.is_ok()) return false;
  fail(call, std::move(status));
  return true;
}

void Pipeline::finish_read(const CallPtr& call, Answer&& answer, UnfinishedRead& unfinished) {
  if (call->done == nullptr) return end(call, std::move(answer));
  call->move_to(Stage::kReader);
  // Only reads of ranges have waited for a turn. But many large values make a long read, too.
  if (!call->reads_range && reader_.waiting() >= kMaxLongReads)
    return fail(call, {Code::kOverloaded, "too many long reads are in progress"});
  if (call->managed) {
    answer.state = std::move(unfinished.state);
    call->deadline_ms = clock_ms() + std::max(kMaxTimeoutMs, call->timeout_ms);
  }
  const auto is_wanted = [this, call] {
    if (call->managed) call->deadline_ms = clock_ms() + std::max(kMaxTimeoutMs, call->timeout_ms);
    return !call->has_ended();
  };
  reader_.finish(std::move(unfinished.reading),
                 {call->caller->connection.get(), is_wanted,
                  [this, call, answer = std::move(answer)](auto result) mutable {
                    if (call->has_ended()) return;
                    if (!result) return fail(call, result.status());
                    answer.result = std::move(result).value();
                    answer.counted = ports_.replica.count(kv::size_bytes(answer.result));
                    settle(call, std::move(answer));
                  }});
}

void Pipeline::fail(const CallPtr& call, Status status) {
  settle(call, answer_of(std::move(status), ports_.status));
}

/// An attempt has ended.
void Pipeline::settle(const CallPtr& call, Answer&& answer) {
  if (call->is<ReadRequest>() && answer.status.is_ok()) {
    if (Status status = check_certificate(*call); !status.is_ok())
      answer = answer_of(std::move(status), ports_.status);
  }
  if (!call->managed) return end(call, std::move(answer));
  if (retries(call, answer)) return;
  if (call->is<kv::Write>()) {
    write_answered_ms_ = clock_ms();
    write_timeout_ = {};
  }
  // It does not matter whether a session was opened whose id nobody has learnt.
  const bool matters = call->has_effect() && !call->is<kv::OpenSession>();
  const bool is_final = answer.recorded && answer.status.code() != Code::kSequenceReused;
  answer.status = call->attempts.conclude(answer.status, matters, is_final);
  end(call, std::move(answer));
}

/// Plans another attempt of a managed call, if that can help.
bool Pipeline::retries(const CallPtr& call, const Answer& answer) {
  const Code code = answer.status.code();
  if (auto* read = std::get_if<ReadRequest>(&call->body)) {
    read->serializable = call->serializable;  // the leader may be gone
    call->prefers_leader = call->stage == Stage::kLoop && code != Code::kOverloaded;
  }
  if (code == Code::kOk) return false;
  if (call->is<kv::Write>() && (code == Code::kUnknownSession || code == Code::kSequenceReused)) {
    // The other write with this sequence may be an altered attempt of this one.
    if (code == Code::kSequenceReused)
      call->attempts.note({Code::kTimeout, "its session has another write under its sequence"});
    sessions_.release(*call, true);
    if (call->may_be_applied()) return false;
  } else if (!answer.status.retryable() || code == Code::kDiskFull) {
    return false;
  } else {
    call->attempts.note(call->has_effect() ? answer.status
                                           : call->attempts.conclude(answer.status, false));
  }
  const std::uint64_t now_ms = clock_ms();
  const bool outwaited = (sends_clients_on_ && code != Code::kOverloaded) ||
                         now_ms >= std::max(led_ms_, call->began_us / 1000) +
                                       failover_ms(ports_.leader.round_trip_ms());
  if ((code == Code::kOverloaded || code == Code::kTimeoutBeforeSend) && is_late(*call))
    return false;
  if (call->done == nullptr || call->local || (outwaited && !call->may_be_applied())) return false;
  call->move_to(Stage::kRetry);
  wake_at(*call, now_ms + std::min(kFirstPauseMs << std::min(call->retries++, 8U),
                                   code == Code::kOverloaded ? kMaxOverloadPauseMs : kMaxPauseMs));
  return true;
}

/// The time of two failed elections and a third.
std::uint64_t Pipeline::failover_ms(std::uint64_t round_trip_ms) const {
  constexpr std::uint64_t kMinMs = 1500;
  return std::max(kMinMs, 5 * std::uint64_t{options_.election_ms}) * options_.time_scale +
         8 * round_trip_ms;
}

/// While a majority is heard, an election is under way. On slow disks it takes many timeouts.
bool Pipeline::is_leaderless() const {
  if (ports_.status.leader()) return false;
  const std::uint64_t failovers = ports_.status.is_cut_off() ? 2 : 10;
  return clock_ms() >= led_ms_ + failovers * failover_ms(ports_.leader.round_trip_ms());
}

/// Whether entries wait behind one that takes long, such as a large delete, and apply goes on.
bool Pipeline::is_applying_long() const {
  constexpr std::uint64_t kLongUs = 1'000'000;
  return ports_.status.apply_waits_us() >= kLongUs && ports_.status.leader() &&
         !ports_.status.is_stalled();
}

std::string Pipeline::why_writes_hang() const {
  const std::uint64_t now_ms = clock_ms();
  const std::uint64_t limit_ms =
      failover_ms(ports_.leader.round_trip_ms()) + 2 * ports_.status.stall_ms();
  // A load balancer sends no write here after a failed probe. So a timeout counts only for a while.
  std::uint64_t waited_ms =
      now_ms < write_timeout_.at_ms + managed_timeout_ms() ? write_timeout_.waited_ms : 0;
  for (const auto& [id, call] : calls_) {
    if (call->managed && call->is<kv::Write>())
      waited_ms = std::max(waited_ms, unanswered_ms(*call));
  }
  if (waited_ms < limit_ms || is_applying_long()) return "";
  return "no write at this port was answered for " + std::to_string(waited_ms) + " ms";
}

/// For how long this write has waited while no other was answered.
std::uint64_t Pipeline::unanswered_ms(const Call& write) const {
  return clock_ms() - std::max(write.began_us / 1000, write_answered_ms_);
}

void Pipeline::wake_at(Call& call, std::uint64_t at_ms) {
  call.wake_ms = at_ms;
  next_look_ms_ = std::min(next_look_ms_, at_ms);
}

/// Its deadline or its wake_ms has come.
void Pipeline::look_at(const CallPtr& call, std::uint64_t now_ms) {
  if (call->has_ended()) return;
  const bool is_queued = call->stage == Stage::kAdmission || call->stage == Stage::kTurn ||
                         call->stage == Stage::kWindow ||
                         call->attempts.refusal().code() == Code::kOverloaded;
  if (call->managed && is_queued && !call->may_be_applied() && call->done != nullptr) {
    // With many connections, a call may wait long for its turn. So its deadline moves while other
    // calls of its connection succeed.
    const std::uint64_t moved_ms =
        std::max(call->caller->connection->answered_ms, window_.is_full() ? write_applied_ms_ : 0);
    call->deadline_ms = std::max(call->deadline_ms, moved_ms + call->timeout_ms);
  }
  if (call->managed && call->done != nullptr && is_applying_long() &&
      now_ms + call->timeout_ms <= call->began_us / 1000 + kMaxTimeoutMs) {
    call->deadline_ms = std::max(call->deadline_ms, now_ms + call->timeout_ms);
  }
  if (call->repetition != nullptr) {
    // The wait for the first attempt ends before the deadline, so that the client at least learns
    // that its write was applied.
    const std::uint64_t until_ms = call->deadline_ms - call->timeout_ms / 4;
    if (call->first_attempt != 0 && now_ms < until_ms) return wake_at(*call, until_ms);
    return settle(call, std::move(*call->repetition));
  }
  if (now_ms >= call->deadline_ms) return time_out(call);
  if (now_ms < call->wake_ms) return;
  call->wake_ms = UINT64_MAX;
  if (call->stage == Stage::kLoop) {
    if (call->is<ReadRequest>()) lag_.waited(now_ms - sent_.at(call->attempt).at_ms, now_ms);
    if (call->done == nullptr || !goes_to_leader(*call, ports_.status.leader())) return;
    // Only the first answer has large results, and an apply thread that works will give it.
    if (call->is<kv::Write>() && call->work_us > 0 && ports_.status.apply_waits_us() > 0 &&
        !ports_.status.is_stalled())
      return wake_at(*call, now_ms + kMaxPauseMs);
    if (call->has_effect())
      call->attempts.note({Code::kLeadershipLost, "another member leads now"});
    if (call->is<kv::Write>() && call->first_attempt == 0) call->first_attempt = call->attempt;
    if (!call->is<ReadRequest>()) call->attempt = 0;
  }
  dispatch(call);
}

/// A call that was sent may still take effect. All others have none any more.
void Pipeline::time_out(const CallPtr& call) {
  counters_.timed_out_calls += call->admitted && !call->is<LeasesRequest>();
  if (call->managed && call->is<kv::Write>() && ports_.status.leader())
    write_timeout_ = {clock_ms(), unanswered_ms(*call)};
  // A lease may have been renewed all the same. That is harmless: its holder then believes that
  // less time is left than there is, and asks again.
  const bool is_under_way = call->attempt != 0 && (call->has_effect() || call->managed);
  const Code code = call->attempts.at_deadline(is_under_way);
  Status status = call->attempts.refusal();
  if (code == Code::kTimeout) {
    status = {code, "not answered in time"};
  } else if (status.is_ok()) {
    status = {code, "not answered in time; the call had no effect"};
  }
  end(call, answer_of(std::move(status), ports_.status));
}

void Pipeline::cancel(const CallPtr& call) {
  call->done = nullptr;
  if (call->has_ended() || (call->attempt != 0 && !call->is<LeasesRequest>())) return;
  // The call counts for its connection until the read of fresh rights has ended. Otherwise a client
  // could pile up such reads.
  if (call->stage == Stage::kRights) return;
  call->trace = 0;
  const Status cancelled(Code::kTimeoutBeforeSend, "the client has cancelled it");
  end(call, answer_of(call->attempts.conclude(cancelled, call->has_effect()), ports_.status));
}

void Pipeline::end(const CallPtr& call, Answer&& answer) {
  CHECK(!call->has_ended(), "a call ends once");
  const CallPtr kept = calls_.extract(call->id).mapped();
  if (calls_.empty()) ports_.scheduler.idleness_changed();
  // The leader audits what was forwarded to it.
  if (call->stage != Stage::kLeader) ports_.record.audit(*call->caller, call->audit, answer.status);
  static_assert(kCallKinds.size() == std::variant_size_v<Call::Body>);
  const Code code = answer.status.code() > base::kLastCode ? Code::kInternal : answer.status.code();
  counters_.answers[call->body.index()][static_cast<std::size_t>(code)] += !call->own;
  counters_.failed_logins +=
      call->is<LogInRequest>() && code == Code::kUnauthenticated && call->stage != Stage::kLeader;
  call->move_to(Stage::kEnded);
  // A write that was sent keeps its turn until it is applied. Otherwise a client with short
  // deadlines could fill the log with minutes of work.
  if (call->attempt == 0 || call->is<ReadRequest>()) end_turn(*call);
  if (call->managed && call->is<kv::Write>()) sessions_.release(*call);
  if (call->managed && answer.status.is_ok())
    floor_.note_answer(answer.header, answer.result.revision);
  Connection& connection = *call->caller->connection;
  connection.changes += !call->own && call->has_effect() && answer.status.is_ok();
  range_reads_ -= call->reads_range;
  connection.range_reads -= call->reads_range;
  if (call->is<LeasesRequest>()) {
    --lease_calls_;
  } else if (call->admitted) {
    admission_.ended(connection.calls);
    record(*call, answer);
  }
  if (!connection.unadmitted.empty()) roomy_.push_back(call->caller->connection);
  plan_flush();
  if (const auto done = std::exchange(call->done, nullptr)) done(std::move(answer));
}

void Pipeline::end_turn(Call& call) {
  free_room(call);
  return_turn(call);
}

void Pipeline::return_turn(Call& call) {
  if (!std::exchange(call.has_turn, false)) return;
  turns_of(call).ended(call.work_us);
  plan_flush();
}

void Pipeline::record(const Call& call, const Answer& answer) {
  const std::uint64_t now_us = ports_.scheduler.now_us();
  const bool writes = call.has_effect() || call.is<MemberChange>();
  const bool is_served = answer.status.is_ok() || answer.is_reply;
  if (is_served) {
    call.caller->connection->answered_ms = now_us / 1000;
    ++counters_.served_calls;
    if (writes) counters_.written_bytes += call.size_bytes;
  }
  ports_.record.ended({.trace = call.trace,
                       .kind = writes ? "write" : "read",
                       .began_us = call.began_us,
                       .ended_us = now_us,
                       .status = is_served ? Status::ok() : answer.status,
                       .term = answer.header.term,
                       .index = answer.index});
}

}  // namespace server
