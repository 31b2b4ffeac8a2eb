// Clients that ask for far more than the members get done, with load shedding and without it. Each
// client waits for a while, and then asks again. So work that is done too late is done for nobody.
#include <gtest/gtest.h>

#include <algorithm>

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

}  // namespace
}  // namespace sim
