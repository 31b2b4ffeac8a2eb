// Names the anomaly in a history of registers that is not linearizable. Pure; any thread.
#pragma once

#include <cstdint>

#include "jepsen/check/finding.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// Looks in the witness of an invalid finding for a garbage, aborted, future or stale read, and for
/// a lost update. If there is one, the two or three operations that prove it replace the
/// explanation. Otherwise the explanation gets the name "not linearizable".
Finding name_anomaly(const History& history, std::int64_t initial, Finding finding);

}  // namespace jepsen
