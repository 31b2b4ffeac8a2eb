// The seeds of the campaign of diagnoses in which nothing is broken, and empty members get their
// data by a snapshot that takes seconds. Runs on the thread of the simulation.
#pragma once

#include <cstdint>

#include "sim/diagnoses/diagnosis.h"

namespace sim {

enum class FirstCopy : std::uint8_t { kRestore, kNewMember };

/// While the copy lasts, the verdict must say so and blame nobody. Afterwards it must be healthy.
DiagnosisSeed run_first_copy(FirstCopy kind, std::uint64_t seed, std::size_t nodes, bool trace);

}  // namespace sim
