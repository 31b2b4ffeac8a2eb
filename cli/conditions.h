// Conditions and journal events as JSON. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "client/verdict/episodes.h"
#include "client/verdict/verdict.h"

namespace client::ctl {

/// How the disk is of a member before 0.3.0, which has no field `disk`. `speed`: how fast its syncs
/// are, by its own word. A disk that hangs, fails or is full may have been fast until then.
/// `conditions`: the kinds of what the member finds of itself.
std::string disk_of(const std::string& speed, const std::vector<std::string>& conditions);

nlohmann::ordered_json json_of(const FoundCondition& found);

/// An event as /health of any release has it. `by` stays empty.
JournalEvent event_of(const nlohmann::ordered_json& json);
/// The same as /health of this release has it, and `by`.
nlohmann::ordered_json json_of(const JournalEvent& event);

/// Null if there is no overload.
nlohmann::ordered_json overload_json(const ClusterStatus& cluster);

/// Where the newest terms begin in the member's log.
nlohmann::ordered_json terms_json(const MemberStatus& status);

}  // namespace client::ctl
