// What a write costs at this member, and when this leader transfers leadership.
#include <algorithm>
#include <utility>

#include "server/detector/observer.h"

namespace server {
namespace {

using base::MemberId;
using health::Candidate;
using health::Condition;
using health::ConditionKind;

/// A leader takes no writes while it tries to transfer. So the time between attempts doubles.
constexpr std::uint64_t kMoveAgainMs = 300, kMaxMoveAgainMs = 60'000;
/// A leader that does not serve clients waits for so long before it hands over. If the cause
/// affects all members, their own probes have noticed it by then, and none of them is better.
constexpr std::uint64_t kUnservedMs = 2500;
/// The same for a full leader: the others that the same write has filled say so by then.
constexpr std::uint64_t kFullMs = 150;
/// A leader that does not serve clients hands over only once it has led for so long.
constexpr std::uint64_t kTenureMs = 10'000;
constexpr std::uint64_t kMaxLag = 1024;  // a successor may lack so many entries
/// A successor has the time of so many writes to catch up.
constexpr double kPatienceWrites = 8;
constexpr double kMaxPatienceMs = 10'000;
/// The same before writes stop, if nothing is wrong with the leader.
constexpr std::uint64_t kCatchUpMs = 5000;
constexpr double kTimesSlower = 1.5;

}  // namespace

void Observer::judge_cost(std::uint64_t now_us, const raft::CoreStatus& core) {
  const std::uint64_t now_ms = now_us / 1000;
  health::LeadershipRound round;
  for (const auto& [id, known] : matrix_.rows()) {
    if (!known.row.transfer) continue;
    leadership_.heard_of(*known.row.transfer, led_term(core), now_ms);
    if (known.row.transfer->term + 1 == led_term(core))
      round.predecessor_is_slow = known.row.has(ConditionKind::kSlow);
  }
  if (core.stalled) return leadership_.forget();
  const health::WriteCosts costs(matrix_, options_.self, voters_, now_ms, timeouts_);
  link_queues_ = costs.link_queues();
  bottleneck_ = costs.bottleneck();
  if (!bottleneck_ && measured_.busy) bottleneck_ = health::Stage::kCpu;
  round.now_ms = now_ms;
  round.count = measured_.took_us > scaled_us(kEveryMs * 3 / 2) ? 2 : 1;
  round.led_term = led_term(core);
  round.log_bytes = measured_.log_bytes;
  round.link_bytes = measured_.link_bytes;
  round.idle_share = measured_.idle_share;
  round.feeds_returned_member = feeds_returned_member(now_us, core);
  round.busy = measured_.busy;
  round.sends_snapshot = std::any_of(core.peers.begin(), core.peers.end(),
                                     [](const auto& peer) { return bool(peer.snapshot); });
  if (round.led_term != 0) round.candidates = candidates(core, costs);
  leadership_.round(costs, round, [this](MemberId id) { return port_.name_of(id); });
  if (round.led_term != 0) consider_moving(now_us, core, std::move(round.candidates));
}

/// A leader whose link is too narrow for that member ever to catch up is excused only for a while.
bool Observer::feeds_returned_member(std::uint64_t now_us, const raft::CoreStatus& core) {
  constexpr std::uint64_t kMaxMs = 30'000;
  bool feeds = false;
  for (const raft::PeerStatus& peer : core.peers) {
    const auto known = peers_.find(peer.id);
    if (known == peers_.end() || !peer.link_up || known->second.returned_us == 0) continue;
    std::uint64_t& returned_us = known->second.returned_us;
    if (why_behind(core, peer).empty() || now_us > returned_us + scaled_us(kMaxMs)) returned_us = 0;
    feeds |= returned_us != 0;
  }
  return feeds;
}

void Observer::consider_moving(std::uint64_t now_us, const raft::CoreStatus& core,
                               std::vector<Candidate> candidates) {
  if (std::exchange(led_term_, core.term) != core.term || led_since_us_ == 0) {
    led_since_us_ = next_move_us_ = now_us;
    move_again_ms_ = kMoveAgainMs;
  }
  if (now_us < next_move_us_ && !last_move_could_wait_) return;
  auto move = leadership_.move();
  const Condition* why = why_hand_over(now_us);
  // A full leader refuses all writes, and no candidate is full. So there is nothing to wait for.
  const bool is_full = why != nullptr && why->kind == ConditionKind::kFull;
  if ((!move || move->can_wait) && why != nullptr &&
      (is_full || now_us - led_since_us_ >= scaled_us(kTenureMs))) {
    std::erase_if(candidates, [&](const Candidate& each) {
      const health::Row& row = matrix_.rows().at(each.id).row;
      const auto rests = [&](std::uint32_t age_ms) { return age_ms < scaled_ms(kRestMs); };
      return row.has(ConditionKind::kUnserved) ||
             (!is_full && std::any_of(row.moves_ms.begin(), row.moves_ms.end(), rests));
    });
    if (const Candidate* best = health::cheapest(candidates)) {
      move = {best->id, to_string(*why) + "; " + port_.name_of(best->id) + " is healthy"};
    }
  }
  if (!move && own_.low_space && own_.low_space->compact_to && majority_has_room(now_us, core)) {
    std::erase_if(candidates, [&](const Candidate& each) {
      return matrix_.rows().at(each.id).row.low_space.has_value();
    });
    if (const Candidate* best = health::cheapest(candidates))
      move = {best->id, "its volume is nearly full; " + port_.name_of(best->id) + " has room", 0,
              true};
  }
  if (!move || (move->can_wait && now_us < next_move_us_)) return;
  if (std::exchange(last_move_could_wait_, move->can_wait) && !move->can_wait)
    move_again_ms_ = kMoveAgainMs;
  // The first attempt may be refused at once, so the second does not wait for its end.
  const std::uint32_t patience = patience_ms(move->cost_ms);
  next_move_us_ = now_us + scaled_us(move_again_ms_);
  if (move_again_ms_ > kMoveAgainMs) next_move_us_ += std::uint64_t{patience} * 1000;
  move_again_ms_ = std::min(2 * move_again_ms_, kMaxMoveAgainMs);
  moved_us_ = now_us;
  port_.yield_leadership(move->to, move->reason, patience,
                         move->can_wait ? static_cast<std::uint32_t>(scaled_ms(kCatchUpMs)) : 0);
}

std::uint32_t Observer::patience_ms(double cost_ms) const {
  const double write_ms = std::max(cost_ms, leadership_.cost().total_ms());
  return static_cast<std::uint32_t>(std::min(kPatienceWrites * write_ms, kMaxPatienceMs));
}

/// Why this leader should hand over however fast it is; null if it should not.
const Condition* Observer::why_hand_over(std::uint64_t now_us) const {
  for (const Condition& each : own_conditions_) {
    const std::uint64_t age_ms = now_us / 1000 - each.since_ms;
    const bool lasts = each.kind == ConditionKind::kUnserved && age_ms >= scaled_ms(kUnservedMs);
    if (lasts || (each.kind == ConditionKind::kFull && age_ms >= scaled_ms(kFullMs))) return &each;
  }
  return nullptr;
}

/// The other voters that can lead. Some count only if there is no other: those whose probes fail,
/// which may be this leader's fault, after them those that are slower than this one or were slow
/// leaders lately, and last those behind a full link, since writes stop while the target catches
/// up, and those that would hand over again for room. One that stutters comes after all these.
std::vector<Candidate> Observer::candidates(const raft::CoreStatus& core,
                                            const health::WriteCosts& costs) const {
  std::vector<Candidate> proven, unserved, relapsing, backlogged, irregular;
  for (const raft::PeerStatus& peer : core.peers) {
    const auto cost = costs.of(peer.id);
    if (!cost || core.configuration.find_voter(peer.id) == nullptr) continue;
    const health::Matrix::Known& known = matrix_.rows().at(peer.id);
    const bool fit = std::all_of(
        known.row.conditions.begin(), known.row.conditions.end(),
        [](const Condition& each) { return part_of(each.kind) == health::Part::kLeads; });
    const bool keeps_up = peer.link_up && !peer.progress.stalled && !peer.progress.needs_snapshot &&
                          peer.match + kMaxLag >= core.commit;
    if (!fit || !keeps_up) continue;
    const health::Row& row = known.row;
    const bool was_slow_leader = row.transfer && row.transfer->stage;
    const bool is_slower = cost->usual.total_ms() > kTimesSlower * leadership_.cost().total_ms();
    if (peers_.at(peer.id).phi.is_irregular()) {
      irregular.push_back({peer.id, *cost});
    } else if (costs.is_backlogged(peer.id) || (row.low_space && row.low_space->compact_to)) {
      backlogged.push_back({peer.id, *cost});
    } else if ((row.has(ConditionKind::kSlow) && (was_slow_leader || is_slower)) ||
               !row.moves_ms.empty()) {
      relapsing.push_back({peer.id, *cost});
    } else {
      (row.has(ConditionKind::kUnserved) ? unserved : proven).push_back({peer.id, *cost});
    }
  }
  for (const auto* tier : {&proven, &unserved, &relapsing, &backlogged}) {
    if (!tier->empty()) return *tier;
  }
  return irregular;
}

}  // namespace server
