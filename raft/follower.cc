// What a follower does: it accepts the leader of the term, compares the leader's log with its own,
// takes in entries, and acknowledges them. It also watches its leader's progress. A leader whose
// disk or state machine hangs loses the follower's support, although its heartbeats still come.
//
// Invariants: a follower acknowledges an index only if its log equals the leader's up to there, and
// is synced. It never removes a committed entry.
#include <algorithm>

#include "raft/impl.h"
#include "raft/names.h"

namespace raft {

/// Accepts the sender as the leader of this term. Returns false if it cannot be, because this term
/// has another leader.
bool Core::Impl::adopt_leader(const Message& message) {
  if (leader() != nullptr) {
    trace(TraceKind::kDiverged, Index(), message.from, "two leaders in one term");
    return false;
  }
  // A term has at most one leader. As long as the known one is heard, a second one in the same term
  // is a damaged message or a confused member.
  if (const Follower* self = follower(); self != nullptr && self->leader &&
                                         self->leader != message.from &&
                                         self->silent_ticks < options_.election_ticks) {
    trace(TraceKind::kDiverged, Index(), message.from,
          "it says that it leads, but member " + show(self->leader) + " leads this term");
    return false;
  }
  const auto* pre = std::get_if<PreCandidate>(&role_);
  // This member has withdrawn its support from that leader, and campaigns. It still takes the
  // leader's entries, but does not become its follower again.
  if (pre != nullptr && pre->forsaken == message.from) return true;
  no_member_to_.clear();
  if (follower() == nullptr || follower()->leader != message.from) {
    become_follower(term(), message.from, "");
  }
  return true;
}

void Core::Impl::on_message(const Message& message, const Heartbeat& body) {
  if (body.steps_down) return lose_leader(message.from);
  const bool lacking = options_.withdraw_support && lacks_progress(body.progress);
  // The leader makes progress again, so this member may follow it again.
  if (auto* pre = std::get_if<PreCandidate>(&role_); pre != nullptr && !lacking) {
    pre->forsaken = MemberId();
  }
  if (!adopt_leader(message)) return;
  if (Follower* self = follower()) {
    if (lacking && !self->withdrawn) {
      trace(TraceKind::kSupportWithdrawn, Index(), message.from,
            body.progress.stalled ? "it says that it is stalled" : "its work does not complete");
    }
    self->withdrawn = lacking;
    // Without this the election timer runs on, and this member will campaign.
    if (!lacking) {
      self->silent_ticks = 0;
      gave_way_ticks_.clear();
      reset_election_timer();
    }
  }
  told_cut_floor_ = body.cut_floor;
  note_repair_target(message, body);
  // A heartbeat commits only what this member had acknowledged. If an earlier opening of it had
  // done so, the present log may hold less, or something else.
  if (message.to_opening == options_.opening) commit_to(std::min(body.commit, log_.last()));
  if (!body.is_notice) reply(message, HeartbeatReply{body.round, !lacking, report()});
}

/// Whether the leader has work waiting and has completed none of it for 2T. A leader steps down by
/// itself at 2T. Its followers wait one heartbeat longer. A follower whose own work is slow allows
/// the leader as much time as itself, since it would do no better.
bool Core::Impl::lacks_progress(const ProgressReport& report) const {
  const auto limit = [&](const PendingAge& own) {
    return stall_limit(std::max(own.usual(), own.ticks()), options_.stall_ticks + cpu_wait_) +
           options_.heartbeat_ticks;
  };
  return report.stalled || report.log_pending_ticks > limit(stall_.log) ||
         report.apply_pending_ticks > limit(stall_.apply);
}

void Core::Impl::on_message(const Message& message, const AppendEntries& body) {
  if (!adopt_leader(message)) return;
  if (Follower* self = follower(); self != nullptr && !self->withdrawn) {
    self->silent_ticks = 0;
    reset_election_timer();
  }
  told_cut_floor_ = body.cut_floor;
  // The state machine is far behind, so no more entries are taken in for now. Only committed
  // entries are counted. They can be applied without any further message, so this always ends. The
  // leader is told, since it would otherwise take this member's silence for a broken link.
  if (unapplied_bytes_ > options_.unapplied_bytes) {
    AppendEntriesReply answer;
    answer.match = answer.hint = body.previous_index;
    answer.backlogged = true;
    answer.progress = report();
    return reply(message, std::move(answer));
  }
  // Such a message is damaged, and says nothing about where the logs agree. So it is not rejected,
  // which would make the leader go back. The leader sends the entries again when no answer comes.
  if (!sound(message.term, body)) {
    trace(TraceKind::kDiverged, body.previous_index, message.from, "entries that break the chain");
    return;
  }
  if (!agrees(message, body) || refuses_stamps(message, body)) return;
  if (!take_entries(message, body)) return;
  const Index match = body.previous_index + body.entries.size();
  // The logs agree beyond the entry that was disputed.
  if (match >= disputed_at_) {
    disputed_with_ = MemberId();
    disputed_at_ = Index();
  }
  commit_to(std::min(body.commit, match));
  commit_read_index();
  note_match(match);
  AppendEntriesReply answer;
  answer.success = true;
  answer.match = match;
  answer.progress = report();
  reply(message, std::move(answer), match);
}

/// Whether the entries follow one another without a gap, each with the right chain hash, and with
/// terms that never fall and are not above `latest`.
bool Core::Impl::sound(Term latest, const AppendEntries& body) const {
  Index expected = body.previous_index.next();
  Term term_before = body.previous_term;
  ChainHash hash_before = body.previous_hash;
  for (const EntryPtr& entry : body.entries) {
    if (entry == nullptr || entry->index != expected || entry->term < term_before ||
        entry->term > latest || chain_hash(hash_before, *entry) != entry->hash) {
      return false;
    }
    if (entry->kind == EntryKind::kConfiguration && !decode_configuration(entry->payload)) {
      return false;
    }
    expected = expected.next();
    term_before = entry->term;
    hash_before = entry->hash;
  }
  return true;
}

/// The paper's consistency check: does this log hold the entry before the new ones? Here its chain
/// hash must be equal, too. If the check fails, this answers the leader and returns false.
bool Core::Impl::agrees(const Message& message, const AppendEntries& body) {
  const Index previous = body.previous_index;
  if (previous > log_.last()) {
    reject(message, previous, log_.last(), false);
    return false;
  }
  if (!log_.knows(previous)) return true;  // cut away: committed, and so the same everywhere
  if (log_.term_at(previous) == body.previous_term) {
    if (log_.hash_at(previous) == body.previous_hash) return true;
    if (!settle_dispute(message, body, previous, "equal term and unequal hash")) return false;
    // A majority holds the leader's entry, so this log gives up its own, and asks for the leader's.
    replace_log(previous);
    reject(message, previous, log_.last(), false);
    return false;
  }
  if (previous <= commit_) {
    // One of the logs must be damaged. settle_dispute() answers, and has both members check their
    // logs. Its result does not matter: a committed entry is never given up here.
    (void)settle_dispute(message, body, previous, "a committed entry has another term");
    return false;
  }
  // Skip the whole term that conflicts, as the paper suggests, instead of one entry at a time. The
  // logs agree at least up to the commit index.
  const Index hint = std::max(commit_, log_.first_of_term_at(previous).previous());
  reject(message, previous, hint, false);
  return false;
}

/// Refuses entries with a timestamp that is later than the members' clocks allow. Then it answers
/// the leader and returns true. These timestamps always pass:
/// - those of committed entries, since every member must have the same log;
/// - those of earlier terms, since this leader did not make them;
/// - those just one above the entry before, since they do not come from a clock.
bool Core::Impl::refuses_stamps(const Message& message, const AppendEntries& body) {
  HybridTime before = log_.last_time();
  for (const EntryPtr& entry : body.entries) {
    const bool claims = entry->time.value > before.value + 1;
    before = std::max(before, entry->time);
    if (!claims || entry->time <= newest_stamp_) continue;
    if (entry->index <= body.commit || entry->term != message.term) continue;
    trace(TraceKind::kClockRefused, entry->index, message.from,
          "its stamp is " +
              std::to_string(entry->time.milliseconds() - newest_stamp_.milliseconds()) +
              " ms later than the members' clocks allow");
    AppendEntriesReply answer;
    answer.match = answer.hint = body.previous_index;
    answer.clock = true;
    answer.progress = report();
    reply(message, std::move(answer));
    return true;
  }
  return false;
}

/// Appends the entries that are new, after removing those that conflict with them. If one conflicts
/// that must not be removed yet, this answers the leader and returns false.
bool Core::Impl::take_entries(const Message& message, const AppendEntries& body) {
  for (const EntryPtr& entry : body.entries) {
    if (entry->index <= log_.last()) {
      if (!log_.knows(entry->index)) continue;
      if (log_.term_at(entry->index) == entry->term) {
        if (log_.hash_at(entry->index) == entry->hash) continue;
        if (!settle_dispute(message, body, entry->index, "equal term and unequal hash"))
          return false;
      } else if (entry->index <= commit_) {
        // As in agrees(), the result does not matter: a committed entry is never given up here.
        (void)settle_dispute(message, body, entry->index, "a committed entry has another term");
        return false;
      }
      replace_log(entry->index);
    }
    append_entry(entry);
  }
  return true;
}

/// Tells the leader that the logs do not agree at `previous`, and that it should go back to `hint`.
/// `has_diverged`: they differ in a way that Raft rules out.
void Core::Impl::reject(const Message& message, Index previous, Index hint, bool has_diverged) {
  AppendEntriesReply answer;
  answer.match = previous;
  answer.hint = hint;
  answer.diverged = has_diverged;
  answer.progress = report();
  reply(message, std::move(answer));
}

}  // namespace raft
