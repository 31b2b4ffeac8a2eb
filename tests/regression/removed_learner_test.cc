// Only a member that asked for votes was told of its removal. So a removed learner served old
// values until somebody stopped it.
#include <gtest/gtest.h>

#include <vector>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

class RemovedLearner : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kLearner = 4;

  void SetUp() override {
    leader_ = cluster_.elect();
    cluster_.run(10);
    follower_ = leader_ % 3 + 1;
    cluster_.join(kLearner);
  }
  void add_learner() {
    Configuration next = cluster_.status(leader_).configuration;
    next.learners.push_back({MemberId(kLearner)});
    cluster_.change(leader_, next);
    cluster_.run(20);
    ASSERT_FALSE(cluster_.status(kLearner).awaits_data);
  }
  void remove(std::uint64_t id) {
    Configuration next = cluster_.status(leader_).configuration;
    for (auto* members : {&next.voters, &next.learners})
      std::erase_if(*members, [&](const Member& each) { return each.id.value == id; });
    cluster_.change(leader_, next);
    cluster_.run(20);
  }
  /// Whether the member takes itself for removed at any moment of the next few election timeouts.
  bool learns_of_removal(std::uint64_t id) {
    for (int i = 0; i < 200 && !cluster_.status(id).removed; ++i) cluster_.run(1);
    return cluster_.status(id).removed;
  }

  Cluster cluster_{3};
  std::uint64_t leader_ = 0, follower_ = 0;
};

TEST_F(RemovedLearner, LearnsOfItAlsoAfterAPartitionAndAfterARestart) {
  add_learner();
  const Term term = cluster_.status(leader_).term;
  cluster_.isolate(kLearner);
  remove(kLearner);
  EXPECT_FALSE(learns_of_removal(kLearner)) << "it cannot know yet";
  cluster_.heal();
  EXPECT_TRUE(learns_of_removal(kLearner));
  cluster_.restart(kLearner);
  EXPECT_TRUE(learns_of_removal(kLearner));
  EXPECT_EQ(cluster_.status(leader_).term, term);
}

TEST_F(RemovedLearner, SoDoesAVoterThatMayNotCampaign) {
  cluster_.step(follower_, SelfAssessment{.reason = "", .barred = "its clock is wrong"});
  remove(follower_);
  EXPECT_TRUE(learns_of_removal(follower_));
}

TEST_F(RemovedLearner, AMemberThatHasMissedItsAdditionIsNotBelieved) {
  cluster_.isolate(follower_);
  add_learner();
  cluster_.heal();
  cluster_.crash(leader_);
  cluster_.crash(follower_ % 3 + 1);
  EXPECT_FALSE(learns_of_removal(kLearner));
  cluster_.restart(kLearner);
  EXPECT_FALSE(learns_of_removal(kLearner));
}

TEST_F(RemovedLearner, AMemberThatHasMissedItsReturnIsNotBelieved) {
  add_learner();
  remove(kLearner);
  ASSERT_TRUE(learns_of_removal(kLearner));
  cluster_.isolate(follower_);
  add_learner();
  cluster_.heal();
  cluster_.crash(leader_);
  cluster_.crash(follower_ % 3 + 1);
  EXPECT_FALSE(learns_of_removal(kLearner));
}

/// In each release, a member that grants a pre-vote delays its own campaign, and grants none whose
/// term is not above its own.
TEST_F(RemovedLearner, ItsQuestionIsAPreVoteThatNobodyGrants) {
  add_learner();
  cluster_.crash(leader_);
  for (int i = 0; i < 100; ++i) cluster_.tick(kLearner);
  ASSERT_FALSE(cluster_.network().empty());
  for (const Message& each : cluster_.network()) {
    const auto& question = std::get<RequestVote>(each.body);
    EXPECT_TRUE(question.pre_vote);
    EXPECT_FALSE(question.quarantined) << "the receiver would no longer count its sender";
    EXPECT_EQ(each.term, Term());
  }
}

}  // namespace
}  // namespace raft::testing
