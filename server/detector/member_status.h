// The part of a member's status on which the verdict rests (client/verdict/). Real and simulated
// members answer with it. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "health/condition.h"
#include "raft/core.h"
#include "schema/members.h"

namespace server {

struct KnownMember {
  std::string name;            // the id in hex digits if the name is unknown; empty for id zero
  std::string client_address;  // empty if unknown
};

struct MemberView {
  base::MemberId self;
  std::uint64_t now_ms = 0;  // boot-time clock
  std::uint32_t tick_ms = 0;
  std::function<KnownMember(base::MemberId)> known;
};

/// Has the leader, the log, the peers, the conditions, and whether the member is ready.
schema::MemberStatus member_status(const MemberView& view, const raft::CoreStatus& core,
                                   const std::vector<health::Condition>& conditions);

}  // namespace server
