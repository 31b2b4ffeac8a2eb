// Conditions and journal events as JSON. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "client/verdict/episodes.h"
#include "client/verdict/verdict.h"

namespace client::ctl {

nlohmann::ordered_json json_of(const FoundCondition& found);

/// An event as /health has it. `by` stays empty.
JournalEvent event_of(const nlohmann::ordered_json& json);
/// The same as /health has it, and `by`.
nlohmann::ordered_json json_of(const JournalEvent& event);

/// Null if there is no overload.
nlohmann::ordered_json overload_json(const ClusterStatus& cluster);

/// Where the newest terms begin in the member's log.
nlohmann::ordered_json terms_json(const MemberStatus& status);

}  // namespace client::ctl
