// Whether the clients of a member would do better at another one. Pure.
#pragma once

#include <set>

#include "server/status/status_board.h"

namespace server {

/// Whether a cluster exists, and this member is no part of it: it is empty, removed, barred or a
/// copy, or most of its peers belong to another cluster.
bool is_left_out(const NodeStatus& status);

/// Whether the others could be a majority without this member. One that refuses connections is
/// down, and those in `leaderless` have said that they have no leader.
bool others_may_serve(const NodeStatus& status, const std::set<base::MemberId>& leaderless = {});

}  // namespace server
