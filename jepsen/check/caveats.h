// What a history has not tested, although it is valid. Pure; any thread.
#pragma once

#include <string>
#include <vector>

#include "jepsen/check/availability.h"

namespace jepsen {

/// The end of the verdict's line, from a semicolon on. It names the nodes in the note `silent`, and
/// the faults that saw no failover. Requires: resolve_unknown() has not changed the history yet.
std::string caveats_of(const History& history, const std::vector<Episode>& episodes);

/// Notes on what else a valid history does not show: losses that a weaker promise hides without
/// last reads, and faults of the nodes that none has hit.
std::vector<std::string> remarks_on_gaps(const History& history,
                                         const std::vector<Episode>& episodes,
                                         bool has_allowed_any);

}  // namespace jepsen
