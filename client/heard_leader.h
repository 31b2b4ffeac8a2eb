// Whether a follower vouches for its leader. Pure.
#pragma once

#include <algorithm>

#include "base/wire_names.h"
#include "client/outcome.h"

namespace client {

/// What a follower knows of its leader, if it hears that leader now. Otherwise null.
inline const PeerStatus* heard_leader(const MemberStatus& follower) {
  const auto leader = std::ranges::find(follower.peers, follower.leader, &PeerStatus::member);
  if (leader == follower.peers.end() || !leader->link_up || follower.role == base::role::kStuck)
    return nullptr;
  const auto is_dead = [&](const Condition& each) {
    return each.member == leader->name && each.kind == base::kind::kDead;
  };
  return std::ranges::any_of(follower.conditions, is_dead) ? nullptr : &*leader;
}

}  // namespace client
