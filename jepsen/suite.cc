#include "jepsen/suite.h"

#include <sys/wait.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <optional>

#include "jepsen/check/kinds.h"
#include "jepsen/check_command.h"
#include "jepsen/nemesis.h"
#include "jepsen/nodes/cuts.h"
#include "jepsen/report/report.h"
#include "jepsen/report/suite_index.h"
#include "jepsen/result.h"
#include "jepsen/run_command.h"
#include "jepsen/run_folder.h"
#include "jepsen/workload.h"
#include "lab/act.h"
#include "lab/ports.h"
#include "lab/process.h"
#include "lab/upgrades.h"

namespace jepsen {
namespace {

namespace fs = std::filesystem;
using base::Result;
using base::Status;

constexpr char kHarnessLog[] = "/harness.log";

/// Runs the cells of a suite, several at a time. Each has a process of its own, so that a crash
/// ends only one of them.
class Suite {
 public:
  /// `wanted` has the indices of the cells to run, in rising order.
  Suite(const SuiteArguments& how, std::vector<Cell> cells, std::vector<std::size_t> wanted)
      : how_(how),
        out_(how.out.empty() ? "runs/" + how.name : how.out),
        cells_(std::move(cells)),
        wanted_(std::move(wanted)),
        results_(cells_.size()),
        repeated_(cells_.size()),
        running_(std::max(1u, how.jobs)) {}

  int run() {
    for (auto next = wanted_.begin(); done_ < wanted_.size();) {
      const auto slot = std::find_if(running_.begin(), running_.end(),
                                     [](const Running& running) { return !running.process; });
      if (next == wanted_.end() || slot == running_.end())
        wait_for_one();
      else
        begin(*next++, static_cast<std::size_t>(slot - running_.begin()));
    }
    const auto valid = static_cast<std::size_t>(
        std::count_if(results_.begin(), results_.end(),
                      [](const auto& result) { return result && result->verdict == "valid"; }));
    std::printf("%zu of %zu cells valid; read %s/index.html\n", valid, wanted_.size(),
                out_.c_str());
    return valid == wanted_.size() ? 0 : 1;
  }

 private:
  struct Running {
    lab::ProcessId process;
    std::size_t cell = 0;
  };

  std::string folder(std::size_t i) const { return out_ + "/" + cells_[i].name(); }

  void begin(std::size_t i, std::size_t slot) {
    if (how_.resume) {
      const auto before = read_result(folder(i));
      if (before.is_ok()) return end(i, before.value());
    }
    spawn(i, slot);
  }

  void spawn(std::size_t i, std::size_t slot) {
    std::error_code error;
    fs::remove_all(folder(i), error);
    fs::create_directories(folder(i), error);
    if (error) return end(i, failed(i, folder(i) + ": " + error.message()));
    auto process = lab::spawn({arguments(i, slot), folder(i) + kHarnessLog, true, false});
    if (!process.is_ok()) return end(i, failed(i, process.status().to_string()));
    running_[slot] = {process.value(), i};
  }

  std::vector<std::string> arguments(std::size_t i, std::size_t slot) const {
    const Cell& cell = cells_[i];
    // Each run gets ports of its own. Otherwise another run could take the port of a member that is
    // down.
    const auto ports = lab::PortRange{}.part(slot, running_.size());
    std::vector<std::string> words = {lab::self_path(), "run"};
    const auto add = [&](const char* flag, std::string value) {
      words.emplace_back(flag), words.push_back(std::move(value));
    };
    add("--workload", cell.workload);
    add("--nemesis", cell.nemesis);
    add("--api", cell.api);
    add("--nodes", std::to_string(cell.nodes));
    add("--duration", std::to_string(cell.duration_ms) + "ms");
    add("--target", cell.target);
    add("--seed", std::to_string(how_.seed * 1000 + i));
    add("--bound-ms", std::to_string(kSuiteBoundMs));
    add("--time-scale", std::to_string(how_.time_scale));
    add("--ports", std::to_string(ports.lowest) + "-" + std::to_string(ports.highest));
    add("--out", folder(i));
    if (!how_.server.empty()) add("--server", how_.server);
    if (cell.overlaps) words.emplace_back("--overlap");
    if (how_.secure || cell.secure()) words.emplace_back("--secure");
    return words;
  }

  void wait_for_one() {
    const pid_t pid = waitpid(-1, nullptr, 0);
    for (Running& running : running_) {
      if (!running.process || running.process.pid != pid) continue;
      running.process = {};
      const std::size_t i = running.cell;
      const auto result = read_result(folder(i));
      if (!result.is_ok()) return end(i, failed(i, last_words(i)));
      if (!result->only_lacks_coverage || repeated_[i]) return end(i, result.value());
      return repeat(i, static_cast<std::size_t>(&running - running_.data()), result->why);
    }
  }

