// A lone get is read while its ReadIndex round is under way.
#include <gtest/gtest.h>

#include "tests/server/members.h"

namespace server {
namespace {

/// The parameter: whether the early result comes before the end of the round.
class EarlyRead : public ::testing::TestWithParam<bool> {
 protected:
  EarlyRead() { pass_ticks(10); }

  void pass_ticks(int ticks) {
    for (int i = 0; i < ticks; ++i) members.tick();
  }
  static void ask(testing::Member& member, std::uint64_t request,
                  const kv::KeyRange& range = {"k", ""}) {
    member.replica().read(request, {.then = {kv::RangeOperation{.range = range}}});
    member.replica().pump();
    member.apply_hangs = !GetParam();
    member.complete_apply();
  }
  void end_round_and_apply(testing::Member& member) {
    members.settle();
    member.apply_hangs = false;
    pass_ticks(50);
  }

  testing::Members members{3};
  testing::Member& leader = members.elect();
  testing::Member& follower = testing::follower_of(members, leader);
};

TEST_P(EarlyRead, AnswersAfterTheRoundWithoutASecondRead) {
  for (testing::Member* each : {&leader, &follower}) {
    ask(*each, 1);
    EXPECT_EQ(each->reads.size(), 1U);
    EXPECT_TRUE(each->finished.empty());
    end_round_and_apply(*each);
    EXPECT_EQ(code_of(*each, 1), base::Code::kOk);
    EXPECT_EQ(each->reads.size(), 1U);
  }
}

TEST_P(EarlyRead, IsRepeatedIfItsStateLacksTheReadIndex) {
  members.isolate(follower, true);
  leader.replica().write(1, "x");
  leader.replica().pump();
  members.settle();
  members.isolate(follower, false);
  ask(follower, 2);
  end_round_and_apply(follower);
  EXPECT_EQ(follower.reads.size(), 2U);
  ASSERT_EQ(code_of(follower, 2), base::Code::kOk);
  EXPECT_GE(follower.finished.at(2).header.applied, leader.finished.at(1).index);
}

TEST_P(EarlyRead, OfAFailedRoundAnswersNobody) {
  members.isolate(follower, true);
  ask(follower, 1);
  leader.replica().write(1, "x");
  leader.replica().pump();
  pass_ticks(40);
  EXPECT_NE(code_of(follower, 1), base::Code::kOk);
  members.isolate(follower, false);
  pass_ticks(20);
  ask(follower, 2);
  end_round_and_apply(follower);
  ASSERT_EQ(code_of(follower, 2), base::Code::kOk);
  EXPECT_GE(follower.finished.at(2).header.applied, leader.finished.at(1).index);
}

TEST_P(EarlyRead, IsNotForRangesOrBusyMembers) {
  ask(leader, 1, {"a", "z"});
  ask(leader, 2);
  EXPECT_TRUE(leader.reads.empty());
  end_round_and_apply(leader);
  EXPECT_EQ(leader.finished.size(), 2U);
}

INSTANTIATE_TEST_SUITE_P(BothOrders, EarlyRead, ::testing::Bool());

}  // namespace
}  // namespace server
