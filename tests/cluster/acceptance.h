// Runs one scenario on a cluster under load, and measures how long it took until a member noticed
// the fault, how long until a healthy member led, and the longest time without an acknowledged
// write. Main thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lab/scenario.h"
#include "tests/cluster/nodes.h"

namespace cluster {

using lab::Leadership;
using lab::Scenario;

/// One scenario of tests/scenarios.
struct AcceptanceRow {
  std::string name;  // the name of its file
  Scenario scenario;
};

/// The results of one run. Times are milliseconds from the first step; -1 means never.
struct AcceptanceRun {
  std::int64_t detected_ms = -1;   // the first event in any journal that tells of a fault
  std::int64_t leader_ms = -1;     // when another member led; -1 if the leader stayed
  std::uint64_t gap_ms = 0;        // the longest time between two acknowledged writes
  std::uint64_t changes = 0;       // how often a member became leader
  std::uint64_t writes = 0;        // acknowledged while the fault lasted
  std::uint64_t unknown = 0;       // writes of the whole run whose outcome is unknown
  std::vector<std::string> wrong;  // errors, such as lost writes
};

/// Runs a row once, and ends all of its faults. `number` keeps the keys of several runs apart.
/// Requires: the cluster is ready.
AcceptanceRun run_acceptance(Nodes& nodes, const AcceptanceRow& row, std::uint64_t number);

/// One row for each file of tests/scenarios that begins with a fault, sorted by name.
std::vector<AcceptanceRow> acceptance_rows();

}  // namespace cluster
