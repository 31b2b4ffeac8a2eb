// What a leader does: it sends entries and heartbeats to the followers, commits what a majority has
// synced, and steps down when no majority supports it any more.
//
// Invariants: a leader never changes or removes entries of its own log. It commits by counting only
// entries of its own term, and its own log counts only as far as it is synced, like that of any
// follower.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/bounds.h"
#include "raft/impl.h"

namespace raft {

void Core::Impl::tick_leader() {
  Leader& lead = *leader();
  // So long after a message has left its link without an answer, it may be lost.
  const std::uint32_t watchdog_ticks = std::max(options_.election_ticks / 2, 1u);
  for (const MemberId id : configuration().ids()) {
    if (id == options_.self) continue;
    Progress& progress = lead.progress.at(id);
    progress.note_last(log_.last());
    const bool behind = progress.match() < log_.last();
    // A follower whose log write is pending has the entries already. It needs time, and not the
    // same entries again.
    const ProgressReport& told = peers_.at(id).report;
    const bool busy = told.log_pending_ticks > 0 && peers_.at(id).silent_ticks < watchdog_ticks;
    // Its write takes long, but no longer than is usual on its disk. So it is not stuck.
    if (busy && !told.stalled && told.log_pending_ticks > options_.stall_ticks) progress.writing();
    if (progress.tick(behind, busy || lane(id).in_flight, watchdog_ticks)) ask_again(id, progress);
    replicate(id);
  }
  if (!has_quorum()) {
    announce_step_down();
    // A link may carry small messages and lose large ones. Then this member would win the next
    // election, since votes are small and its log is probably the longest, and would fail again as
    // a leader. So it lets the others campaign first.
    stands_back_ = true;
    become_follower(term(), MemberId(),
                    "no quorum for " + milliseconds(options_.check_quorum_ticks));
    return;
  }
  tick_snapshots();
  tick_membership();
  // A round of reads that is still open goes to all followers, because those that were asked may
  // have failed or become slow.
  const ReadIndex::Round* round = lead.reads.round();
  const bool asks_all = round != nullptr && !round->all_were_asked;
  if (++lead.heartbeat_ticks >= options_.heartbeat_ticks || asks_all) send_heartbeats();
  tick_transfer();
}

/// Check-quorum: whether a majority of the voters supports this leader. A voter supports it by
/// answering heartbeats: the last time at most 2T ago. A voter that lacks entries must also have
/// taken some in during the last 4T, or have said that it takes none for now. That finds links on
/// which heartbeats pass and entries do not. Both also hold while it receives a large message.
bool Core::Impl::has_quorum() const {
  return configuration().decides([&](const Member& voter) {
    if (voter.id == options_.self) return is_voter() && !quarantined_;
    const Progress& progress = leader()->progress.at(voter.id);
    // A wait for the CPU explains a late answer, but no closed link. The others elect at once then.
    const std::uint32_t excused = links_up_.contains(voter.id) ? cpu_wait_ : 0;
    const bool supports = progress.unsupported_ticks() < options_.check_quorum_ticks + excused;
    const bool takes_entries = progress.stuck_ticks() < 2 * options_.check_quorum_ticks + cpu_wait_;
    return peer_counts(voter.id) && supports && takes_entries;
  });
}

/// Followers that still answer need not wait out their election timers.
void Core::Impl::announce_step_down() {
  const Leader& lead = *leader();
  for (const auto& [id, progress] : lead.progress) {
    if (progress.unsupported_ticks() >= options_.check_quorum_ticks) continue;
    send_heartbeat(id, progress);
    std::get<Heartbeat>(outgoing_.back().message.body).steps_down = true;
  }
}

void Core::Impl::send_heartbeats() {
  Leader& lead = *leader();
  lead.heartbeat_ticks = 0;
  lead.reads.asked_all();
  for (const auto& [id, progress] : lead.progress) send_heartbeat(id, progress);
}

void Core::Impl::send_heartbeat(MemberId peer, const Progress& progress) {
  const ReadIndex::Round* round = leader()->reads.round();
  // While no read waits, the last counter is sent again, and the answers confirm nothing.
  const RoundToken token =
      round != nullptr ? round->token : RoundToken{term(), options_.opening.epoch, round_counter_};
  // Unlike AppendEntries, a heartbeat does not compare the logs. So it commits only what the
  // follower is known to hold. The follower ignores that if it has restarted since: to_opening
  // says which opening is meant.
  const Index commit = std::min(commit_, progress.match());
  Outgoing& out = send(peer, Heartbeat{commit, token, cut_floor(), report()});
  out.message.to_opening = peers_.at(peer).opening;
}

/// Under load, the next AppendEntries tells of a commit. Once all is committed there is none, so a
/// follower with waiters gets a heartbeat, as soon as it has acknowledged the entries.
void Core::Impl::announce_commit() {
  if (commit_ != log_.last()) return;
  Leader& lead = *leader();
  for (auto& [id, progress] : lead.progress) {
    if (!progress.take_announcement(commit_, peers_.at(id).report.commit)) continue;
    send_heartbeat(id, progress);
    std::get<Heartbeat>(outgoing_.back().message.body).is_notice = true;
  }
}

void Core::Impl::on_message(const Message& message, const HeartbeatReply& body) {
  Leader* lead = leader();
  if (lead == nullptr || !body.supports) return;
  lead->progress.at(message.from).supported();
  if (body.progress.has_waiters) lead->progress.at(message.from).awaits_commit(body.progress.last);
  if (body.progress.needs_snapshot) offer_snapshot(message.from, body.progress.applied);
  // If this answer showed that the follower has restarted, its log is probed at once.
  replicate(message.from);
  if (!peer_counts(message.from)) return;
  lead->reads.confirm(message.from, body.round);
  close_round();
  // Reads that came in during the last round need one of their own.
  open_round();
  // If the member has just left its quarantine, its earlier acknowledgements count from now on.
  advance_commit();
}

// ---- AppendEntries ----

/// An answer is late. Perhaps only the answer is lost or slow. So a pipeline goes on with an empty
/// AppendEntries, and its entries are sent again only if the follower refuses that.
void Core::Impl::ask_again(MemberId peer, Progress& progress) {
  if (progress.state() != Progress::State::kReplicate || progress.next() < log_.first()) {
    return progress.resend();
  }
  send_entries(peer, progress, progress.next(), {});
}

void Core::Impl::replicate_all() {
  for (const auto& [id, peer] : peers_) replicate(id);
}

/// Sends as many entries as the follower may get now. A probe is sent even if no entry is left,
/// because the leader must find out where the logs agree. Does nothing if `peer` has just left the
/// configuration.
void Core::Impl::replicate(MemberId peer) {
  const auto found = leader()->progress.find(peer);
  if (found == leader()->progress.end()) return;
  Progress& progress = found->second;
  while (progress.may_send(options_.window_messages, options_.window_bytes)) {
    const bool nothing_left = progress.next() > log_.last();
    if (progress.state() == Progress::State::kReplicate && nothing_left) return;
    if (!send_append(peer, progress)) return;
  }
}

/// Sends the next entries. Returns false if that has to wait: the entries must first be loaded from
/// the disk, or they were cut off the log and the follower gets a snapshot instead.
bool Core::Impl::send_append(MemberId peer, Progress& progress) {
  const Index from = progress.next();
  if (from < log_.first()) {
    progress.await_snapshot();
    begin_snapshot(peer);
    return false;
  }
  const bool in_memory = from >= log_.cached_from() && from <= log_.last();
  if (progress.state() == Progress::State::kProbe) {
    // A probe only has to find out where the logs agree. It carries entries if they are in memory,
    // and if the follower is likely to be there to take them.
    const bool filled = in_memory && !peer_is_silent(peer);
    send_entries(peer, progress, from,
                 filled ? log_.slice(from, options_.append_bytes) : std::vector<EntryPtr>());
    return true;
  }
  if (in_memory) {
    send_entries(peer, progress, from, log_.slice(from, options_.append_bytes));
    return true;
  }
  if (progress.may_load()) {
    progress.load_asked(options_.stall_ticks);
    output_.loads.push_back({peer, from, log_.cached_from().previous(), options_.append_bytes});
  }
  return false;
}

void Core::Impl::send_entries(MemberId peer, Progress& progress, Index from,
                              std::vector<EntryPtr> entries) {
  std::size_t bytes = 0;
  for (const EntryPtr& entry : entries) bytes += entry->size_bytes();
  AppendEntries body;
  body.previous_index = from.previous();
  body.previous_term = log_.term_at(body.previous_index);
  body.previous_hash = log_.hash_at(body.previous_index);
  body.commit = commit_;
  // The follower holds another entry than this log under the same index and term, and this log was
  // found whole. The follower will give up its entry once a majority without it holds ours. So the
  // commit index that it gets must not rest on its own acknowledgements.
  if (leader()->disputing.contains(peer) && log_check_ && log_check_->whole) {
    body.verified = true;
    body.commit = committed_without(peer);
  }
  body.cut_floor = std::min(body.commit, cut_floor());
  progress.sent(body.previous_index + entries.size(), bytes);
  body.entries = std::move(entries);
  send(peer, std::move(body));
}

void Core::Impl::on_message(const Message& message, const AppendEntriesReply& body) {
  Leader* lead = leader();
  if (lead == nullptr) return;
  Progress& progress = lead->progress.at(message.from);
  if (body.progress.has_waiters) progress.awaits_commit(body.progress.last);
  if (body.backlogged) {
    if (progress.state() == Progress::State::kReplicate) {
      trace(TraceKind::kPeerProbing, progress.match().next(), message.from,
            "its state machine is far behind");
    }
    return progress.postponed();
  }
  if (!body.clock) {
    lead->clock_refused.erase(message.from);
  } else if (note_clock_refusal(message.from)) {
    return;
  }
  if (body.success) {
    if (body.match > log_.last()) return;  // no honest follower holds more of our log than we do
    // A match below the disputed entry says nothing about that entry.
    const auto disputed = lead->disputing.find(message.from);
    if (disputed != lead->disputing.end() && body.match >= disputed->second) {
      lead->disputing.erase(disputed);
    }
    if (progress.acknowledged(body.match)) {
      trace(TraceKind::kPeerReplicating, progress.next(), message.from);
    }
    advance_commit();
  } else {
    const bool was_pipelined = progress.state() == Progress::State::kReplicate;
    // A short log of the follower, or a skipped term, may lead below the beginning of our log,
    // where only a snapshot helps. Before that, try the lowest index that can still be compared.
    const Index lowest = log_.first().previous();
    const Index hint = body.match > lowest ? std::max(body.hint, lowest) : body.hint;
    // A follower that refuses an entry or its timestamp as such would refuse it again at once. So
    // in these cases the next try waits a while.
    const bool current = progress.rejected(body.match, hint, body.diverged || body.clock);
    if (body.diverged) {
      on_dispute(message, body.match);
      if (leader() == nullptr) return;
    } else if (current && was_pipelined) {
      trace(TraceKind::kPeerProbing, progress.next(), message.from, "rejected");
    }
  }
  replicate(message.from);
  leave_when_caught_up();
}

/// `by` refuses entries because of their timestamps. Returns true if this ended the leadership:
/// without a majority that takes its entries, a leader can commit nothing.
bool Core::Impl::note_clock_refusal(MemberId by) {
  Leader& lead = *leader();
  if (lead.clock_refused.insert(by).second) {
    trace(TraceKind::kClockRefused, Index(), by, "it refuses the own stamps");
  }
  const bool enough = configuration().decides(
      [&](const Member& voter) { return !lead.clock_refused.contains(voter.id); });
  if (enough) return false;
  // As after a lost quorum: its log is probably the longest, so it would win again, and fail again.
  stands_back_ = true;
  become_follower(term(), MemberId(), "a majority refuses its clock");
  return true;
}

/// Whether a member that was heard before has said nothing for longer than T.
bool Core::Impl::peer_is_silent(MemberId peer) const {
  const Peer& known = peers_.at(peer);
  return known.opening.epoch != 0 && known.silent_ticks > options_.election_ticks;
}

// ---- Own entries and the commit index ----

/// Appends a new entry of this leader. Its timestamp is `at_least`, or just above that of the last
/// entry if that is higher: timestamps grow along the log even if clocks go back.
void Core::Impl::append_own(EntryKind kind, HybridTime at_least, std::string payload) {
  auto entry = std::make_shared<Entry>();
  entry->term = term();
  entry->index = log_.last().next();
  entry->kind = kind;
  // The others would refuse an entry of such a time. The clock of this member shows one if its log
  // ends in the future. Then each timestamp is just above the last one, which they accept.
  if (at_least > std::min(kNewestTime, newest_stamp_)) at_least = HybridTime();
  entry->time = std::max(at_least, HybridTime(log_.last_time().value + 1));
  entry->payload = std::move(payload);
  entry->hash = chain_hash(log_.last_hash(), *entry);
  leader()->uncommitted_bytes += entry->size_bytes();
  append_entry(std::move(entry));
}

/// Commits what a majority has synced, if the last of it is an entry of this leader's own term.
/// Earlier entries are committed with it. (The paper shows why a majority alone is not enough for
/// an entry of an earlier term.)
void Core::Impl::advance_commit() {
  const Index index = configuration().decided([&](const Member& voter) {
    if (voter.id == options_.self) return own_match();
    return peer_counts(voter.id) ? leader()->progress.at(voter.id).match() : Index();
  });
  if (index <= commit_ || log_.term_at(index) != term()) return;
  commit_to(index);
  settle_membership();
  // Reads may have waited for the first commit of this term.
  open_round();
}

}  // namespace raft
