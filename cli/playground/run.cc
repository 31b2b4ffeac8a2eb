// `holdfast playground run SCENARIO`: carries out a scenario under load.
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <filesystem>
#include <list>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cli/command/ask_members.h"
#include "cli/command/bad_argument.h"
#include "cli/command/blocking_client.h"
#include "cli/command/flags.h"
#include "cli/command/report.h"
#include "cli/command/scenarios.h"
#include "cli/diagnose/story.h"
#include "cli/playground/offer_step.h"
#include "cli/playground/playground.h"
#include "cli/playground/witness.h"
#include "client/identity.h"
#include "lab/scenario.h"

namespace client::ctl::playground {
namespace {

/// How long the last calls of the load may take after its end.
constexpr std::uint32_t kLoadEndsMs = 10'000;

std::string load_prefix() {
  return kOwnPrefix + "load/";
}

/// "  3.5 s". All lines of the story begin with such a time, so it has a fixed width.
std::string seconds(std::uint64_t ms) {
  char text[32];
  std::snprintf(text, sizeof text, "%5.1f s", static_cast<double>(ms) / 1000);
  return text;
}

std::string writers(std::uint32_t clients) {
  return std::to_string(clients) + (clients == 1 ? " client writes" : " clients write");
}

void say(const std::string& text) {
  if (std::ferror(stdout) == 0) (void)print(stdout, text + "\n", kExitFailure);
}

/// Runs `holdfast bench put` as a process of its own, so that the load goes on while a step is
/// carried out. If the load changes, another process goes on.
class Load {
 public:
  /// What the process says goes to the logs. `down` removes them, even if nobody has read this one.
  Load(const State& state, std::uint32_t clients, std::uint32_t begin_ms, std::uint32_t end_ms)
      : path_(state.log_path("load-" + std::to_string(begin_ms))) {
    unlink(path_.c_str());
    std::string endpoints;
    for (const auto& each : state.endpoints()) endpoints += (endpoints.empty() ? "" : ",") + each;
    process_ = lab::spawn({{lab::self_path(), "--endpoints", endpoints, "-w", "json", "bench",
                            "put", "--prefix", load_prefix(), "--clients", std::to_string(clients),
                            "--duration", std::to_string(end_ms - begin_ms) + "ms"},
                           path_});
  }
  base::Status started() const { return process_.status(); }
  /// Waits for the last calls and returns one line for people.
  std::string end(bool tells_pause) {
    const std::uint64_t until = base::wall_ms() + kLoadEndsMs;
    while (lab::is_alive(process_.value()) && base::wall_ms() < until) usleep(20'000);
    const auto text = lab::read_file(path_);
    unlink(path_.c_str());
    const auto json = nlohmann::json::parse(text.is_ok() ? text.value() : "", nullptr, false);
    if (!json.is_object()) {
      return "the load said: " + (text.is_ok() ? text.value() : text.status().detail());
    }
    std::string all = std::to_string(json.value("operations", 0ULL)) + " writes were acknowledged";
    if (tells_pause) {
      all += "; the longest time without one was " +
             std::to_string(std::lround(json.value("longest_gap_ms", 0.0))) + " ms";
    }
    for (const auto& [name, count] : json["errors"].items())
      all += "; " + count.dump() + " ended with " + name;
    return all;
  }

 private:
  const std::string path_;
  base::Result<lab::ProcessId> process_ = base::Status(base::Code::kInternal, "");
};

class ScenarioRun {
 public:
  ScenarioRun(const Global& global, std::uint32_t clients, State state, lab::Scenario scenario)
      : global_(global),
        clients_(clients),
        state_(std::move(state)),
        scenario_(std::move(scenario)) {}

