// Checks whether a run has tested enough for its verdict to mean anything. Pure; any thread.
#pragma once

#include "jepsen/check/availability.h"
#include "jepsen/check/finding.h"
#include "jepsen/check/observed.h"
#include "jepsen/history/history.h"

namespace jepsen {

inline constexpr char kCoverageChecker[] = "coverage";

/// kUnknown in these cases:
/// - Before the first fault, calls succeeded at less than half of the wanted rate, divided by the
///   time scale.
/// - A fifth or more of all calls were writes with an unknown outcome.
/// - A member answered nobody.
/// - Fewer than a twentieth of the writes overlapped with another write of the same key.
/// - A fault was asked for and never injected.
/// - Nothing was ever written during a fault that has a bound.
/// - Nothing was written before the last fault was healed, or nothing observed after that.
/// A history that is not of our runs is kUnknown if calls were made after its last fault had ended,
/// and none succeeded. Otherwise it is kEmpty, since it does not say what was asked for.
Finding check_coverage(const History& history, const std::vector<Episode>& episodes,
                       const Observed& observed, std::uint64_t unknown_permille);

/// Of a thousand calls, how many are writes with an unknown outcome. In the user's own store, no
/// call counts from the beginning of a fault until a write succeeds after it, and none at its
/// victim until that serves again. Requires: resolve_unknown() has not changed the history yet.
std::uint64_t indeterminate_permille(const History& history, const std::vector<Episode>& episodes);

/// That the user's command has ended the run before --duration. Empty: it has not.
std::string remark_on_early_exit(const History& history);

/// Says which hard cases the run has met, and which not. They stand in the note `cases`, as {met:
/// [[name times]…], demanded: [name…]}. check_coverage() fails if a demanded one was not met.
std::vector<std::string> remarks_on_cases(const History& history);

}  // namespace jepsen
