// When a member sends its clients on, and which calls it then ends.
#include "server/door/standing.h"

#include "base/random.h"
#include "tests/server/managed_call.h"

namespace server {
namespace {

/// A member of three without a leader, whose peers are silent.
class Standing : public ::testing::Test {
 protected:
  Standing() {
    status_.replica.cluster = base::ClusterId(7);
    for (const base::MemberId id : {kSelf, kOther, kThird})
      core_.configuration.voters.emplace_back().id = id;
    for (const base::MemberId id : {kOther, kThird})
      status_.reach[id].failures = {{{}, "no connection in time"}};
  }
  void empty() {
    status_.replica = {};
    core_.awaits_data = true;
  }

  NodeStatus status_;
  raft::CoreStatus& core_ = status_.replica.core;
};

TEST_F(Standing, OthersMayServeUnlessTooManyRefuseConnections) {
  EXPECT_TRUE(others_may_serve(status_));
  EXPECT_FALSE(is_left_out(status_));
  EXPECT_FALSE(others_may_serve(status_, {kOther})) << "that one has no leader either";
  status_.reach[kThird].failures = {{{}, "Connection refused"}};
  EXPECT_FALSE(others_may_serve(status_)) << "the one that is left needs this member";
  status_.reach[kThird].failures.push_back({{}, "no connection in time"});
  EXPECT_TRUE(others_may_serve(status_)) << "it may run at its other address";
}

TEST_F(Standing, AnEmptyMemberIsLeftOutOnlyBesideACluster) {
  empty();
  EXPECT_FALSE(is_left_out(status_) || others_may_serve(status_)) << "all wait for init";
  core_.unknown_directory = true;
  EXPECT_FALSE(is_left_out(status_)) << "whoever has said so is gone";
  status_.reach[kOther].cluster = base::ClusterId(7);
  EXPECT_TRUE(is_left_out(status_));
  core_.unknown_directory = false;
  EXPECT_TRUE(is_left_out(status_)) << "it waits to be added";
}

TEST_F(Standing, ARemovedMemberIsLeftOutUnlessItLeadsOrReplaysThePast) {
  core_.removed = true;
  core_.leader = kOther;
  EXPECT_TRUE(is_left_out(status_));
  core_.awaits_data = true;
  EXPECT_FALSE(is_left_out(status_));
  core_.awaits_data = false;
  core_.role = raft::Role::kLeader;
  EXPECT_FALSE(is_left_out(status_));
}

TEST_F(Standing, OfTwoClustersOnlyTheMinorityIsLeftOut) {
  status_.reach[kOther].cluster = base::ClusterId(8);
  status_.reach[kThird].cluster = base::ClusterId(7);
  EXPECT_FALSE(is_left_out(status_));
  status_.reach[kThird].cluster = base::ClusterId(8);
  EXPECT_TRUE(is_left_out(status_));
}

class SentOn : public ManagedCall {
 protected:
  void cut_off() {
    member_.leads = {};
    member_.cut_off = true;
  }
  bool sends_on() const { return member_.pipeline->sends_clients_on(); }
};

TEST_F(SentOn, BeginsAfterAFailoversTimeAndEndsWithALeader) {
  member_.pass(10);
  cut_off();
  member_.pass(kFailoverMs - 10);
  EXPECT_FALSE(sends_on());
  member_.pass(10);
  EXPECT_TRUE(sends_on());
  member_.leads = kOther;
  member_.pass(10);
  EXPECT_FALSE(sends_on());
}

TEST_F(SentOn, NeverWhileAMajorityIsHeardOrNobodyElseCanServe) {
  member_.leads = {};
  member_.pass(100 * kFailoverMs);
  EXPECT_FALSE(sends_on());
  member_.cut_off = true;
  member_.others_are_up = false;
  member_.pass(100 * kFailoverMs);
  EXPECT_FALSE(sends_on());
}

TEST_F(SentOn, ALeftOutMemberEndsWaitingCallsAlthoughItKnowsALeader) {
  member_.left_out = true;
  const Asked waiting = put();
  member_.pass(kFailoverMs / 4);
  EXPECT_TRUE(waiting.waits()) << "a founding may be under way";
  member_.pass(kFailoverMs / 2);
  EXPECT_EQ(waiting.code(), Code::kNoLeader);
  member_.attempts.clear();
  EXPECT_EQ(put().code(), Code::kNoLeader);
  EXPECT_EQ(get().code(), Code::kNoLeader);
  EXPECT_TRUE(member_.attempts.empty());
}

TEST_F(SentOn, ASerializableReadIsStillServed) {
  catch_up();
  cut_off();
  member_.pass(2 * kFailoverMs);
  const Asked read = get(true);
  serve(member_.take());
  EXPECT_EQ(read.code(), Code::kOk);
}

/// The client repeats a write that has ended as "not applied".
TEST_F(SentOn, NoWriteThatMayBeAppliedIsTurnedAway) {
  int turned_away = 0, kept = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    base::Random random(seed);
    member_.leads = random.between(0, 1) == 0 ? kSelf : kOther;
    member_.cut_off = false;
    member_.start();
    const Asked asked = first_put();
    bool is_in_doubt = false;
    const std::uint64_t cut_at = random.between(0, 50), answered_until = random.between(0, 400);
    for (std::uint64_t step = 0; step < 300; ++step) {
      if (step == cut_at) cut_off();
      if (step < answered_until && !member_.attempts.empty()) {
        const bool is_lost = random.between(0, 200) == 0;
        is_in_doubt |= is_lost;
        fail(member_.take(), is_lost ? Code::kDisconnected : Code::kUnavailable);
      }
      member_.pass(10);
    }
    member_.pass(2 * kTimeoutMs);
    const bool may_be_applied = is_in_doubt || !member_.attempts.empty();
    ASSERT_EQ(asked.status().applied(),
              may_be_applied ? base::Applied::kUnknown : base::Applied::kNo)
        << "seed " << seed;
    turned_away += asked.code() == Code::kNoLeader;
    kept += may_be_applied;
  }
  EXPECT_GT(turned_away, 5);
  EXPECT_GT(kept, 5);
}

TEST_F(SentOn, AConnectionCountsTheChangesThatHaveSucceeded) {
  catch_up();
  first_put();
  EXPECT_EQ(caller_->connection->changes, 0U);
  reply(member_.take());
  EXPECT_EQ(caller_->connection->changes, 1U);
}

}  // namespace
}  // namespace server
