// Checks a set that only grows, without the help of revisions. Once an element was added or seen,
// every later read must find it. Pure; any thread.
#pragma once

#include "jepsen/check/finding.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// The set is linearizable exactly if three things hold:
/// - no read holds an element that nobody can have added by then;
/// - each read holds all elements that were added, or seen, before it began, or before the add of
///   one of its elements began;
/// - of any two reads, one holds all elements of the other.
/// An element is lost if the last read lacks it, and a read is stale if it lacks only newer ones.
/// Elements that are wrong or lost are counted once, and then left out.
/// Reads that accept whatever a single member has are left out. kEmpty: nobody read the set.
Findings check_sets(const History& history);

}  // namespace jepsen
