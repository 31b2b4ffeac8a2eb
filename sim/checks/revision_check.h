// Checks that a history is linearizable, by revisions. Every reply carries one, so the order of the
// operations is known. It only has to be checked, by a sort and one pass. A history that passes is
// linearizable for sure. (linearizability.h searches for an order instead, and ignores revisions.)
// Runs on any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/world/history.h"

namespace sim {

/// For each operation without an answer: the revision at which it took effect; zero: it did not.
using Resolved = std::vector<base::Revision>;

/// Returns the first violation in words; nullopt: there is none. Checks:
/// - Each revision has one write, and each write that took effect has one revision.
/// - A read sees what the last write before it left, with its revision.
/// - An operation that had returned before another one began comes before it in the order.
/// - Replies with a higher revision show a later time.
/// A stale read is only compared with the state at its revision.
std::optional<std::string> check_revisions(const History& history, const Resolved& resolved);

}  // namespace sim
