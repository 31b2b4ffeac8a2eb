// What each message must pass before its handler sees it:
// 1. The sender is heard at all (find_peer), and no number in the message is impossible (bounds.h).
// 2. The message comes from the newest opening of the sender, and that opening has lost no data.
// 3. If it is a reply, it answers this opening of this member.
// 4. The terms are compared, as in the Raft paper.
//
// Invariant: what an earlier opening of a member has said, or was told, counts for nothing. After a
// restart a member may lack what it had promised before.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/bounds.h"
#include "raft/impl.h"
#include "raft/names.h"

namespace raft {
namespace {

/// So many messages in a row with Verdict::kLate cannot all have been overtaken on the way.
constexpr std::uint32_t kMostLate = 64;

}  // namespace

void Core::Impl::receive(const Message& message) {
  if (admit(message) == nullptr || refuses_founding(message)) return;
  note_answer(message);
  const bool settled = settle_term(message);
  note_term_of(message);
  if (!settled) return;
  std::visit([&](const auto& body) { on_message(message, body); }, message.body);
}

/// Returns the sender's record if the message counts, and null if it must be ignored. The sender of
/// an outdated opening, or from an unknown data directory, is told so.
Peer* Core::Impl::admit(const Message& message) {
  if (message.to != options_.self || message.from == options_.self) return nullptr;
  const Reached own{term(), log_.last()};
  if (refuses_number(message, impossible_in_envelope(message, own))) return nullptr;
  Peer* found = find_peer(message);
  if (found == nullptr) return nullptr;
  Peer& peer = *found;
  if (peer.heard && peer.incarnation != message.incarnation) {
    // The sender has another data directory than before, and find_peer accepts it. Nothing that was
    // known of the old one holds for the new one.
    peer = Peer();
    forget_opening(message.from);
  }
  if (forget_if_epochs_conflict(peer, message)) return nullptr;
  Verdict verdict = judge(peer, message);
  if (verdict == Verdict::kLate) {
    if (++peer.late < kMostLate) return nullptr;
    // The remembered number of repairs must be wrong: it came in a damaged message. Without this
    // the sender would never be heard again.
    peer.repairs = message.repairs;
    verdict = judge(peer, message);
  }
  if (verdict == Verdict::kLostData || verdict == Verdict::kStale) {
    refuse(message, RefusalReason::kRolledBack, peer);
    if (verdict == Verdict::kLostData) peer.refused = true;
    return nullptr;
  }
  if (refuses_number(message, impossible_in_body(message, own))) return nullptr;
  const bool reset = verdict == Verdict::kNewOpening && peer.opening.epoch != 0;
  remember(peer, message);
  if (reset) forget_opening(message.from);
  if (is_reply(message) && message.to_opening != options_.opening) return nullptr;
  return &peer;
}

/// A member that answers this opening has seen the list of our earlier openings, so send() leaves
/// it out from now on. It also accepts our data directory.
void Core::Impl::note_answer(const Message& message) {
  const bool refuses = std::holds_alternative<Refusal>(message.body);
  if (refuses || message.to_opening != options_.opening) return;
  answered_by_.insert(message.from);
  unknown_to_.erase(message.from);
}

/// Returns whether the message must be dropped. `which` is the field that has an impossible number;
/// empty: none has.
bool Core::Impl::refuses_number(const Message& message, std::string_view which) {
  if (which.empty()) return false;
  trace(TraceKind::kMessageRefused, Index(), message.from,
        "no honest member can have reached its " + std::string(which));
  return true;
}

/// Each opening draws a random nonce. So if the sender's nonce is known under another epoch, one of
/// the two epochs is wrong. Nobody can tell which, and if a wrong, high epoch were believed, the
/// member would never be heard again. So both are forgotten, this message is dropped, and the next
/// one is taken as the first.
bool Core::Impl::forget_if_epochs_conflict(Peer& peer, const Message& message) {
  const Opening& known = peer.opening;
  if (known.epoch == 0 || known.nonce != message.opening.nonce) return false;
  if (known.epoch == message.opening.epoch) return false;
  trace(TraceKind::kMessageRefused, Index(), message.from, "it gives one opening two epochs");
  // `durable` came from the opening with the doubtful epoch, and ordinals contain the epoch. If it
  // were kept, a wrong one would later look like a loss of data.
  const Ordinal before = peer.durable_before;
  peer = Peer();
  peer.durable_before = before;
  forget_opening(message.from);
  return true;
}

/// Tells the sender why its messages are ignored. A refusal is never answered with another one;
/// otherwise two members could refuse each other for ever.
void Core::Impl::refuse(const Message& message, RefusalReason reason, Peer& peer) {
  const bool rolled_back = reason == RefusalReason::kRolledBack;
  if (peer.traced_refusal != message.opening) {
    peer.traced_refusal = message.opening;
    trace(TraceKind::kPeerRefused, Index(), message.from,
          rolled_back ? "its opening is older than what was heard from it"
                      : "another data directory than the one that is bound");
  }
  if (std::holds_alternative<Refusal>(message.body)) return;
  Refusal refusal{reason, Ordinal(), Opening()};
  if (rolled_back) {
    refusal.remembered = std::max(peer.durable_before, peer.durable);
    refusal.heard = peer.opening;
  }
  reply(message, refusal);
}

/// The peer has restarted, perhaps without data that it had before. So its votes, its
/// acknowledgements and its confirmations of reads no longer count.
void Core::Impl::forget_opening(MemberId peer) {
  trace(TraceKind::kPeerReset, Index(), peer);
  const auto forget = [peer](auto* candidate) {
    if (candidate == nullptr) return;
    candidate->granted.erase(peer);
    candidate->answered.erase(peer);
  };
  forget(std::get_if<Candidate>(&role_));
  forget(std::get_if<PreCandidate>(&role_));
  if (Leader* lead = leader(); lead != nullptr && lead->progress.contains(peer)) {
    end_snapshot(peer, "it has restarted");
    lead->progress.at(peer).reset(log_.last().next());
    lead->reads.forget(peer);
  }
}

/// Compares the terms: adopts a higher one, and answers a lower one. Returns whether the handler
/// may see the message.
bool Core::Impl::settle_term(const Message& message) {
  // A refusal may leave before its sender's term is durable, so that term must not be adopted.
  if (std::holds_alternative<Refusal>(message.body)) return true;
  // A member that only reads another one's log must not depose a leader by its higher term.
  const bool pulls =
      std::holds_alternative<Pull>(message.body) || std::holds_alternative<PullReply>(message.body);
  if (pulls) return true;
  const auto* vote = std::get_if<RequestVote>(&message.body);
  const auto* vote_reply = std::get_if<RequestVoteReply>(&message.body);
  // A pre-vote and its grant name a term that nobody is in yet, so nobody adopts it. A pre-vote
  // that is not granted names the voter's real term, which is adopted if it is higher.
  if (vote != nullptr && vote->pre_vote) return true;
  if (vote_reply != nullptr && vote_reply->pre_vote) {
    if (vote_reply->granted || message.term <= term()) return true;
  }
  if (message.term < term()) {
    answer_old_term(message);
    return false;
  }
  if (message.term == term()) return true;
  if (vote != nullptr && !vote->transfer && sticky()) {
    // While a leader works, a candidate must not depose it with a higher term.
    trace(TraceKind::kVoteRefused, Index(), message.from, "a live leader is known");
    return false;
  }
  // InstallSnapshot comes from a leader, too. It is left out because its handler notes the leader
  // anyway, by adopt_leader().
  const bool leads = std::holds_alternative<AppendEntries>(message.body) ||
                     std::holds_alternative<Heartbeat>(message.body);
  become_follower(message.term, leads ? message.from : MemberId(),
                  "member " + show(message.from) + " is in term " + show(message.term));
  return true;
}

/// The sender is in an old term. The answer carries the newer one, so that a deposed leader or an
/// outdated candidate steps down. Other messages need no answer: a deposed leader also sends
/// heartbeats, and a follower of one hears from the new leader.
void Core::Impl::answer_old_term(const Message& message) {
  if (std::holds_alternative<RequestVote>(message.body)) {
    reply(message, RequestVoteReply{});
  } else if (const auto* append = std::get_if<AppendEntries>(&message.body)) {
    reject(message, append->previous_index, log_.last(), false);
  } else if (const auto* heartbeat = std::get_if<Heartbeat>(&message.body)) {
    reply(message, HeartbeatReply{heartbeat->round, false, report()});
  }
}

/// The leader hands over to this member. No pre-vote is needed: the leader has stepped down.
void Core::Impl::on_message(const Message&, const TimeoutNow&) {
  if (leader() == nullptr && may_campaign()) become_candidate(true);
}

void Core::Impl::on(const Disowned& disowned) {
  if (!no_member_to_.insert(disowned.by).second) return;
  trace(TraceKind::kNoMember, Index(), disowned.by);
}

void Core::Impl::on_message(const Message& message, const Refusal& body) {
  if (body.reason == RefusalReason::kNoMember) {
    if (believes_removal(body)) on(Disowned{message.from});
  } else if (body.reason == RefusalReason::kRolledBack) {
    on_rolled_back(message.from, body);
  } else if (unknown_to_.insert(message.from).second) {
    trace(TraceKind::kPeerRefused, Index(), message.from, "it does not know this data directory");
  }
}

}  // namespace raft
