// Elections: the timer, pre-votes and votes, and how a leader gives up or hands over leadership.
// It extends the election of the Raft paper with pre-vote, leader stickiness and leadership
// transfer from the Raft thesis.
//
// Invariant: a member votes at most once in a term, and only for a log that is at least as
// up-to-date as its own. So a term has at most one leader, and that leader has every committed
// entry. Everything else in this file is about liveness: who should campaign, and when.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/impl.h"
#include "raft/names.h"

namespace raft {
namespace {

/// A member delays its own election for the same candidate at most once in this many T.
constexpr std::uint32_t kGiveWayTimeouts = 4;
/// A leader that gave up for want of a majority (stands_back_) waits this many T longer than others
/// before it campaigns again.
constexpr std::uint32_t kStandBackTimeouts = 2;
/// So many terms may pass without a leader, as with split votes, before elections back off. The
/// time for an election then doubles with each term, this many times at most.
constexpr std::uint32_t kTermsBeforeBackoff = 2, kMaxDoublings = 5;
/// The same for a leader that a higher term has deposed before it could commit.
constexpr std::uint32_t kMaxDeposedDoublings = 3;

}  // namespace

void Core::Impl::set_hard_state(const HardState& hard_state) {
  if (hard_state.term > term()) ++leaderless_terms_;
  hard_state_ = hard_state;
  persistence_.write_hard_state(hard_state);
}

void Core::Impl::reset_election_timer() {
  election_ticks_ = 0;
  const std::uint32_t floor = options_.election_ticks;
  election_timeout_ = static_cast<std::uint32_t>(random_.between(floor, 2 * floor - 1));
  if (stall_.slow) election_timeout_ += floor;
  if (stands_back_) election_timeout_ += kStandBackTimeouts * floor;
}

/// Starts the timer after this member has voted, for itself or another. The disks of the other
/// voters may be slower than this one, and their links long, so elections that keep failing get
/// more time.
void Core::Impl::await_election() {
  reset_election_timer();
  const std::uint32_t failed =
      std::max(leaderless_terms_, kTermsBeforeBackoff) - kTermsBeforeBackoff;
  election_timeout_ <<= std::min(failed, kMaxDoublings);
}

/// Whether this member's vote in an open election is on its way to a disk that may yet take it. The
/// election has not begun for this member then, so it can neither time out nor stall.
bool Core::Impl::writes_vote() const {
  return hard_state_.vote && !known_leader() && !persistence_.hard_state_durable() &&
         stall_.log.ticks() < kMaxStallFactor * options_.stall_ticks;
}

/// The leader has stepped down, or its connection was closed, as when its process ends. Waiting for
/// a whole election timeout would only lose time. If the leader still runs, the others know it and
/// refuse the pre-vote.
void Core::Impl::lose_leader(MemberId gone) {
  if (follower() == nullptr || follower()->leader != gone) return;
  follower()->leader = MemberId();
  const auto wait = static_cast<std::uint32_t>(random_.between(1, 2 * options_.heartbeat_ticks));
  election_ticks_ = 0;
  election_timeout_ = wait + (stall_.slow ? options_.election_ticks : 0);
}

// ---- Roles ----

/// `why` is recorded if this ends a leadership. The election timer restarts only if the role
/// changes or a leader is known. If a higher term alone restarted it, a candidate that cannot win
/// could keep others from campaigning by raising the term again and again.
void Core::Impl::become_follower(Term new_term, MemberId new_leader, const std::string& why) {
  const bool was_follower = follower() != nullptr;
  const bool led_in_vain =
      leader() != nullptr && new_term > term() && commit_ < leader()->first_index;
  if (Leader* lead = leader()) abandon(*lead, why);
  if (new_term > term()) set_hard_state({new_term, MemberId(), Opening()});
  role_ = Follower{new_leader};
  if (new_leader) stands_back_ = false;
  if (new_leader) leaderless_terms_ = 0;
  if (!was_follower) trace(TraceKind::kBecameFollower, Index(), new_leader);
  if (!was_follower || new_leader) reset_election_timer();
  // It refuses the candidate, whose log is shorter, so no vote delays its next campaign. That one
  // would depose the winner in turn.
  if (led_in_vain && !new_leader)
    election_timeout_ <<= std::min(++terms_led_in_vain_, kMaxDeposedDoublings);
}

/// Asks whether this member would win, without raising any term. A member that was cut off and
/// comes back therefore does not depose a working leader.
void Core::Impl::become_pre_candidate() {
  PreCandidate candidate;
  candidate.granted.insert(options_.self);
  // The stalled leader goes on sending heartbeats. They must not end this candidacy.
  if (const Follower* was = follower(); was != nullptr && was->withdrawn) {
    candidate.forsaken = was->leader;
  } else if (const auto* before = std::get_if<PreCandidate>(&role_)) {
    candidate.forsaken = before->forsaken;
  }
  role_ = std::move(candidate);
  reset_election_timer();
  trace(TraceKind::kBecamePreCandidate, log_.last());
  ask_for_votes();
  count_votes();
}

/// `transfer`: the leader asked for this election, so voters need not protect it.
void Core::Impl::become_candidate(bool transfer) {
  set_hard_state({term().next(), options_.self, options_.opening});
  role_ = Candidate{transfer, {}, {}, 0};
  await_election();
  trace(TraceKind::kBecameCandidate, log_.last(), MemberId(), transfer ? "asked to" : "");
  ask_for_votes();
}

void Core::Impl::become_leader() {
  CHECK(may_campaign() && persistence_.hard_state_durable(), "only a sound member leads");
  const std::map<MemberId, Incarnation> granted = std::get<Candidate>(role_).granted;
  Leader lead;
  lead.first_index = log_.last().next();
  for (const auto& [id, peer] : peers_) lead.progress.emplace(id, Progress(lead.first_index));
  for (Index i = commit_.next(); i <= log_.last(); i = i.next()) {
    lead.uncommitted_bytes += log_.size_at(i);
  }
  role_ = std::move(lead);
  stands_back_ = false;
  leaderless_terms_ = 0;
  trace(TraceKind::kBecameLeader, log_.last());
  output_.trace.back().last_time = log_.last_time();
  if (log_.last_time() > newest_stamp_) {
    const std::uint64_t ahead_ms = log_.last_time().milliseconds() - newest_stamp_.milliseconds();
    trace(TraceKind::kStampsAhead, log_.last(), MemberId(),
          "the newest timestamp in its log is " + std::to_string(ahead_ms) +
              " ms later than the members' clocks allow: timestamps go up by one until they catch "
              "up");
  }
  // The first entry of a term lets the leader commit what earlier terms left behind. The very first
  // entry of a cluster also records the data directory of each voter. From then on a member with
  // another directory does not count, since it does not know how the old one voted.
  if (configuration().unbound()) {
    Configuration bound = configuration();
    for (Member& voter : bound.voters) voter.incarnation = granted.at(voter.id);
    trace(TraceKind::kConfigurationBound, log_.last().next());
    append_own(EntryKind::kConfiguration, HybridTime(), encode(bound));
  } else {
    append_own(EntryKind::kEmpty, HybridTime(), "");
  }
  send_heartbeats();
  replicate_all();
}

// ---- The timer ----

void Core::Impl::tick_election() {
  if (Follower* self = follower()) ++self->silent_ticks;
  for (auto& [id, ticks] : gave_way_ticks_) ++ticks;
  if (writes_vote()) return;
  std::uint32_t* resend = nullptr;
  if (auto* candidate = std::get_if<PreCandidate>(&role_)) resend = &candidate->resend_ticks;
  if (auto* candidate = std::get_if<Candidate>(&role_)) resend = &candidate->resend_ticks;
  // A leader whose connection is open may only be waiting for the CPU.
  const bool waits = follower() != nullptr && follower()->leader && !follower()->withdrawn;
  if (++election_ticks_ >= election_timeout_ + (waits ? cpu_wait_ : 0)) {
    if (may_campaign()) {
      become_pre_candidate();
      return;
    }
    // This member cannot campaign. It only forgets a leader that has been silent for so long.
    reset_election_timer();
    if (follower() == nullptr || follower()->leader) role_ = Follower();
    ask_whether_removed();
    return;
  }
  if (resend != nullptr && ++*resend >= options_.heartbeat_ticks) {
    *resend = 0;
    // While the own term is being synced, the first requests have not left yet.
    if (persistence_.hard_state_durable()) ask_for_votes();
  }
}

bool Core::Impl::may_campaign() const {
  return !failed_ && !quarantined_ && !stalled_ && stall_.barred.empty() && log_reaches_state_ &&
         is_voter();
}

bool Core::Impl::is_voter() const {
  const Member* self = configuration().find_voter(options_.self);
  return self != nullptr && (!self->incarnation || self->incarnation == options_.incarnation);
}

// ---- Asking ----

void Core::Impl::ask_for_votes() {
  const auto* pre = std::get_if<PreCandidate>(&role_);
  const auto* real = std::get_if<Candidate>(&role_);
  CHECK(pre != nullptr || real != nullptr);
  for (const auto& [id, peer] : peers_) {
    if (pre != nullptr ? pre->answered.contains(id) : real->answered.contains(id)) continue;
    RequestVote body;
    body.pre_vote = pre != nullptr;
    body.transfer = real != nullptr && real->transfer;
    body.last_index = log_.last();
    body.last_term = log_.last_term();
    Outgoing& out = send(id, body);
    if (pre != nullptr) out.message.term = term().next();
  }
}

/// The first leader of a cluster needs the vote of every voter, not just of a majority. It records
/// the data directory of each voter in the log, so it must have heard from all of them.
bool Core::Impl::elects(const std::function<bool(MemberId)>& granted) const {
  const auto counts = [&](const Member& voter) { return granted(voter.id); };
  if (!configuration().unbound()) return configuration().decides(counts);
  const std::vector<Member>& voters = configuration().voters;
  return std::all_of(voters.begin(), voters.end(), counts);
}

/// The own vote counts only once it is durable, like the vote of any other member.
void Core::Impl::count_votes() {
  if (const auto* pre = std::get_if<PreCandidate>(&role_)) {
    if (elects([&](MemberId id) { return pre->granted.contains(id); })) become_candidate(false);
  } else if (auto* real = std::get_if<Candidate>(&role_)) {
    if (!persistence_.hard_state_durable()) return;
    real->granted.emplace(options_.self, options_.incarnation);
    if (elects([&](MemberId id) { return real->granted.contains(id); })) become_leader();
  }
}

void Core::Impl::on_message(const Message& message, const RequestVoteReply& body) {
  auto* pre = std::get_if<PreCandidate>(&role_);
  auto* real = std::get_if<Candidate>(&role_);
  const bool counts = body.granted && peer_counts(message.from);
  if (body.pre_vote && pre != nullptr) {
    pre->answered.insert(message.from);
    if (counts && message.term == term().next()) pre->granted.insert(message.from);
    count_votes();
    if (std::holds_alternative<PreCandidate>(role_)) consider_pull(message, body);
  } else if (!body.pre_vote && real != nullptr) {
    real->answered.insert(message.from);
    if (counts) real->granted[message.from] = message.incarnation;
    count_votes();
  }
}

// ---- Answering ----

/// Leader stickiness: whether this member knows a working leader. Then it helps nobody else to be
/// elected.
bool Core::Impl::sticky() const {
  if (leader() != nullptr) return true;
  const Follower* self = follower();
  return self != nullptr && self->leader && !self->withdrawn &&
         self->silent_ticks < options_.election_ticks;
}

bool Core::Impl::up_to_date(const RequestVote& body) const {
  if (body.last_term != log_.last_term()) return body.last_term > log_.last_term();
  return body.last_index >= log_.last();
}

/// Whether a pre-vote must be refused because this member has just asked for pre-votes itself. If
/// two members with equal logs campaign at the same moment, they split the votes and both wait for
/// a whole timeout. So the one with the greater id refuses. It does so only for one heartbeat, or
/// until the other has answered: if some links are broken, perhaps only the other one can win.
bool Core::Impl::asks_at_once(const Message& message, const RequestVote& body) const {
  const auto* pre = std::get_if<PreCandidate>(&role_);
  if (pre == nullptr) return false;
  const bool crossed =
      election_ticks_ < options_.heartbeat_ticks || !pre->answered.contains(message.from);
  return crossed && options_.self > message.from && body.last_index == log_.last() &&
         body.last_term == log_.last_term();
}

/// This member answers even if it is not a voter in its own configuration. The candidate may have a
/// newer configuration, and counts only the votes that are valid in that one.
void Core::Impl::on_message(const Message& message, const RequestVote& body) {
  // A member in quarantine only wants to learn our term (quarantine.cc).
  if (body.quarantined) {
    reply(message, RequestVoteReply{true, false, log_.last(), log_.last_term()});
    return;
  }
  std::string why;  // empty: the vote is granted. If several reasons hold, the last one is traced.
  if (quarantined_) {
    why = "quarantined";
  } else if (!up_to_date(body)) {
    why = "its log ends before ours";
  } else if (body.pre_vote) {
    // The real vote would have to be synced, and a stalled member may not be able to do that.
    if (stalled_) why = "stalled";
    if (asks_at_once(message, body)) why = "asking for itself";
    if (sticky()) why = "a live leader is known";
    if (message.term <= term()) why = "its term is not above ours";
  } else {
    // A candidate that has restarted normally asks in a new term. If it asks again in this one, it
    // has lost data, and may already have led this term with other entries.
    // A vote is repeated only to the same opening of the same member.
    const bool repeated =
        hard_state_.vote == message.from && hard_state_.vote_opening == message.opening;
    if (hard_state_.vote && !repeated) why = "voted for " + show(hard_state_.vote);
  }
  const bool granted = why.empty();
  trace(granted ? TraceKind::kVoteGranted : TraceKind::kVoteRefused, Index(), message.from,
        body.pre_vote ? (granted ? "pre-vote" : "pre-vote: " + why) : why);
  if (granted && !body.pre_vote) {
    gave_way_ticks_.erase(message.from);
    if (!hard_state_.vote) set_hard_state({term(), message.from, message.opening});
    if (follower() == nullptr) become_follower(term(), MemberId(), "voted for another");
    await_election();
  }
  const RequestVoteReply answer{body.pre_vote, granted, log_.last(), log_.last_term()};
  reply(message, answer);
  // A candidate that gets the pre-vote has a log at least as new as ours. Perhaps that log holds a
  // configuration that has it back, so it is not told that it was removed.
  if (!granted && body.pre_vote && excludes(message.from)) {
    reply(message, Refusal{RefusalReason::kNoMember, Ordinal(), Opening(), commit_});
  }
  if (granted && body.pre_vote) {
    // The grant names the term in which the candidate would stand. Nobody is in that term yet.
    outgoing_.back().message.term = message.term;
    give_way(message.from);
  }
}

// ---- Giving up ----

/// After granting a pre-vote, this member delays its own election by one heartbeat and two
/// fsyncs, which the real vote request needs first. It does so at most once in 4T for each
/// candidate. Otherwise a candidate that hears nobody would ask for ever, and block the others for
/// ever. A member that asks for pre-votes itself gives that up, and waits for a new election
/// timeout.
void Core::Impl::give_way(MemberId candidate) {
  const auto [at, first] = gave_way_ticks_.try_emplace(candidate, 0);
  if (!first && at->second < kGiveWayTimeouts * options_.election_ticks) return;
  at->second = 0;
  if (std::holds_alternative<PreCandidate>(role_)) become_follower(term(), MemberId(), "");
  election_timeout_ = std::max(election_timeout_, election_ticks_ + options_.heartbeat_ticks);
  election_timeout_ += 2 * stall_.log.usual();
}

/// Steps down at once and asks `next`, if there is one, to campaign. This changes memory only and
/// waits for nothing, so that it also works while the disk hangs.
void Core::Impl::give_up_leadership(const std::string& why, MemberId next) {
  if (leader() == nullptr) return;
  if (next) send(next, TimeoutNow());
  become_follower(term(), MemberId(), why);
  if (next) trace(TraceKind::kHandedOver, Index(), next);
}

/// Ends everything that needs a leader. The outcome of uncommitted proposals is unknown from here
/// on, because a later leader may still commit them. Pending reads are refused, and snapshots to
/// followers are broken off.
void Core::Impl::abandon(Leader& lead, const std::string& why) {
  for (const PendingProposal& each : lead.proposals) {
    output_.outcomes.push_back({each.id, base::Code::kLeadershipLost, term(), each.index});
  }
  lead.proposals.clear();
  for (const std::uint64_t id : lead.reads.abandon()) {
    answer_read(id, base::Code::kNotLeader, Index());
  }
  for (const auto& [id, transfer] : lead.snapshots) output_.snapshot_drops.push_back(id);
  lead.snapshots.clear();
  step_down_reason_ = why;
  trace(TraceKind::kSteppedDown, Index(), MemberId(), why);
}

/// Whether the voter is healthy enough to be handed leadership.
bool Core::Impl::may_succeed(const Member& voter) const {
  if (voter.id == options_.self) return false;
  const Peer& peer = peers_.at(voter.id);
  const bool fresh = peer.silent_ticks < options_.check_quorum_ticks;
  return peer.counts() && fresh && !peer.report.stalled && !peer.report.needs_snapshot;
}

/// The best member to hand over to: a healthy voter, if possible one that is not slow, and among
/// those the one with the longest log. Zero if the healthy voters are too few to elect a leader
/// without this member's vote. That vote may never come: the disk of this member may hang, or its
/// process may be about to end.
MemberId Core::Impl::successor() const {
  const auto sound = [&](const Member& voter) { return may_succeed(voter); };
  if (!configuration().decides(sound)) return MemberId();
  MemberId best;
  std::pair<bool, Index> best_rank;
  for (const Member& voter : configuration().voters) {
    if (!sound(voter)) continue;
    const std::pair rank(!peers_.at(voter.id).report.slow, leader()->progress.at(voter.id).match());
    if (best && rank <= best_rank) continue;
    best = voter.id;
    best_rank = rank;
  }
  return best;
}

/// Judges this member anew. Called whenever pending work has aged or completed, and after each
/// SelfAssessment. A stalled member gives up its role, and so does one that is barred from leading.
void Core::Impl::review_health() {
  stall_cause_ = stall_.cause(options_.stall_ticks + cpu_wait_);
  if (stall_cause_ == StallCause::kNone) {
    if (stalled_) trace(TraceKind::kRecovered, Index(), MemberId(), stall_reason_);
    stalled_ = false;
    stall_reason_.clear();
    if (!stall_.barred.empty()) leave_office(stall_.barred);
    return;
  }
  const std::string reason = stall_.reason(stall_cause_, options_.tick_ms);
  stall_reason_ = reason;
  if (!stalled_) {
    stalled_ = true;
    trace(TraceKind::kStalled, Index(), MemberId(), reason);
    output_.trace.back().is_of_apply = stall_cause_ == StallCause::kApply;
  }
  leave_office(reason);
}

void Core::Impl::leave_office(const std::string& reason) {
  if (leader() != nullptr) {
    if (options_.step_down_on_stall) give_up_leadership(reason, successor());
  } else if (follower() == nullptr && !writes_vote()) {
    become_follower(term(), MemberId(), reason);
  }
}

/// For how long work is pending at the members with which this one compares itself. A follower has
/// only its leader's reports. A leader takes the age that a majority has reached, itself included:
/// the rest cannot commit faster. A member that is silent or stalled excuses nobody.
std::uint32_t Core::Impl::age_at_others(std::uint32_t ProgressReport::*age) const {
  const auto age_at = [&](MemberId id) -> std::uint32_t {
    const auto found = peers_.find(id);
    if (found == peers_.end()) return 0;
    const Peer& peer = found->second;
    const bool fresh = peer.silent_ticks < options_.election_ticks;
    return peer.counts() && fresh && !peer.report.stalled ? peer.report.*age : 0;
  };
  if (leader() == nullptr) return age_at(known_leader());
  const Index own(UINT64_MAX);
  const Index reached = configuration().decided([&](const Member& voter) {
    return voter.id == options_.self ? own : Index(age_at(voter.id));
  });
  return reached == own ? 0 : static_cast<std::uint32_t>(reached.value);
}

}  // namespace raft
