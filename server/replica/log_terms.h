// Where the terms begin in a member's log. With them, `status` shows how the members' logs differ.
// Pure.
#pragma once

#include <vector>

#include "raft/core.h"
#include "schema/members.h"

namespace server {

/// The newest few, oldest first. Terms never fall along a log, so each is found by a binary search.
std::vector<schema::TermStart> newest_terms(const raft::Core& core);

}  // namespace server
