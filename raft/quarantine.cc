// Quarantine: what happens to a member that lost synced data. It may have forgotten a vote, or
// entries that it had acknowledged. So it still receives the log, but its votes, acknowledgements
// and answers to heartbeats are not part of any majority.
//
// Invariant: a member leaves quarantine only when it can no longer vote twice in one term, and
// again holds every committed entry that it had ever acknowledged. That is so once all of these are
// true:
// 1. Every other member that could be a candidate has told its term to this opening (awaited()).
// 2. A leader has told this opening where the leader's log ends (the target).
// 3. This log equals that leader's log up to the target, durably, and the term is still the same.
#include <algorithm>

#include "base/check.h"
#include "raft/impl.h"
#include "raft/names.h"

namespace raft {

void Core::Impl::enter_quarantine(const std::string& reason) {
  quarantined_ = true;
  quarantine_reason_ = reason;
  repair_ = Repair();
  output_.quarantine = reason;
  trace(TraceKind::kQuarantined, Index(), MemberId(), reason);
  if (follower() == nullptr) become_follower(term(), MemberId(), "quarantined: " + reason);
}

/// A peer refuses this member because it remembers more of this data directory than the directory
/// now holds.
///
/// The peer may even remember a later opening of it, or another opening with the same epoch
/// (`outlived`). Then this directory is an old copy that somebody put back, and the peer refuses
/// this opening for ever. In that case no leader may end the quarantine, because the peer's next
/// refusal would only begin it again.
void Core::Impl::on_rolled_back(MemberId by, const Refusal& refusal) {
  const Ordinal remembered = refusal.remembered;
  const Opening& own = options_.opening;
  const bool outlived = remembered.epoch > own.epoch || refusal.heard.epoch > own.epoch ||
                        (refusal.heard.epoch == own.epoch && refusal.heard.nonce != own.nonce);
  // A member in quarantine already knows of a loss. Only that it is an old copy would be new.
  if (quarantined_ && (repair_.hopeless || !outlived)) return;
  // If this log does hold what the peer remembers, then the refusal is late, or the number in it is
  // wrong. It is also late if a quarantine has already ended in this opening.
  const bool lost = has_lost({options_.opening, recovered_ordinal_, earlier_openings_},
                             refusal.heard, remembered);
  if (!outlived && (repairs_ > 0 || !lost)) return;
  std::string reason = "member " + show(by) + " remembers ordinal " + show(remembered) +
                       ", this opening recovered " + show(recovered_ordinal_);
  if (outlived) {
    reason += " in epoch " + std::to_string(options_.opening.epoch) +
              ", which is not new to it: an old copy of the directory; replace the member";
  }
  enter_quarantine(reason);
  repair_.hopeless = outlived;
}

/// Asks the other members for their terms, for condition 1. This member may have forgotten a vote.
/// Perhaps nobody but the candidate knows the term of that vote, and the candidate may still count
/// it. So a majority of answers is not enough: every other voter must answer. The question is a
/// pre-vote that is marked `quarantined`, which nobody grants.
void Core::Impl::tick_quarantine() {
  if (!quarantined_ || ++repair_.ask_ticks < options_.heartbeat_ticks) return;
  repair_.ask_ticks = 0;
  for (const Member& member : awaited()) {
    Outgoing& out = send(member.id, RequestVote{true, false, log_.last(), log_.last_term(), true});
    out.message.term = term().next();
  }
}

/// The members that could be candidates and have not told their term yet. Those are:
/// - the voters, of both sets in a joint configuration;
/// - each learner that is to vote, because it may be a candidate already, by a configuration that
///   only it holds;
/// - the same of the previous configuration until the one in force is committed, because a member
///   that still holds the previous one can be elected by it.
/// Only the data directory that a configuration binds can answer for its member.
std::vector<Member> Core::Impl::awaited() const {
  std::vector<Member> found;
  const auto add = [&](const Member& member) {
    const auto is_it = [&](MemberId id, Incarnation incarnation) {
      return id == member.id && (!member.incarnation || incarnation == member.incarnation);
    };
    const auto has_told = [&](const auto& each) { return is_it(each.first, each.second); };
    const auto is_listed = [&](const Member& each) { return is_it(each.id, each.incarnation); };
    if (member.id != options_.self && std::ranges::none_of(repair_.heard, has_told) &&
        std::ranges::none_of(found, is_listed))
      found.push_back(member);
  };
  for (const Configuration* each : {&configuration(), previous_configuration()}) {
    if (!quarantined_ || each == nullptr) continue;
    std::ranges::for_each(each->voters, add);
    std::ranges::for_each(each->outgoing, add);
    for (const Member& learner : each->learners) {
      if (learner.promote && learner.incarnation) add(learner);
    }
  }
  return found;
}

bool Core::Impl::tells_awaited_term(const Message& message) const {
  return std::holds_alternative<RequestVoteReply>(message.body) &&
         std::ranges::any_of(awaited(), [&](const Member& member) {
           return member.id == message.from && member.incarnation == message.incarnation;
         });
}

/// Takes note that the sender has told its term. Called after this member has adopted that term if
/// it was higher. Only answers to this opening count, because an older message may have been sent
/// before the vote that was lost. Refusals, requests for votes and granted pre-votes do not count,
/// because the sender need not be in the term that they name. Nor does a higher term count that
/// settle_term() has not adopted.
void Core::Impl::note_term_of(const Message& message) {
  if (!quarantined_ || message.term > term()) return;
  if (message.to_opening != options_.opening) return;
  const auto* reply = std::get_if<RequestVoteReply>(&message.body);
  const bool no_term = std::holds_alternative<Refusal>(message.body) ||
                       std::holds_alternative<RequestVote>(message.body) ||
                       (reply != nullptr && reply->pre_vote && reply->granted);
  if (!no_term) repair_.heard.emplace(message.from, message.incarnation);
  end_quarantine_when_repaired();
}

/// Takes the end of the leader's log as the target, for condition 2. The heartbeat must answer this
/// opening. The leader has then forgotten what earlier openings had acknowledged, so that cannot
/// commit anything beyond the target. The first such heartbeat of a term is enough. Later ones
/// would only move the target, since the log grows.
void Core::Impl::note_repair_target(const Message& message, const Heartbeat& body) {
  if (!quarantined_ || message.to_opening != options_.opening || repair_.term == term()) return;
  repair_.term = term();
  repair_.target = body.progress.last;
  end_quarantine_when_repaired();
}

/// This log equals the log of the current leader up to `match`.
void Core::Impl::note_match(Index match) {
  if (!quarantined_) return;
  if (repair_.matched_term != term()) repair_.matched = Index();
  repair_.matched_term = term();
  repair_.matched = std::max(repair_.matched, match);
  end_quarantine_when_repaired();
}

/// Ends the quarantine if all conditions are met. For condition 3 only a match with the leader of
/// the current term counts. Entries that this member has in any other way prove nothing.
void Core::Impl::end_quarantine_when_repaired() {
  if (!quarantined_ || repair_.hopeless || repair_.ending) return;
  if (!log_reaches_state_ || !repair_.term || repair_.term != term()) return;
  if (repair_.matched_term != term()) return;
  if (configuration().voters.empty() || !awaited().empty()) return;
  if (!persistence_.hard_state_durable()) return;
  if (repair_.matched < repair_.target || persistence_.durable_index() < repair_.target) return;
  repair_.ending = persistence_.end_quarantine(hard_state_);
}

/// The mark in the data directory is removed first, durably; then this member counts again.
void Core::Impl::on_quarantine_ended() {
  if (!quarantined_ || !repair_.ending || *repair_.ending > persistence_.durable_ordinal()) return;
  trace(TraceKind::kQuarantineEnded, repair_.target, MemberId(), quarantine_reason_);
  ++repairs_;
  quarantined_ = false;
  quarantine_reason_.clear();
  repair_ = Repair();
}

}  // namespace raft
