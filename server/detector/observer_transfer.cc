// Gives the policy of transfers what only Raft knows, and carries out its moves.
#include <utility>

#include "server/detector/observer.h"

namespace server {

void Observer::judge_cost(std::uint64_t now_us, const raft::CoreStatus& core) {
  constexpr std::uint64_t kMaxLag = 1024;  // a successor may lack so many entries
  if (core.stalled) return policy_.stalled();
  const health::WriteCosts costs(
      {matrix_, matrix_.rows().at(options_.self).row, voters_, now_us / 1000, timeouts_});
  write_path_ = costs.write_path();
  bottleneck_ = costs.bottleneck();
  if (!bottleneck_ && measured_.busy) bottleneck_ = health::Stage::kCpu;

  health::TransferRound round{led_term(core), {.busy = measured_.busy, .links = measured_.links}};
  round.load.rounds = measured_.took_us > scaled_us(kEveryMs * 3 / 2) ? 2 : 1;
  round.load.links.feeds_returned_member = feeds_returned_member(now_us, core);
  round.majority_has_room = own_.low_space && majority_has_room(now_us, core);
  for (const raft::PeerStatus& peer : core.peers) {
    round.load.sends_snapshot |= bool(peer.snapshot);
    const bool keeps_up = peer.link_up && !peer.progress.stalled && !peer.progress.needs_snapshot &&
                          peer.match + kMaxLag >= core.commit;
    if (round.led_term != 0 && keeps_up && core.configuration.find_voter(peer.id) != nullptr)
      round.caught_up.push_back(peer.id);
  }
  if (round.led_term != 0 && std::exchange(led_term_, core.term) != core.term)
    led_since_us_ = now_us;
  const auto name_of = [this](base::MemberId id) { return port_.name_of(id); };
  if (const auto move = policy_.round(costs, round, name_of))
    port_.yield_leadership(move->to, move->reason, move->patience_ms, move->catch_up_ms);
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

}  // namespace server
