// Names the cycles among transactions on lists, counts them, and explains one of each kind. Pure;
// any thread.
#pragma once

#include <vector>

#include "jepsen/check/finding.h"
#include "jepsen/check/graph.h"
#include "jepsen/check/models.h"

namespace jepsen {

struct CycleSearch {
  bool is_whole = true;    // false: there may be more cycles than were counted
  bool is_decided = true;  // false: one that the promise forbids may be among them
};

/// The first nodes of the graph are the operations of the history. `unordered`: for each key, those
/// that have appended to it in an order that no read shows.
CycleSearch find_cycles(const History& history, Graph& graph,
                        const std::vector<Graph::Writers>& unordered, const StorePromise& promise,
                        Anomalies& anomalies);

}  // namespace jepsen
