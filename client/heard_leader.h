// Whether a follower vouches for its leader. Pure.
#pragma once

#include <algorithm>

#include "client/outcome.h"

namespace client {

/// What a follower knows of its leader, if it hears that leader now. Otherwise null.
inline const PeerStatus* heard_leader(const MemberStatus& follower) {
  const auto leader = std::ranges::find(follower.peers, follower.leader, &PeerStatus::member);
  if (leader == follower.peers.end() || !leader->link_up || follower.role == "stuck")
    return nullptr;
  const auto is_dead = [&](const Condition& each) {
    return each.member == leader->name && each.kind == "dead";
  };
  return std::ranges::any_of(follower.conditions, is_dead) ? nullptr : &*leader;
}

}  // namespace client
