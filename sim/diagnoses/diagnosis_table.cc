#include "sim/diagnoses/diagnosis_table.h"

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

#include "sim/diagnoses/diagnosis.h"
#include "sim/diagnoses/outages.h"
#include "sim/diagnoses/scorecard.h"

namespace sim {
namespace {

/// Of the runs with at most one fault, by its kind.
class DiagnosisTable {
 public:
  void add(const jepsen::DiagnosedRun& run) {
    if (run.faults.size() > 1) return;
    Row& row = rows_[run.faults.empty() ? "(nothing)" : run.faults[0].kind];
    ++row.runs;
    std::set<std::string> causes;
    for (const jepsen::Diagnosis& said : run.diagnoses) {
      if (!jepsen::is_consequence(said.cause) && !run.background.contains(said.cause))
        causes.insert(said.cause);
    }
    for (const std::string& cause : causes) ++row.causes[cause];
    for (const jepsen::InjectedFault& fault : run.faults) {
      if (const auto* first = first_naming(run, fault))
        row.named_ms.push_back(first->from_ms - fault.from_ms);
    }
  }

  void print() {
    std::puts(
        "| Injected | Runs | Diagnosed, in so many runs | Median time to name it "
        "|\n|---|---|---|---|");
    for (auto& [kind, row] : rows_) {
      std::string causes, median = "–";
      for (const auto& [cause, runs] : row.causes)
        causes += (causes.empty() ? "`" : ", `") + cause + "` " + std::to_string(runs);
      std::ranges::sort(row.named_ms);
      if (!row.named_ms.empty())
        median = std::to_string((row.named_ms[row.named_ms.size() / 2] + 50) / 100 * 100) + " ms";
      std::printf("| %s | %zu | %s | %s |\n", kind.c_str(), row.runs,
                  causes.empty() ? "–" : causes.c_str(), median.c_str());
    }
  }

 private:
  struct Row {
    std::size_t runs = 0;
    std::map<std::string, std::size_t> causes;
    std::vector<std::uint64_t> named_ms;
  };
  std::map<std::string, Row> rows_;
};

void print_misdiagnoses(const char* flag, std::uint64_t seed, const DiagnosisSeed& result) {
  const std::string number = std::to_string(seed);
  std::printf("seed %s FAILED: %s\n", number.c_str(), result.about.c_str());
  for (const std::string& each : result.violations) std::printf("  %s\n", each.c_str());
  std::printf("  again: holdfast-sim %s --seed %s --nodes %zu --trace\n", flag, number.c_str(),
              result.run.members);
  std::fflush(stdout);
}

/// Returns the exit code. `add` gets one result at a time, and `print` is called after the last.
int run_seeds_of(const char* flag, decltype(run_diagnosis) run_seed, const CampaignOptions& options,
                 const std::function<void(const DiagnosisSeed&)>& add,
                 const std::function<void()>& print) {
  std::mutex mutex;
  std::atomic<std::uint64_t> taken = 0;
  std::size_t done = 0, failed = 0;
  const auto work = [&] {
    for (std::uint64_t i = taken++; i <= options.last - options.first; i = taken++) {
      const std::uint64_t seed = options.first + i;
      const std::size_t nodes = options.nodes != 0 ? options.nodes : draw_usual_nodes(seed);
      const DiagnosisSeed result = run_seed(seed, nodes, options.trace);
      const std::lock_guard lock(mutex);
      ++done;
      add(result);
      if (!result.violations.empty()) {
        ++failed;
        print_misdiagnoses(flag, seed, result);
      }
      if (failed > 0 && options.fail_fast) return;
    }
  };
  std::vector<std::jthread> others(options.jobs - 1);
  for (std::jthread& other : others) other = std::jthread(work);
  work();
  others.clear();
  print();
  std::printf("%zu seeds, %zu failed\n", done, failed);
  return failed == 0 ? 0 : 1;
}

}  // namespace

int run_diagnoses(const CampaignOptions& options) {
  DiagnosisTable table;
  Scorecard scorecard;
  const auto add = [&](const DiagnosisSeed& result) {
    table.add(result.run);
    scorecard.add(result);
  };
  return run_seeds_of("--diagnoses", run_diagnosis, options, add, [&] {
    table.print();
    std::printf("\n%s\n", scorecard.text().c_str());
  });
}

int run_outages(const CampaignOptions& options) {
  std::map<std::string, std::size_t> verdicts;
  const auto add = [&](const DiagnosisSeed& result) { ++verdicts[result.kind]; };
  return run_seeds_of("--outages", run_outage, options, add, [&] {
    for (const auto& [writes, count] : verdicts)
      std::printf("writes %s: %zu seeds\n", writes.c_str(), count);
  });
}

}  // namespace sim
