#include "tests/cluster/acceptance.h"

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "base/check.h"
#include "base/clock.h"
#include "lab/troubles.h"
#include "tests/cluster/writers.h"

namespace cluster {
namespace {

using nlohmann::json;

/// 16 sessions with 4 calls at a time, which together count as 64 clients.
WritersOptions load(const Nodes& nodes, std::uint64_t number) {
  WritersOptions options;
  options.endpoints = nodes.endpoints();
  options.prefix = "a" + std::to_string(number) + "/";
  options.clients = 16;
  return options;
}

/// Whether another member than `than` leads. This asks for leads() only: the new leader need not be
/// ready, since its probes may still report an earlier fault.
bool another_leads(Nodes& nodes, std::size_t than) {
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (i == than) continue;
    const auto status = nodes.status(i);
    if (status && status->leads()) return true;
  }
  return false;
}

/// Reads the members' journals: when the first member wrote about a fault, and how often a member
/// became leader.
void read_journals(Nodes& nodes, std::uint64_t since_wall_ms, AcceptanceRun& run) {
  const json documents = json::parse(nodes.holdfast({"health", "-w", "json"}).out, nullptr, false);
  if (!documents.is_array()) return;
  for (const json& document : documents) {
    if (!document.contains("events")) continue;
    for (const json& event : document["events"]) {
      const auto at_ms = event["at_ms"].get<std::uint64_t>();
      if (at_ms < since_wall_ms) continue;
      const auto after_ms = static_cast<std::int64_t>(at_ms - since_wall_ms);
      const std::string what = event["what"];
      if (what == "became-leader") ++run.changes;
      if (lab::tells_of_a_fault(what) && (run.detected_ms < 0 || after_ms < run.detected_ms)) {
        run.detected_ms = after_ms;
      }
    }
  }
}

/// Plays a scenario, and watches meanwhile which member leads. It asks and starves the members on
/// an event loop of its own.
class Play {
 public:
  Play(Nodes& nodes, const Writers& writers, const Scenario& scenario, AcceptanceRun& run)
      : nodes_(nodes), writers_(writers), scenario_(scenario), run_(run) {
    nodes_.members().run_on(&loop_);
  }
  ~Play() { nodes_.members().run_on(nullptr); }

  void play() {
    const std::uint64_t begin_ms = now_ms();
    const std::uint32_t first_ms = scenario_.steps.front().at_ms;
    for (const lab::Step& step : scenario_.steps) {
      // The first step may be late, since it waits for a leader. The later steps keep their
      // distance from it.
      watch_until((start_ms_ == 0 ? begin_ms : start_ms_ - first_ms) + step.at_ms);
      if (start_ms_ == 0 && !begin()) return run_.wrong.push_back("nobody led before the fault");
      if (step.at_ms == first_ms + scenario_.lasts_ms() && run_.writes == 0) {
        run_.writes = writers_.acknowledged() - before_;
        read_journals(nodes_, start_wall_ms_, run_);
      }
      const auto done = troubles_.carry_out(step.order);
      if (!done.is_ok()) run_.wrong.push_back(step.order.text() + ": " + done.status().to_string());
    }
    const std::uint64_t end_ms = now_ms();
    (void)troubles_.carry_out(lab::parse_order("heal").value());
    if (!nodes_.wait_ready()) run_.wrong.push_back("the cluster is not ready after the fault");
    const std::uint64_t after = writers_.acknowledged();
    if (!wait_until([&] { return writers_.acknowledged() > after + 100; })) {
      run_.wrong.push_back("writing does not go on after the fault");
    }
    end_ms_ = end_ms;
  }
  /// When the first step was taken, and when the last one was. The second is 0 if the scenario did
  /// not reach its end.
  std::pair<std::uint64_t, std::uint64_t> lasted_ms() const { return {start_ms_, end_ms_}; }

 private:
  /// Notes who leads before the first step. Returns false if there is no leader.
  bool begin() {
    leader_ = nodes_.leader();
    start_wall_ms_ = base::wall_ms(), start_ms_ = now_ms(), before_ = writers_.acknowledged();
    return leader_.has_value();
  }
  void watch_until(std::uint64_t at_ms) {
    constexpr std::uint64_t kBetweenMs = 10;
    while (now_ms() < at_ms) {
      if (leader_ && run_.leader_ms < 0 && now_ms() < start_ms_ + scenario_.lasts_ms() &&
          another_leads(nodes_, *leader_)) {
        run_.leader_ms = static_cast<std::int64_t>(now_ms() - start_ms_);
      }
      nodes_.members().sleep_ms(kBetweenMs);
    }
  }

  Nodes& nodes_;
  const Writers& writers_;
  const Scenario& scenario_;
  AcceptanceRun& run_;
  net::Loop loop_;
  lab::Troubles troubles_{nodes_.members(), 1};
  std::optional<std::size_t> leader_;  // that led when the first step was taken
  std::uint64_t start_wall_ms_ = 0, start_ms_ = 0, end_ms_ = 0;
  std::uint64_t before_ = 0;  // writes that were acknowledged before the first step
};

}  // namespace

std::vector<AcceptanceRow> acceptance_rows() {
  std::vector<AcceptanceRow> rows;
  for (const auto& file : std::filesystem::directory_iterator(HOLDFAST_SCENARIOS)) {
    auto scenario = lab::read_scenario(file.path());
    CHECK(scenario.is_ok(), scenario.status().to_string());
    const auto changes_load = [](const lab::Step& step) { return step.order.is_load(); };
    if (std::ranges::any_of(scenario->steps, changes_load)) continue;  // the load here is fixed
    rows.push_back({file.path().stem(), std::move(scenario).value()});
  }
  std::sort(rows.begin(), rows.end(),
            [](const AcceptanceRow& a, const AcceptanceRow& b) { return a.name < b.name; });
  return rows;
}

AcceptanceRun run_acceptance(Nodes& nodes, const AcceptanceRow& row, std::uint64_t number) {
  AcceptanceRun run;
  Writers writers(load(nodes, number));
  std::pair<std::uint64_t, std::uint64_t> lasted_ms;
  {
    Play play(nodes, writers, row.scenario, run);
    play.play();
    lasted_ms = play.lasted_ms();
  }
  if (lasted_ms.second == 0) return run;
  writers.stop();
  run.unknown = writers.unknown();
  run.gap_ms = writers.longest_gap_ms(lasted_ms.first, lasted_ms.second);
  const std::string prefix = "a" + std::to_string(number) + "/";
  for (auto& wrong : compare_with_cluster(writers.history(), prefix, nodes.endpoints()))
    run.wrong.push_back(std::move(wrong));
  for (auto& wrong : compare_registers(writers.registers(), prefix, nodes.endpoints()))
    run.wrong.push_back(std::move(wrong));
  return run;
}

}  // namespace cluster
