// The write window beside its control: the same seed without it. It must help on full links, and
// cost nothing where writes are only slow.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>

#include "sim/member/pipeline_host.h"
#include "sim/simulation.h"
#include "tests/sim/effort.h"

namespace sim {
namespace {

constexpr std::size_t kPutBytes = 25'000;
constexpr double kLinkRate = 25;  // puts a second that a narrow link carries
constexpr Speeds kQuick{kMillisecond, kMillisecond};
constexpr Speeds kNarrow{kMillisecond, kMillisecond, std::uint64_t{kPutBytes * 25}};

/// Clients of the etcd port put at a rate, whatever became of their earlier puts.
class OpenLoad {
 public:
  struct Clients {
    Time timeout = 5 * kSecond;
    int attempts = 1;
    std::size_t members = 3;  // that they call, from node 0, which leads at first
  };

  OpenLoad(bool has_window, const World& world, Clients clients)
      : simulation_(1, options(has_window, world)), clients_(clients) {
    for (server::CallerPtr& each : connections_) each = std::make_shared<server::Caller>();
    simulation_.start();
    offer(0, 3);
    move_leader(0);
    offer(0, 2);
  }
  Cluster& cluster() { return simulation_.cluster(); }
  void move_leader(std::size_t to) {
    cluster().node(cluster().leader().value()).move_leader(base::to_hex(first_id_of(to).value));
  }

  /// Begins so many puts a second. Returns how many a second were acknowledged meanwhile.
  double offer(double rate, int seconds) {
    for (int i = 0; i < rate * seconds; ++i) {
      simulation_.queue().after(static_cast<Time>(i / rate * kSecond),
                                [this] { put(++puts_, clients_.attempts); });
    }
    const std::size_t before = latencies_.size();
    simulation_.run_until(end_ += seconds * kSecond);
    EXPECT_EQ(simulation_.journal().violation().value_or(""), "");
    return static_cast<double>(latencies_.size() - before) / seconds;
  }
  std::size_t failed() const { return puts_ - latencies_.size(); }
  Time p90_ms() {
    std::ranges::sort(latencies_);
    return latencies_.at(latencies_.size() * 9 / 10) / kMillisecond;
  }

 private:
  static Options options(bool has_window, const World& world) {
    Options options;
    options.clients = options.holders = options.watchers = options.writers = options.readers = 0;
    options.managed_clients = 2;
    options.think = {100 * kMillisecond, 300 * kMillisecond};
    options.slowest = slowest(world);
    options.worlds = {world};
    options.turns = has_window;
    return options;
  }

  void put(std::size_t number, int attempts) {
    const auto is_open = std::make_shared<bool>(true);
    const auto end = [=, this, began = simulation_.now()](bool succeeded) {
      if (!std::exchange(*is_open, false)) return;
      if (succeeded) latencies_.push_back(simulation_.now() - began);
      if (!succeeded && attempts > 1)
        simulation_.queue().after(100 * kMillisecond, [=, this] { put(number, attempts - 1); });
    };
    // The checks take a value that is written twice for a write that was applied twice.
    std::string value = std::to_string(number) + "/" + std::to_string(attempts);
    value.resize(kPutBytes, 'v');
    kv::Write write{.transaction = {.then = {kv::PutOperation{"burst", value}}}};
    PipelineHost& member = *cluster().node(number % clients_.members).pipeline();
    const auto cancel = member.call(
        connections_[number % std::size(connections_)], std::move(write),
        [end](server::Answer&& answer) { end(answer.status.is_ok()); },
        static_cast<std::uint32_t>(clients_.timeout / kMillisecond));
    simulation_.queue().after(clients_.timeout, [=] {
      if (*is_open) cancel();
      end(false);
    });
  }

  Simulation simulation_;
  const Clients clients_;
  server::CallerPtr connections_[12];
  Time end_ = 0;
  std::size_t puts_ = 0;
  std::vector<Time> latencies_;  // of the acknowledged attempts
};

constexpr OpenLoad::Clients kImpatient{2 * kSecond, 3, 1};

TEST(WriteWindow, WritesComeBackAfterABurstOnFullLinks) {
  constexpr int kRecoverySeconds = 4;
  for (const auto& [load, peak, seconds] :
       {std::tuple(0.7, 2.1, 1), {0.2, 2.1, 5}, {0.7, 2.1, 5}, {0.7, 10, 10}}) {
    SCOPED_TRACE(::testing::Message() << load << ", and " << peak << " for " << seconds << " s");
    OpenLoad burst(true, World(3, kNarrow), kImpatient);
    EXPECT_GE(burst.offer(load * kLinkRate, 5), 0.9 * load * kLinkRate);
    EXPECT_GE(burst.offer(peak * kLinkRate, seconds), 0.7 * kLinkRate);
    burst.offer(load * kLinkRate, kRecoverySeconds);
    EXPECT_GE(burst.offer(load * kLinkRate, 5), 0.9 * load * kLinkRate);
  }
}

struct WindowTrial {
  const char* name;
  std::function<void(OpenLoad&)> event;
  double rate = 48;  // 1.2 MB/s
  World world = World(3, kQuick);
  OpenLoad::Clients clients = {};
  bool must_help = false;
};

std::vector<WindowTrial> window_trials() {
  const auto all_have = [](Time trip_ms, Time sync_ms) {
    return [=](OpenLoad& load) {
      load.cluster().enter(World(3, {trip_ms * kMillisecond, sync_ms * kMillisecond}));
    };
  };
  const auto burst = [](OpenLoad& load) { load.offer(2.1 * kLinkRate, 5); };
  const auto move = [](OpenLoad& load) { load.move_leader(2); };
  return {{"a burst on full links", burst, 0.7 * kLinkRate, World(3, kNarrow), kImpatient, true},
          {"syncs of 500 ms", all_have(1, 500)},
          {"a new leader 280 ms away", move, 48, {kQuick, kQuick, {280 * kMillisecond, 1000}}},
          {"syncs of 100 ms", all_have(1, 100), 96},
          {"syncs of 250 ms", all_have(1, 250), 96},
          {"syncs of 1 s", all_have(1, 1000), 24},
          {"trips of 120 ms", all_have(120, 1), 96},
          {"trips of 280 ms", all_have(280, 1), 96},
          {"trips of 120 ms, and syncs of 500 ms", all_have(120, 500)},
          {"a new leader 120 ms away", move, 96, {kQuick, kQuick, {120 * kMillisecond, 1000}}}};
}

TEST(WriteWindow, HelpsOnFullLinksAndCostsNothingElsewhere) {
  std::vector<WindowTrial> trials = window_trials();
  if (!is_full_effort()) trials.resize(3);
  for (const WindowTrial& trial : trials) {
    SCOPED_TRACE(trial.name);
    const auto play = [&](bool has_window) {
      OpenLoad load(has_window, trial.world, trial.clients);
      load.offer(trial.rate, 2);
      trial.event(load);
      load.offer(trial.rate, 10);
      load.offer(0, 7);
      return std::pair(load.failed(), load.p90_ms());
    };
    const auto [failed, p90_ms] = play(true);
    const auto [control_failed, control_p90_ms] = play(false);
    if (trial.must_help) {
      EXPECT_LT(2 * failed, control_failed);
    } else {
      EXPECT_LE(failed, control_failed);
      EXPECT_LE(p90_ms, control_p90_ms * 5 / 4);
    }
  }
}

}  // namespace
}  // namespace sim