  int run() {
    if (!scenario_.about.empty()) say(scenario_.about);
    const auto sets_clients_at_once = [](const lab::Step& step) {
      return step.at_ms == 0 && step.order.sets_clients();
    };
    base::Status loaded;
    if (std::ranges::none_of(scenario_.steps, sets_clients_at_once))
      loaded = begin_load(clients_, 0);
    if (!loaded.is_ok()) return failed(loaded);
    start_ms_ = base::wall_ms();
    if (!loads_.empty()) say(seconds(0) + "  " + writers(clients_));
    Witness witness(state_.endpoints(), start_ms_, scenario_.loses_nothing || scenario_.pause_ms);
    for (std::size_t i = 0; i < scenario_.steps.size(); ++i) {
      const lab::Step& step = scenario_.steps[i];
      wait_until(step.at_ms);
      if (!leader_ && step.at_ms == scenario_.first_fault_ms()) leader_ = leader();
      played_.steps[i].at_ms = static_cast<std::uint32_t>(base::wall_ms() - start_ms_);
      if (step.order.sets_clients()) {
        const std::uint32_t clients = step.order.clients();
        loaded = begin_load(clients, step.at_ms);
        if (!loaded.is_ok()) return failed(loaded);
        say(seconds(step.at_ms) + "  " + writers(clients));
        continue;
      }
      if (step.order.act == &lab::offer_act()) {
        offers_.emplace_back(step, state_.endpoints());
        say(seconds(step.at_ms) + "  " + step.order.text());
        continue;
      }
      const std::string at = seconds(base::wall_ms() - start_ms_);
      const auto done = carry_out(state_, step.order.text());
      if (!done.is_ok()) return failed(done.status());
      say(at + "  " + done.value());
      if (!exited_ms_ && has_leader_exited()) exited_ms_ = played_.steps[i].at_ms;
    }
    wait_until(scenario_.end_ms);
    played_.end_ms = static_cast<std::uint32_t>(base::wall_ms() - start_ms_);
    wait_until(played_.watched_ms());
    say(seconds(base::wall_ms() - start_ms_) + "  the end");
    lab::Observed observed = witness.end(played_);
    std::string written;
    for (auto& [clients, load] : loads_) {
      if (loads_.size() > 1)
        written += (written.empty() ? "" : "\n") + std::to_string(clients) + " clients: ";
      // An expectation reports the pause of another client, and one figure is enough.
      written += load->end(!scenario_.pause_ms);
    }
    for (OfferStep& each : offers_) written += "\n" + each.end(observed);
    const int exit_code = conclude(written, std::move(observed), witness.why_starved());
    delete_load();
    return exit_code;
  }

 private:
  /// Without a quorum the keys stay, until the next run deletes them.
  void delete_load() const {
    Global global;
    global.client.endpoints = state_.endpoints();
    global.client.identity = identity_of_environment();
    const auto client = BlockingClient::open(global);
    if (client.is_ok())
      (void)client.value()->write({.then = {kv::DeleteOperation{range_of_prefix(load_prefix())}}});
  }

  /// So many clients write from `begin_ms` on, until the load changes again.
  base::Status begin_load(std::uint32_t clients, std::uint32_t begin_ms) {
    std::uint32_t end_ms = scenario_.end_ms;
    for (const lab::Step& step : scenario_.steps)
      if (step.order.sets_clients() && step.at_ms > begin_ms) end_ms = std::min(end_ms, step.at_ms);
    if (end_ms == begin_ms || clients == 0) return base::Status::ok();
    loads_.emplace_back(clients, std::make_unique<Load>(state_, clients, begin_ms, end_ms));
    return loads_.back().second->started();
  }

  int failed(const base::Status& status) const {
    return report("playground run", status, global_.format);
  }

