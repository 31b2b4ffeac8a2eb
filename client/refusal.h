// Why a member that has told its status takes no writes. Pure.
#pragma once

#include <string>

#include "client/outcome.h"

namespace client {

/// Only a member can tell that the quorum is lost: it may reach peers that the client does not.
inline std::string why_no_leader(const MemberStatus& status) {
  for (const Condition& each : status.conditions)
    if (each.kind == "no-quorum" && each.member == status.name) return "no quorum: " + each.reason;
  const std::string kind = "no-leader: ";
  if (status.reason.starts_with(kind)) return status.reason.substr(kind.size());
  return status.reason.empty() ? status.role : status.role + ", " + status.reason;
}

}  // namespace client