  /// Keeps the first try, because a bug may be the reason why it lacks coverage.
  void repeat(std::size_t i, std::size_t slot, const std::string& why) {
    repeated_[i] = true;
    const fs::path kept = fs::path(out_) / "unsteady" / cells_[i].name();
    std::error_code error;
    fs::remove_all(kept, error);
    fs::create_directories(kept.parent_path(), error);
    fs::rename(folder(i), kept, error);
    std::printf("unsteady: %s runs once more; %s\n", cells_[i].name().c_str(), why.c_str());
    std::fflush(stdout);
    spawn(i, slot);
  }

  /// The result of a run that did not finish. It is not written to the folder, so that `--resume`
  /// tries the cell again.
  CellResult failed(std::size_t i, const std::string& why) const {
    CellResult result;
    result.name = cells_[i].name();
    result.verdict = name_of(Verdict::kUnknown);
    result.why = "the run came to no end: " + why;
    return result;
  }
  std::string last_words(std::size_t i) const {
    std::ifstream file(folder(i) + kHarnessLog);
    std::string words = "it said nothing";
    for (std::string line; std::getline(file, line);)
      if (!line.empty()) words = line;
    return words;
  }

  void end(std::size_t i, CellResult result) {
    // The name of a run holds its seed, but the name of its folder does not.
    result.name = cells_[i].name();
    results_[i] = std::move(result);
    say(*results_[i], ++done_, wanted_.size());
    std::vector<CellResult> known;
    for (const auto& one : results_)
      if (one) known.push_back(*one);
    const Status written = write_suite_index(out_, "Suite " + how_.name, known);
    if (!written.is_ok()) std::fprintf(stderr, "%s\n", written.to_string().c_str());
  }

  static void say(const CellResult& result, std::size_t number, std::size_t of) {
    std::printf("%2zu/%zu  %-52s %-8s %6llu operations, %2llu faults, longest %5llu ms, %3.0f s\n",
                number, of, result.name.c_str(), result.verdict.c_str(),
                static_cast<unsigned long long>(result.operations),
                static_cast<unsigned long long>(result.faults),
                static_cast<unsigned long long>(result.longest_ms),
                static_cast<double>(result.took_ms) / 1000);
    if (result.verdict != "valid") std::printf("       %s\n", result.why.c_str());
    std::fflush(stdout);
  }

