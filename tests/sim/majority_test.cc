// When a cluster that stands still is excused, and when it is not.
#include "sim/faults/majority.h"

#include <gtest/gtest.h>

#include "sim/faults/operator.h"
#include "sim/simulation.h"

namespace sim {
namespace {

class ThreeVoters : public testing::Test {
 protected:
  ThreeVoters() {
    options_.forces = false;
    for (std::size_t i = 0; i < 3; ++i) cluster_.start(i);
    run(2 * kSecond);
    leader_ = cluster_.leader().value();
    first_ = (leader_ + 1) % 3;
    second_ = (leader_ + 2) % 3;
  }
  void TearDown() override { EXPECT_EQ(journal_.violation(), std::nullopt); }
  void run(Time time) {
    for (const Time end = queue_.now() + time; queue_.next_at() <= end;) queue_.run_next();
  }
  /// The node stays down, so nobody repairs it.
  void wipe(std::size_t node) {
    cluster_.crash(node, Crash::kKill, 1000 * kSecond);
    ASSERT_TRUE(cluster_.node(node).lose_data(Loss::kWipe));
  }

  Options options_;
  EventQueue queue_;
  Journal journal_{queue_};
  Checks checks_{journal_, 3};
  Cluster cluster_{queue_, journal_, checks_, options_, 1};
  SoundMajority majority_{cluster_, checks_};
  Operator operator_{journal_, cluster_, checks_, majority_};
  std::size_t leader_ = 0, first_ = 0, second_ = 0;
};

TEST_F(ThreeVoters, SurviveOneLossAndNeedTheOthersUntilItIsRepaired) {
  majority_.put_at_risk();
  EXPECT_TRUE(majority_.holds_without(second_));
  wipe(first_);
  EXPECT_FALSE(majority_.is_lost());
  EXPECT_TRUE(majority_.holds_without(first_));
  EXPECT_FALSE(majority_.holds_without(second_));
  cluster_.start(first_);
  run(3 * kSecond);
  EXPECT_TRUE(majority_.all_are_sound());
  EXPECT_TRUE(majority_.holds_without(second_));
}

TEST_F(ThreeVoters, AreExcusedOnlyIfTheirMajorityWasPutAtRisk) {
  wipe(first_);
  wipe(second_);
  EXPECT_FALSE(majority_.is_lost());
  majority_.put_at_risk();
  EXPECT_TRUE(majority_.is_lost());
}

TEST_F(ThreeVoters, AreNotExcusedByLostStatesWhileOneMemberHasEverything) {
  majority_.put_at_risk();
  for (const std::size_t node : {leader_, first_, second_})
    cluster_.crash(node, Crash::kKill, 1000 * kSecond);
  cluster_.node(first_).lose_state();
  cluster_.node(second_).lose_state();
  EXPECT_FALSE(majority_.is_lost());
  cluster_.node(leader_).lose_state();
  EXPECT_TRUE(majority_.is_lost());
}

TEST_F(ThreeVoters, KeepTheirMajorityIfTheOperatorIsNotReckless) {
  options_.forces = true;
  wipe(first_);
  operator_.replace_member(second_);
  run(5 * kSecond);
  EXPECT_EQ(journal_.counts().at("operator's request refused"), 1u);
  EXPECT_TRUE(majority_.holds_without(first_));
}

TEST_F(ThreeVoters, LoseItToAForcedChangeThatNeverCommits) {
  options_.forces = options_.reckless = true;
  wipe(first_);
  const base::Index committed = checks_.ledger().last_configuration();
  operator_.replace_member(second_);
  run(5 * kSecond);
  EXPECT_EQ(checks_.ledger().last_configuration(), committed);
  EXPECT_TRUE(majority_.is_lost());
}

}  // namespace
}  // namespace sim
