// The simulator as the page sees it: a cluster that JavaScript starts, runs, breaks and looks at.
// One cluster at a time. Names are those of the playground: n1, n2, …
//
// Texts go in through buffer(), and come out as pointers that are valid until the next call.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "cli/playground/page_verdict.h"
#include "lab/act.h"
#include "sim/simulation.h"
#include "sim/steps.h"

// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): the attribute needs the name as a literal
#define EXPORT(name) extern "C" __attribute__((export_name(#name)))

namespace {

using json = nlohmann::ordered_json;
using sim::Time;

/// How long a write is watched. A client that never learns the outcome leaves it open for ever.
constexpr Time kPatience = 10 * sim::kSecond;
/// Clients need about a minute for so many. The log of a member is shorter.
constexpr std::size_t kEntriesKept = 10'000;
/// The past is forgotten whenever there are more operations.
constexpr std::size_t kOperationsMost = 10'000;

/// The journal numbers nodes from 0, and people count from 1.
std::string with_names(const std::string& line) {
  std::string text;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const bool begins = i == 0 || line[i - 1] == ' ' || line[i - 1] == '(';
    const bool is_name = begins && line[i] == 'n' && i + 1 < line.size() && line[i + 1] >= '0' &&
                         line[i + 1] <= '8' &&
                         (i + 2 == line.size() || line[i + 2] < '0' || line[i + 2] > '9');
    text += line[i];
    if (is_name) text += static_cast<char>(line[++i] + 1);
  }
  return text;
}

class Stage {
 public:
  Stage(std::uint64_t seed, const sim::Options& options)
      : simulation_(seed, options), steps_(simulation_) {
    simulation_.journal().send_events_to([this](client::JournalEvent event) {
      event.reason = with_names(event.reason);
      json& added = events_.emplace_back(client::ctl::json_of(event));
      added["at_ms"] = static_cast<double>(simulation_.now()) / sim::kMillisecond;
    });
    simulation_.start();
  }

  void run(Time until) {
    simulation_.run_until(until);
    if (simulation_.history().size() > kOperationsMost) forget_the_past();
  }

  /// Returns why the act cannot be done; empty: it was done.
  std::string act(const std::string& text) {
    const auto order = lab::parse_order(text);
    if (!order.is_ok()) return order.status().detail();
    const std::string foreign = sim::not_simulated(order.value());
    if (!foreign.empty()) return foreign + " cannot be simulated";
    return steps_.take(order.value()).detail();
  }

  json look() {
    collect_writes();
    json members = json::array();
    for (std::size_t i = 0; i < simulation_.cluster().size(); ++i) members.push_back(member(i));
    return {{"at", simulation_.now()},
            {"members", std::move(members)},
            {"verdict", verdict()},
            {"events", std::exchange(events_, json::array())},
            {"writes", std::exchange(writes_, json::array())},
            {"offered", offered()},
            {"refused", refused()},
            {"hash", std::to_string(simulation_.journal().hash())},
            {"wrong", simulation_.journal().violation().value_or("")}};
  }

 private:
  /// Visitors look at a cluster for minutes, and the memory of a browser tab is small.
  void forget_the_past() {
    collect_writes();
    const std::size_t gone = simulation_.forget_the_past(kEntriesKept);
    seen_ -= gone;
    std::erase_if(open_, [gone](std::size_t i) { return i < gone; });
    for (std::size_t& i : open_) i -= gone;
  }

  json member(std::size_t i) {
    const sim::Node& node = simulation_.cluster().node(i);
    json member{{"name", "n" + std::to_string(i + 1)}, {"runs", node.running()}};
    if (!node.running()) return member;
    const raft::CoreSummary core = node.summary();
    member["role"] = raft::name_of(core.role);
    member["term"] = core.term.value;
    member["commit"] = core.commit.value;
    const auto told = node.member_status();
    member["silent"] = !told.is_ok();
    if (!told.is_ok()) return member;
    member["voted_for"] = told.value().voted_for;
    member["log"] = client::ctl::playground::log_json(told.value());
    member["clocks"] =
        client::ctl::playground::clocks_json(node.wall_ms(), told.value().header.time);
    return member;
  }

  /// Without the summary, which the page shows only for real members.
  json verdict() {
    client::ClusterStatus cluster = client::combine(simulation_.cluster().ask_members());
    for (auto& [condition, found_by] : cluster.conditions)
      condition.reason = with_names(condition.reason);
    json verdict = client::ctl::playground::verdict_json(cluster);
    for (const char* words : {"summary", "headline", "details"}) verdict.erase(words);
    return verdict;
  }

  /// Notes when each write returned that has returned by now, and how long it took.
  void collect_writes() {
    const sim::History& history = simulation_.history();
    for (; seen_ < history.size(); ++seen_) {
      if (history[seen_].writes()) open_.push_back(seen_);
    }
    std::vector<std::pair<Time, Time>> returned;
    std::erase_if(open_, [&](std::size_t i) {
      const sim::Operation& write = history[i];
      if (!write.open()) returned.emplace_back(write.returned, write.returned - write.invoked);
      return !write.open() || write.invoked + kPatience < simulation_.now();
    });
    std::sort(returned.begin(), returned.end());
    for (const auto& [at, took] : returned) writes_.push_back({at, took});
  }