  const SuiteArguments& how_;
  const std::string out_;
  const std::vector<Cell> cells_;
  const std::vector<std::size_t> wanted_;
  std::vector<std::optional<CellResult>> results_;  // by cell
  std::vector<bool> repeated_;                      // by cell
  std::vector<Running> running_;
  std::size_t done_ = 0;
};

Result<CellResult> judge_again(const std::string& folder) {
  History history;
  auto judgement = judge_folder(folder, history);
  if (!judgement.is_ok()) return judgement.status();
  const Status written = write_report(folder, history, judgement.value());
  if (!written.is_ok()) return written;
  std::error_code error;
  fs::path name = fs::path(folder).filename();
  if (name.empty() || name == kLatestRun) name = fs::canonical(folder, error).filename();
  CellResult result = result_of(name.string(), history, judgement.value());
  if (auto before = read_result(folder); before.is_ok()) {
    result.took_ms = before->took_ms;
    const Status rewritten = write_result(folder, result, judgement.value());
    if (!rewritten.is_ok()) return rewritten;
  }
  std::printf("%s: %s\n%s", result.name.c_str(), result.verdict.c_str(),
              words_of(judgement.value()).c_str());
  return result;
}

}  // namespace

std::vector<Cell> cells_of(const std::string& suite) {
  if (suite == "ci") {
    const auto by_etcd = [](const char* workload, const char* nemesis) {
      return Cell{.workload = workload, .nemesis = nemesis, .api = "etcd"};
    };
    return {{"register", "none", 3, 8'000},
            {"register", "kill"},
            by_etcd("register", "pause"),
            {"register", "isolate+ring+bridge+one-way-out"},
            {"register", "hang-disk", 3, 20'000, "leader"},
            by_etcd("register", "power-loss+torn-write"),
            {"register", "bit-flip+old-copy"},
            {"txn", "reset-link+slow-link"},
            by_etcd("txn", "halves+slow-disk"),
            by_etcd("append", "corrupt-link"),
            by_etcd("append", "kill+isolate"),
            {"append", "power-loss-all"},
            {"counter", "reset-link+kill"},
            by_etcd("watch", "isolate+compact"),
            {"watch", "kill+lag"},
            {"lock", "pause+skew-clock"},
            {"lease", "kill+skew-clock"},
            by_etcd("set", "membership+transfer+kill"),
            {"mixed", "kill+isolate+hang-volume", 5},
            by_etcd("lock", "pause+slow-disk"),
            by_etcd("lease", "kill+isolate"),
            {.workload = "txn",
             .nemesis = "kill+pause+isolate+hang-disk",
             .nodes = 5,
             .overlaps = true}};
  }
  std::vector<Cell> cells;
  const std::vector<std::string> troubles = {
      "kill",
      "pause",
      "isolate+halves",
      "ring+bridge+chained",
      "one-way-out+one-way-in+client-cut",
      "slow-link+lossy+reset-link+narrow-link+corrupt-link+client-reset+client-loss+"
      "flaky-handshakes",
      "hang-disk+hang-volume+slow-disk+slow-volume+stall+fail-disk+fill-disk",
      "power-loss+torn-write+power-loss-all",
      "bit-flip+truncate+old-copy+wipe+lose-volume",
      "skew-clock+clock-drift+clock-jump+starve+block-logs",
      "transfer+stop+membership+compact+lag",
      "kill-all+kill+isolate+hang-disk+pause"};
  std::uint32_t nodes = 3;
  for (const char* const workload :
       {"register", "txn", "append", "set", "counter", "watch", "lock", "lease"}) {
    for (const std::string& trouble : troubles) {
      cells.push_back({workload, trouble, nodes, 120'000, "mixed"});
      cells.back().overlaps = &trouble == &troubles.back();
      nodes = 8 - nodes;
    }
    // The number of troubles is even. Without this each of them would always meet the same size.
    nodes = 8 - nodes;
  }
  // 45 of the 84 cells that etcd's API can serve. Each workload and each trouble meets both APIs.
  std::size_t served = 0;
  for (Cell& cell : cells)
    if (find_workload(cell.workload)->needs == nullptr && served++ % 15 < 8) cell.api = "etcd";
  return cells;
}

int run_suite(const SuiteArguments& arguments) {
  std::vector<Cell> cells = cells_of(arguments.name);
  std::vector<std::size_t> wanted;
  std::size_t named = 0;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    const auto& only = arguments.only;
    const bool is_named = std::find(only.begin(), only.end(), cells[i].name()) != only.end();
    named += is_named ? 1 : 0;
    if (only.empty() || is_named) wanted.push_back(i);
  }
  if (named < arguments.only.size()) {
    std::fprintf(stderr, "holdfast-jepsen: suite %s has no such cell; `list` names them\n",
                 arguments.name.c_str());
    return 2;
  }
  return Suite(arguments, std::move(cells), std::move(wanted)).run();
}

int run_report(const std::string& folder) {
  std::error_code error;
  std::vector<std::string> folders;
  const bool single = fs::exists(folder + "/history.jsonl", error);
  if (single) folders.push_back(folder);
  for (const auto& entry : fs::directory_iterator(folder, error))
    if (!single && fs::exists(entry.path() / "history.jsonl", error) &&
        !(entry.is_symlink(error) && entry.path().filename() == kLatestRun))
      folders.push_back(entry.path().string());
  std::sort(folders.begin(), folders.end());
  if (folders.empty()) {
    std::fprintf(stderr, "holdfast-jepsen: %s holds no history.jsonl, nor does a folder in it\n",
                 folder.c_str());
    return 2;
  }
  std::vector<CellResult> results;
  std::size_t valid = 0;
  for (const std::string& one : folders) {
    const auto result = judge_again(one);
    if (!result.is_ok()) {
      std::fprintf(stderr, "holdfast-jepsen: %s\n", result.status().to_string().c_str());
      return 1;
    }
    valid += result->verdict == "valid" ? 1 : 0;
    results.push_back(result.value());
  }
  if (!single) {
    const Status written = write_suite_index(folder, "Runs", results);
    if (!written.is_ok()) std::fprintf(stderr, "%s\n", written.to_string().c_str());
  }
  std::printf("read %s/index.html\n", folder.c_str());
  return valid == folders.size() ? 0 : 1;
}

int run_list() {
  std::printf("Workloads\n");
  for (const WorkloadText& text : workload_texts())
    std::printf("  %-16s %s%s\n", text.name, text.what,
                text.needs == nullptr ? "" : " (not with --api etcd)");
  std::printf(
      "\nNemeses (several, mixed: with +). What is marked * must not keep writes away for\n"
      "longer than --bound-ms when it hits one member\n  %-16s   nothing\n",
      "none");
  for (const lab::Act& act : lab::acts())
    if (act.suits_runs())
      std::printf("  %-16s %s %s\n", act.name, act.bound_ms != 0 ? "*" : " ", act.what);
  std::printf("  %-16s * the same as halves\n", "partition");
  for (const lab::Act& act : lab::upgrade_acts()) std::printf("  %-16s * %s\n", act.name, act.what);
  std::printf("\nWith --client, the workloads are:");
  for (const WorkloadText& text : workload_texts())
    if (suits_clients(text.name)) std::printf(" %s", text.name);
  std::printf("\nWith --node, the nemeses are:");
  for (const lab::Act& act : lab::acts())
    if (act.suits_runs() && suits_nodes(act)) std::printf(" %s", act.name);
  std::printf(" partition\n\nModels, for --model\n");
  for (const ConsistencyModel& model : kConsistencyModels)
    std::printf("  %s\n", std::string(model.name).c_str());
  std::printf("\nAnomalies, for --allow; the worst first\n");
  for (const std::string& kind : names_of_kinds()) std::printf("  %s\n", kind.c_str());
  for (const char* const suite : {"ci", "nightly"}) {
    const auto cells = cells_of(suite);
    std::printf("\nSuite %s, %zu cells\n", suite, cells.size());
    for (const Cell& cell : cells) std::printf("  %s\n", cell.name().c_str());
  }
  return 0;
}

}  // namespace jepsen
