// Runs the scenarios of tests/scenarios on real processes. docs/performance.md has results. By
// default a few scenarios run once each. Environment variables change that:
// - HOLDFAST_ACCEPTANCE_RUNS=5 runs every scenario five times with 3 members and with 5.
// - HOLDFAST_ACCEPTANCE_STATE=FILE keeps the results, so that a series can go on later.
// - HOLDFAST_ACCEPTANCE_ROW=NAME runs only this scenario.
// - HOLDFAST_ACCEPTANCE_SECONDS=S lets each fault last S seconds.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include "tests/cluster/acceptance.h"
#include "tests/cluster/lateness.h"

namespace cluster {
namespace {

using nlohmann::json;

/// The scenarios that run by default. Each takes a few seconds, and the cluster reacts to each in
/// another way.
constexpr const char* kShort[] = {
    "leader-stopped",     "one-way-all-to-leader", "large-packets-lost-leader",
    "loop-thread-stuck",  "partial-partition-3",   "partial-partition-5",
    "slow-link-follower", "corrupt-frames"};

std::string environment(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

/// The results of all runs, by scenario and number of members. They are kept in a file if
/// HOLDFAST_ACCEPTANCE_STATE names one.
class Results {
 public:
  Results() : path_(environment("HOLDFAST_ACCEPTANCE_STATE")) {
    std::ifstream file(path_);
    for (std::string line; std::getline(file, line);) {
      const json each = json::parse(line, nullptr, false);
      if (each.is_object()) runs_[{each["row"], each["nodes"]}].push_back(each);
    }
  }
  std::size_t count(const std::string& row, std::size_t nodes) {
    return runs_[{row, nodes}].size();
  }
  void add(const std::string& row, std::size_t nodes, const AcceptanceRun& run) {
    const json each = {{"row", row},
                       {"nodes", nodes},
                       {"detected", run.detected_ms},
                       {"leader", run.leader_ms},
                       {"gap", run.gap_ms},
                       {"changes", run.changes},
                       {"writes", run.writes},
                       {"unknown", run.unknown}};
    runs_[{row, nodes}].push_back(each);
    if (!path_.empty()) std::ofstream(path_, std::ios::app) << each.dump() << std::endl;
  }
  /// Sums up the runs of one scenario: "NAME, 3 members, 5 runs: detected MIN/MEDIAN/MAX …".
  std::string line(const std::string& row, std::size_t nodes) {
    std::string text = row + ", " + std::to_string(nodes) + " members, " +
                       std::to_string(count(row, nodes)) + " runs:";
    for (const char* what : {"detected", "leader", "gap", "changes", "writes", "unknown"}) {
      std::vector<std::int64_t> values;
      for (const json& each : runs_[{row, nodes}]) values.push_back(each.value(what, -1));
      std::sort(values.begin(), values.end());
      text += std::string(" ") + what + " " + std::to_string(values.front()) + "/" +
              std::to_string(values[values.size() / 2]) + "/" + std::to_string(values.back());
    }
    return text;
  }

 private:
  const std::string path_;
  std::map<std::pair<std::string, std::size_t>, std::vector<json>> runs_;
};

/// The bounds are wide, and still too narrow for a cluster that does not react at all.
void judge(const AcceptanceRow& row, const AcceptanceRun& run) {
  SCOPED_TRACE(row.name);
  for (const auto& wrong : run.wrong) ADD_FAILURE() << wrong;
  if (row.scenario.leadership == Leadership::kUnsaid) return;  // TCP stalls when packets are lost
  if (row.scenario.leadership == Leadership::kStays) {
    EXPECT_EQ(run.leader_ms, -1) << "the leader changed";
    EXPECT_LT(run.gap_ms, 2000u * time_scale()) << kLate;
    return;
  }
  EXPECT_GE(run.leader_ms, 0) << kLate << "no other member became leader";
  EXPECT_LT(run.leader_ms, (3 * row.scenario.within_ms + 1000) * time_scale()) << kLate;
  EXPECT_LE(run.changes, 2u);
  EXPECT_GE(run.detected_ms, 0) << kLate << "no journal mentions the fault";
}

/// Moves the last step, which ends the fault, to this many seconds after the first.
void stretch(Scenario& scenario, std::uint32_t seconds) {
  scenario.steps.back().at_ms = scenario.steps.front().at_ms + seconds * 1000;
  scenario.end_ms = scenario.steps.back().at_ms;
}

std::vector<AcceptanceRow> chosen_rows(std::size_t nodes_count, bool all) {
  const std::string only = environment("HOLDFAST_ACCEPTANCE_ROW");
  const std::string seconds = environment("HOLDFAST_ACCEPTANCE_SECONDS");
  std::vector<AcceptanceRow> rows = acceptance_rows();
  std::erase_if(rows, [&](const AcceptanceRow& row) {
    const bool is_short = std::count(std::begin(kShort), std::end(kShort), row.name) > 0;
    const bool chosen = only.empty() ? all || is_short : row.name == only;
    return !chosen || !row.scenario.fits(nodes_count);
  });
  for (AcceptanceRow& row : rows) {
    if (!seconds.empty()) stretch(row.scenario, static_cast<std::uint32_t>(std::stoul(seconds)));
  }
  return rows;
}

std::unique_ptr<Nodes> make_cluster(std::size_t nodes_count) {
  return std::make_unique<Nodes>(nodes_count, std::vector<std::string>{},
                                 [](Nodes& before) { before.use_names(); });
}

/// Runs each scenario once before any of them runs again, so that an interrupted series has results
/// for all. In a series each run has a new cluster.
void run_rows(std::size_t nodes_count, std::size_t runs, bool series) {
  Results results;
  const std::vector<AcceptanceRow> rows = chosen_rows(nodes_count, series);
  std::unique_ptr<Nodes> nodes;
  std::uint64_t number = 0;
  bool told = false;  // the members' log lines are printed once, with the first failure
  for (std::size_t round = 0; round < runs; ++round) {
    for (const AcceptanceRow& row : rows) {
      if (results.count(row.name, nodes_count) > round) continue;
      if (series || nodes == nullptr) {
        nodes.reset();
        nodes = make_cluster(nodes_count);
      }
      ASSERT_TRUE(nodes->wait_ready());
      const AcceptanceRun run = run_acceptance(*nodes, row, ++number);
      judge(row, run);
      nodes->members().reap();
      results.add(row.name, nodes_count, run);
      if (!testing::Test::HasFailure() || told) continue;
      told = true;
      std::cout << nodes->last_words() << std::endl;
    }
  }
  for (const AcceptanceRow& row : rows)
    std::cout << results.line(row.name, nodes_count) << std::endl;
}

std::size_t runs() {
  const std::string text = environment("HOLDFAST_ACCEPTANCE_RUNS");
  return text.empty() ? 0 : static_cast<std::size_t>(std::max(1, std::atoi(text.c_str())));
}

TEST(Acceptance, OfThreeMembers) {
  run_rows(3, std::max<std::size_t>(1, runs()), runs() > 0);
}

TEST(Acceptance, OfFiveMembers) {
  run_rows(5, std::max<std::size_t>(1, runs()), runs() > 0);
}

}  // namespace
}  // namespace cluster
