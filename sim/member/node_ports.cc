// The ports of a node's MemberLoop: what the loop reads of the simulated machine, and where its
// effects go.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "kv/scrub.h"
#include "sim/member/node.h"
#include "sim/member/node_process.h"

namespace sim {

// ---- Readings ----

server::Room Node::room() const {
  const bool is_filled_by_puts = options_.compacts_for_room && free_bytes_ < kReserveBytes;
  return {.free_bytes = free_bytes_,
          .reserve_bytes = kReserveBytes,
          .is_low = is_filled_by_puts,
          .is_filled_by_puts = is_filled_by_puts,
          .why_full = free_bytes_ < kReserveBytes ? "less room than the reserve" : ""};
}

void Node::begin_round() {
  const std::uint64_t passed_us = boot_us() - std::exchange(process_->round_us, boot_us());
  if (apply_behaviour_.works_meanwhile) process_->apply_used_us += passed_us;
  if (options_.cpu_rivals > 5) surroundings_.journal->count("round on a busy machine");
}

/// The loop runs for a hundredth of the time.
server::RoundReadings Node::read_round() const {
  const std::uint64_t ran_ns = boot_us() * 10;
  server::RoundReadings round;
  round.apply = {.used_us = process_->apply_used_us};
  round.scheduler = {boot_us() / 1000, ran_ns, ran_ns * options_.cpu_rivals};
  round.refusing = surroundings_.refusing(id());
  if (!round.refusing.empty()) surroundings_.journal->count("certificate refused");
  return round;
}

server::OwnReading Node::read_self(const server::ReplicaStatus&, std::uint64_t) const {
  server::OwnReading own;
  own.times = process_->apply->times();
  if (const Time sync = apply_behaviour_.state_sync; sync != 0) {
    const Time age = (surroundings_.queue->now() - apply_behaviour_.state_syncs_from) % sync;
    own.disk.pending.push_back(
        {base::DiskCall::Kind::kSync, false, boot_us() - std::min(age, boot_us())});
  }
  return own;
}

// ---- Effects ----

void Node::send(raft::Message message) {
  if (process_->is_superseded) {
    surroundings_.journal->violation("node " + std::to_string(number_) +
                                     " sends although it knows of a newer generation");
  }
  // A running installation ends soon after a pull is sent. So a snapshot sometimes replaces the log
  // while the member waits for entries that continue the old one.
  constexpr Time kRoundTrip = 3 * kMillisecond;
  if (std::holds_alternative<raft::Pull>(message.body)) {
    surroundings_.journal->count(installs() ? "pull while a snapshot is installed" : "pull");
    process_->apply->end_installation(kRoundTrip);
  }
  surroundings_.checks->sent(place_, message);
  surroundings_.send(std::move(message));
}

void Node::finish(std::uint64_t request, server::RequestOutcome outcome) {
  surroundings_.journal->mix({4, number_, request,
                              static_cast<std::uint64_t>(outcome.status.code()),
                              outcome.header.applied.value});
  if (outcome.status.code() == base::Code::kDiskFull &&
      outcome.status.detail() != kNoRoomForAMoment)
    surroundings_.journal->count(room().why_full.empty() ? "write refused for the room of others"
                                                         : "write refused for the own room");
  process_->finished.emplace_back(request, std::move(outcome));
}

void Node::condition_changed(const health::Condition& condition, bool stands) {
  Journal& journal = *surroundings_.journal;
  const std::string kind(health::name_of(condition.kind));
  journal.mix(
      {8, number_, static_cast<std::uint64_t>(condition.kind), condition.subject.value, stands});
  journal.count((stands ? "condition " : "end of the condition ") + kind);
  if (journal.wants_lines()) {
    journal.line("n" + std::to_string(number_) + (stands ? " finds n" : " no longer finds n") +
                 std::to_string(number_of(condition.subject)) + " " + health::to_string(condition));
  }
  if (journal.wants_events()) {
    const health::ConditionKey key{kind, std::string(health::name_of(condition.stage)),
                                   member_name(condition.subject), member_name(condition.other)};
    journal.event({.by = member_name(id()),
                   .what = stands ? "condition" : "condition-ended",
                   .reason = health::to_string(condition),
                   .condition = key});
  }
  if (stands) surroundings_.noted(number_, "condition");
}

void Node::trace(const raft::TraceEvent& event) {
  Journal& journal = *surroundings_.journal;
  journal.mix({5, number_, static_cast<std::uint64_t>(event.kind), event.term.value,
               event.index.value, event.peer.value});
  journal.count(raft::name_of(event.kind));
  surroundings_.noted(number_, raft::name_of(event.kind));
  if (event.kind == raft::TraceKind::kSnapshotInstalled) process_->installed = event.index;
  if (journal.wants_lines()) {
    journal.line("n" + std::to_string(number_) + " " + raft::to_string(event));
  }
  if (journal.wants_events() && event.kind != raft::TraceKind::kCommitted) {
    journal.event({.by = member_name(id()),
                   .what = std::string(raft::name_of(event.kind)),
                   .term = event.term.value,
                   .peer = member_name(event.peer),
                   .reason = event.detail});
  }
  Checks& checks = *surroundings_.checks;
  checks.traced(place_, event);
  if (event.kind == raft::TraceKind::kCommitted && event.index > checks.highest_commit()) {
    checks.decided(place_, event.term, event.index, status().core.configuration);
  }
}

void Node::follow_removals(const raft::CoreStatus& core) {
  if (core.configuration.joint() || core.configuration_index > core.commit) return;
  process_->removed.merge(std::exchange(process_->members, {}));
  for (const base::MemberId member : core.configuration.ids()) {
    process_->members.insert(member);
    process_->removed.erase(member);
  }
}

void Node::publish(server::LoopStatus status, bool) {
  if (options_.handshakes) follow_removals(status.replica.core);
  process_->conditions = std::move(status.observer.conditions);
  process_->pipeline->publish(std::move(status.replica));
}

std::string Node::name_of(base::MemberId id) const {
  return "n" + std::to_string(number_of(id));
}

void Node::spoil_next_scrub() {
  if (process_->digest == Process::Digest::kRight) process_->digest = Process::Digest::kNextIsWrong;
}

/// Some scrubs do not end, as if the next one were due.
void Node::scrub(kv::StateSnapshot frozen) {
  constexpr std::uint64_t kLateOneIn = 10;
  kv::ScrubReading reading(std::move(frozen));
  base::Result<bool> more = true;
  if (random_.chance(kLateOneIn)) more = base::Status(base::Code::kOverloaded, "too late");
  while (more.is_ok() && more.value()) more = reading.advance(options_.chunk_bytes);
  server::ScrubbedEvent event{reading.index(), more.status(), {}};
  if (more.is_ok()) {
    surroundings_.journal->count("scrub");
    event.digests = reading.digests();
    process_->scrubbed = reading.index();
    if (process_->digest == Process::Digest::kNextIsWrong) {
      process_->digest = Process::Digest::kWasWrong;
      surroundings_.checks->gave_wrong_digest(id(), reading.index());
      event.digests[random_.below(kv::kScrubRanges)] ^= random_.next() | 1;
    }
  }
  take(std::move(event));
}

void Node::discard_state(const std::string& reason) {
  // A learner believes the voters, also if there is only one.
  if (process_->digest != Process::Digest::kWasWrong &&
      !surroundings_.checks->may_be_wrong(status().core.configuration.voters, process_->scrubbed)) {
    return surroundings_.journal->violation("node " + std::to_string(number_) +
                                            " discards a sound state: " + reason);
  }
  surroundings_.journal->count("state discarded after a scrub");
  state_is_marked_ = lost_state_ = true;
  end_later(kGrace, false);
}

void Node::fenced(const std::string& reason) {
  surroundings_.journal->count("member fenced by a newer generation");
  surroundings_.journal->line("n" + std::to_string(number_) + " is fenced: " + reason);
}

void Node::refused(const raft::Message&, server::GenerationFence&) {
  surroundings_.journal->count("message of another generation refused");
}

/// A state in memory has no files to sample, so the result is drawn. Mostly, old versions fill it.
void Node::sample_history() {
  process_->apply->freeze([this](const kv::StateSnapshot& frozen) {
    const base::Revision from = frozen.position.compacted;
    const std::uint64_t old_bytes = random_.chance(4) ? 0 : kReserveBytes;
    take(kv::HistoryUsage{
        .compacted = from,
        .older_half = base::Revision(from.value + (frozen.position.revision - from) / 2),
        .old_bytes = old_bytes,
        .churn_bytes = old_bytes});
  });
}

void Node::compacted_for_room(const std::string& reason, base::Term) {
  surroundings_.journal->count("history compacted for room");
  surroundings_.journal->line("n" + std::to_string(number_) + " has " + reason);
}

}  // namespace sim
