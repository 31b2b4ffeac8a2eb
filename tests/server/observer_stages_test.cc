// The stage of a condition, from the member that finds it to the journals of the others.
#include <gtest/gtest.h>

#include "tests/server/observers.h"

namespace server {
namespace {

class ObservedStages : public ::testing::Test, protected testing::ObservedMembers {
 protected:
  ObservedStages() {
    make(3);
    leads(1);
    run_ms(2000);
  }
  void stall(raft::StallCause cause, std::uint64_t ms) {
    raft::CoreStatus& core = member(2).core;
    core.stalled = cause != raft::StallCause::kNone;
    core.stall_cause = cause;
    core.stall_reason = "words that name no stage";
    run_ms(ms);
  }
};

TEST_F(ObservedStages, ALastingChangeEndsOneConditionAndBeginsAnother) {
  stall(raft::StallCause::kLog, 3000);
  stall(raft::StallCause::kApply, 3000);
  stall(raft::StallCause::kNone, 3000);
  for (const std::uint64_t id : {1u, 2u, 3u})
    EXPECT_EQ(member(id).stages, "+disk-disk+apply-apply");
}

TEST_F(ObservedStages, AStageThatFlapsIsReportedOnceAndEndsAsItBegan) {
  for (int i = 0; i < 20; ++i) {
    stall(raft::StallCause::kLog, 1000);
    stall(raft::StallCause::kApply, 1000);
  }
  EXPECT_EQ(member(1).observer.conditions().at(0).stage, health::Stage::kApply);
  stall(raft::StallCause::kNone, 3000);
  EXPECT_EQ(member(1).stages, "+disk-disk");
}

}  // namespace
}  // namespace server
