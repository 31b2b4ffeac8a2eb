// Plans of the faults that a run injects. The same seed must give the same plan, and every
// requested fault must be in it.
#include "jepsen/nemesis.h"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "jepsen/suite.h"
#include "jepsen/workload.h"
#include "lab/act.h"

namespace jepsen {
namespace {

std::string text_of(const std::vector<Strike>& plan) {
  std::string text;
  for (const Strike& strike : plan)
    text += strike.order.text() + " " + name_of(strike.target) + " " +
            std::to_string(strike.calm_ms) + " " + std::to_string(strike.for_ms) + "\n";
  return text;
}

TEST(Plans, OverlapInPairsThatHaveNoBound) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    const auto plain = make_plan("kill+isolate+wipe+kill-all", "mixed", 60'000, seed);
    auto plan = plain;
    const std::size_t nodes = seed % 2 == 0 ? 3 : 5;
    ASSERT_TRUE(let_overlap(plan, nodes));
    EXPECT_EQ(text_of(plan), text_of(plain));
    for (std::size_t i = 0; i < plan.size(); ++i) {
      const bool is_paired = plan[i].overlaps || (i + 1 < plan.size() && plan[i + 1].overlaps);
      EXPECT_FALSE(plain[i].overlaps);
      EXPECT_EQ(plan[i].bound_ms, plan[i].overlaps && nodes == 3 ? 0 : plain[i].bound_ms);
      EXPECT_EQ(plan[i].recovery_bound_ms, plan[i].overlaps ? 0u : 5000u);
      EXPECT_TRUE(!is_paired || plan[i].order.act->is("kill") || plan[i].order.act->is("isolate"));
      EXPECT_FALSE(plan[i].overlaps && plan[i - 1].overlaps);
    }
  }
}

TEST(Plans, AreTheSameForTheSameSeed) {
  const auto plan = [](std::uint64_t seed) {
    return text_of(make_plan("kill+isolate+hang-disk", "mixed", 60'000, seed));
  };
  EXPECT_EQ(plan(7), plan(7));
  EXPECT_NE(plan(7), plan(8));
}

TEST(Plans, HoldEachFaultAndHitTheLeaderInHalfOfAll) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    const auto plan = make_plan("kill+isolate+hang-disk", "mixed", 60'000, seed);
    std::set<std::string> faults;
    std::size_t leader = 0;
    std::uint64_t sum_ms = 0;
    for (const Strike& strike : plan) {
      faults.insert(strike.order.act->name);
      leader += strike.target == Target::kLeader ? 1 : 0;
      sum_ms += strike.calm_ms + strike.for_ms;
    }
    EXPECT_EQ(faults.size(), 3u);
    EXPECT_GE(leader * 2, plan.size());
    EXPECT_LE(sum_ms, 60'000u);
    EXPECT_GT(sum_ms, 45'000u);
  }
}

TEST(Plans, HoldEachFaultHoweverShortTheTime) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    std::set<std::string> faults;
    for (const Strike& strike : make_plan("isolate+ring+bridge+one-way-out", "mixed", 1000, seed))
      faults.insert(strike.order.act->name);
    EXPECT_EQ(faults.size(), 4u);
  }
}

TEST(Plans, HitWhomTheyAreToldTo) {
  for (const Strike& strike : make_plan("kill", "follower", 60'000, 1))
    EXPECT_EQ(strike.target, Target::kFollower);
  // Some faults make sense only for certain targets.
  for (const Strike& strike : make_plan("bit-flip", "leader", 60'000, 1))
    EXPECT_EQ(strike.target, Target::kFollower);
  for (const Strike& strike : make_plan("kill-all", "mixed", 60'000, 1))
    EXPECT_EQ(strike.target, Target::kAll);
  EXPECT_TRUE(make_plan("none", "mixed", 60'000, 1).empty());
}

/// Otherwise writes could fail for as long as the act lasts, and the run would still be valid. The
/// act ends after nine tenths of its time (carry_out).
TEST(Plans, LetAnActLastLongerThanItsBound) {
  std::size_t bounded = 0;
  const auto check = [&](const std::vector<Strike>& plan, const std::string& name) {
    for (const Strike& strike : plan) {
      bounded += strike.bound_ms != 0 ? 1 : 0;
      EXPECT_GT(strike.for_ms * 9 / 10, strike.bound_ms) << strike.order.text() << " of " << name;
    }
  };
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    for (const char* const suite : {"ci", "nightly"})
      for (const Cell& cell : cells_of(suite))
        check(make_plan(cell.nemesis, cell.target, cell.duration_ms, seed, kSuiteBoundMs),
              cell.name());
    check(make_plan("kill", "mixed", 60'000, seed), "a run with the bounds of its acts");
    check(make_plan("kill", "mixed", 60'000, seed, 20'000), "a run with --bound-ms");
  }
  EXPECT_GT(bounded, 1000u);
  EXPECT_EQ(make_plan("kill", "leader", 60'000, 1).front().bound_ms,
            lab::find_act("kill")->bound_ms);
  EXPECT_EQ(make_plan("kill", "all", 60'000, 1, 2000).front().bound_ms, 0u)
      << "no write can succeed while all members are down";
}

TEST(Plans, DrawWhatAnActLeavesOpen) {
  std::set<std::string> orders;
  for (std::uint64_t seed = 1; seed <= 20; ++seed)
    for (const Strike& strike : make_plan("stall", "mixed", 60'000, seed))
      orders.insert(strike.order.text());
  EXPECT_EQ(orders, (std::set<std::string>{"stall --thread apply", "stall --thread log",
                                           "stall --thread loop"}));
}

TEST(Plans, AreMadeOfActsThatNeedNoMoreThanAVictim) {
  for (const char* const name : {"flood", "heal", "cut", "fault", "kill+flood"})
    EXPECT_EQ(acts_of(name).status().code(), base::Code::kInvalidArgument) << name;
  EXPECT_EQ(acts_of("partition").value().at(0)->deed.inject, lab::find_act("halves")->deed.inject);
  EXPECT_EQ(acts_of("none+kill").value().size(), 1u);
}

TEST(Plans, SuggestTheNemesisThatWasMeant) {
  for (const auto& [typed, meant] : {std::pair{"crash", "kill"},
                                     {"split-brain", "isolate"},
                                     {"clock-skew", "skew-clock"},
                                     {"cascading-failure", "narrow-link"},
                                     {"gray-failure", "stall"},
                                     {"kill+isolat", "isolate"}}) {
    const std::string said = acts_of(typed).status().detail();
    EXPECT_NE(said.find(std::string("did you mean `") + meant + "`"), std::string::npos) << said;
    EXPECT_TRUE(acts_of(meant).is_ok());
  }
  EXPECT_EQ(acts_of("flood").status().detail().find("did you mean"), std::string::npos);
}

TEST(Suites, HoldWhatThereIs) {
  Values values;
  std::set<std::string> workloads;
  for (const char* const suite : {"ci", "nightly"}) {
    std::set<std::string> names;
    for (const Cell& cell : cells_of(suite)) {
      EXPECT_TRUE(names.insert(cell.name()).second) << cell.name() << " appears twice";
      EXPECT_NE(make_workload(cell.workload, values, {}), nullptr) << cell.name();
      workloads.insert(cell.workload);
      EXPECT_TRUE(acts_of(cell.nemesis).is_ok()) << cell.name();
    }
  }
  EXPECT_GE(cells_of("ci").size(), 16u);
  EXPECT_EQ(cells_of("nightly").size(), 96u);
  std::map<std::string, std::set<std::uint32_t>> sizes;
  for (const Cell& cell : cells_of("nightly")) sizes[cell.nemesis].insert(cell.nodes);
  for (const auto& [nemesis, nodes] : sizes)
    EXPECT_EQ(nodes.size(), 2u) << nemesis << " should meet clusters of 3 and of 5";
  for (const WorkloadText& text : workload_texts())
    EXPECT_TRUE(workloads.contains(text.name)) << text.name << " is in no suite";
  std::set<std::string> faults;
  for (const Cell& cell : cells_of("nightly"))
    for (const Strike& strike : make_plan(cell.nemesis, cell.target, 1'000'000, 1))
      faults.insert(strike.order.act->name);
  for (const lab::Act& act : lab::acts())
    EXPECT_EQ(faults.contains(act.name), act.suits_runs()) << act.name;
}

}  // namespace
}  // namespace jepsen
