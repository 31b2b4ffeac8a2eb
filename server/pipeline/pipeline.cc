// The way of a call from its door to the loop thread, or to the leader.
#include "server/pipeline/pipeline.h"

#include <algorithm>
#include <utility>

#include "server/pipeline/requests.h"

namespace server {
namespace {

using base::Code;
using base::Status;

/// A larger batch leaves before the end of the turn.
constexpr std::size_t kMaxBatchBytes = 4 << 20;
/// While fewer reads of ranges are under way, each connection may have one without a turn.
constexpr std::size_t kMaxRangeReads = 128;

/// Whether a call only reads a range. Most of that work is on the reader thread, where connections
/// take turns after each slice.
bool is_plain_range(const Call& call) {
  const auto* read = std::get_if<ReadRequest>(&call.body);
  return read != nullptr && read->transaction.compares.empty() &&
         read->transaction.then.size() == 1 &&
         std::holds_alternative<kv::RangeOperation>(read->transaction.then.front());
}

}  // namespace

Pipeline::Pipeline(PipelineOptions options, PipelinePorts ports, DoorCounters& counters)
    : options_(std::move(options)),
      ports_(std::move(ports)),
      counters_(counters),
      admission_(options_.admission),
      passwords_(
          ports_, [this](auto then) { with_fresh_rights(std::move(then)); },
          [this](const CallPtr& call, auto worked) { password_worked(call, std::move(worked)); }),
      sessions_(options_.limits.session_window, ports_.scheduler,
                {.call =
                     [this](Call::Body body, CallerPtr caller, auto done) {
                       begin_own(std::move(body), std::move(caller), true, std::move(done));
                     },
                 .numbered =
                     [this](const CallPtr& call, const Status& status) {
                       status.is_ok() ? dispatch(call) : fail(call, status);
                     }}),
      reader_(ports_.reader, [this](const Status& status) { ports_.replica.read_failed(status); }),
      led_ms_(clock_ms()),
      ack_flag_(ports_.replica, options_.has_ack_flag, options_.ack_flag_ms,
                [this] { answer_unflagged(); }) {}

void Pipeline::begin(const CallPtr& call) {
  call->id = ++last_id_;
  call->began_us = ports_.scheduler.now_us();
  call->deadline_ms = call->began_us / 1000 + call->timeout_ms;
  call->floor = floor_;
  if (auto* read = std::get_if<ReadRequest>(&call->body)) {
    call->serializable = read->serializable;
    read->known_commit = floor_.commit();
  }
  next_look_ms_ = std::min(next_look_ms_, call->deadline_ms);
  calls_.emplace(call->id, call);
  if (calls_.size() == 1) ports_.scheduler.idleness_changed();
  Connection& connection = *call->caller->connection;
  // What operators ask for is always let in.
  const bool waits = call->managed && !call->own &&
                     (call->is<kv::Write>() || call->is<ReadRequest>()) &&
                     (!connection.unadmitted.empty() || admission_.room(connection.calls) == 0);
  if (!waits) return admit(call);
  connection.unadmitted.push_back(call);
  if (connection.calls == 0) roomy_.push_back(call->caller->connection);
  plan_flush();
}

void Pipeline::begin_own(Call::Body body, CallerPtr caller, bool managed,
                         std::function<void(Answer&&)> done) {
  begin(std::make_shared<Call>(Call{.body = std::move(body),
                                    .caller = std::move(caller),
                                    .done = std::move(done),
                                    .timeout_ms = managed ? managed_timeout_ms() : kMaxTimeoutMs,
                                    .managed = managed,
                                    .own = true}));
}

void Pipeline::admit(const CallPtr& call) {
  Status status = prepare(*call, options_, ports_.secrets);
  if (status.is_ok() && call->caller->uncertified && !call->own)
    status = check_uncertified(*ports_.status.rights(), *call->caller, call->is<LogInRequest>());
  call->admitted = !call->own;
  if (call->is<LeasesRequest>()) {
    if (++lease_calls_ > kMaxLeaseCalls)
      status = {Code::kOverloaded, "too many questions about leases are open"};
  } else if (call->admitted) {
    admission_.began(call->caller->connection->calls, 1);
    ++counters_.calls;
    counters_.refused_calls += !status.is_ok();
  }
  if (call->is<ReadRequest>() && call->work_us > 0) {
    call->reads_range = true;
    const bool is_first = call->caller->connection->range_reads++ == 0;
    if (++range_reads_ <= kMaxRangeReads && is_first && is_plain_range(*call)) call->work_us = 0;
  }
  status.is_ok() ? dispatch(call) : end(call, answer_of(std::move(status), ports_.status));
}

void Pipeline::admit_waiting(Connection& connection) {
  while (!connection.unadmitted.empty() &&
         (connection.calls == 0 || admission_.room(connection.calls) > 0)) {
    const CallPtr call = connection.unadmitted.front().lock();
    connection.unadmitted.pop_front();
    if (call == nullptr || call->has_ended()) continue;
    call->deadline_ms = clock_ms() + call->timeout_ms;
    admit(call);
  }
}

/// Takes the call as far as it can go now. Whatever it then waits for calls this again.
void Pipeline::dispatch(const CallPtr& call) {
  plan_flush();
  call->wake_ms = UINT64_MAX;
  if (Status status = check_certificate(*call); !status.is_ok())
    return fail(call, std::move(status));
  if (waits_in_vain(*call)) return turn_away(call);
  const base::MemberId leader = ports_.status.leader();
  const bool forwards = goes_to_leader(*call, leader);
  if (!forwards && (call->is<LogInRequest>() || call->is<HashRequest>()))
    return use_password(call, leader);
  if ((!forwards && !is_allowed(call)) || !has_turn(call)) return;
  const bool is_misdirected = !call->managed && !forwards && leader != options_.self;
  if (!is_misdirected && !has_room(call)) return;
  const bool has_session = call->managed && call->is<kv::Write>();
  // The flag is raised before the write is sent, so that both syncs run at the same time.
  if (has_session && leader) ack_flag_.raise(clock_ms());
  if (has_session && !sessions_.number(call)) {
    call->move_to(Stage::kSession);
  } else if (forwards) {
    note_sent(call, Stage::kLeader);
    ports_.leader.send(call, leader);
  } else {
    send(call, request_of(*call, *ports_.status.rights()));
    const bool may_lag = call->managed && !call->local && call->is<ReadRequest>() && leader &&
                         leader != options_.self && call->stage == Stage::kLoop;
    if (!leader || leader == options_.self) leader_ = leader;  // tick() may not have seen it
    if (may_lag) wake_at(*call, clock_ms() + max_wait_ms(*call));
  }
}

bool Pipeline::goes_to_leader(const Call& call, base::MemberId leader) const {
  if (call.local || !leader || leader == options_.self) return false;
  if (!call.managed) return call.relayed && !call.is<ReadRequest>();
  if (!call.is<ReadRequest>() || call.prefers_leader) return true;
  // On a stalled member the reader thread may hang, and a long read that has begun there cannot
  // move to the leader.
  const bool may_hang = call.reads_range && ports_.status.is_stalled();
  return (may_hang || lag_.lags(max_wait_ms(call), clock_ms())) && !ports_.leader.has_failed();
}

std::uint64_t Pipeline::max_wait_ms(const Call& call) const {
  return ReadLag::max_wait_ms(call.reads_range, ports_.leader.round_trip_ms()) *
         options_.time_scale;
}

Turns& Pipeline::turns_of(const Call& call) {
  return call.is<ReadRequest>() ? read_turns_ : write_turns_;
}

bool Pipeline::has_turn(const CallPtr& call) {
  if (call->work_us == 0 || call->has_turn || !options_.turns) return true;
  call->move_to(Stage::kTurn);
  if (!turns_of(*call).add(call->id, call->work_us, call->size_bytes,
                           call->caller->connection.get())) {
    refuse(call, "too much is queued at this member");
  }
  return false;
}

void Pipeline::refuse(const CallPtr& call, const char* why) {
  fail(call, {Code::kOverloaded, why});
  counters_.refused_calls += call->has_ended();
}

/// A write that finds no room in the window returns its turn at once.
void Pipeline::give_turns(Turns& turns) {
  while (true) {
    std::vector<CallPtr> due;
    for (const std::uint64_t id : turns.take([this](auto each) { return calls_.contains(each); }))
      due.emplace_back(calls_.at(id))->has_turn = true;
    if (due.empty()) return;
    resume(due);
  }
}

void Pipeline::resume(const std::vector<CallPtr>& calls) {
  for (const CallPtr& call : calls) {
    if (call->managed) call->deadline_ms = clock_ms() + call->timeout_ms;
    if (!call->has_ended()) dispatch(call);
  }
}

void Pipeline::note_sent(const CallPtr& call, Stage stage) {
  call->move_to(stage);
  call->attempt = ++last_id_;
  sent_.emplace(call->attempt, Sent{call, clock_ms(), stage == Stage::kLeader});
}

void Pipeline::send(const CallPtr& call, ClientRequest request) {
  note_sent(call, Stage::kLoop);
  own_report_.sent += call->managed;
  request.id = call->attempt;
  Batch& batch = call->is<LeasesRequest>() ? lease_batch_ : batch_;
  batch.requests.push_back(std::move(request));
  batch.size_bytes += call->size_bytes;
  if (batch_.size_bytes >= kMaxBatchBytes) send_batch(batch_);
  plan_flush();
}

void Pipeline::send_batch(Batch& batch) {
  if (batch.requests.empty()) return;
  Batch leaving = std::exchange(batch, {});
  const auto send = &batch == &lease_batch_ ? &ReplicaPort::send_leases : &ReplicaPort::send;
  if ((ports_.replica.*send)(std::move(leaving.requests), leaving.size_bytes)) return;
  // The mailbox has refused the whole batch, so none of these requests was sent.
  for (const ClientRequest& each : leaving.requests) {
    ++counters_.refused_calls;
    answered(each.id,
             answer_of({Code::kOverloaded, "too much is queued at this member"}, ports_.status));
  }
}

void Pipeline::plan_flush() {
  if (!std::exchange(flush_planned_, true)) ports_.scheduler.flush_soon();
}

void Pipeline::flush() {
  for (const auto& connection : std::exchange(roomy_, {})) admit_waiting(*connection);
  give_turns(read_turns_);
  give_room();
  give_turns(write_turns_);
  sessions_.wake();
  ask_for_fresh_rights();
  flush_planned_ = false;
  if (!roomy_.empty() || !awaiting_rights_.empty()) plan_flush();
  send_batch(lease_batch_);
  send_batch(batch_);
  ports_.leader.flush();
}

/// The replica answers a call only once its own apply thread has got there, and that may hang. So
/// the calls that it has go to the new leader, too. A sound member first gets the time to answer:
/// the repetition of a write may lack its results.
void Pipeline::follow_leader(std::uint64_t now_ms) {
  constexpr std::uint64_t kGraceMs = 500;
  if (leader_ == options_.self) return;
  // Native clients find the leader themselves. Their queued writes are refused now, so that they go
  // there without waiting for the window.
  std::vector<CallPtr> misdirected;
  for (const auto& [id, call] : calls_) {
    if (call->stage == Stage::kWindow && !call->managed && !call->relayed)
      misdirected.push_back(call);
  }
  std::ranges::sort(misdirected, {}, &Call::id);
  resume(misdirected);
  if (!leader_) return;
  // Writes that the pipeline does not resend free their room. Otherwise they would block the window
  // until the old leader answers.
  for (const auto& [attempt, sent] : sent_) {
    if (!sent.is_forwarded && (!sent.call->managed || sent.call->done == nullptr))
      free_room(*sent.call);
  }
  const std::uint64_t at_ms =
      now_ms + (ports_.status.is_stalled() ? 0 : kGraceMs * options_.time_scale);
  for (const auto& [id, call] : calls_) {
    const bool can_repeat = call->is<kv::Write>() || call->is<ReadRequest>() ||
                            call->is<kv::OpenSession>() || call->is<LogInRequest>();
    if (!call->managed || !can_repeat || call->stage != Stage::kLoop) continue;
    call->prefers_leader = true;
    wake_at(*call, std::min(call->wake_ms, at_ms));
  }
}

void Pipeline::tick(std::uint64_t now_ms) {
  const base::MemberId leader = ports_.status.leader();
  if (leader) led_ms_ = now_ms;
  if (leader && is_new()) catch_up(now_ms);
  if (std::exchange(leader_, leader) != leader) follow_leader(now_ms);
  judge_standing(now_ms);
  const std::uint64_t waited_us = ports_.status.apply_waits_us();
  admission_.tick(now_ms, waited_us);
  read_turns_.tick(now_ms, waited_us);
  write_turns_.tick(now_ms, waited_us);
  window_.tick(now_ms, ports_.status.write_path(), leader == options_.self);
  sessions_.tick(now_ms);
  ack_flag_.tick(now_ms, ports_.status.logged());
  if (!unflagged_.empty()) answer_unflagged();  // the flag may be overdue by now
  ports_.leader.tick(now_ms);
  counters_.calls_let_in = admission_.limit();
  counters_.lease_questions = lease_calls_;
  if (now_ms >= next_look_ms_) {
    next_look_ms_ = UINT64_MAX;
    std::vector<CallPtr> due;
    for (const auto& [id, call] : calls_) {
      const std::uint64_t at_ms = std::min(call->deadline_ms, call->wake_ms);
      if (at_ms <= now_ms) due.push_back(call);
      next_look_ms_ = std::min(next_look_ms_, at_ms);
    }
    std::ranges::sort(due, {}, &Call::id);
    for (const CallPtr& call : due) look_at(call, now_ms);
  }
  if (!calls_.empty()) plan_flush();
}

bool Pipeline::drain() {
  ack_flag_.hurry();
  ack_flag_.tick(clock_ms(), ports_.status.logged());
  return ack_flag_.is_lowered();
}

}  // namespace server
