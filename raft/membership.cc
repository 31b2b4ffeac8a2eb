// Changes of the configuration, and which members are heard at all. Holdfast uses the joint
// consensus of the Raft paper, one change at a time. A new member starts as a learner: it receives
// the log and has no vote until it has caught up.
//
// Invariant: no two majorities that can decide at the same time are disjoint. Joint configurations
// ensure that for changes. For replaced disks it is ensured by binding each member to its
// incarnation (data directory): a member with an empty disk does not count under its old name.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/impl.h"
#include "raft/names.h"

namespace raft {
namespace {

/// The most members outside of the configuration that are remembered.
constexpr std::size_t kMostStrangers = 16;

/// Where `id` stands, or belongs, in a sorted list.
std::vector<Member>::iterator place_of(std::vector<Member>& members, MemberId id) {
  return std::lower_bound(members.begin(), members.end(), id,
                          [](const Member& each, MemberId other) { return each.id < other; });
}

/// Only one directory of a member is heard at a time. If a joint configuration had a voter with
/// two, the answers of the new one would count for the old one, too.
bool rebinds_a_voter(const Configuration& from, const Configuration& to) {
  return std::ranges::any_of(to.voters, [&](const Member& voter) {
    const Member* before = from.find_voter(voter.id);
    return before != nullptr && before->incarnation != voter.incarnation;
  });
}

}  // namespace

// ---- Peers ----

/// Brings peers_ and the leader's bookkeeping in line with the configuration in force. A member
/// that has left it moves to strangers_, because it may still lead: the entry that removed it may
/// be truncated, or a newer configuration may have it back.
void Core::Impl::configuration_changed() {
  output_.configuration = configuration();
  const std::vector<MemberId> ids = configuration().ids();
  for (auto at = peers_.begin(); at != peers_.end();) {
    if (std::binary_search(ids.begin(), ids.end(), at->first)) {
      ++at;
      continue;
    }
    if (Leader* lead = leader()) {
      end_snapshot(at->first, "it is no member any more");
      lead->progress.erase(at->first);
      if (lead->requested_successor == at->first) abort_handover("it is no member any more");
    }
    stranger(at->first) = at->second;
    at = peers_.erase(at);
  }
  for (const MemberId id : ids) {
    if (id == options_.self) continue;
    const auto [at, added] = peers_.try_emplace(id);
    if (added) {
      const std::optional<Peer> known = take_stranger(id);
      // A member without a bound directory is bound to the one that it speaks from. An old record
      // could bind it to a directory that is gone.
      const Incarnation bound = configuration().find(id)->incarnation;
      if (known && bound && known->incarnation == bound) at->second = *known;
    }
    if (Leader* lead = leader()) lead->progress.try_emplace(id, Progress(log_.last().next()));
  }
  // A pre-candidate still takes the entries of the leader that it no longer supports.
  if (std::holds_alternative<PreCandidate>(role_) && !is_voter())
    become_follower(term(), MemberId(), "");
}

/// The record of a member outside of the configuration that is heard now. If there are too many
/// such records, the member that has been silent for longest is forgotten.
Peer& Core::Impl::stranger(MemberId id) {
  const Peer known = take_stranger(id).value_or(Peer());
  if (strangers_.size() >= kMostStrangers) strangers_.erase(strangers_.begin());
  return strangers_.emplace_back(id, known).second;
}

/// Removes the record of a member outside of the configuration, and returns it if there was one.
std::optional<Peer> Core::Impl::take_stranger(MemberId id) {
  const auto found = std::find_if(strangers_.begin(), strangers_.end(),
                                  [&](const auto& each) { return each.first == id; });
  if (found == strangers_.end()) return std::nullopt;
  const Peer known = found->second;
  strangers_.erase(found);
  return known;
}

/// Returns the sender's record, or null if its message must be ignored. These are heard:
/// - Every member of the configuration in force, if it speaks from the data directory that the
///   configuration names. If it names none yet, any directory will do except a replaced one.
/// - Everybody else who leads or asks for votes. The sender may belong to a newer configuration,
///   which this member does not have yet. If it were ignored, perhaps nobody could be elected.
///   Whoever asks for votes from another data directory than the configuration names is heard only
///   while no leader is known, and is told otherwise that its directory is not known.
/// - A leader that was removed, when it hands over.
/// - While this member has no configuration: everybody who says that this data directory is an old
///   copy.
/// - While it has none because it has lost its state: everybody who pulls its log. It refuses its
///   vote to a shorter log and cannot lead, so otherwise perhaps nobody could be elected.
/// - The leader that this member follows, if it says that this member has lost data or its
///   directory. The lost entries may be those that made the leader a member.
/// - A voter that is leaving, if it tells this member the term that its quarantine waits for.
Peer* Core::Impl::find_peer(const Message& message) {
  const bool leads = std::holds_alternative<AppendEntries>(message.body) ||
                     std::holds_alternative<Heartbeat>(message.body) ||
                     std::holds_alternative<InstallSnapshot>(message.body) ||
                     std::holds_alternative<TimeoutNow>(message.body);
  const bool asks = std::holds_alternative<RequestVote>(message.body);
  const auto* refusal = std::get_if<Refusal>(&message.body);
  const bool tells_loss =
      refusal != nullptr && refusal->reason != RefusalReason::kNoMember &&
      (message.from == known_leader() ||
       (configuration().voters.empty() && refusal->reason == RefusalReason::kRolledBack));
  const bool tells = tells_loss || tells_awaited_term(message);
  const bool pulls = std::holds_alternative<Pull>(message.body) && configuration().voters.empty();
  const Member* member = configuration().find(message.from);
  if (member == nullptr) return leads || asks || tells || pulls ? &stranger(message.from) : nullptr;
  Peer& peer = peers_.at(message.from);
  const bool bound = member->incarnation ? member->incarnation == message.incarnation
                                         : member->replaced != message.incarnation;
  if (bound) return &peer;
  // The others have elected it with this directory, so a newer configuration must name it. What is
  // known of the old directory stays in peers_. The same may be true of a candidate, and perhaps it
  // cannot win without this vote. While a leader is known, a candidate gets no vote anyway.
  if (leads || tells || (asks && !sticky())) return &stranger(message.from);
  refuse(message, RefusalReason::kUnknownIncarnation, peer);
  return nullptr;
}

// ---- Changes ----

void Core::Impl::on(const ChangeMembership& change) {
  ProposalOutcome outcome{change.id, refusal_code(), Term(), Index(), ""};
  if (const Leader* lead = leader(); lead != nullptr && !lead->handover_reason) {
    outcome.code = base::Code::kInvalidArgument;
    outcome.detail = check_next(change.next);
    if (outcome.detail.empty() && rebinds_a_voter(change.before, change.next))
      outcome.detail = "a voter cannot get another data directory: it must be a learner first";
    if (outcome.detail.empty() && !may_change()) {
      outcome.code = base::Code::kUnavailable;
      outcome.detail = "another change of the membership is under way, or this leader is new";
    }
    if (outcome.detail.empty() && change.before != configuration()) {
      outcome.code = base::Code::kUnavailable;
      outcome.detail = "the membership has changed meanwhile";
    }
  }
  if (leader() == nullptr || leader()->handover_reason || !outcome.detail.empty()) {
    output_.outcomes.push_back(std::move(outcome));
    return;
  }
  begin_change(change.next);
  outcome = {change.id, base::Code::kOk, term(), log_.last(), ""};
  leader()->proposals.push_back({change.id, log_.last()});
  output_.outcomes.push_back(std::move(outcome));
  replicate_all();
}

/// Whether a change may begin: no other one is under way, and an entry of this leader's term is
/// committed. Before that, a new leader does not know whether the configuration in its log is
/// committed, so the change of an earlier leader may still be under way.
bool Core::Impl::may_change() const {
  return can_read() && !configuration().joint() && configurations_.back().index <= commit_;
}

/// The configuration before the one in force, while that one is not known to be committed; else
/// null. It is itself committed, because a leader appends a configuration only after the commit of
/// the one before.
const Configuration* Core::Impl::previous_configuration() const {
  if (configurations_.back().index <= commit_) return nullptr;
  return &configurations_.at(configurations_.size() - 2).configuration;
}

/// Whether the configuration in force is committed and does not have the member `id`.
bool Core::Impl::excludes(MemberId id) const {
  const bool committed = configurations_.back().index <= commit_ && !configuration().unbound();
  return committed && !configuration().voters.empty() && configuration().find(id) == nullptr;
}

/// Called when a member that cannot campaign, such as a learner, has heard no leader for an
/// election timeout. A removed member is told so when its pre-vote is refused. This pre-vote is for
/// term zero, so nobody grants it, and it delays nobody's campaign.
void Core::Impl::ask_whether_removed() {
  // In these cases it serves no reads anyway.
  if (!has_data_ || quarantined_ || excludes(options_.self)) return;
  for (const Member& voter : configuration().voters) {
    if (voter.id == options_.self) continue;
    send(voter.id, RequestVote{true, false, log_.last(), log_.last_term()}).message.term = Term();
  }
}

/// A member that lags may not have the entry that added this one.
bool Core::Impl::believes_removal(const Refusal& refusal) const {
  Index added;
  bool was_member = false;
  for (const auto& [index, each] : configurations_) {
    const bool is_member = each.find(options_.self) != nullptr;
    if (is_member && !was_member) added = index;
    was_member = is_member;
  }
  return refusal.commit >= added;
}

void Core::Impl::begin_change(const Configuration& next) {
  const Configuration step = step_towards(configuration(), next);
  trace(TraceKind::kConfigurationChanging, log_.last().next(), MemberId(),
        step.joint() ? "joint" : "");
  append_own(EntryKind::kConfiguration, HybridTime(), encode(step));
}

/// Continues after a configuration is committed. After a joint one the leader appends the new one
/// alone. If the leader is not a voter in the new one, it hands over. Called when the commit index
/// has moved, and also with each tick: another hand-over may have been under way when the
/// configuration was committed. If that one fails, this leader must still go.
void Core::Impl::settle_membership() {
  if (leader() == nullptr || !can_read() || configurations_.back().index > commit_) return;
  if (configuration().joint()) {
    Configuration last = configuration();
    last.outgoing.clear();
    trace(TraceKind::kConfigurationChanging, log_.last().next(), MemberId(), "joint no more");
    append_own(EntryKind::kConfiguration, HybridTime(), encode(last));
    replicate_all();
    // The round of reads may have waited only for the voters that leave, which are no longer heard.
    close_round();
    open_round();
  } else if (!is_voter() && !leader()->handover_reason) {
    leader()->requested_successor = MemberId();
    stop_writes("it is no voter any more");
  }
}

/// Advances the learners, one change at a time. The data directory of a new learner is written into
/// the configuration as soon as the learner is heard. A learner with `promote` becomes a voter once
/// it has caught up.
void Core::Impl::tick_membership() {
  Leader& lead = *leader();
  if (++lead.floor_ticks >= options_.election_ticks) {
    lead.floor_ticks = 0;
    lead.caught_up_floor = std::exchange(lead.next_floor, commit_);
  }
  settle_membership();
  if (lead.handover_reason || configuration().learners.empty() || !may_change()) return;
  for (const Member& learner : configuration().learners) {
    const Peer& peer = peers_.at(learner.id);
    Configuration next = configuration();
    const auto at = place_of(next.learners, learner.id);
    const bool known = peer.heard && !peer.refused && peer.incarnation != learner.replaced;
    if (!learner.incarnation && known) {
      at->incarnation = peer.incarnation;
      trace(TraceKind::kConfigurationBound, log_.last().next(), learner.id);
    } else if (learner.promote && caught_up(learner)) {
      Member voter = *at;
      voter.promote = false;
      next.learners.erase(at);
      next.voters.insert(place_of(next.voters, voter.id), voter);
      trace(TraceKind::kPromoted, log_.last().next(), learner.id);
    } else {
      continue;
    }
    begin_change(next);
    replicate_all();
    return;
  }
}

/// Whether the learner could take part in commits at once: it is healthy, supports this leader, and
/// holds everything that was committed T ago. It need not hold the very last entries, since under
/// load no follower ever does.
bool Core::Impl::caught_up(const Member& learner) const {
  const Peer& peer = peers_.at(learner.id);
  const Progress& progress = leader()->progress.at(learner.id);
  const bool well = peer.counts() && peer.incarnation == learner.incarnation &&
                    !peer.report.stalled && !peer.report.needs_snapshot;
  return well && progress.state() == Progress::State::kReplicate &&
         progress.unsupported_ticks() < options_.election_ticks && leader()->caught_up_floor &&
         progress.match() >= leader()->caught_up_floor;
}

}  // namespace raft
