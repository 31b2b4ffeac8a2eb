// One seed of the campaign that checks diagnoses (jepsen/check/diagnoses.h): up to two lasting
// faults in a world whose members are equal. Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jepsen/check/diagnoses.h"

namespace sim {

struct DiagnosisSeed {
  jepsen::DiagnosedRun run;
  std::string about;  // the world, the load and the faults
  std::vector<std::string> violations;
};

/// `trace`: prints every event.
DiagnosisSeed run_diagnosis(std::uint64_t seed, std::size_t nodes, bool trace = false);

}  // namespace sim
