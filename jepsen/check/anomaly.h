// Names and counts the anomalies of registers and locks that are not linearizable. Pure; any
// thread.
#pragma once

#include <cstdint>
#include <vector>

#include "jepsen/check/finding.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// Adds each garbage, aborted, future or stale read and each lost update that a few calls prove, in
/// about linear time. If written values are unique, these are nearly all that can be wrong with one
/// register. Where a read and a write contradict each other, the read is blamed. Returns the places
/// in History::micros of what it has blamed.
std::vector<std::uint32_t> find_wrong_values(const History& history, std::int64_t initial,
                                             Anomalies& anomalies);

/// Adds a violation of mutual exclusion, if one of `suspects` acquired a lock that was held.
/// Returns whether it did.
bool find_two_holders(const History& history, const std::vector<std::uint32_t>& suspects,
                      Anomalies& anomalies);

}  // namespace jepsen
