// Finds few planned faults that are enough for a run to fail, by leaving out others again and again
// (delta debugging, Zeller and Hildebrandt 2002). Runs on the thread of its caller.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <vector>

#include "sim/faults/schedule.h"
#include "sim/world/options.h"

namespace sim {

struct Shrunk {
  std::vector<PlannedFault> faults;  // with these alone the run fails; in the order of time
  std::uint64_t runs = 0;            // how many runs were needed to find them
  bool minimal = false;              // without any one of them the run does not fail
};

/// Runs the seed with only these faults, and returns whether it fails.
using Fails = std::function<bool(const std::set<std::uint64_t>& only)>;

/// Requires: fails(all of `planned`). Calls `fails` at most `limit` times.
Shrunk shrink(const std::vector<PlannedFault>& planned, const Fails& fails, std::uint64_t limit);

}  // namespace sim
