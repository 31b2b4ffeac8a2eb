// The worlds that seeds draw, and the checks that follow from them.
#include "sim/world/world.h"

#include <gtest/gtest.h>

#include <set>

#include "sim/simulation.h"
#include "sim/world/traffic.h"

namespace sim {
namespace {

TEST(Worlds, ReachBothEndsOfEachSpeedEqualOrNot) {
  using Ends = std::pair<std::uint64_t, std::uint64_t>;
  const std::pair<std::uint64_t Speeds::*, Ends> scales[] = {
      {&Speeds::round_trip, {100, 400 * kMillisecond}},
      {&Speeds::fsync, {100, 1500 * kMillisecond}},
      {&Speeds::bytes_per_second, {1'000'000 / 8, 10'000'000'000 / 8}}};
  base::Random random(1);
  const std::vector<World> worlds = draw_worlds(random, 3, 1000);
  for (const auto& [speed, ends] : scales) {
    std::set<std::uint64_t> values;
    std::size_t equal = 0;
    for (const World& world : worlds) {
      for (const Speeds& member : world) values.insert(member.*speed);
      if (world[0].*speed == world[1].*speed && world[1].*speed == world[2].*speed) ++equal;
    }
    EXPECT_EQ(Ends(*values.begin(), *values.rbegin()), ends);
    EXPECT_GT(equal, 300u);
    EXPECT_LT(equal, 700u);
  }
}

TEST(Worlds, MostSeedsKeepTheFastOne) {
  std::size_t drawn = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    if (!draw_options(seed, 3, Length::kShort, Worlds::kMixed).worlds.empty()) ++drawn;
    EXPECT_TRUE(draw_options(seed, 3, Length::kShort, Worlds::kFast).worlds.empty());
    EXPECT_GE(draw_options(seed, 3, Length::kShort, Worlds::kDrawn).worlds.size(), 2u);
  }
  EXPECT_GT(drawn, 70u);
  EXPECT_LT(drawn, 130u);
}

TEST(Worlds, AWriteTakesARoundTripAndAnFsync) {
  Options options;
  const Speeds speeds{400 * kMillisecond, 1000 * kMillisecond, 125'000};
  options.worlds = {World(3, speeds)};
  options.client_timeout = {10 * kSecond, 10 * kSecond};
  options.back_off = {kSecond, kSecond};
  Simulation simulation(1, options);
  simulation.start();
  simulation.run_until(30 * kSecond);
  std::size_t writes = 0;
  for (const Operation& operation : simulation.history()) {
    if (!operation.writes() || operation.open()) continue;
    ++writes;
    EXPECT_GE(operation.returned - operation.invoked, speeds.round_trip + speeds.fsync * 3 / 4);
  }
  EXPECT_GE(writes, 10u);
}

TEST(Worlds, WritesThatStopInTheLastOneAreFound) {
  Options options;
  options.fault_time = kSecond;
  options.worlds = {World(3), World(3, Speeds{0, 60 * kSecond, 0})};
  Simulation simulation(1, options);
  simulation.run();
  EXPECT_NE(simulation.journal().violation().value_or("").find("writes stop without a fault"),
            std::string::npos);
}

TEST(Traffic, ThreeCopiesOfEachChunkAreAFloodAndTwoAreNot) {
  for (const int copies : {2, 3}) {
    Traffic traffic;
    raft::InstallSnapshot install;
    install.data = std::make_shared<const std::string>(10'000, '.');
    for (install.chunk = 0; install.chunk < 10; ++install.chunk) {
      raft::Message message;
      message.body = install;
      for (int i = 0; i < copies; ++i) traffic.add(message);
    }
    EXPECT_EQ(traffic.payload(), 100'000u);
    EXPECT_EQ(traffic.flooded(), copies == 3);
  }
}

}  // namespace
}  // namespace sim
