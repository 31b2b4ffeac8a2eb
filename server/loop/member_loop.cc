// A turn of the loop, and its events. member_loop_status.cc has the status that a turn publishes.
#include "server/loop/member_loop.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace server {
namespace {

/// Each health report publishes the status, so this matters only with scaled times.
constexpr std::uint64_t kPublishEveryMs = 150;
/// Entries that follow each other within this time are a load. Those of the probe are not.
constexpr std::uint64_t kBusyMs = 500;

std::uint64_t entry_bytes(const raft::Message& message) {
  const auto* append = std::get_if<raft::AppendEntries>(&message.body);
  if (append == nullptr) return 0;
  std::uint64_t bytes = 0;
  for (const raft::EntryPtr& entry : append->entries) bytes += entry->payload.size();
  return bytes;
}

}  // namespace

MemberLoop::MemberLoop(MemberOptions options, const MemberPorts& ports)
    : ports_(ports),
      self_(options.core.self),
      tick_ms_(options.replica.tick_ms),
      joins_(options.join),
      observes_(options.observes),
      generation_(options.position, options.recovered),
      replica_(std::move(options.replica), std::move(options.core), std::move(options.recovered),
               std::move(options.position),
               {.log = this,
                .apply = ports.replica.apply,
                .snapshots = ports.replica.snapshots,
                .transport = this,
                .clients = ports.replica.clients,
                .trace = this}),
      observer_(options.observer, *this),
      pressure_(options.compact_when_full) {}

// ---- A turn ----

void MemberLoop::begin_turn(TurnReadings readings) {
  CHECK(!is_turning_, "a port called back from within a turn");
  is_turning_ = true;
  now_ = std::move(readings);
  is_round_ = observer_.advance(now_.now_us, now_.wall_ms) && observes_;
  const auto agreed = observes_ ? std::optional(observer_.clock()) : std::nullopt;
  // The core takes a long Tick for a pause of the process. The sleep before it was none.
  if (idle_until_ms_ != 0 && now_ms() > idle_until_ms_ + 3 * std::uint64_t{tick_ms_})
    replica_.advance(idle_until_ms_, now_.wall_ms - (now_ms() - idle_until_ms_), agreed);
  replica_.advance(now_ms(), now_.wall_ms, agreed);
  replica_.refuse_stores(now_.room.why_full);
  if (is_round_) begin_round();
}

std::uint32_t MemberLoop::end_turn() {
  replica_.pump();
  if (!is_round_ && observer_.joins_heartbeat()) {
    is_round_ = true;
    begin_round();
    replica_.pump();
  }
  if (is_round_ || has_news_ || drains_ || now_ms() >= next_publish_ms_) {
    next_publish_ms_ = now_ms() + kPublishEveryMs;
    publish(std::exchange(says_farewell_, false) || is_round_);
  }
  is_turning_ = false;
  return std::max(idle_ms(), tick_ms_);
}

/// An idle member sleeps until its next heartbeat, timeout or health report. If writes come and the
/// CPU may be short, it ticks between them: late ticks show which member lacks it.
std::uint32_t MemberLoop::idle_ms() {
  const std::uint64_t now = now_ms();
  if (const base::Index last = replica_.summary().last; std::exchange(last_index_, last) != last) {
    if (now < std::exchange(appended_ms_, now) + kBusyMs) busy_until_ms_ = now + kBusyMs;
  }
  if (now < busy_until_ms_ && observer_.compares_loops()) return 0;
  return std::min(replica_.idle_ms(), observer_.idle_ms());
}

void MemberLoop::sleeps(std::uint64_t us) {
  observer_.sleeps_until(now_.now_us + us);
  idle_until_ms_ = us / 1000 > tick_ms_ ? now_ms() + us / 1000 - tick_ms_ : 0;
}

/// What is done once for each health report.
void MemberLoop::begin_round() {
  ports_.member->begin_round();
  const RoundReadings round = ports_.readings->read_round();
  for (const base::MemberId id : round.refusing) replica_.disowned(id);
  note_calling_stores();
  if (round.apply && long_work_.goes_on(now_ms(), std::max(round.apply->began_ms, applied_ms_),
                                        round.apply->used_us))
    replica_.apply_goes_on();
  if (round.scheduler) {
    replica_.expect_cpu_waits(cpu_wait_.add(*round.scheduler));
    cpu_wait_us_ = round.scheduler->waited_ns / 1000;
  }
}

