// Injects one fault at a known moment, and checks what must follow. Most tests hang the disk of the
// leader while its network works: another member must lead soon.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/steps.h"
#include "tests/sim/effort.h"

namespace sim {
namespace {

constexpr Time kBound = 1500 * kMillisecond;

struct Reactions {
  bool step_down = true;
  bool withdraw = true;
};

enum class Hung { kLog, kDisk };  // kLog: the syncs of the log; kDisk: also the writes of the state

struct Outcome {
  Time gap = 0;              // the longest time without an acknowledged write during the fault
  bool leads_still = false;  // whether the same member still leads at the end of the fault
  std::string violation;
};

/// Hangs the disk of the leader for 5 s, under load and with a network that works.
Outcome hang_the_leader(std::uint64_t seed, Hung hung, Reactions reactions, std::size_t nodes = 3) {
  Options options;
  options.nodes = nodes;
  options.clients = 8;
  options.raft.step_down_on_stall = reactions.step_down;
  options.raft.withdraw_support = reactions.withdraw;
  Simulation simulation(seed, options);
  simulation.start();
  simulation.run_until(2 * kSecond);
  const auto leader = simulation.cluster().leader();
  if (!leader) return {0, false, "nobody led after two seconds of calm"};
  Node& node = simulation.cluster().node(*leader);
  node.disk().hangs = true;
  node.engine().hangs = hung == Hung::kDisk;
  simulation.run_until(7 * kSecond);
  Outcome outcome;
  outcome.gap = longest_gap(simulation.history(), 2 * kSecond, 7 * kSecond);
  outcome.leads_still = simulation.cluster().leader() == leader;
  simulation.cluster().heal();
  simulation.finish();
  outcome.violation = simulation.journal().violation().value_or("");
  return outcome;
}

TEST(HungLeaderDisk, WritesGoOnWithinTheBoundInEverySeed) {
  for (std::uint64_t seed = 1; seed <= effort(20); ++seed) {
    const Outcome outcome = hang_the_leader(seed, Hung::kDisk, {}, seed % 4 == 0 ? 5 : 3);
    EXPECT_LE(outcome.gap, kBound) << "seed " << seed;
    EXPECT_FALSE(outcome.leads_still) << "seed " << seed;
    EXPECT_EQ(outcome.violation, "") << "seed " << seed;
  }
}

TEST(HungLeaderDisk, WritesStopForAsLongAsItHangsWithoutTheReactions) {
  for (std::uint64_t seed = 1; seed <= effort(20); ++seed) {
    const Outcome outcome = hang_the_leader(seed, Hung::kDisk, {false, false});
    EXPECT_GT(outcome.gap, 3 * kBound) << "seed " << seed;
    EXPECT_TRUE(outcome.leads_still) << "seed " << seed;
    EXPECT_EQ(outcome.violation, "") << "once healed it goes on, seed " << seed;
  }
}

TEST(HungLeaderDisk, EitherReactionAloneIsEnough) {
  for (std::uint64_t seed = 1; seed <= effort(10); ++seed) {
    for (const Reactions reactions : {Reactions{true, false}, Reactions{false, true}}) {
      const Outcome outcome = hang_the_leader(seed, Hung::kDisk, reactions);
      EXPECT_LE(outcome.gap, kBound) << "seed " << seed << " step down " << reactions.step_down;
      EXPECT_FALSE(outcome.leads_still) << "seed " << seed;
      EXPECT_EQ(outcome.violation, "") << "seed " << seed;
    }
  }
}

/// If only its log hangs, a leader can still commit entries on its followers' disks. It must give
/// up all the same.
TEST(HungLeaderLog, TheLeaderGivesUpAndWritesGoOn) {
  for (std::uint64_t seed = 1; seed <= effort(20); ++seed) {
    const Outcome outcome = hang_the_leader(seed, Hung::kLog, {});
    EXPECT_LE(outcome.gap, kBound) << "seed " << seed;
    EXPECT_FALSE(outcome.leads_still) << "seed " << seed;
    EXPECT_EQ(outcome.violation, "") << "seed " << seed;
    EXPECT_TRUE(hang_the_leader(seed, Hung::kLog, {false, false}).leads_still) << "seed " << seed;
  }
}

/// A power cut may take the newest watermark with it, so that the member cannot notice its loss.
/// Then its peers remember.
TEST(LostData, IsToldByPeersWhereTheNodeCannotNotice) {
  std::size_t told = 0;
  for (std::uint64_t seed = 1; seed <= 60 && told < effort(5); ++seed) {
    Simulation simulation(seed, Options());
    simulation.start();
    simulation.run_until(2 * kSecond);
    const auto leader = simulation.cluster().leader();
    ASSERT_TRUE(leader.has_value());
    const std::size_t victim = (*leader + 1) % 3;
    simulation.cluster().crash(victim, Crash::kPowerCut, 10 * kSecond);
    ASSERT_TRUE(simulation.cluster().node(victim).lose_data(Loss::kUnmarked));
    simulation.cluster().start(victim);
    if (simulation.cluster().node(victim).status().core.quarantined) continue;
    ++told;
    simulation.run_until(3 * kSecond);
    EXPECT_EQ(simulation.journal().counts().contains("quarantined"), true) << "seed " << seed;
    simulation.finish();
    // The leader then repairs the member.
    EXPECT_EQ(simulation.journal().counts().contains("quarantine-ended"), true) << "seed " << seed;
    EXPECT_FALSE(simulation.cluster().node(victim).status().core.quarantined) << "seed " << seed;
    EXPECT_EQ(simulation.journal().violation().value_or(""), "") << "seed " << seed;
  }
  EXPECT_GE(told, effort(5)) << "too few openings that noticed nothing: the test shows nothing";
}

TEST(Minority, TwoOfThreeDownRefusesEverythingAndComesBack) {
  for (std::uint64_t seed = 1; seed <= effort(5); ++seed) {
    Simulation simulation(seed, Options());
    simulation.start();
    simulation.run_until(2 * kSecond);
    const auto leader = simulation.cluster().leader();
    ASSERT_TRUE(leader.has_value());
    for (std::size_t i = 0; i < 3; ++i) {
      if (i != *leader) simulation.cluster().crash(i, Crash::kKill, 60 * kSecond);
    }
    simulation.run_until(3 * kSecond);
    // Only linearizable operations must be refused. A stale read may be answered.
    const std::size_t before = simulation.history().size();
    simulation.run_until(6 * kSecond);
    for (std::size_t i = before; i < simulation.history().size(); ++i) {
      const Operation& operation = simulation.history()[i];
      if (operation.verb == Verb::kStaleGet) continue;
      EXPECT_TRUE(operation.open()) << to_string(operation);
    }
    EXPECT_FALSE(simulation.cluster().leader().has_value());
    simulation.cluster().heal();
    simulation.run_until(8 * kSecond);
    EXPECT_NE(simulation.first_write_after(6 * kSecond), kOpen);
    simulation.finish();
    EXPECT_EQ(simulation.journal().violation().value_or(""), "") << "seed " << seed;
  }
}

/// Whoever leads by then: the first member that was broken is meant.
TEST(Steps, HealTheMemberThatWasBrokenFirst) {
  Options options;
  options.nodes = 5;
  Simulation simulation(1, options);
  Steps steps(simulation);
  const auto take = [&](const std::string& order) {
    const base::Status taken = steps.take(lab::parse_order(order).value());
    EXPECT_TRUE(taken.is_ok()) << taken.to_string();
    simulation.run_until(simulation.now() + 2 * kSecond);
  };
  simulation.start();
  simulation.run_until(2 * kSecond);
  const std::size_t first = simulation.cluster().leader().value();
  take("hang-disk leader");
  take("kill leader");
  EXPECT_TRUE(simulation.cluster().node(first).disk().hangs);
  take("heal broken");
  EXPECT_FALSE(simulation.cluster().node(first).disk().hangs);
  std::size_t running = 0;
  for (std::size_t i = 0; i < 5; ++i) running += simulation.cluster().node(i).running();
  EXPECT_EQ(running, 4u) << "only one was healed";
  take("heal broken");
  for (std::size_t i = 0; i < 5; ++i) EXPECT_TRUE(simulation.cluster().node(i).running());
}

/// Orders come from files and links of strangers, and the page passes them on.
TEST(Steps, ASlipIsRefusedAsByARealMember) {
  Simulation simulation(1, Options());
  Steps steps(simulation);
  simulation.start();
  const auto refused = [&](const std::string& text) {
    const lab::Order order = lab::parse_order(text).value();
    EXPECT_EQ(not_simulated(order), "") << "the file would only be skipped";
    return steps.take(order).detail();
  };
  for (const auto& [order, why] : std::map<std::string, std::string>{
           {"slow-disk n1 --delay soon", "delay=soon"},
           {"slow-disk n1 --delay 2h", "is not within"},
           {"skew-clock n1 --by -1x", "by=1x"},
           {"starve n1 --share 200", "200"},
           {"starve n1 --share 0", "within 1"},
           {"lossy n1 --loss 100%", "loss=100%"},
           {"fault n1 cut-link", "needs peer="},
           {"fault n1 cut-link peer=n1", "no peer"},
           {"fault n1 cut-link peer=n2 peer=n9", "no peer"},
           {"fault n1 cut-link peer=all direction=up", "direction=up"},
           {"fault n1 slow-log-sync dealy=2s", "dealy"},
           {"fault n1 cut-lnk", "no fault"}})
    EXPECT_NE(refused(order).find(why), std::string::npos) << order;
  for (const char* good : {"slow-disk n1 --delay 1.5s", "skew-clock n1 --by -1h", "starve n1",
                           "lossy all --one-way", "narrow-link n1 --rate 10kB/s"})
    EXPECT_EQ(refused(good), "") << good;
}

TEST(Steps, WhoeverIsDownCanBeToldToEnd) {
  Simulation simulation(1, Options());
  Steps steps(simulation);
  simulation.start();
  simulation.run_until(2 * kSecond);
  for (const char* order : {"kill n1", "stop n1", "pause n1", "starve n1"})
    EXPECT_TRUE(steps.take(lab::parse_order(order).value()).is_ok()) << order;
  simulation.run_until(3 * kSecond);
  EXPECT_FALSE(simulation.cluster().node(0).running());
}

}  // namespace
}  // namespace sim
