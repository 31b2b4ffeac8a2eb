// Followers refuse entries whose timestamp is too far ahead of the time on which the members'
// clocks agree. They never refuse a committed entry (docs/rationale.md).
#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace raft {
namespace {

using testing::Cluster;

class Clock : public ::testing::Test {
 protected:
  void SetUp() override {
    leader_ = cluster_.elect();
    one_ = leader_ % 3 + 1;
    other_ = one_ % 3 + 1;
    propose(1'000'000);
    ASSERT_EQ(cluster_.status(leader_).commit, cluster_.status(leader_).last);
  }
  /// From now on member `id` refuses uncommitted entries with a timestamp above `ms`.
  void bound(std::uint64_t id, std::uint64_t ms) {
    cluster_.step(id, NewestStamp{HybridTime(ms, UINT16_MAX)});
  }
  void propose(std::uint64_t ms) {
    cluster_.step(leader_, Propose{{Proposal{next_id_++, HybridTime(ms, 0), "payload"}}});
    cluster_.settle();
  }
  bool is_committed() { return cluster_.status(leader_).commit == cluster_.status(leader_).last; }

  Cluster cluster_{3};
  std::uint64_t leader_ = 0, one_ = 0, other_ = 0;
  std::uint64_t next_id_ = 1000;
};

TEST_F(Clock, StampsUpToTheBoundAreTaken) {
  bound(one_, 1'000'500);
  bound(other_, 1'000'500);
  propose(1'000'500);
  EXPECT_TRUE(is_committed());
  EXPECT_FALSE(cluster_.has_traced(one_, TraceKind::kClockRefused));
}

TEST_F(Clock, AMajorityThatRefusesEndsTheLeadership) {
  bound(one_, 1'000'500);
  bound(other_, 1'000'500);
  const Index last = cluster_.status(one_).last;
  propose(4'600'000);
  EXPECT_EQ(cluster_.status(one_).last, last) << "a refused entry must not be appended";
  EXPECT_EQ(cluster_.status(other_).last, last);
  EXPECT_NE(cluster_.status(leader_).role, Role::kLeader);
  EXPECT_EQ(cluster_.status(leader_).step_down_reason, "a majority refuses its clock");
  EXPECT_TRUE(cluster_.has_traced(one_, TraceKind::kClockRefused));
  EXPECT_TRUE(cluster_.has_traced(leader_, TraceKind::kClockRefused));
  leader_ = cluster_.elect();
  propose(1'000'400);
  EXPECT_TRUE(is_committed()) << "the next leader, with a right clock, can commit";
}

/// A follower takes an entry that it had refused once the entry is committed.
TEST_F(Clock, OneThatRefusesAloneTakesTheEntryOnceItIsCommitted) {
  bound(one_, 1'000'500);
  propose(4'600'000);
  EXPECT_TRUE(is_committed()) << "leader and other follower are a majority";
  cluster_.run(60);
  EXPECT_EQ(cluster_.leader(), leader_);
  EXPECT_EQ(cluster_.status(one_).commit, cluster_.status(leader_).last);
}

/// If the last timestamp is in the future, the leader gives each new entry the last timestamp plus
/// one. Such a timestamp tells nothing about the leader's clock, so it is accepted. Otherwise a
/// cluster whose clocks were all set back could not write until they have caught up.
TEST_F(Clock, TimestampsThatOnlyAddOneAreTaken) {
  propose(4'600'000);
  ASSERT_TRUE(is_committed());
  bound(one_, 1'000'500);
  bound(other_, 1'000'500);
  for (int i = 0; i < 3; ++i) propose(1'000'000);
  EXPECT_TRUE(is_committed());
  EXPECT_EQ(cluster_.leader(), leader_);
}

/// Only entries of the leader's own term tell about its clock. An older entry was stamped by an
/// earlier leader.
TEST_F(Clock, EntriesOfEarlierLeadersAreTaken) {
  cluster_.isolate(other_);
  cluster_.cut(leader_, other_);
  propose(4'600'000);  // reaches only one_, which has no bound on timestamps
  ASSERT_EQ(cluster_.status(one_).last, cluster_.status(leader_).last);
  cluster_.crash(leader_);
  cluster_.heal();
  bound(other_, 1'000'500);
  leader_ = cluster_.elect();
  EXPECT_EQ(leader_, one_) << "only this member has the longer log";
  EXPECT_TRUE(is_committed());
  EXPECT_EQ(cluster_.status(other_).last, cluster_.status(one_).last);
}

TEST_F(Clock, AFollowerAsksTheLeaderForATime) {
  cluster_.step(one_, WantLaterEntry{HybridTime(5, 0)});
  ASSERT_EQ(cluster_.network().size(), 1u);
  const Message asked = cluster_.network().front();
  cluster_.network().clear();
  ASSERT_TRUE(std::holds_alternative<WantTime>(asked.body));
  EXPECT_EQ(cluster_.step(leader_, Receive{asked}).wanted_time, HybridTime(5, 0));
  EXPECT_EQ(cluster_.step(leader_, WantLaterEntry{HybridTime(5, 0)}).wanted_time, HybridTime())
      << "a leader writes the entry itself, and asks nobody";
}

}  // namespace
}  // namespace raft
