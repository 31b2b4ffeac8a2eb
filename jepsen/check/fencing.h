// Checks the fencing tokens that calls carry. Pure; any thread.
#pragma once

#include "jepsen/check/finding.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// Of two calls on one key, of which one began after the other had ended: a later acquire has a
/// higher token, and a later write no lower one. kEmpty: there are no two such calls.
Findings check_fencing(const History& history);

}  // namespace jepsen
