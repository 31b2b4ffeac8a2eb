#include "sim/diagnoses/first_copy.h"

#include <algorithm>
#include <cstdio>
#include <memory>
#include <string>

#include "base/wire_names.h"
#include "client/verdict/problems.h"
#include "sim/member/pipeline_host.h"
#include "sim/simulation.h"

namespace sim {
namespace {

constexpr Time kAskStatusEvery = 100 * kMillisecond, kLongestCopy = 120 * kSecond;
/// What was true of members that were down ends within this time.
constexpr Time kStartEndsIn = 1500 * kMillisecond;
constexpr std::uint64_t kBulkBytes = 20'000;

class FirstCopyRun {
 public:
  FirstCopyRun(FirstCopy kind, std::uint64_t seed, std::size_t nodes, bool trace)
      : kind_(kind), random_(seed ^ 0x636f7079u), trace_(trace) {
    options_.nodes = result_.run.members = nodes;
    options_.clients = options_.holders = options_.watchers = 0;
    options_.writers = options_.readers = 0;
    options_.look_into_disks = false;
    options_.claims = true;
    options_.chunk_bytes = 64 << 10;
    options_.log_bytes = kBulkBytes;
    options_.slowest = {random_.between(1, 40) * kMillisecond,
                        random_.between(1, 10) * kMillisecond, random_.between(100'000, 300'000)};
    options_.worlds = {World(nodes, options_.slowest)};
    result_.kind = kind == FirstCopy::kRestore ? "restore" : "new member";
    begin(std::make_unique<Simulation>(seed, options_));
  }

  DiagnosisSeed run() {
    const std::uint64_t values = random_.between(40, 80);
    result_.about = std::to_string(options_.nodes) + " members; a " + result_.kind + " with " +
                    std::to_string(values * kBulkBytes) + " bytes in " +
                    to_string(World{options_.slowest});
    pass(2 * kSecond);
    for (std::uint64_t i = 0; i < values; ++i) put_bulk(i);
    pass(20 * kSecond);  // the logs are cut, and the load is forgotten
    kind_ == FirstCopy::kRestore ? begin(simulation_->restore()) : replace_a_follower();
    watch();
    if (const auto& other = simulation_->journal().violation()) result_.violations = {*other};
    return std::move(result_);
  }

 private:
  void begin(std::unique_ptr<Simulation> next) {
    simulation_ = std::move(next);
    now_ = simulation_->now();
    if (trace_)
      simulation_->journal().print_to([](const std::string& line) { std::puts(line.c_str()); });
    simulation_->start();
  }
  void pass(Time duration) { simulation_->run_until(now_ += duration); }

  void put_bulk(std::uint64_t number) {
    std::string value = std::to_string(number);  // the checks want each value only once
    const std::string key = "bulk" + value;
    value.resize(kBulkBytes, 'v');
    simulation_->cluster().node(0).pipeline()->call(
        importer_, kv::Write{.transaction = {.then = {kv::PutOperation{key, value}}}},
        [](server::Answer&&) {});
    pass(2 * options_.slowest.transmission(options_.nodes * kBulkBytes));
  }

  /// The new directory claims its place, as with --auto-join.
  void replace_a_follower() {
    Cluster& cluster = simulation_->cluster();
    const std::size_t number =
        (cluster.leader().value_or(0) + random_.between(1, options_.nodes - 1)) % options_.nodes;
    cluster.crash(number, Crash::kKill, random_.between(20, 3000) * kMillisecond);
    cluster.node(number).replace_disks(base::Incarnation(random_.next() | 1),
                                       cluster.node(number).id());
  }

  bool is_copying() {
    return std::ranges::any_of(simulation_->cluster().nodes(), [](const auto& node) {
      return node->running() && node->status().core.incoming;
    });
  }

  void watch() {
    Time began = 0;
    bool is_told = false;
    std::string said;
    for (const Time end = now_ + kLongestCopy; now_ < end && result_.violations.empty();) {
      pass(kAskStatusEvery);
      const client::ClusterStatus verdict = client::combine(simulation_->cluster().ask_members());
      said = headline_of(verdict);
      for (const std::string& line : lines_below_headline(verdict)) said += "; " + line;
      if (!is_copying()) {
        if (is_told && verdict.healthy()) return;
        continue;
      }
      if (began == 0) began = now_;
      if (now_ < began + kStartEndsIn) continue;
      is_told = is_told || said.find("receives its data from n") != std::string::npos;
      if (blames(verdict))
        result_.violations.push_back("false verdict at " + std::to_string(now_ / kMillisecond) +
                                     " ms: " + said);
    }
    if (result_.violations.empty())
      result_.violations.push_back((is_told ? "lingers: " : "missed the copy: ") + said);
  }

  bool blames(const client::ClusterStatus& verdict) const {
    const auto is_true = [&](const client::FoundCondition& each) {
      const client::Condition& it = each.condition;
      return it.kind == base::kind::kCatchingUp ||
             (kind_ == FirstCopy::kRestore && it.kind == base::kind::kNoLeader &&
              it.member == verdict.leader);
    };
    return verdict.to_heal > 0 || !std::ranges::all_of(verdict.conditions, is_true);
  }

  const FirstCopy kind_;
  base::Random random_;
  const bool trace_;
  Options options_;
  std::unique_ptr<Simulation> simulation_;
  Time now_ = 0;
  server::CallerPtr importer_ = std::make_shared<server::Caller>();
  DiagnosisSeed result_;
};

}  // namespace

DiagnosisSeed run_first_copy(FirstCopy kind, std::uint64_t seed, std::size_t nodes, bool trace) {
  return FirstCopyRun(kind, seed, nodes, trace).run();
}

}  // namespace sim
