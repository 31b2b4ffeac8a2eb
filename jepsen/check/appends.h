// Checks lists that only grow. The lists that were read tell which append came before which,
// without any help of revisions. There must be no cycle in that order, and no element that nobody
// appended. This checks strict serializability, after Alvaro and Kingsbury, "Elle" (VLDB 2020).
// Pure; any thread.
#pragma once

#include "jepsen/check/finding.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// Finds these anomalies: duplicate, incompatible order, garbage, G1a (aborted read), G1b
/// (intermediate read), internal, G0, G1c, G-single, G2, and each cyclic one with -realtime.
/// kEmpty: no list was read, or an element may have been appended to a key twice.
Finding check_appends(const History& history);

/// Whether no element may have been appended to a key twice.
bool appends_are_unique(const History& history);

}  // namespace jepsen
