// Runs a scenario file (lab/scenario.h) on a simulated cluster, and measures what
// `playground run` measures on real processes. Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "lab/expectations.h"
#include "sim/simulation.h"

namespace sim {

/// What was measured in one run. Times are milliseconds from the first step; -1: never.
struct ScenarioRun {
  /// Until the first sign that a member noticed something: a condition, a stall, a step-down or a
  /// candidacy.
  std::int64_t detected_ms = -1;
  /// Until another leader could answer reads; -1 also if the leader stayed.
  std::int64_t leader_ms = -1;
  std::int64_t gap_ms = 0;    // the longest time without an acknowledged write
  std::uint64_t changes = 0;  // how often a member became leader
  std::map<std::string, std::uint64_t> conditions;  // how often each kind was found
  std::string wrong;                                // the first violation; empty: none
  bool is_refused = false;                          // a step could not be taken, as `wrong` says
  lab::Observed observed;
};

/// The first fault of the scenario that the simulator cannot inject, by its name in the file;
/// empty: it can inject all of them.
std::string not_simulated(const lab::Scenario& scenario);

struct ScenarioOptions {
  std::size_t clients = 64;  // from the beginning to the end
  /// Changes the options, such as to switch off a reaction.
  void (*tune)(Options& options) = nullptr;
  bool trace = false;  // prints every event
};

/// Runs the scenario. Afterwards heals everything, waits until all members hold the same, and
/// checks the history. Requires: not_simulated() is empty.
ScenarioRun run_scenario(const lab::Scenario& scenario, std::size_t nodes, std::uint64_t seed,
                         const ScenarioOptions& how = {});

/// The longest time within [from, to] in which no write returned. Writes that had begun before
/// `from` do not count.
Time longest_gap(const History& history, Time from, Time to);

}  // namespace sim
