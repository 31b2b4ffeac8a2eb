// What leaders and followers do in the same way: append to the log, remove from it, and move the
// commit index. Also how far the log may be cut, and what a member reports of its progress.
//
// Invariants: a committed entry is never removed, unless a snapshot that contains it has been
// installed. The configuration in force is always the newest one in the log, committed or not.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/impl.h"

namespace raft {

void Core::Impl::append_entry(EntryPtr entry) {
  log_.append(entry);
  if (entry->kind == EntryKind::kConfiguration) {
    std::optional<Configuration> decoded = decode_configuration(entry->payload);
    CHECK(decoded.has_value(), "checked on receipt");
    configurations_.push_back({entry->index, std::move(*decoded)});
    configuration_changed();
  }
  persistence_.append(std::move(entry));
}

/// Removes all entries from `from` on. This is the only way in which the end of the log is removed.
/// There are two reasons:
/// - A leader, or a member whose log is ahead, has other entries there.
/// - `snapshot` was installed and is ahead of the log. Then `from` is the first entry, and the log
///   begins anew, empty, right after the snapshot.
void Core::Impl::replace_log(Index from, const SnapshotMeta* snapshot) {
  end_candidacy();
  if (log_check_) log_check_->outdated = true;
  if (snapshot == nullptr) {
    CHECK(from > commit_, "committed entries are never truncated");
    trace(TraceKind::kTruncated, from);
    log_.truncate(from);
    persistence_.truncate(from);
  } else {
    CHECK(from == log_.first() && commit_ <= snapshot->index, "nothing committed is discarded");
    trace(TraceKind::kTruncated, from, MemberId(), "a snapshot takes the log's place");
    const EntryId marker{snapshot->index, snapshot->term, snapshot->hash};
    log_.restart(marker, snapshot->time);
    persistence_.restart(marker);
    commit_ = snapshot->index;
  }
  // A configuration is in force as long as its entry is in the log, committed or not.
  while (configurations_.back().index >= from && configurations_.size() > 1) {
    configurations_.pop_back();
  }
  if (snapshot == nullptr) configuration_changed();  // else the caller takes the snapshot's
}

/// Called before entries are removed. Votes were given to the log as it was, so a candidate gives
/// up. A pre-candidate asks again, for its new log. If it was fetching entries from another member,
/// it stops, since these were to follow an entry that may now be gone.
void Core::Impl::end_candidacy() {
  CHECK(leader() == nullptr, "a leader only appends");
  if (std::holds_alternative<Candidate>(role_)) {
    become_follower(term(), MemberId(), "");
  } else if (const auto* before = std::get_if<PreCandidate>(&role_)) {
    PreCandidate anew;
    anew.granted.insert(options_.self);
    anew.forsaken = before->forsaken;
    anew.resend_ticks = options_.heartbeat_ticks;
    role_ = std::move(anew);
  }
}

void Core::Impl::commit_to(Index index) {
  if (index <= commit_) return;
  CHECK(index <= log_.last(), "what is committed is in the log");
  Leader* lead = leader();
  for (Index i = commit_.next(); i <= index; i = i.next()) {
    if (log_reaches_state_) unapplied_bytes_ += log_.size_at(i);
    if (lead != nullptr) lead->uncommitted_bytes -= log_.size_at(i);
  }
  commit_ = index;
  terms_led_in_vain_ = 0;
  // A pre-candidate that fetches entries will replace all that follows `agreed`. It must stop if
  // some of that is committed now.
  auto* pre = std::get_if<PreCandidate>(&role_);
  if (pre != nullptr && pre->pull && pre->pull->agreed < commit_) pre->pull.reset();
  while (lead != nullptr && !lead->proposals.empty() && lead->proposals.front().index <= commit_) {
    lead->proposals.pop_front();
  }
  trace(TraceKind::kCommitted, commit_);
}

/// How far this member's own log counts towards a commit: as far as it is synced, and not at all in
/// quarantine.
Index Core::Impl::own_match() const {
  return quarantined_ ? Index() : persistence_.durable_index();
}

/// Whether the votes and acknowledgements of `peer` count: it was heard, is not in quarantine, and
/// its data directory is not refused.
bool Core::Impl::peer_counts(MemberId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.counts();
}

/// Up to here every member has the log durably, as far as is known. A leader knows it from
/// acknowledgements: a member that has sent none holds nothing. A follower was told by its leader.
///
/// Learners count like voters. If the log were cut without them, a learner that catches up under
/// load would find the next entries gone again and again, and need one snapshot after the other. A
/// learner that is down does not stop the cutting for ever: a log that has become too long is cut
/// up to cut_limit() all the same.
Index Core::Impl::cut_floor() const {
  Index floor = std::min({commit_, persistence_.durable_index(), agreed_in_quarantine()});
  const Leader* lead = leader();
  if (lead == nullptr) return std::min(floor, told_cut_floor_);
  for (const auto& [id, progress] : lead->progress) {
    // A refused data directory may have lost what it once acknowledged.
    floor = std::min(floor, peers_.at(id).refused ? Index() : progress.match());
  }
  return floor;
}

/// The log must never be cut above this index, however long it has become. It keeps:
/// - what is not committed, or not synced here;
/// - in quarantine, what was not compared with the present leader's log;
/// - what follows a snapshot that is being sent, because its receiver needs that next;
/// - what a member still lacks after it has installed a snapshot. Otherwise it would need another
///   one.
Index Core::Impl::cut_limit() const {
  Index limit = std::min({commit_, persistence_.durable_index(), agreed_in_quarantine()});
  const Leader* lead = leader();
  if (lead == nullptr) return limit;
  for (const auto& [id, transfer] : lead->snapshots) {
    limit = std::min(limit, transfer.index ? transfer.index : transfer.floor);
  }
  for (const auto& [id, ticks] : lead->catching_up) {
    const auto found = lead->progress.find(id);
    if (found != lead->progress.end()) limit = std::min(limit, found->second.match());
  }
  return limit;
}

/// A member in quarantine may hold other entries than the leader, and must keep them until they
/// were compared (disputes.cc). It may cut what equals the leader's log. Otherwise its log would
/// grow for as long as the quarantine lasts, which may be days: it ends only once every other voter
/// was heard. Returns the highest index if this member is not in quarantine.
Index Core::Impl::agreed_in_quarantine() const {
  if (!quarantined_) return Index(~std::uint64_t{0});
  return repair_.matched_term == term() ? repair_.matched : Index();
}

ProgressReport Core::Impl::report() const {
  ProgressReport report;
  report.last = log_.last();
  report.durable = persistence_.durable_index();
  report.commit = commit_;
  report.applied = applied_;
  report.log_pending_ticks = stall_.log.ticks();
  report.apply_pending_ticks = stall_.apply.ticks();
  report.stalled = stalled_;
  report.quarantined = quarantined_;
  report.needs_snapshot = !log_reaches_state_;
  // A barred member must not lead, so a leader that hands over should choose it last.
  report.slow = stall_.slow || !stall_.barred.empty();
  report.max_cluster_version = options_.max_cluster_version;
  report.has_waiters = has_waiters_;
  return report;
}

}  // namespace raft
