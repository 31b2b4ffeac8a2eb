// The way of a call from its door to the loop thread, or to the leader.
#include "server/pipeline/pipeline.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "server/pipeline/requests.h"

namespace server {
namespace {

using base::Code;
using base::Status;

/// A larger batch leaves before the end of the turn.
constexpr std::size_t kMaxBatchBytes = 4 << 20;
/// While fewer reads of ranges are under way, each connection may have one without a turn.
constexpr std::size_t kMaxRangeReads = 128;

class Abort final : public kj::TaskSet::ErrorHandler {
  void taskFailed(kj::Exception&& exception) override {
    CHECK(false, exception.getDescription().cStr());
  }
} abort_on_failure;

/// Most of its work is on the reader thread, where connections take turns by the slice.
bool is_plain_range(const Call& call) {
  const auto* read = std::get_if<ReadRequest>(&call.body);
  return read != nullptr && read->transaction.compares.empty() &&
         read->transaction.then.size() == 1 &&
         std::holds_alternative<kv::RangeOperation>(read->transaction.then.front());
}

}  // namespace

Pipeline::Pipeline(net::Loop& loop, PipelineOptions options, Shared& shared, PipelinePorts ports,
                   DoorCounters& counters)
    : options_(std::move(options)),
      shared_(shared),
      ports_(std::move(ports)),
      counters_(counters),
      admission_(options_.admission),
      traces_(shared_.config.name, shared_.timelines,
              [this](base::MemberId id) { return known_member(shared_, id).name; }),
      identities_(shared_),
      passwords_(
          shared_, ports_.passwords, [this](auto then) { with_fresh_rights(std::move(then)); },
          [this](const CallPtr& call, auto worked) { password_worked(call, std::move(worked)); }),
      sessions_({.call =
                     [this](Call::Body body, CallerPtr caller, auto done) {
                       begin_own(std::move(body), std::move(caller), true, std::move(done));
                     },
                 .numbered =
                     [this](const CallPtr& call, const Status& status) {
                       status.is_ok() ? dispatch(call) : fail(call, status);
                     }}),
      reader_(ports_.reader, [this](const Status& status) { ports_.apply.read_failed(status); }),
      forwarder_(
          loop, shared_, shared_.config.listen_etcd.has_value(),
          [this](std::uint64_t attempt, Answer&& answer) { answered(attempt, std::move(answer)); }),
      led_ms_(base::boot_ms()),
      tasks_(abort_on_failure) {}

void Pipeline::begin(const CallPtr& call) {
  if (calls_.empty()) ports_.wants_tick();
  call->id = ++last_id_;
  call->began_us = base::boot_us();
  call->deadline_ms = call->began_us / 1000 + call->timeout_ms;
  call->floor = floor_;
  if (auto* read = std::get_if<ReadRequest>(&call->body)) {
    call->serializable = read->serializable;
    read->known_commit = floor_.commit();
  }
  next_look_ms_ = std::min(next_look_ms_, call->deadline_ms);
  calls_.emplace(call->id, call);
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
  Status status = prepare(*call, options_.limits, shared_.config);
  if (status.is_ok() && call->caller->uncertified && !call->own)
    status = check_uncertified(*shared_.rights.read(), *call->caller, call->is<LogInRequest>());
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
  status.is_ok() ? dispatch(call) : end(call, answer_of(std::move(status), shared_));
}

void Pipeline::admit_waiting(Connection& connection) {
  while (!connection.unadmitted.empty() &&
         (connection.calls == 0 || admission_.room(connection.calls) > 0)) {
    const CallPtr call = connection.unadmitted.front().lock();
    connection.unadmitted.pop_front();
    if (call == nullptr || call->has_ended()) continue;
    call->deadline_ms = base::boot_ms() + call->timeout_ms;
    admit(call);
  }
}

/// Takes the call as far as it can go now. Whatever it then waits for calls this again.
void Pipeline::dispatch(const CallPtr& call) {
  plan_flush();
  call->wake_ms = UINT64_MAX;
  const base::MemberId leader = shared_.board.read()->replica.core.leader;
  const bool forwards = goes_to_leader(*call, leader);
  if (!forwards && (call->is<LogInRequest>() || call->is<HashRequest>()))
    return use_password(call, leader);
  if ((!forwards && !is_allowed(call)) || !has_turn(call)) return;
  if (call->managed && call->is<kv::Write>() && !sessions_.number(call)) {
    call->stage = Stage::kSession;
  } else if (forwards) {
    note_sent(call, Stage::kLeader);
    forwarder_.send(call, leader);
  } else {
    send(call, request_of(*call, *shared_.rights.read()));
    const bool may_lag = call->managed && !call->local && call->is<ReadRequest>() && leader &&
                         leader != shared_.config.self && call->stage == Stage::kLoop;
    if (may_lag) wake_at(*call, base::boot_ms() + max_wait_ms(*call));
  }
}

bool Pipeline::goes_to_leader(const Call& call, base::MemberId leader) const {
  if (call.local || !leader || leader == shared_.config.self) return false;
  if (!call.managed) return call.relayed && !call.is<ReadRequest>();
  if (!call.is<ReadRequest>() || call.prefers_leader) return true;
  return lag_.lags(max_wait_ms(call), base::boot_ms()) && !forwarder_.has_failed();
}

std::uint64_t Pipeline::max_wait_ms(const Call& call) const {
  return ReadLag::max_wait_ms(call.reads_range, forwarder_.round_trip_ms()) *
         shared_.config.time_scale;
}

Turns& Pipeline::turns_of(const Call& call) {
  return call.is<ReadRequest>() ? read_turns_ : write_turns_;
}

bool Pipeline::has_turn(const CallPtr& call) {
  if (call->work_us == 0 || call->has_turn || !options_.turns) return true;
  call->stage = Stage::kTurn;
  if (!turns_of(*call).add(call->id, call->work_us, call->size_bytes,
                           call->caller->connection.get())) {
    counters_.refused_calls += !call->managed;
    fail(call, {Code::kOverloaded, "too much is queued at this member"});
  }
  return false;
}

void Pipeline::give_turns(Turns& turns) {
  std::vector<CallPtr> due;
  for (const std::uint64_t id : turns.take([this](auto each) { return calls_.contains(each); }))
    due.emplace_back(calls_.at(id))->has_turn = true;
  for (const CallPtr& call : due) {
    if (call->managed) call->deadline_ms = base::boot_ms() + call->timeout_ms;
    if (!call->has_ended()) dispatch(call);
  }
}

void Pipeline::note_sent(const CallPtr& call, Stage stage) {
  call->stage = stage;
  call->attempt = ++last_id_;
  sent_.emplace(call->attempt, Sent{call, base::boot_ms()});
}

void Pipeline::send(const CallPtr& call, ClientRequest request) {
  note_sent(call, Stage::kLoop);
  own_report_.sent += call->managed;
  request.id = call->attempt;
  Batch& batch = call->is<LeasesRequest>() ? lease_batch_ : batch_;
  batch.requests.push_back(std::move(request));
  batch.size_bytes += call->size_bytes;
  if (batch_.size_bytes >= kMaxBatchBytes) send_batch(batch_, ports_.send);
  plan_flush();
}

void Pipeline::send_batch(Batch& batch, const PipelinePorts::Send& port) {
  if (batch.requests.empty()) return;
  Batch leaving = std::exchange(batch, {});
  if (port(std::move(leaving.requests), leaving.size_bytes)) return;
  // A mailbox takes nothing of what it refuses.
  for (const ClientRequest& each : leaving.requests) {
    ++counters_.refused_calls;
    answered(each.id, answer_of({Code::kOverloaded, "too much is queued at this member"}, shared_));
  }
}

void Pipeline::plan_flush() {
  if (std::exchange(flush_planned_, true)) return;
  tasks_.add(kj::evalLast([this] { flush(); }));
}

void Pipeline::flush() {
  for (const auto& connection : std::exchange(roomy_, {})) admit_waiting(*connection);
  give_turns(read_turns_);
  give_turns(write_turns_);
  sessions_.wake();
  ask_for_fresh_rights();
  flush_planned_ = false;
  if (!roomy_.empty() || !awaiting_rights_.empty()) plan_flush();
  send_batch(lease_batch_, ports_.send_leases);
  send_batch(batch_, ports_.send);
  forwarder_.flush();
}

void Pipeline::tick(std::uint64_t now_ms) {
  if (shared_.board.read()->replica.core.leader) led_ms_ = now_ms;
  const std::uint64_t waited_us = shared_.apply_backlog.waits_us();
  admission_.tick(now_ms, waited_us);
  read_turns_.tick(now_ms, waited_us);
  write_turns_.tick(now_ms, waited_us);
  identities_.tick(now_ms);
  passwords_.tick(now_ms);
  sessions_.tick(now_ms);
  forwarder_.tick(now_ms);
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

std::vector<client::EndpointReport> Pipeline::report() const {
  std::vector<client::EndpointReport> all = forwarder_.report();
  all.insert(all.begin(), own_report_)->address = shared_.config.listen_client.to_string();
  return all;
}

}  // namespace server
