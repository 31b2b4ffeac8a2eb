// Compares what watches were told with the store's feed. They must be told of each change once, in
// order, in whole revisions, and with the right value before it. Pure; any thread.
#pragma once

#include "jepsen/check/feed.h"
#include "jepsen/check/finding.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// The notes of a watch, in their order:
///   watch  {from}                         it begins at this revision; if it had begun before, it
///                                         was told to begin anew there
///   batch  {previous revision events}     events: [[revision sub key value old]…]; if there are
///                                         none, this is a mark of progress. old: the value
///                                         before; "?" if it is unknown
///   unwatch                               its client has left
/// A watch must have been told exactly what the feed has, from its beginning to its last batch. A
/// mark of progress promises that no event up to its revision is still to come. If the run came to
/// its end, a watch whose client has not left must also have reached the end of the feed. Returns
/// one finding for each kind of anomaly, or else a single one. kEmpty: no watch was told anything.
Findings check_watches(const History& history, const Feed& feed);

}  // namespace jepsen
