// `holdfast-jepsen suite`, `report` and `list`: many runs, and the page that links to them. Main
// thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jepsen/arguments.h"

namespace jepsen {

/// In a suite, writes may fail for so long when one member is hit. Machines that run a suite are
/// also busy with other things, so this is more than for a run by hand, which allows five times the
/// lowest election timeout (lab/acts.cc).
inline constexpr std::uint32_t kSuiteBoundMs = 2500;

/// One run of a suite.
struct Cell {
  std::string workload, nemesis;
  std::uint32_t nodes = 3;
  std::uint32_t duration_ms = 20'000;
  std::string target = "mixed";
  std::string api = "holdfast";
  bool overlaps = false;
  /// Whether everybody needs certificates, because a part of the nemesis is about them.
  bool secure() const { return nemesis.find("flaky-handshakes") != std::string::npos; }
  std::string name() const { return workload + "-" + nemesis + "-" + std::to_string(nodes); }
};
/// "ci" takes a few minutes; the gate has four of its cells. "nightly" has 8 workloads under 12
/// kinds of faults, for two minutes each. More than a third of each suite speaks etcd's API.
std::vector<Cell> cells_of(const std::string& suite);

/// Exit code 0 if all cells are valid. A cell that only lacks coverage runs a second time.
/// With `resume`, a cell that already has a result in the folder is not run again, whatever that
/// result is.
int run_suite(const SuiteArguments& arguments);
/// Judges a run, or all runs of a suite, once more, and writes the pages again. Exit code 0 if all
/// are valid.
int run_report(const std::string& folder);
int run_list();

}  // namespace jepsen
