// Which of the conditions that were found stand, how many members may still stop, and when this
// leader hands over.
#include <algorithm>
#include <iterator>
#include <utility>

#include "health/survival.h"
#include "server/detector/observer.h"

namespace server {
namespace {

using base::MemberId;
using health::Condition;
using health::ConditionKind;
using health::SpeedClass;

constexpr std::uint32_t kFoundToStand = 3;
constexpr std::uint32_t kMissedToEnd = 5;
// The least time between two attempts to hand over.
constexpr std::uint64_t kMoveAgainMs = 1000;
// A leader that does not serve clients waits for so long before it hands over. If the cause affects
// all members, their own probes have noticed it by then, and none of them is a better leader.
constexpr std::uint64_t kUnservedMs = 2500;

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
  follow(std::move(found));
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
  return health::judge(matrix_, options_.self, members, now_us / 1000, matrix_options_,
                       [this](MemberId id) { return port_.name_of(id); });
}

/// The learners that send rows, or should. In a pool none does. A new learner sends none before it
/// knows the configuration, which may come with a large snapshot. Until then, a connection to it is
/// the only sign that it lives.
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
    found.erase(at);
    ++each.found;
    each.missed = 0;
  }
  for (Condition& condition : found) findings_.push_back({std::move(condition), 1, 0});
  for (Finding& each : findings_) {
    if (!each.stands && each.found >= kFoundToStand) {
      each.stands = true;
      port_.condition_changed(each.condition, true);
      const bool own = each.condition.subject == options_.self;
      if (own && each.condition.kind == ConditionKind::kDiverged) {
        port_.diverged(each.condition.reason);
      }
    } else if (each.stands && each.missed >= kMissedToEnd) {
      port_.condition_changed(each.condition, false);
    }
  }
  std::erase_if(findings_, [](const Finding& each) {
    return each.stands ? each.missed >= kMissedToEnd : each.missed > 0;
  });
}

