// Why a member that has told its status takes no writes. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/wire_names.h"
#include "client/outcome.h"

namespace client {

/// What an endpoint that does not lead says that it lacks.
enum class Lack : std::uint8_t { kNothing, kLeader, kQuorum };

inline Lack lack_of(const MemberStatus& status) {
  const auto says = [&](const char* kind) {
    return std::ranges::any_of(status.conditions, [&](const Condition& each) {
      return each.member == status.name && each.kind == kind;
    });
  };
  if (says(base::kind::kNoQuorum)) return Lack::kQuorum;
  return says(base::kind::kNoLeader) ? Lack::kLeader : Lack::kNothing;
}

/// Only a member can tell that the quorum is lost: it may reach peers that the client does not.
inline std::string why_no_leader(const MemberStatus& status) {
  for (const Condition& each : status.conditions)
    if (each.kind == base::kind::kNoQuorum && each.member == status.name)
      return "no quorum: " + each.reason;
  const std::string kind = std::string(base::kind::kNoLeader) + ": ";
  if (status.reason.starts_with(kind)) return status.reason.substr(kind.size());
  return status.reason.empty() ? status.role : status.role + ", " + status.reason;
}

}  // namespace client
