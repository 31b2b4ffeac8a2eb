// Releases before 0.5.0 report the stage of a condition, and the condition of a journal event, only
// inside a sentence. This reads those sentences. All other code goes by fields, so that today's
// sentences can change. Pure.
#pragma once

#include <optional>
#include <string_view>

#include "health/condition.h"

namespace health {

/// Nothing if this kind has no stage, or the reason names none.
std::optional<Stage> stage_in_old_reason(std::string_view kind, std::string_view reason);

/// `peer`: "n2" or "n1 and n2". `text`: "slow: disk: …". The key has no stage, since the two events
/// of one condition may name different ones.
ConditionKey key_of_old_event(std::string_view peer, std::string_view text);

}  // namespace health
