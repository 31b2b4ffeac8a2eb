// Copies the state of a core for status, metrics and logs. Changes nothing.
#include "base/check.h"
#include "base/wire_names.h"
#include "raft/impl.h"

namespace raft {

std::string_view name_of(Role role) {
  switch (role) {
    case Role::kFollower:
      return "follower";
    case Role::kPreCandidate:
      return "pre-candidate";
    case Role::kCandidate:
      return "candidate";
    case Role::kLeader:
      return base::role::kLeader;
  }
  CHECK(false, "a role without a name");
  return "";
}

MemberId Core::Impl::known_leader() const {
  if (leader() != nullptr) return options_.self;
  return follower() != nullptr ? follower()->leader : MemberId();
}

/// Why this member refuses what only a leader can do.
base::Code Core::Impl::refusal_code() const {
  if (failed_) return base::Code::kUnavailable;
  return known_leader() ? base::Code::kNotLeader : base::Code::kNoLeader;
}

CoreSummary Core::Impl::summary() const {
  CoreSummary summary;
  summary.role = static_cast<Role>(role_.index());
  summary.term = term();
  summary.durable_term = persistence_.durable_hard_state().term;
  summary.leader = known_leader();
  summary.first = log_.first();
  summary.last = log_.last();
  summary.durable = persistence_.durable_index();
  summary.commit = commit_;
  summary.applied = applied_;
  summary.unapplied_bytes = unapplied_bytes_;
  summary.stalled = stalled_;
  summary.quarantined = quarantined_;
  summary.failed = failed_;
  summary.can_read = can_read();
  summary.needs_snapshot = !log_reaches_state_;
  summary.leader_changes = leader_changes_;
  summary.configuration_index = configurations_.back().index;
  // Others may say so from an outdated configuration, so a leader that is heard outweighs them.
  summary.removed = excludes(options_.self) || (!no_member_to_.empty() && !known_leader());
  summary.awaits_data = !has_data_;
  return summary;
}

/// Only a cluster that has a leader, and nothing overdue, is idle. Writing, applying and
/// replicating end by themselves, so they need ticks only once they take long.
std::uint32_t Core::Impl::idle_ticks() const {
  const std::uint32_t long_ticks = options_.heartbeat_ticks;
  if (failed_ || stalled_ || quarantined_ || incoming_ || stall_.log.ticks() >= long_ticks ||
      stall_.apply.ticks() >= long_ticks)
    return 1;
  const std::uint32_t overdue_ticks = 2 * options_.heartbeat_ticks;
  if (const Follower* self = follower()) {
    const bool follows = self->leader && !self->withdrawn && self->silent_ticks < overdue_ticks;
    if (!follows || election_ticks_ >= election_timeout_) return 1;
    // A Tick of more than T would count as a sleep of the process.
    return std::clamp(options_.election_ticks / 2, 1u, election_timeout_ - election_ticks_);
  }
  const Leader* lead = leader();
  if (lead == nullptr || lead->reads.round() != nullptr || lead->handover_reason || lead->planned)
    return 1;
  for (const auto& [id, progress] : lead->progress) {
    if (progress.stuck_ticks() >= long_ticks || progress.unsupported_ticks() >= overdue_ticks)
      return 1;
  }
  return std::max(options_.heartbeat_ticks, lead->heartbeat_ticks + 1) - lead->heartbeat_ticks;
}

Index Core::Impl::match(MemberId peer) const {
  const Leader* lead = leader();
  if (lead == nullptr) return Index();
  const auto at = lead->progress.find(peer);
  return at == lead->progress.end() ? Index() : at->second.match();
}

CoreStatus Core::Impl::status() const {
  CoreStatus status;
  static_cast<CoreSummary&>(status) = summary();
  status.cut_floor = cut_floor();
  status.cut_limit = cut_limit();
  status.last_hash = log_.last_hash();
  status.vote = hard_state_.vote;
  status.stall_cause = stall_cause_;
  status.stall_reason = stall_reason_;
  status.log_stall_ms = stall_.log_limit(options_.stall_ticks + cpu_wait_) * options_.tick_ms;
  constexpr std::uint32_t kStandstillTimeouts = 16;
  status.progress = report();
  status.standstill_ticks = kStandstillTimeouts * options_.election_ticks;
  status.quarantine_reason = quarantine_reason_;
  status.awaited = awaited();
  status.unknown_directory =
      known_leader() ? unknown_to_.contains(known_leader()) : !unknown_to_.empty();
  status.founding_refused_by = founding_refused_by_;
  if (incoming_) status.incoming = {incoming_->from, incoming_->bytes, incoming_->complete};
  status.step_down_reason = step_down_reason_;
  status.configuration = configuration();
  if (const Configuration* previous = previous_configuration())
    status.previous_configuration = *previous;
  for (const auto& [id, peer] : peers_) {
    PeerStatus known{id,         links_up_.contains(id), Index(), Index(), peer.silent_ticks, 0,
                     peer.report};
    if (const Leader* lead = leader()) {
      known.match = lead->progress.at(id).match();
      known.stuck_ticks = lead->progress.at(id).stuck_ticks();
      const auto transfer = lead->snapshots.find(id);
      if (transfer != lead->snapshots.end()) known.snapshot = transfer->second.index;
    }
    status.peers.push_back(known);
  }
  return status;
}

std::optional<EntryMeta> Core::Impl::meta_at(Index index) const {
  if (index < log_.first() || index > log_.last()) return std::nullopt;
  return EntryMeta{log_.term_at(index), log_.hash_at(index), log_.size_at(index)};
}

}  // namespace raft
