// What a run of the user's own store has not tested, although it is valid. Pure; any thread.
#pragma once

#include <string>
#include <vector>

#include "jepsen/check/availability.h"

namespace jepsen {

/// The end of the verdict's line, from a semicolon on. It names the nodes in the note `silent`, and
/// the faults that saw no failover. Requires: resolve_unknown() has not changed the history yet.
std::string caveats_of(const History& history, const std::vector<Episode>& episodes);

}  // namespace jepsen