/// The members of --initial-cluster need not be noted: one that has data refuses its vote.
void MemberLoop::note_calling_stores() {
  if (replica_.cluster() || !joins_) return;
  for (CallingStore& store : ports_.readings->calling_stores()) {
    replica_.calling_stores().heard(store.id, std::move(store.who), now_ms());
    has_news_ = true;
  }
}

// ---- Events ----

Reception MemberLoop::take(raft::Message message) {
  if (replica_.is_other_cluster(message.cluster)) return Reception::kOtherCluster;
  observer_.meter().received(message);
  const std::uint64_t free_bytes =
      free_after_apply(now_.room.free_bytes, replica_.summary().unapplied_bytes);
  if (!intake_.takes(entry_bytes(message), free_bytes, now_.room.reserve_bytes, now_ms()))
    return Reception::kNoRoom;
  if (!generation_.admits(message)) {
    ports_.member->refused(message, generation_);
    return Reception::kOtherGeneration;
  }
  replica_.receive(std::move(message));
  return Reception::kTaken;
}

void MemberLoop::take(const LinkUpEvent& link) {
  if (!link.has_data) replica_.calling_stores().forget(link.peer);
  replica_.link_up(link.peer);
  note_calling_stores();
}

void MemberLoop::take(const SupersededEvent& event) {
  if (replica_.is_fenced()) return;
  const ReplicaStatus status = replica_.status();
  const std::string reason = generation_.why_fenced(
      event.by, event.generation,
      !status.position.applied || status.last_write.is_missing_at(status.position));
  ports_.member->fenced(reason);
  replica_.fence(reason);
  has_news_ = true;
}

void MemberLoop::take(Completion completion) {
  if (std::holds_alternative<LogFailed>(completion) ||
      std::holds_alternative<StateReplaced>(completion))
    has_news_ = true;
  if (const auto* applied = std::get_if<EntriesApplied>(&completion)) note_applied(*applied);
  if (const auto* persisted = std::get_if<raft::Persisted>(&completion))
    observer_.meter().logged(persisted->ordinal);
  replica_.complete(std::move(completion));
}

/// The door judges tokens and compactions by the published position. So after a login or a
/// compaction, the status must be there before the answer.
void MemberLoop::note_applied(const EntriesApplied& applied) {
  applied_ms_ = now_ms();
  const base::Revision before = std::exchange(compacted_, applied.position.compacted);
  if (applied.changed_rights || compacted_ != before || replica_.summary().awaits_data)
    has_news_ = true;
}

void MemberLoop::take(const ScrubbedEvent& scrubbed) {
  if (scrubbed.status.is_ok())
    observer_.scrubbed(scrubbed.index, {scrubbed.digests.begin(), scrubbed.digests.end()});
}

void MemberLoop::take(DrainEvent) {
  replica_.drain();
  drains_ = says_farewell_ = true;
}

void MemberLoop::take(ClientRequest request) {
  submit(std::move(request), replica_, *ports_.replica.clients, now_ms(), [this](bool is_member) {
    if (is_member) observer_.operator_chose(replica_.summary());
    return observer_.patience_ms();
  });
}

// ---- Effects of the Replica and the Observer ----

void MemberLoop::append(raft::PersistRequest request) {
  generation_.observe(request);
  observer_.meter().logging(request);
  ports_.replica.log->append(std::move(request));
}

void MemberLoop::send(raft::Message message) {
  if (replica_.is_fenced()) return;
  message.generation = generation_.own();
  observer_.meter().sending(message);
  ports_.replica.transport->send(std::move(message));
}

void MemberLoop::members_changed(const raft::Configuration& configuration) {
  has_news_ = true;
  ports_.replica.transport->members_changed(configuration);
}

void MemberLoop::trace(const raft::TraceEvent& event) {
  // These events come with every write, or with every message of a faulty peer. A new status for
  // each of them would cost too much.
  const bool is_frequent =
      event.kind == raft::TraceKind::kCommitted || event.kind == raft::TraceKind::kMessageRefused;
  if (!is_frequent) has_news_ = true;
  ports_.replica.trace->trace(event);
}

}  // namespace server