  /// The seconds of open loads, as cli/playground/page_feed.h has them.
  json offered() {
    json seconds = json::array();
    for (const auto& [began, counts, is_last] : steps_.take_offered()) {
      seconds.push_back({{"at", began + counts.number * sim::kSecond},
                         {"second", counts.number},
                         {"offered", counts.offered},
                         {"goodput", counts.goodput},
                         {"is_last", is_last}});
    }
    return seconds;
  }

  /// How many calls the members have refused since the last look, because they had too much to do.
  std::size_t refused() {
    const auto& counts = simulation_.journal().counts();
    const auto found = counts.find("answer overloaded");
    const std::size_t all = found == counts.end() ? 0 : found->second;
    return all - std::exchange(refused_, all);
  }

  sim::Simulation simulation_;
  sim::Steps steps_;
  json events_ = json::array();
  json writes_ = json::array();
  std::size_t refused_ = 0;        // calls, until the last look
  std::size_t seen_ = 0;           // operations of the history
  std::vector<std::size_t> open_;  // writes among them that have not returned
};

/// Switches off what the members can do without. The names are those of holdfastd.
void switch_off(const std::string& protection, sim::Options& options) {
  if (protection == "shedding") options.shedding = false;
  if (protection != "stall-reactions") return;
  options.raft.step_down_on_stall = options.raft.withdraw_support = false;
  options.observers = false;
}

sim::Options options_of(const json& cluster) {
  sim::Options options;
  options.nodes = cluster.value("members", options.nodes);
  options.clients = cluster.value("clients", options.clients);
  options.request_cost = cluster.value("call_us", options.request_cost);
  // Visitors look at a cluster for minutes, and not for seconds. So there is little that would
  // grow.
  options.keys = std::max<std::size_t>(4, options.clients / 2);
  options.key_life = std::numeric_limits<std::size_t>::max();
  options.log_bytes = 1 << 20;
  options.think = {15 * sim::kMillisecond, 80 * sim::kMillisecond};
  options.holders = options.watchers = options.writers = options.readers = 0;
  options.look_into_disks = false;
  for (const json& protection : cluster.value("off", json::array())) {
    switch_off(protection.get<std::string>(), options);
  }
  return options;
}

std::unique_ptr<Stage> stage;
std::string input;
std::string output;

const char* say(std::string text) {
  output = std::move(text);
  return output.c_str();
}

}  // namespace

/// Where JavaScript puts the text for the next call.
EXPORT(buffer) char* buffer(std::size_t size) {
  input.assign(size, ' ');
  return input.data();
}

/// Starts another cluster in the place of the present one. The buffer describes it in JSON:
/// - seed; and how many members and clients there are;
/// - call_us: how much CPU time each call takes of a member. This decides how many are too many;
/// - off: the names of the protections that the members lack.
EXPORT(begin) void begin() {
  stage.reset();
  const json cluster = json::parse(input);
  stage = std::make_unique<Stage>(cluster.value("seed", std::uint64_t{1}), options_of(cluster));
}

/// Runs everything that happens up to this time, in microseconds from the beginning.
EXPORT(run) void run(double until) {
  stage->run(static_cast<Time>(until));
}

/// Does what the buffer says, in the words of `holdfast playground`, such as "hang-disk n1".
/// Returns why it cannot; empty: it was done.
EXPORT(act) const char* act() {
  return say(stage->act(input));
}

/// What the act of the order in the buffer does, for people; empty: it is no order.
EXPORT(explain) const char* explain() {
  const auto order = lab::parse_order(input);
  return say(order.is_ok() ? order.value().act->what : "");
}

/// How things stand, and what has happened since the last look, as JSON.
EXPORT(look) const char* look() {
  return say(stage->look().dump());
}

/// Runs a seed as `holdfast-sim --seed N --short --each` does, and returns the same line. This
/// proves that both programs are one. `traces`: also prints every event, as --trace does.
EXPORT(run_seed) const char* run_seed(std::uint32_t seed, bool traces) {
  sim::Simulation simulation(seed, sim::draw_options(seed, sim::draw_nodes(seed)));
  if (traces) {
    simulation.journal().print_to([](const std::string& text) { std::puts(text.c_str()); });
  }
  simulation.run();
  std::fflush(stdout);
  const sim::Journal& journal = simulation.journal();
  char line[160];
  std::snprintf(line, sizeof line, "seed %llu trace %016llx events %llu operations %zu %s",
                static_cast<unsigned long long>(seed),
                static_cast<unsigned long long>(journal.hash()),
                static_cast<unsigned long long>(simulation.events()), simulation.history().size(),
                journal.violation() ? "FAILED" : "ok");
  return say(line);
}
