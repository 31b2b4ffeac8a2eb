// Clients that ask for far more than the members get done, with load shedding and without it. Each
// client waits for a while, and then asks again. So work that is done too late is done for nobody.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>

#include "sim/pipeline_host.h"
#include "sim/simulation.h"
#include "tests/sim/effort.h"

namespace sim {
namespace {

constexpr Time kBegin = 3 * kSecond, kEnd = 8 * kSecond;
constexpr Time kCost = 2 * kMillisecond;
/// How many requests a member gets done from kBegin to kEnd, if it does nothing in vain.
constexpr std::size_t kCapacity = (kEnd - kBegin) / kCost;

struct BurstOutcome {
  std::size_t done = 0;  // operations that ended well from kBegin to kEnd
  std::size_t leaders = 0;
  std::string violation;
};

BurstOutcome overload(std::uint64_t seed, bool shedding) {
  Options options;
  options.clients = 800;
  options.keys = 400;
  options.think = {1 * kMillisecond, 10 * kMillisecond};
  options.request_cost = kCost;
  options.shedding = shedding;
  Simulation simulation(seed, options);
  simulation.start();
  simulation.run_until(kEnd);
  BurstOutcome outcome;
  const History& history = simulation.history();
  outcome.done = static_cast<std::size_t>(
      std::count_if(history.begin(), history.end(), [](const Operation& operation) {
        return !operation.open() && operation.returned > kBegin && operation.returned <= kEnd;
      }));
  const auto& counts = simulation.journal().counts();
  const auto leaders = counts.find("became-leader");
  outcome.leaders = leaders == counts.end() ? 0 : leaders->second;
  outcome.violation = simulation.journal().violation().value_or("");
  return outcome;
}

TEST(Overload, MembersThatRefuseWhatIsTooMuchGoOnWithTheRest) {
  for (std::uint64_t seed = 1; seed <= effort(3); ++seed) {
    const BurstOutcome with = overload(seed, true);
    const BurstOutcome without = overload(seed, false);
    std::fprintf(stderr, "seed %llu: of %zu requests, %zu with shedding, %zu without\n",
                 static_cast<unsigned long long>(seed), kCapacity, with.done, without.done);
    EXPECT_GE(with.done, kCapacity / 3) << "seed " << seed;
    EXPECT_GE(with.done, 3 * without.done) << "without shedding the members should collapse";
    EXPECT_EQ(with.leaders, 1u) << "seed " << seed;
    EXPECT_EQ(with.violation + without.violation, "") << "seed " << seed;
  }
}

/// Clients of the etcd port put at a rate, whatever became of their earlier puts. Each put gets
/// three attempts. The links are the bottleneck.
class Burst {
 public:
  explicit Burst(std::uint64_t seed) : simulation_(seed, options()) {
    for (server::CallerPtr& each : connections_) each = std::make_shared<server::Caller>();
    simulation_.start();
    simulation_.run_until(kBegin);
    at_ = simulation_.cluster().leader().value();
  }

  /// Offers this share of a link's capacity. Returns the share that was acknowledged in time.
  double offer(double share, int seconds) {
    const Time gap = static_cast<Time>(kSecond / (share * kPutsPerSecond));
    for (Time after = 0; after < seconds * kSecond; after += gap)
      simulation_.queue().after(after, [this] { put(++puts_, 3); });
    acknowledged_ = 0;
    simulation_.run_until(end_ += seconds * kSecond);
    EXPECT_EQ(simulation_.journal().violation().value_or(""), "");
    return static_cast<double>(acknowledged_) / seconds / kPutsPerSecond;
  }

 private:
  static constexpr std::size_t kValueBytes = 25'000, kPutsPerSecond = 25;

  static Options options() {
    Options options;
    options.clients = options.holders = options.watchers = options.writers = options.readers = 0;
    options.managed_clients = 2;
    options.think = {100 * kMillisecond, 300 * kMillisecond};
    options.slowest = {kMillisecond, kMillisecond, kValueBytes * kPutsPerSecond};
    options.worlds = {World(options.nodes, options.slowest)};
    return options;
  }

  void put(std::size_t number, int attempts) {
    const auto is_open = std::make_shared<bool>(true);
    const auto end = [=, this](bool succeeded) {
      if (!std::exchange(*is_open, false)) return;
      acknowledged_ += succeeded;
      if (!succeeded && attempts > 1)
        simulation_.queue().after(100 * kMillisecond, [=, this] { put(number, attempts - 1); });
    };
    // The checks take a value that is written twice for a write that was applied twice.
    std::string value = std::to_string(number) + "/" + std::to_string(attempts);
    value.resize(kValueBytes, 'v');
    kv::Write write{.transaction = {.then = {kv::PutOperation{"burst", value}}}};
    const auto cancel = simulation_.cluster().node(at_).pipeline()->call(
        connections_[number % std::size(connections_)], std::move(write),
        [end](server::Answer&& answer) { end(answer.status.is_ok()); }, 2000);
    simulation_.queue().after(2 * kSecond, [=] {
      if (*is_open) cancel();
      end(false);
    });
  }

  Simulation simulation_;
  server::CallerPtr connections_[12];
  Time end_ = kBegin;
  std::size_t at_ = 0, puts_ = 0, acknowledged_ = 0;
};

TEST(Overload, WritesComeBackAfterABurstOnFullLinks) {
  constexpr int kRecoverySeconds = 4;
  for (const auto& [load, peak, seconds] :
       {std::tuple(0.7, 2.1, 1), {0.2, 2.1, 5}, {0.7, 2.1, 5}, {0.7, 10, 10}}) {
    SCOPED_TRACE(::testing::Message() << load << ", and " << peak << " for " << seconds << " s");
    Burst burst(1);
    EXPECT_GE(burst.offer(load, 5), 0.9 * load);
    EXPECT_GE(burst.offer(peak, seconds), 0.7);
    burst.offer(load, kRecoverySeconds);
    EXPECT_GE(burst.offer(load, 5), 0.9 * load);
  }
}

}  // namespace
}  // namespace sim
