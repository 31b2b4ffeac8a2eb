// `holdfast playground run SCENARIO`: carries out a scenario under load.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cli/bad_argument.h"
#include "cli/playground/playground.h"
#include "cli/report.h"
#include "cli/story.h"
#include "lab/scenario.h"

namespace client::ctl::playground {
namespace {

/// How long the last calls of the load may take after its end.
constexpr std::uint32_t kLoadEndsMs = 10'000;

/// "  3.5 s". All lines of the story begin with such a time, so it has a fixed width.
std::string seconds(std::uint64_t ms) {
  char text[32];
  std::snprintf(text, sizeof text, "%5.1f s", static_cast<double>(ms) / 1000);
  return text;
}

void say(const std::string& text) {
  (void)print(stdout, text + "\n", kExitOk);
  std::fflush(stdout);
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
    process_ = lab::spawn(
        {{lab::self_path(), "--endpoints", endpoints, "-w", "json", "bench", "put", "--clients",
          std::to_string(clients), "--duration", std::to_string(end_ms - begin_ms) + "ms"},
         path_});
  }
  base::Status started() const { return process_.status(); }
  /// Waits for the last calls and returns one line for people.
  std::string end() {
    const std::uint64_t until = base::wall_ms() + kLoadEndsMs;
    while (lab::is_alive(process_.value()) && base::wall_ms() < until) usleep(20'000);
    const auto text = lab::read_file(path_);
    unlink(path_.c_str());
    const auto json = nlohmann::json::parse(text.is_ok() ? text.value() : "", nullptr, false);
    if (!json.is_object()) {
      return "the load said: " + (text.is_ok() ? text.value() : text.status().detail());
    }
    char line[256];
    std::snprintf(line, sizeof line,
                  "%llu writes were acknowledged; the longest time without one was %.0f ms",
                  json.value("operations", 0ULL), json.value("longest_gap_ms", 0.0));
    std::string all = line;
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
    base::Status loaded = begin_load(clients_, 0);
    if (!loaded.is_ok()) return failed(loaded);
    start_ms_ = base::wall_ms();
    say(seconds(0) + "  " + std::to_string(clients_) + " clients write");
    // Expectations count from the first fault. If there is none, they count from the first step.
    const bool only_load = std::ranges::all_of(
        scenario_.steps, [](const lab::Step& step) { return step.order.clients() != 0; });
    for (const lab::Step& step : scenario_.steps) {
      wait_until(step.at_ms);
      if (first_ms_ == 0 && (only_load || step.order.clients() == 0)) {
        leader_ = leader();
        first_ms_ = base::wall_ms();
      }
      if (const std::uint32_t clients = step.order.clients()) {
        loaded = begin_load(clients, step.at_ms);
        if (!loaded.is_ok()) return failed(loaded);
        say(seconds(step.at_ms) + "  " + std::to_string(clients) + " clients write");
        continue;
      }
      const std::string at = seconds(base::wall_ms() - start_ms_);
      const auto done = carry_out(state_, step.order.text());
      if (!done.is_ok()) return failed(done.status());
      say(at + "  " + done.value());
    }
    wait_until(scenario_.end_ms);
    say(seconds(base::wall_ms() - start_ms_) + "  the end");
    std::string written;
    for (auto& [clients, load] : loads_) {
      if (loads_.size() > 1)
        written += (written.empty() ? "" : "\n") + std::to_string(clients) + " clients: ";
      written += load->end();
    }
    return conclude(written);
  }

 private:
  /// So many clients write from `begin_ms` on, until the load changes again.
  base::Status begin_load(std::uint32_t clients, std::uint32_t begin_ms) {
    std::uint32_t end_ms = scenario_.end_ms;
    for (const lab::Step& step : scenario_.steps)
      if (step.order.clients() != 0 && step.at_ms > begin_ms) end_ms = std::min(end_ms, step.at_ms);
    if (end_ms == begin_ms) return base::Status::ok();
    loads_.emplace_back(clients, std::make_unique<Load>(state_, clients, begin_ms, end_ms));
    return loads_.back().second->started();
  }

  int failed(const base::Status& status) const {
    return report("playground run", status, global_.format);
  }

  void wait_until(std::uint32_t at_ms) const {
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

  int conclude(const std::string& written) {
    Global global = global_;
    global.client.endpoints = state_.endpoints();
    std::vector<Happening> story = story_of(ask_health(global));
    std::erase_if(story, [&](const Happening& each) { return each.at_ms < start_ms_; });
    say("\nWhat came of it:\n" + simple_why(story) + written);
    if (scenario_.leadership == lab::Leadership::kUnsaid) return kExitOk;
    const auto moved = std::find_if(story.begin(), story.end(), [&](const Happening& each) {
      return each.kind == Happening::Kind::kLeaderChange && each.at_ms >= first_ms_ &&
             each.at_ms < first_ms_ + scenario_.lasts_ms() && each.member != leader_;
    });
    const std::string now =
        moved == story.end()
            ? leader_ + " stayed"
            : moved->member + " led after " + std::to_string(moved->at_ms - first_ms_) + " ms";
    bool met = moved == story.end();
    std::string expected = "leader stays";
    if (scenario_.leadership == lab::Leadership::kMoves) {
      met = moved != story.end() && moved->at_ms - first_ms_ <= scenario_.within_ms;
      expected = "leader moves within " + std::to_string(scenario_.within_ms) + " ms";
    }
    say("expected: " + expected + ": " + (met ? "yes, " : "no: ") + now);
    return met ? kExitOk : kExitFailure;
  }

  const Global& global_;
  const std::uint32_t clients_;  // how many clients write in the meantime
  const State state_;
  const lab::Scenario scenario_;
  std::vector<std::pair<std::uint32_t, std::unique_ptr<Load>>> loads_;  // with their clients
  std::uint64_t start_ms_ = 0;
  std::uint64_t first_ms_ = 0;  // when the first step was carried out; 0: not yet
  std::string leader_;          // the leader at that moment
};

class RunVerb final : public PlaygroundVerb {
 public:
  explicit RunVerb(CLI::App& app) : PlaygroundVerb(app) {
    app.add_option("SCENARIO", path_, "the file; docs/failures.md describes its format")
        ->required();
    app.add_option("--clients", clients_, "how many clients write in the meantime (default 64)")
        ->check(CLI::Range(1, 4096));
  }

 private:
  int run_at(const Global& global, const std::string& directory) override {
    const auto failed = [&](const base::Status& status, int exit_code) {
      (void)report("playground run", status, global.format);
      return exit_code;
    };
    auto scenario = lab::read_scenario(path_);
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

  std::string path_;
  std::uint32_t clients_ = 64;
};

}  // namespace

void add_run(Verbs& to) {
  to.add<RunVerb>("run", "carry out the steps of a scenario file, under load");
}

}  // namespace client::ctl::playground
