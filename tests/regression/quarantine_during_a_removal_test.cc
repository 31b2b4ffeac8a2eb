// A voter that is being removed can still be elected by the joint configuration, until the entry
// that ends that configuration is committed. A member in quarantine may have voted for it and lost
// the vote. So it must wait for that voter's term, although its own log no longer has the voter.
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

class QuarantineDuringARemoval : public ::testing::Test {
 protected:
  void start(std::uint64_t size) {
    cluster_ = std::make_unique<Cluster>(size, 3);
    leader_ = cluster_->elect();
    cluster_->run(10);
    term_ = status(leader_).term;
    for (std::uint64_t id = 1; id <= size; ++id) {
      if (id != leader_) others_.push_back(id);
    }
    leaving_ = others_[0];
    lost_ = others_[1];
    third_ = others_[2];
  }
  CoreStatus status(std::uint64_t id) { return cluster_->status(id); }
  void cut_both(std::uint64_t a, std::uint64_t b) {
    cluster_->cut(a, b);
    cluster_->cut(b, a);
  }
  void begin_removal() {
    Configuration next = status(leader_).configuration;
    std::erase_if(next.voters, [&](const Member& voter) { return voter.id.value == leaving_; });
    cluster_->change(leader_, next);
  }
  /// Afterwards the joint configuration is committed, and only the leader has the final one.
  void commit_the_joint_configuration() {
    begin_removal();
    cluster_->deliver();
    for (const std::uint64_t id : others_) cluster_->persist(id);
    cluster_->deliver();
    ASSERT_FALSE(status(leader_).configuration.joint());
    cluster_->isolate(leader_);
    for (const std::uint64_t id : others_) cluster_->step(id, LinkDown{MemberId(leader_)});
    cluster_->settle();
  }
  void lose_the_vote() {
    cluster_->crash(lost_);
    cluster_->node(lost_).disk.hard_state = {term_, MemberId(), Opening()};
    cluster_->node(lost_).disk.quarantined = true;
    cluster_->restart(lost_);
    cluster_->heal();
  }
  /// The leader sends its log to the member in quarantine, and reaches no majority without it.
  void repair_the_log_without_a_commit() {
    cut_both(leader_, third_);
    cluster_->step(leader_, LinkUp{MemberId(lost_)});
    cluster_->run(20);
    ASSERT_EQ(status(lost_).last, status(leader_).last);
  }
  std::vector<std::uint64_t> awaited() {
    std::vector<std::uint64_t> ids;
    for (const Member& each : status(lost_).awaited) ids.push_back(each.id.value);
    return ids;
  }

  std::unique_ptr<Cluster> cluster_;
  std::vector<std::uint64_t> others_;
  std::uint64_t leader_ = 0, leaving_ = 0, lost_ = 0, third_ = 0;
  Term term_;
};

TEST_F(QuarantineDuringARemoval, LosesNoCommitToTheLeavingVoter) {
  start(4);
  commit_the_joint_configuration();
  while (status(leaving_).role == Role::kFollower) cluster_->tick(leaving_);
  while (status(leaving_).role != Role::kCandidate) ASSERT_GT(cluster_->deliver(), 0u);
  cut_both(leaving_, third_);
  cluster_->settle();
  ASSERT_EQ(status(lost_).term, term_.next()) << "it must have voted for the leaving member";

  lose_the_vote();
  cluster_->isolate(leaving_);
  repair_the_log_without_a_commit();
  EXPECT_TRUE(status(lost_).quarantined) << "the leaving member has not told its term";
  EXPECT_EQ(awaited(), std::vector{leaving_});
  cluster_->propose(leader_, "acknowledged");
  cluster_->run(1);
  const Index committed = status(leader_).commit;
  const ChainHash hash = cluster_->core(leader_).meta_at(committed)->hash;

  cluster_->heal();
  cluster_->isolate(leader_);
  cut_both(leaving_, lost_);
  cluster_->run(6);  // the candidate repeats its request
  ASSERT_EQ(status(leaving_).role, Role::kLeader);
  const auto held = cluster_->core(leaving_).meta_at(committed);
  EXPECT_TRUE(held && held->hash == hash) << "the new leader lacks entry " << committed.value;
}

TEST_F(QuarantineDuringARemoval, EndsBeforeTheCommitIfTheLeavingVoterAnswers) {
  start(4);
  commit_the_joint_configuration();
  lose_the_vote();
  cluster_->isolate(leaving_);
  repair_the_log_without_a_commit();
  ASSERT_LT(status(leader_).commit, status(leader_).configuration_index);

  cluster_->heal();
  cut_both(leader_, third_);
  cut_both(leaving_, third_);
  cluster_->run(15);
  EXPECT_FALSE(status(lost_).quarantined);
  EXPECT_TRUE(awaited().empty());
  EXPECT_EQ(status(leader_).commit, status(leader_).last) << "it counts for the removal";
}

TEST_F(QuarantineDuringARemoval, WaitsForNobodyWhoseRemovalIsCommitted) {
  start(5);
  cluster_->crash(leaving_);
  lose_the_vote();
  cluster_->run(100);
  ASSERT_TRUE(status(lost_).quarantined);
  EXPECT_EQ(awaited(), std::vector{leaving_});

  cluster_->node(lost_).hang_apply = true;  // the commit is enough
  begin_removal();
  cluster_->run(15);
  EXPECT_FALSE(status(lost_).quarantined);
}

}  // namespace
}  // namespace raft::testing
