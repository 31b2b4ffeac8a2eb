#include "health/slow_stages.h"

#include <gtest/gtest.h>

namespace health {
namespace {

TEST(SlowStages, ALingeringConditionKeepsItsEvidenceInThePastTense) {
  SlowStages stages;
  for (int i = 0; i < 30; ++i) stages.round(BadRound{Stage::kDisk, 60, 1}, 1);
  stages.round(BadRound{Stage::kDisk, 4, 1}, 1);
  EXPECT_EQ(stages.reason(),
            "disk: its reads or log syncs take 60 ms, and 1.0 ms at the best member");
  for (int i = 0; i < 20; ++i) stages.round(std::nullopt, 1);
  stages.round(BadRound{Stage::kNetwork, 6, 2}, 1);
  EXPECT_EQ(
      stages.reason(),
      "disk: its reads or log syncs took 60 ms, and 1.0 ms at the best member, until a moment ago");
  for (int i = 0; i < 25; ++i) stages.round(std::nullopt, 1);
  EXPECT_EQ(stages.reason(), "");
}

TEST(SlowStages, NoiseInSeveralStagesDoesNotAddUp) {
  SlowStages stages;
  for (std::size_t i = 0; i < 100; ++i) {
    stages.round(BadRound{static_cast<Stage>(i % kStages), 6, 2}, 1);
    ASSERT_EQ(stages.reason(), "");
  }
}

}  // namespace
}  // namespace health
