// Checks lists that only grow. The lists that were read tell which append came before which,
// without any help of revisions. There must be no cycle in that order, and no element that nobody
// appended. This decides each model of models.h, after Alvaro and Kingsbury, "Elle" (VLDB 2020).
// Pure; any thread.
#pragma once

#include "jepsen/check/finding.h"
#include "jepsen/check/models.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// Finds these anomalies: lost write, duplicate, incompatible order, garbage, G1a (aborted read),
/// G1b (intermediate read), internal, G0, G1c, G-single, G-nonadjacent, G2, and each cyclic one
/// with -realtime. G-single-realtime is a stale read if a replica that lags explains it. An element
/// is lost if one of the run's last reads lacks it. Under a model with real time it is also lost if
/// the last read of its list lacks it, but has one that was appended later. kEmpty: no list was
/// read, or an element may have been appended to a key twice.
Findings check_appends(const History& history, const StorePromise& promise = {});

/// Whether no element may have been appended to a key twice.
bool appends_are_unique(const History& history);

}  // namespace jepsen
