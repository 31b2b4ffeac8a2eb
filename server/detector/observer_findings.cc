// Which of the conditions that were found stand, and how many members may still stop.
#include <algorithm>
#include <iterator>
#include <utility>

#include "health/survival.h"
#include "kv/scrub.h"
#include "server/detector/observer.h"

namespace server {
namespace {

using base::MemberId;
using health::Condition;
using health::ConditionKind;

constexpr std::uint32_t kFoundToStand = 3;
constexpr std::uint32_t kMissedToEnd = 5;
/// Two stages that are equally slow take turns. That must not flood the journal.
constexpr std::uint32_t kRoundsOfNewStage = 20;

}  // namespace

// ---- Conditions ----

void Observer::judge(std::uint64_t now_us, const raft::CoreStatus& core) {
  // That this member has no leader, or is shutting down, the Raft core reports itself.
  std::vector<Condition> found;
  std::copy_if(own_conditions_.begin(), own_conditions_.end(), std::back_inserter(found),
               [](const Condition& own) { return is_repeated(own.kind); });
  for (Condition& each : judge_rows(now_us, core)) {
    // What this member says of itself is in its row, too.
    const bool known = std::any_of(own_conditions_.begin(), own_conditions_.end(),
                                   [&](const Condition& own) { return own.same_as(each); });
    if (known) continue;
    each.since_ms = now_us / 1000;
    found.push_back(std::move(each));
  }
  for (Condition& each : judge_pool(core.configuration, now_us)) {
    each.since_ms = now_us / 1000;
    found.push_back(std::move(each));
  }
  for (Condition& each : judge_times()) {
    const bool known = std::any_of(found.begin(), found.end(),
                                   [&](const Condition& one) { return one.same_as(each); });
    if (known) continue;
    each.since_ms = now_us / 1000;
    found.push_back(std::move(each));
  }
  for (Condition each : own_.of_links) {
    each.since_ms = now_us / 1000;
    found.push_back(std::move(each));
  }
  judge_logs(now_us, core, found);
  follow(std::move(found));
}

void Observer::follow_commit(std::uint64_t now_us, const raft::CoreStatus& core) {
  const auto leader = std::ranges::find(core.peers, core.leader, &raft::PeerStatus::id);
  if (leader != core.peers.end()) lag_.note_commit(now_us / 1000, leader->progress.commit);
  if (led_term(core) != 0) lag_.note_commit(now_us / 1000, core.commit);
}

/// Only a leader knows.
std::string Observer::why_behind(const raft::CoreStatus& core, const raft::PeerStatus& peer) const {
  if (led_term(core) == 0) return "";
  if (peer.snapshot) return "it is receiving a snapshot";
  // Until its first reply to a new leader, the report of a follower is old.
  const bool is_new = led_term_ != core.term || turned_us_ < led_since_us_ + scaled_us(1000);
  if (is_new && !peer.match) return "";
  return lag_.why_behind(std::max(peer.match, peer.progress.last));
}

/// Adds the followers that are behind. One that has just started may not know it yet.
void Observer::judge_logs(std::uint64_t now_us, const raft::CoreStatus& core,
                          std::vector<Condition>& found) const {
  for (const raft::PeerStatus& peer : core.peers) {
    std::string why = why_behind(core, peer);
    const auto known = matrix_.rows().find(peer.id);
    if (why.empty() || known == matrix_.rows().end() || !is_fresh(known->second, now_us)) continue;
    const bool is_explained = std::ranges::any_of(found, [&](const Condition& each) {
      return each.subject == peer.id && part_of(each.kind) == health::Part::kNone;
    });
    if (!is_explained)
      found.push_back(
          {ConditionKind::kCatchingUp, peer.id, MemberId(), std::move(why), now_us / 1000});
  }
}

/// Learners judge, too, and are judged. So each of them learns whether its state is damaged.
std::vector<Condition> Observer::judge_rows(std::uint64_t now_us,
                                            const raft::CoreStatus& core) const {
  const health::Members members{voters_, learners_with_rows(core)};
  const auto has_self = [&](const std::vector<MemberId>& ids) {
    return std::find(ids.begin(), ids.end(), options_.self) != ids.end();
  };
  if (!has_self(members.voters) && !has_self(members.learners)) return {};
  if (members.voters.size() + members.learners.size() == 1) return {};
  return health::judge(
      matrix_, options_.self, members, now_us / 1000, timeouts_,
      [this](MemberId id) { return port_.name_of(id); }, kv::name_of_scrub_range);
}

/// The learners that send rows, or should. In a pool none does. Until the first row of a new
/// learner comes, a connection to it is the only sign that it lives.
std::vector<MemberId> Observer::learners_with_rows(const raft::CoreStatus& core) const {
  std::vector<MemberId> found;
  if (in_pool_) return found;
  const auto is_connected = [&](MemberId id) {
    return std::any_of(core.peers.begin(), core.peers.end(),
                       [&](const raft::PeerStatus& peer) { return peer.id == id && peer.link_up; });
  };
  for (const raft::Member& learner : core.configuration.learners) {
    const bool has_started = bool(learner.incarnation);
    const bool is_new = !matrix_.rows().contains(learner.id) && is_connected(learner.id);
    if (has_started && !is_new) found.push_back(learner.id);
  }
  return found;
}

/// Notes who had the same state in this member's last scrub. That is the evidence for an upgrade.
/// A state that came by a snapshot proves nothing, so only the entries since count.
/// It holds for the process that took part: the next one may be another program.
void Observer::compare_scrubs(std::uint64_t now_us, const ReplicaStatus& status) {
  std::vector<MemberId>& with = agreement_.with;
  for (const raft::PeerStatus& link : status.core.peers) {
    const auto known = matrix_.rows().find(link.id);
    if (known == matrix_.rows().end() || !peers_.contains(link.id)) continue;
    Peer& peer = peers_.at(link.id);
    const health::Row& row = known->second.row;
    if (!link.link_up) peer.down_us = now_us;
    const bool runs = peer.heard_us > peer.down_us;
    if (!runs || row.epoch != peer.agreed_epoch) std::erase(with, link.id);
    if (!runs || scrub_index_ <= status.applied_from.value || row.scrub_index != scrub_index_ ||
        row.scrub != scrub_)
      continue;
    if (std::exchange(agreed_index_, scrub_index_) != scrub_index_)
      agreement_ = {{}, scrub_index_ - status.applied_from.value};
    if (std::find(with.begin(), with.end(), link.id) == with.end()) with.push_back(link.id);
    peer.agreed_epoch = row.epoch;
  }
}

/// Compares what was found in this round with the rounds before.
void Observer::follow(std::vector<Condition> found) {
  for (Finding& each : findings_) {
    const auto at = std::find_if(found.begin(), found.end(), [&](const Condition& condition) {
      return condition.same_as(each.condition);
    });
    if (at == found.end()) {
      each.found = 0;
      ++each.missed;
      continue;
    }
    each.condition.reason = std::move(at->reason);
    each.condition.stage = at->stage;
    if (each.stands) follow_stage(each);
    found.erase(at);
    ++each.found;
    each.missed = 0;
  }
  for (Condition& condition : found) findings_.push_back({std::move(condition), 1, 0});
  for (Finding& each : findings_) {
    if (!each.stands && each.found >= kFoundToStand) {
      each.stands = true;
      each.reported = each.condition;
      port_.condition_changed(each.condition, true);
      const bool own = each.condition.subject == options_.self;
      if (own && each.condition.kind == ConditionKind::kDiverged) {
        port_.diverged(each.condition.reason);
      }
    } else if (each.stands && each.missed >= kMissedToEnd) {
      port_.condition_changed(each.reported, false);
    }
  }
  std::erase_if(findings_, [](const Finding& each) {
    return each.stands ? each.missed >= kMissedToEnd : each.missed > 0;
  });
}

void Observer::follow_stage(Finding& finding) {
  // The reasons of kNoMember have no running figures, and each asks for something else.
  const bool has_new_advice = finding.condition.kind == ConditionKind::kNoMember &&
                              finding.condition.reason != finding.reported.reason;
  if (finding.condition.stage != finding.reported.stage || has_new_advice) {
    if (++finding.other_stage < kRoundsOfNewStage) return;
    port_.condition_changed(finding.reported, false);
    port_.condition_changed(finding.condition, true);
  }
  finding.reported = finding.condition;
  finding.other_stage = 0;
}

std::vector<Condition> Observer::conditions() const {
  std::vector<Condition> all = own_conditions_;
  for (const Finding& each : findings_) {
    const Condition& condition = each.condition;
    const bool known = std::any_of(own_conditions_.begin(), own_conditions_.end(),
                                   [&](const Condition& own) { return own.same_as(condition); });
    // These kinds rest on its own word alone, and have ended as soon as it no longer finds them.
    const bool ended = condition.subject == options_.self && condition.kind <= ConditionKind::kSlow;
    // A member that has its place and its data counts at once. Writes may have waited for it.
    const bool has_arrived = each.missed > 0 && (condition.kind == ConditionKind::kNoMember ||
                                                 condition.kind == ConditionKind::kCatchingUp);
    if (each.stands && !known && !ended && !has_arrived) all.push_back(condition);
  }
  return all;
}

void Observer::count_stops(std::uint64_t now_us, const raft::CoreStatus& core) {
  const auto is_among = [](const std::vector<raft::Member>& members, MemberId id) {
    return std::any_of(members.begin(), members.end(),
                       [&](const raft::Member& member) { return member.id == id; });
  };
  std::vector<health::Voter> voters;
  for (const MemberId id : voters_) {
    health::Voter voter;
    voter.id = id;
    voter.incoming = is_among(core.configuration.voters, id);
    voter.outgoing = is_among(core.configuration.outgoing, id);
    voters.push_back(std::move(voter));
  }
  health::look_at_voters(voters, matrix_, conditions(), now_us / 1000, timeouts_);
  // When a process ends, its connections close. That shows a second before its last row is old.
  const auto is_closed = [&](MemberId id) {
    return std::any_of(core.peers.begin(), core.peers.end(), [&](const raft::PeerStatus& peer) {
      return peer.id == id && !peer.link_up;
    });
  };
  for (health::Voter& voter : voters) {
    if (voter.id == options_.self) std::erase_if(voter.hears, is_closed);
    const auto peer = std::ranges::find(core.peers, voter.id, &raft::PeerStatus::id);
    const bool is_peer = peer != core.peers.end();
    if (is_peer && !why_behind(core, *peer).empty())
      voter.part = health::Part::kNone, voter.stores = false;
    // Reports pass only between the leader and each follower.
    if (is_peer && core.leader != voter.id && core.leader != options_.self) continue;
    const raft::ProgressReport& told = is_peer ? peer->progress : core.progress;
    if (told.log_pending_ticks >= core.standstill_ticks) voter.stores = false;
    if (std::max(told.log_pending_ticks, told.apply_pending_ticks) >= core.standstill_ticks)
      voter.part = health::Part::kNone;
  }
  stops_to_outage_ = health::stops_to_outage(voters, options_.self);
}

/// Nothing while some voter does not tell its load, or if the cluster does not survive a stop.
std::optional<double> Observer::load_after_a_stop(std::uint64_t now_us) const {
  if (stops_to_outage_.value_or(0) < 2) return std::nullopt;
  std::vector<health::MemberLoad> loads;
  for (const MemberId id : voters_) {
    const auto known = matrix_.rows().find(id);
    if (known == matrix_.rows().end() || !is_fresh(known->second, now_us)) return std::nullopt;
    const health::Row& row = known->second.row;
    if (!row.load) return std::nullopt;
    loads.push_back({id, row.leads, *row.load});
  }
  return health::load_after_a_stop(loads);
}

const Condition* Observer::standing(ConditionKind kind, MemberId subject) const {
  for (const Finding& each : findings_) {
    const bool same = each.condition.kind == kind && each.condition.subject == subject;
    if (each.stands && same) return &each.condition;
  }
  return nullptr;
}

}  // namespace server
