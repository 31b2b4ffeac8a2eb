// The one judgement of whether writes go on, who may still fail, and how many members must be
// healed. Pure.
#pragma once

#include <string>

#include "client/verdict/verdict.h"

namespace client {

/// Fills in `writes`, `to_heal` and `out`, and lowers `stops_to_outage` to what the answers show.
/// `witness`: the leader, or else the reachable member with the highest term; null: nobody answers.
void judge_writes(ClusterStatus& cluster, const MemberStatus* witness);

/// "go-on", "stopped" or "unknown".
const char* name_of(Writes writes);
/// "writes have stopped: at least 2 members must be healed". Empty if they go on.
std::string describe_writes(const ClusterStatus& cluster);
/// "no entry has been applied for 7 s, although some wait". Empty if the member's work goes on, or
/// if a condition says that already.
std::string why_it_stands_still(const MemberStatus& member);

}  // namespace client
