// How many bad rounds make a member slow, and for how long.
#include "health/slow_score.h"

#include <gtest/gtest.h>

namespace health {
namespace {

/// `pattern` has an x for each bad round.
void run(SlowScore& score, std::string_view pattern, int times = 1) {
  for (int i = 0; i < times; ++i) {
    for (const char each : pattern) score.round(each == 'x');
  }
}

TEST(SlowScore, ASecondOfBadRoundsIsSlow) {
  SlowScore score;
  run(score, "x", 9);
  EXPECT_EQ(score.speed(), SpeedClass::kDegraded);
  EXPECT_LT(score.score(), 80) << "the alert begins at 80";
  run(score, "x");
  EXPECT_EQ(score.speed(), SpeedClass::kSlow);
  EXPECT_EQ(score.score(), 100);
}

TEST(SlowScore, TheyNeedNotFollowEachOther) {
  SlowScore third, fifth;
  run(third, "x..", 10);
  EXPECT_EQ(third.speed(), SpeedClass::kSlow);
  run(fifth, "x....", 1000);
  EXPECT_NE(fifth.speed(), SpeedClass::kSlow);
}

TEST(SlowScore, IsWellWithinFiveSecondsAfterTheLastBadRound) {
  SlowScore score;
  run(score, "x", 1000);
  run(score, ".", 44);
  EXPECT_EQ(score.speed(), SpeedClass::kSlow);
  run(score, ".");
  EXPECT_EQ(score.speed(), SpeedClass::kHealthy);
  EXPECT_EQ(score.score(), 0);
}

TEST(SlowScore, HasNames) {
  EXPECT_EQ(name_of(SpeedClass::kHealthy), "healthy");
  EXPECT_EQ(name_of(SpeedClass::kDegraded), "degraded");
  EXPECT_EQ(name_of(SpeedClass::kSlow), "slow");
}

}  // namespace
}  // namespace health