  void wait_until(std::uint64_t at_ms) const {
    while (base::wall_ms() < start_ms_ + at_ms) {
      if (isatty(STDERR_FILENO) != 0)
        std::fprintf(stderr, "\r%s", seconds(base::wall_ms() - start_ms_).c_str());
      usleep(10'000);
    }
    if (isatty(STDERR_FILENO) != 0) std::fprintf(stderr, "\r\033[K");
  }

  std::string leader() const {
    net::Loop loop;
    return combine(ask_members(loop, state_.endpoints(), kMemberMs)).leader;
  }

  /// Its followers go on naming it for a moment.
  bool has_leader_exited() const {
    const auto now = ask_state(state_.tag, state_.directory);
    for (std::size_t i = 0; now.is_ok() && i < state_.nodes.size(); ++i) {
      if (state_.nodes[i].name == leader_)
        return now.value().nodes.at(i).process != state_.nodes[i].process;
    }
    return false;
  }

  int conclude(const std::string& written, lab::Observed observed, const std::string& starved) {
    Global global = global_;
    global.client.endpoints = state_.endpoints();
    std::vector<Happening> story = story_of(ask_health(global));
    std::erase_if(story, [&](const Happening& each) { return each.at_ms < start_ms_; });
    say("\nWhat came of it:\n" + simple_why(story) + written);
    observed.leader = leader_.value_or("");
    for (const Happening& each : story) {
      if (each.kind == Happening::Kind::kLeaderChange &&
          each.at_ms >= start_ms_ + played_.first_fault_ms())
        observed.changes.push_back({each.at_ms - start_ms_, each.member});
    }
    std::ranges::stable_sort(observed.changes, {}, &lab::Observed::LeaderChange::at_ms);
    if (exited_ms_ && (observed.changes.empty() || observed.changes.front().at_ms > *exited_ms_))
      observed.changes.insert(observed.changes.begin(), {*exited_ms_, ""});
    bool met = true, misses_only_times = true;
    for (const lab::Expectation& each : lab::judge(played_, observed)) {
      say("expected: " + each.expected + ": " + (each.met ? "yes, " : "no: ") + each.seen);
      met = met && each.met;
      misses_only_times = misses_only_times && (each.met || each.is_timed);
    }
    if (!met && misses_only_times && !starved.empty())
      say("note: each expectation that failed has a time limit, and this machine was busy: " +
          starved + ". Try a quiet machine, or fewer --clients");
    return met && std::ferror(stdout) == 0 ? kExitOk : kExitFailure;
  }

  const Global& global_;
  const std::uint32_t clients_;  // how many clients write in the meantime
  const State state_;
  const lab::Scenario scenario_;
  lab::Scenario played_ = scenario_;  // with the times at which the steps were taken
  std::vector<std::pair<std::uint32_t, std::unique_ptr<Load>>> loads_;  // with their clients
  std::list<OfferStep> offers_;
  std::uint64_t start_ms_ = 0;
  std::optional<std::string> leader_;       // at the first fault
  std::optional<std::uint64_t> exited_ms_;  // when a step ended its process
};

constexpr char kRunNotes[] =
    R"(`expect leader stays` fails if the leader loses its term while a fault is in force.
A condition does not count if it stood before the first fault. A paused member is `unreachable`
only after 1 s. Loads add up.
For the expectations on writes, one more client writes new keys. It reads them back in the end,
which needs a quorum, and deletes them.
If only time limits were missed while the run lacked the CPU, a note says so. The exit code is
still 1.

Shipped scenarios:)";

class RunVerb final : public PlaygroundVerb {
 public:
  explicit RunVerb(CLI::App& app) : PlaygroundVerb(app) {
    app.add_option("SCENARIO", path_,
                   "a file, whose format is in docs/playground.md, or a shipped one's name")
        ->required();
    app.add_option("--clients", clients_, "how many clients write in the meantime (default 64)")
        ->check(CLI::Range(1, 4096));
    app.footer("");
    app.footer([] {
      std::string text = kRunNotes;
      for (const auto& [name, path] : shipped_scenarios()) text += "\n  " + name;
      return text;
    });
  }

 private:
  int run_at(const Global& global, const std::string& directory) override {
    const auto failed = [&](const base::Status& status, int exit_code) {
      return fail_with(exit_code, "playground run", status, global.format);
    };
    const std::string file = find_file();
    if (file.empty())
      return failed(bad(path_ + " cannot be read: it is no file, and no shipped scenario; "
                                "`holdfast playground run --help` lists those"),
                    kExitUsage);
    auto scenario = lab::read_scenario(file);
    if (!scenario.is_ok()) return failed(scenario.status(), kExitUsage);
    auto state = ask_state(tag(), directory);
    if (!state.is_ok()) return failed(state.status(), kExitFailure);
    const std::size_t size = state.value().nodes.size();
    if (!scenario.value().fits(size))
      return failed(bad(path_ + " is not meant for " + std::to_string(size) + " nodes"),
                    kExitUsage);
    return ScenarioRun(global, clients_, std::move(state).value(), std::move(scenario).value())
        .run();
  }

  std::string find_file() const {
    std::error_code error;
    if (std::filesystem::exists(path_, error) || error) return path_;
    return shipped_scenarios()[std::filesystem::path(path_).replace_extension()];
  }

  std::string path_;
  std::uint32_t clients_ = 64;
};

}  // namespace

void add_run(Verbs& to) {
  to.add<RunVerb>("run", "carry out the steps of a scenario file, under load");
}

}  // namespace client::ctl::playground
