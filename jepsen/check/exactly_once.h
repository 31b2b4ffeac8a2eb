// Checks that each acknowledged write happened once, each refused write never, and each unknown
// write at most once. It compares the history with the store's own account of all its changes.
// Pure; any thread.
#pragma once

#include "jepsen/check/feed.h"
#include "jepsen/check/finding.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// Requires unique values, which it checks. The feed must tell of each acknowledged write, so it
/// must reach to the last one. kEmpty: there is no feed.
Findings check_exactly_once(const History& history, const Feed& feed);

}  // namespace jepsen
