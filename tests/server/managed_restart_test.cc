// Serializable reads after a restart must have each write that the member has acknowledged.
#include "tests/server/managed_call.h"

namespace server {
namespace {

class ManagedRestart : public ManagedCall {
 protected:
  void acknowledge(std::uint64_t index) {
    const Asked asked = first_put();
    reply(member_.take(), Code::kOk, index);
    ASSERT_EQ(asked.code(), Code::kOk);
  }
  /// What a serializable read gets from the next process, which finds no leader.
  Code read_after_a_restart() {
    member_.leads = {};
    member_.start();
    const Asked asked = get(true);
    for (; asked.waits(); member_.pass(kPauseMs)) serve(member_.take(), member_.log_has.value);
    member_.leads = kOther;
    return asked.code();
  }
  const std::uint64_t pause_ms_ = member_.options.ack_flag_ms;
};

TEST_F(ManagedRestart, AReadFailsWhileTheLogMayLackAnAcknowledgedWrite) {
  acknowledge(9);
  member_.log_has = base::Index(8);
  member_.pass(2 * pause_ms_);
  EXPECT_FALSE(member_.pipeline->drain());
  EXPECT_EQ(read_after_a_restart(), Code::kLagging);
  member_.pass(2 * pause_ms_);
  EXPECT_EQ(read_after_a_restart(), Code::kLagging);
  // It has caught up, but the log has not synced that yet.
  get();
  serve(member_.take(), 12);
  member_.pass(2 * pause_ms_);
  EXPECT_TRUE(member_.flag_on_disk);
  member_.log_has = base::Index(12);
  member_.pass(kPauseMs);
  EXPECT_EQ(read_after_a_restart(), Code::kOk);
}

TEST_F(ManagedRestart, AReadIsServedAfterAPauseInTheWrites) {
  acknowledge(9);
  member_.log_has = base::Index(9);
  member_.pass(pause_ms_ - 10);
  EXPECT_TRUE(member_.flag_on_disk);
  member_.pass(10);
  EXPECT_EQ(read_after_a_restart(), Code::kOk);
}

TEST_F(ManagedRestart, AReadIsServedAfterAnOrderlyShutdown) {
  acknowledge(9);
  member_.log_has = base::Index(9);
  while (!member_.pipeline->drain()) member_.settle();
  EXPECT_EQ(read_after_a_restart(), Code::kOk);
}

TEST_F(ManagedRestart, AWriteIsAcknowledgedOnlyOnceTheFlagIsDurable) {
  member_.stalls_after_ms = std::uint64_t{2} * kTimeoutMs;  // all disks are that slow
  member_.disk_hangs = true;
  const Asked late = first_put();
  reply(member_.take());
  member_.pass(kTimeoutMs);
  EXPECT_EQ(late.status().applied(), base::Applied::kUnknown);
  const Asked asked = put();
  reply(member_.take());
  EXPECT_TRUE(asked.waits());
  member_.disk_hangs = false;
  member_.settle();
  EXPECT_EQ(asked.code(), Code::kOk);
  EXPECT_TRUE(member_.pipeline->is_idle());
}

TEST_F(ManagedRestart, WritesGoOnOnceTheDiskHasStalledOverTheFlag) {
  member_.disk_hangs = true;
  const Asked first = first_put();
  reply(member_.take(), Code::kOk, 9);
  member_.pass(member_.stalls_after_ms - 10);
  EXPECT_TRUE(first.waits());
  member_.pass(10);
  EXPECT_EQ(first.code(), Code::kOk);
  member_.pass(2 * pause_ms_);
  const Asked next = put();
  reply(member_.take(), Code::kOk, 10);
  EXPECT_EQ(next.code(), Code::kOk) << "only the first write should wait";
  EXPECT_EQ(member_.overdue_flags, 1);
  member_.disk_hangs = false;
  member_.log_has = base::Index(9);
  member_.pass(2 * pause_ms_);
  EXPECT_EQ(read_after_a_restart(), Code::kLagging);
}

TEST_F(ManagedRestart, EachHangOverTheRemovalOfTheFlagCostsOneWait) {
  acknowledge(9);
  member_.log_has = base::Index(9);
  for (int hang = 1; hang <= 2; ++hang) {
    member_.disk_hangs = true;
    member_.pass(2 * pause_ms_);
    const Asked asked = put();
    reply(member_.take(), Code::kOk, 9);
    EXPECT_TRUE(asked.waits());
    member_.pass(member_.stalls_after_ms);
    EXPECT_EQ(asked.code(), Code::kOk);
    EXPECT_EQ(member_.overdue_flags, hang);
    member_.disk_hangs = false;
    member_.settle();
    EXPECT_TRUE(member_.flag_on_disk);
  }
}

TEST_F(ManagedRestart, WritesGoOnIfTheDiskRefusesTheFlagWhichIsTriedAgain) {
  member_.disk_is_full = true;
  acknowledge(9);
  member_.pass(3000);
  member_.disk_is_full = false;
  member_.pass(1000);
  EXPECT_EQ(read_after_a_restart(), Code::kLagging);
}

TEST_F(ManagedRestart, WritesThatFindNoLeaderCostNoReads) {
  member_.leads = {};
  refuse_until_answered(put(), Code::kNoLeader);
  EXPECT_EQ(read_after_a_restart(), Code::kOk);
}

}  // namespace
}  // namespace server
