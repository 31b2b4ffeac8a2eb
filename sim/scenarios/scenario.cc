#include "sim/scenarios/scenario.h"

#include <algorithm>
#include <cstdio>
#include <vector>

#include "base/check.h"
#include "base/wire_names.h"
#include "sim/scenarios/steps.h"

namespace sim {
namespace {

constexpr Time kTick = 10 * kMillisecond;

/// One run of a scenario: takes the steps, and measures meanwhile.
class Run {
 public:
  Run(const lab::Scenario& scenario, std::uint64_t seed, const Options& options, bool trace)
      : scenario_(scenario), simulation_(seed, options), steps_(simulation_) {
    if (trace)
      simulation_.journal().print_to([](const std::string& line) { std::puts(line.c_str()); });
    simulation_.cluster().listen([this](std::size_t, std::string_view what) { noted(what); });
  }

  ScenarioRun run() {
    simulation_.start();
    simulation_.run_until(kCalm);
    for (int i = 0; i < 200 && !simulation_.cluster().leader(); ++i) {
      simulation_.run_until(simulation_.now() + kTick);
    }
    const Time begin = begin_ = simulation_.now();
    for (const lab::Step& step : scenario_.steps) {
      watch_until(begin + step.at_ms * kMillisecond);
      if (!leader_) {
        leader_ = simulation_.cluster().leader();
        if (!leader_) {
          run_.wrong = "nobody led before the fault";
          return run_;
        }
        start_ = simulation_.now();
        end_ = start_ + scenario_.lasts_ms() * kMillisecond;
      }
      if (run_.observed.leader.empty() && step.at_ms == scenario_.first_fault_ms()) {
        reign_ = reign();
        run_.observed.leader = reign_.first;
      }
      planned_ms_[simulation_.now()] = step.at_ms;
      const base::Status taken = steps_.take(step.order);
      if (!taken.is_ok()) {
        run_.wrong = "`" + step.order.text() + "` is refused: " + taken.detail();
        run_.is_refused = true;
        return run_;
      }
      observe(step.at_ms);
    }
    watch_until(std::max(end_, begin + scenario_.end_ms * kMillisecond));
    observe(scenario_.end_ms);
    run_.observed.pause_ms =
        longest_gap(simulation_.history(), begin + scenario_.first_fault_ms() * kMillisecond,
                    begin + scenario_.end_ms * kMillisecond) /
        kMillisecond;
    // As in a playground, the load ends, and one client goes on.
    if (scenario_.watched_ms() > scenario_.end_ms) simulation_.set_clients(1);
    watch_until(begin + scenario_.watched_ms() * kMillisecond);
    run_.gap_ms =
        static_cast<std::int64_t>(longest_gap(simulation_.history(), start_, end_) / kMillisecond);
    steps_.heal_all();
    simulation_.run_until(simulation_.now() + kSecond);
    for (const OfferedLoad::Second& each : steps_.take_offered())
      run_.observed.note_offered(planned_ms_.at(each.began), each.counts);
    simulation_.finish();
    run_.wrong = run_.observed.lost = simulation_.journal().violation().value_or("");
    for (const auto& [what, count] : simulation_.journal().counts()) {
      constexpr std::string_view kCondition = "condition ";
      if (what.starts_with(kCondition)) run_.conditions[what.substr(kCondition.size())] = count;
    }
    return run_;
  }

 private:
  void noted(std::string_view what) {
    if (!leader_ || simulation_.now() >= end_) return;
    if (what == base::event::kBecameLeader) ++run_.changes;
    if (run_.detected_ms < 0 && lab::tells_of_a_fault(what)) run_.detected_ms = since_start();
  }
  std::int64_t since_start() {
    return static_cast<std::int64_t>((simulation_.now() - start_) / kMillisecond);
  }
  /// The leader that can answer reads, and its term.
  std::pair<std::string, base::Term> reign() {
    const auto leader = simulation_.cluster().leader();
    if (!leader) return {};
    const raft::CoreSummary core = simulation_.cluster().node(*leader).summary();
    if (!core.can_read && !run_.observed.leader.empty() && core.term != reign_.second) return {};
    return {"n" + std::to_string(*leader + 1), core.term};
  }
  void observe(std::uint64_t at_ms) {
    lab::Observed& observed = run_.observed;
    if (observed.leader.empty()) return;
    if (const auto now = reign(); std::exchange(reign_, now) != now)
      observed.changes.push_back({at_ms, now.first});
    const client::ClusterStatus verdict = client::combine(simulation_.cluster().ask_members());
    observed.note_conditions(scenario_, at_ms, client::all_conditions(verdict));
    observed.note_health(scenario_, at_ms, verdict.healthy());
  }
  void watch_until(Time time) {
    while (simulation_.now() + kTick <= time && !simulation_.journal().violation()) {
      // Time passes only by events, and a cluster that is down has few.
      simulation_.queue().after(kTick, [] {});
      simulation_.run_until(simulation_.now() + kTick);
      observe((simulation_.now() - begin_) / kMillisecond);
      if (!leader_ || run_.leader_ms >= 0 || simulation_.now() > end_) continue;
      const auto now = simulation_.cluster().leader();
      if (now && now != leader_ && simulation_.cluster().node(*now).summary().can_read) {
        run_.leader_ms = since_start();
      }
    }
  }

  const lab::Scenario& scenario_;
  Simulation simulation_;
  Steps steps_;
  ScenarioRun run_;
  std::optional<std::size_t> leader_;  // who led when the first step was taken
  std::pair<std::string, base::Term> reign_;
  Time begin_ = 0;                            // of the clock of the steps
  std::map<Time, std::uint32_t> planned_ms_;  // of the steps, by when they were taken
  Time start_ = 0;
  Time end_ = 0;
};

}  // namespace

Time longest_gap(const History& history, Time from, Time to) {
  std::vector<Time> returns{from, to};
  for (const Operation& operation : history) {
    if (!operation.writes() || operation.invoked < from || operation.returned > to) continue;
    returns.push_back(operation.returned);
  }
  std::sort(returns.begin(), returns.end());
  Time longest = 0;
  for (std::size_t i = 1; i < returns.size(); ++i) {
    longest = std::max(longest, returns[i] - returns[i - 1]);
  }
  return longest;
}

std::string not_simulated(const lab::Scenario& scenario) {
  for (const lab::Step& step : scenario.steps) {
    if (std::string foreign = not_simulated(step.order); !foreign.empty()) return foreign;
  }
  return "";
}

ScenarioRun run_scenario(const lab::Scenario& scenario, std::size_t nodes, std::uint64_t seed,
                         const ScenarioOptions& how) {
  CHECK(not_simulated(scenario).empty(), not_simulated(scenario));
  Options options;
  options.nodes = nodes;
  options.clients = how.clients;
  options.keys = std::max<std::size_t>(4, how.clients / 2);
  if (how.tune != nullptr) how.tune(options);
  return Run(scenario, seed, options, how.trace).run();
}

}  // namespace sim
