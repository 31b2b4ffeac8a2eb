// One seed of the campaign that checks whether `status` tells the truth about writes, under two to
// five lasting faults at once. Runs on the thread of the simulation.
//
// - Ten seconds after the last fault, it says that writes go on if and only if clients' writes do.
// - If it tolerates N failures, they go on after N members were killed.
// - If N members must be healed, they stay stopped after fewer were.
#pragma once

#include "sim/diagnoses/diagnosis.h"

namespace sim {

/// Fills in only `about`, `violations`, and `kind` with what `status` has said.
DiagnosisSeed run_outage(std::uint64_t seed, std::size_t nodes, bool trace = false);

}  // namespace sim