std::vector<Condition> Observer::conditions() const {
  std::vector<Condition> all = own_conditions_;
  for (const Finding& each : findings_) {
    const Condition& condition = each.condition;
    const bool known = std::any_of(own_conditions_.begin(), own_conditions_.end(),
                                   [&](const Condition& own) { return own.same_as(condition); });
    // Others can find a member slow. The kinds before that one rest on its own word alone, and have
    // ended as soon as it no longer finds them.
    const bool ended = condition.subject == options_.self && condition.kind < ConditionKind::kSlow;
    if (each.stands && !known && !ended) all.push_back(condition);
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
  health::look_at_voters(voters, matrix_, conditions(), now_us / 1000, matrix_options_);
  // When a process ends, its connections close. That shows a second before its last row is old.
  const auto is_closed = [&](MemberId id) {
    return std::any_of(core.peers.begin(), core.peers.end(), [&](const raft::PeerStatus& peer) {
      return peer.id == id && !peer.link_up;
    });
  };
  for (health::Voter& voter : voters) {
    if (voter.id == options_.self) std::erase_if(voter.hears, is_closed);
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

// ---- Handing over ----

std::vector<std::uint32_t> Observer::own_moves_ms(std::uint64_t now_us) const {
  std::vector<std::uint32_t> ages;
  for (const std::uint64_t at_us : moves_us_) {
    const std::uint64_t age_ms = (now_us - at_us) / 1000;
    if (age_ms < options_.leadership.moves_within_ms) {
      ages.push_back(static_cast<std::uint32_t>(age_ms));
    }
  }
  return ages;
}

void Observer::consider_moving(std::uint64_t now_us, const raft::CoreStatus& core) {
  if (core.role != raft::Role::kLeader) {
    led_since_us_ = 0;
    return;
  }
  if (led_since_us_ == 0 || led_term_ != core.term) {
    led_since_us_ = now_us;
    led_term_ = core.term;
  }
  const Condition* why = why_hand_over(now_us);
  if (why == nullptr || now_us < next_move_us_) return;
  // If this member still leads in the term of its last hand-over, that one failed. It does not
  // count towards the limit.
  if (moved_in_ == core.term && !moves_us_.empty()) moves_us_.pop_back();
  moved_in_ = base::Term();
  std::vector<std::uint32_t> moves_ms = own_moves_ms(now_us);
  const auto others = candidates(now_us, core, moves_ms);
  // Writes go on under a slow leader. Under one that is full or serves no clients they do not, so
  // it need not mind how often others have handed over.
  if (why->kind != ConditionKind::kSlow) moves_ms.clear();
  const auto move =
      health::should_move(SpeedClass::kSlow, (now_us - led_since_us_) / 1000 / options_.time_scale,
                          others, moves_ms, options_.leadership);
  if (!move) return;
  next_move_us_ = now_us + scaled_us(kMoveAgainMs);
  moves_us_.push_back(now_us);
  moved_in_ = core.term;
  port_.yield_leadership(move->to, to_string(*why) + "; " + port_.name_of(move->to) + " is " +
                                       std::string(health::name_of(move->speed)));
}

/// Why this leader should hand over; null if it should not. A leader whose disk is full, or that
/// does not serve clients, looks for a successor as a slow one does.
const Condition* Observer::why_hand_over(std::uint64_t now_us) const {
  for (const Condition& each : own_conditions_) {
    const std::uint64_t age_ms = now_us / 1000 - each.since_ms;
    const bool lasts = each.kind == ConditionKind::kUnserved && age_ms >= scaled_ms(kUnservedMs);
    const bool at_once = each.kind == ConditionKind::kFull || each.kind == ConditionKind::kSlow;
    if (lasts || at_once) return &each;
  }
  return standing(ConditionKind::kSlow, options_.self);
}

const Condition* Observer::standing(ConditionKind kind, MemberId subject) const {
  for (const Finding& each : findings_) {
    const bool same = each.condition.kind == kind && each.condition.subject == subject;
    if (each.stands && same) return &each.condition;
  }
  return nullptr;
}

/// The other voters, as possible successors. Adds the ages of the hand-overs that they made to
/// `moves_ms`.
std::vector<health::Candidate> Observer::candidates(std::uint64_t now_us,
                                                    const raft::CoreStatus& core,
                                                    std::vector<std::uint32_t>& moves_ms) const {
  std::vector<health::Candidate> all;
  // The reads of a follower wait for this leader. If it is slow, failed probes of followers are its
  // own fault.
  const bool is_slow = standing(ConditionKind::kSlow, options_.self) != nullptr;
  const SpeedClass unserved = is_slow ? SpeedClass::kDegraded : SpeedClass::kSlow;
  for (const raft::PeerStatus& peer : core.peers) {
    const auto known = matrix_.rows().find(peer.id);
    if (known == matrix_.rows().end() || core.configuration.find_voter(peer.id) == nullptr)
      continue;
    const health::Row& row = known->second.row;
    const std::uint32_t age_ms = known->second.age_ms(now_us / 1000);
    health::Candidate candidate;
    candidate.id = peer.id;
    const bool fit = std::all_of(
        row.conditions.begin(), row.conditions.end(),
        [](const Condition& each) { return part_of(each.kind) == health::Part::kLeads; });
    candidate.sound = is_fresh(known->second, now_us) && peer.link_up && fit &&
                      !peer.progress.stalled && !peer.progress.needs_snapshot;
    candidate.speed = row.speed;
    if (row.has(ConditionKind::kUnserved)) candidate.speed = std::max(row.speed, unserved);
    if (standing(ConditionKind::kSlow, peer.id) != nullptr) candidate.speed = SpeedClass::kSlow;
    candidate.lag = core.last > peer.match ? core.last - peer.match : 0;
    for (const std::uint32_t moved_ms : row.moves_ms) {
      moves_ms.push_back(moved_ms + age_ms);
      candidate.moved_ms =
          std::min<std::uint64_t>(candidate.moved_ms.value_or(UINT64_MAX), moved_ms + age_ms);
    }
    all.push_back(candidate);
  }
  return all;
}

}  // namespace server
