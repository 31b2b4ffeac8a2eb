#include "health/old_texts.h"

#include <gtest/gtest.h>

namespace health {
namespace {

TEST(OldTexts, HaveTheStageOfEachRelease) {
  EXPECT_EQ(stage_in_old_reason("stalled", "no log write has completed for 600 ms"), Stage::kDisk);
  EXPECT_EQ(stage_in_old_reason("stalled", "the disk has not answered a read for 900 ms"),
            Stage::kDisk);
  EXPECT_EQ(stage_in_old_reason("stalled", "no entry was applied for 600 ms"), Stage::kApply);
  EXPECT_EQ(stage_in_old_reason("slow", "its log syncs take 90 ms, and above 20 ms"), Stage::kDisk);
  EXPECT_EQ(stage_in_old_reason("slow", "cpu: its loop stood still for 80 ms"), Stage::kCpu);
  EXPECT_EQ(
      stage_in_old_reason(
          "all-slow", "a write takes 200 ms, and no member would do better; network: a round trip"),
      Stage::kNetwork);
}

TEST(OldTexts, GetNoStageThatTheyDoNotName) {
  EXPECT_EQ(stage_in_old_reason("stalled", "shutting down"), std::nullopt);
  EXPECT_EQ(stage_in_old_reason("slow", ""), std::nullopt);
  EXPECT_EQ(stage_in_old_reason("full", "disk: 0 MiB are free"), std::nullopt);
}

TEST(OldTexts, HaveTheKindAndTheMembersOfAnEvent) {
  EXPECT_EQ(key_of_old_event("n2", "slow: disk: 60 ms"), (ConditionKey{"slow", "", "n2", ""}));
  EXPECT_EQ(key_of_old_event("n1 and n2", "partial"), (ConditionKey{"partial", "", "n1", "n2"}));
}

}  // namespace
}  // namespace health
