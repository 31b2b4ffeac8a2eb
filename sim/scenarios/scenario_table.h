// Runs scenario files with many seeds, for `holdfast-sim --scenario`, and prints a line of figures
// for each file and cluster size.
#pragma once

#include <string>
#include <vector>

#include "sim/campaign.h"
#include "sim/scenarios/scenario.h"

namespace sim {

/// Says in which way the run was not as the scenario expects; empty: it was.
std::string unmet(const lab::Scenario& scenario, const ScenarioRun& run);

/// Runs every file with every seed of `options`, with three and with five nodes, or with as many as
/// `options` says. Returns the exit code: 0 if all was as expected, 1 if not, 2 if a file cannot be
/// read.
int run_scenarios(const std::vector<std::string>& paths, const CampaignOptions& options);

}  // namespace sim
