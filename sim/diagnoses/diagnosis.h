// One seed of the campaign that checks diagnoses (jepsen/check/diagnoses.h): up to two lasting
// faults in a world whose members are equal. Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/check/diagnoses.h"

namespace sim {

struct DiagnosisSeed {
  jepsen::DiagnosedRun run;
  std::string about;  // the world, the load and the faults
  std::vector<std::string> violations;

  // For the scorecard.
  std::string kind = "faults";  // or "stutter", "full links", "restore" or "new member"
  /// How often a member that had stuttered for long was still called dead.
  std::size_t false_deaths = 0;
  /// From a leader without a fault of its own, while a majority had none.
  std::size_t needless_transfers = 0;
  /// Without a commit. Only if clients write, and a majority has no fault.
  std::optional<std::uint64_t> longest_pause_ms;
};

/// `trace`: prints every event.
DiagnosisSeed run_diagnosis(std::uint64_t seed, std::size_t nodes, bool trace = false);
/// The same for a case that few seeds draw: there are no clients, and one member has a CPU quota.
DiagnosisSeed run_idle_starving(std::uint64_t seed, std::size_t nodes);

}  // namespace sim
