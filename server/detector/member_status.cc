#include "server/detector/member_status.h"

#include <algorithm>
#include <utility>

namespace server {
namespace {

schema::PeerStatus peer_status_of(const raft::PeerStatus& peer, const MemberView& view) {
  KnownMember member = view.known(peer.id);
  return {.member = peer.id,
          .name = std::move(member.name),
          .link_up = peer.link_up,
          .match = peer.match,
          .silent_ms = std::uint64_t{peer.silent_ticks} * view.tick_ms,
          .stalled = peer.progress.stalled,
          .quarantined = peer.progress.quarantined,
          .client_address = std::move(member.client_address)};
}

void tell_core(const raft::CoreStatus& core, const MemberView& view, schema::MemberStatus& to) {
  to.leader = core.leader;
  to.leader_name = view.known(core.leader).name;
  to.voted_for = view.known(core.vote).name;
  to.first = core.first;
  to.last = core.last;
  to.durable = core.durable;
  to.commit = core.commit;
  to.stalled = core.stalled;
  const auto stands_ms = [&](std::uint32_t ticks) {
    return ticks < core.standstill_ticks ? 0 : std::uint64_t{ticks} * view.tick_ms;
  };
  to.log_stands_ms = stands_ms(core.progress.log_pending_ticks);
  to.apply_stands_ms = stands_ms(core.progress.apply_pending_ticks);
  to.quarantined = core.quarantined;
  to.step_down_reason = core.step_down_reason;
  to.leader_changes = core.leader_changes;
  for (const raft::PeerStatus& peer : core.peers) {
    to.peers.push_back(peer_status_of(peer, view));
    to.peers.back().learner = core.configuration.find_voter(peer.id) == nullptr;
  }
}

void tell_conditions(const std::vector<health::Condition>& conditions, const MemberView& view,
                     schema::MemberStatus& to) {
  const std::uint64_t now_ms = view.now_ms;
  for (const health::Condition& each : conditions) {
    to.conditions.push_back({.kind = std::string(health::name_of(each.kind)),
                             .member = view.known(each.subject).name,
                             .other = view.known(each.other).name,
                             .reason = each.reason,
                             .for_ms = now_ms > each.since_ms ? now_ms - each.since_ms : 0,
                             .hinders_writes = health::hinders(each.kind, health::Purpose::kWrite),
                             .stage = std::string(health::name_of(each.stage))});
  }
  const auto hindering = health::hindering(conditions, view.self, health::Purpose::kWrite);
  to.ready = hindering.empty();
  if (to.ready) return;
  to.reason = health::to_string(hindering.front());
  std::uint64_t since_ms = now_ms;
  for (const health::Condition& each : hindering) since_ms = std::min(since_ms, each.since_ms);
  to.unready_for_ms = std::max<std::uint64_t>(1, now_ms - since_ms);
}

}  // namespace

schema::MemberStatus member_status(const MemberView& view, const raft::CoreStatus& core,
                                   const std::vector<health::Condition>& conditions) {
  schema::MemberStatus status;
  tell_core(core, view, status);
  tell_conditions(conditions, view, status);
  return status;
}

}  // namespace server
