// Draws which faults a run will inject, and when. They are drawn before the run, each with a seed
// of its own for its details, so that a run without some of them does not change the others. That
// is what makes it possible to find few faults that are enough for a failure (shrink.h). Pure
// functions.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/world/event_queue.h"
#include "sim/world/options.h"

namespace sim {

struct PlannedFault {
  std::uint64_t number = 0;  // in the order of time, from Options::first_fault on
  Time after = 0;            // the time since the faults began
  Fault fault{};
  std::uint64_t seed = 0;  // for everything that the fault draws
};

/// The seed with which a run of `seed` plans its faults.
inline std::uint64_t plan_seed(std::uint64_t seed) {
  return base::Random(seed ^ 0x6661756c7473u).next();
}

/// Returns the faults in the order of time, all within Options::fault_time. Faults that
/// Options::only_faults leaves out are missing; the others are the same as without it. Empty if no
/// fault is live.
std::vector<PlannedFault> plan_faults(const Options& options, std::uint64_t seed);

}  // namespace sim
