// Changes of the membership: learners, joint consensus, replaced data directories, and hand-overs
// (section 6 of the Raft paper, chapter 4 of the thesis).
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

class Membership : public ::testing::Test {
 protected:
  void start(std::uint64_t size) {
    cluster_ = std::make_unique<Cluster>(size);
    leader_ = cluster_->elect();
    cluster_->run(10);
  }
  Configuration configuration() { return cluster_->status(leader_).configuration; }
  static Member learner(std::uint64_t id, bool promote) {
    Member member{MemberId(id)};
    member.promote = promote;
    return member;
  }
  static void insert(std::vector<Member>& members, const Member& member) {
    members.push_back(member);
    std::sort(members.begin(), members.end(),
              [](const Member& a, const Member& b) { return a.id < b.id; });
  }
  static void erase(std::vector<Member>& members, std::uint64_t id) {
    std::erase_if(members, [&](const Member& each) { return each.id.value == id; });
  }
  Configuration with_learner(std::uint64_t id, bool promote) {
    Configuration next = configuration();
    insert(next.learners, learner(id, promote));
    return next;
  }
  Configuration without(std::uint64_t id) {
    Configuration next = configuration();
    erase(next.voters, id);
    erase(next.learners, id);
    return next;
  }
  ProposalOutcome outcome_of(std::uint64_t proposal, std::uint64_t id) {
    const auto& outcomes = cluster_->node(id).outcomes;
    const auto at = std::find_if(outcomes.begin(), outcomes.end(),
                                 [&](const ProposalOutcome& each) { return each.id == proposal; });
    if (at == outcomes.end()) return {proposal, base::Code::kInternal, Term(), Index()};
    return *at;
  }
  base::Code change(const Configuration& next) {
    return outcome_of(cluster_->change(leader_, next), leader_).code;
  }
  bool votes(std::uint64_t id) {
    const Configuration now = configuration();
    return std::any_of(now.voters.begin(), now.voters.end(),
                       [&](const Member& each) { return each.id.value == id; });
  }
  void expect_commits() {
    cluster_->propose(leader_, "value");
    cluster_->run(20);
    EXPECT_EQ(cluster_->status(leader_).commit, cluster_->status(leader_).last);
  }

  std::unique_ptr<Cluster> cluster_;
  std::uint64_t leader_ = 0;
};

TEST_F(Membership, ANewMemberLearnsIsBoundCatchesUpAndVotes) {
  start(3);
  for (int i = 0; i < 20; ++i) cluster_->propose(leader_, "value");
  cluster_->run(10);
  cluster_->join(4);
  cluster_->run(100);
  EXPECT_EQ(cluster_->status(4).role, Role::kFollower)
      << "a member that was not added yet must not campaign";
  EXPECT_EQ(cluster_->status(4).term, Term());
  EXPECT_EQ(change(with_learner(4, true)), base::Code::kOk);
  cluster_->run(100);
  EXPECT_TRUE(votes(4));
  EXPECT_TRUE(configuration().learners.empty());
  EXPECT_FALSE(configuration().joint());
  EXPECT_EQ(configuration().find(MemberId(4))->incarnation, Incarnation(104));
  EXPECT_EQ(cluster_->status(4).applied, cluster_->status(leader_).last);
  EXPECT_EQ(cluster_->status(4).configuration, configuration());
  // Now there are four voters. With one of them down, the new one is needed for a majority.
  const std::uint64_t other = leader_ % 3 + 1;
  cluster_->crash(other);
  expect_commits();
}

TEST_F(Membership, ALearnerWithoutPromotionStaysOneAndCountsForNothing) {
  start(3);
  cluster_->join(4);
  EXPECT_EQ(change(with_learner(4, false)), base::Code::kOk);
  cluster_->run(100);
  EXPECT_FALSE(votes(4));
  ASSERT_EQ(configuration().learners.size(), 1u);
  EXPECT_TRUE(bool(configuration().learners[0].incarnation))
      << "a learner's data directory must be in the configuration, too";
  EXPECT_EQ(cluster_->status(4).applied, cluster_->status(leader_).last);
  // One voter of three and the learner are no majority.
  for (std::uint64_t id = 1; id <= 3; ++id) {
    if (id != leader_) cluster_->crash(id);
  }
  const Index before = cluster_->status(leader_).commit;
  cluster_->propose(leader_, "value");
  cluster_->run(20);
  EXPECT_EQ(cluster_->status(leader_).commit, before);
  cluster_->run(200);
  EXPECT_EQ(cluster_->leader(), 0u);
  EXPECT_EQ(cluster_->status(4).role, Role::kFollower) << "a learner must not campaign";
}

/// Otherwise a learner that catches up under load would need one snapshot after the other.
TEST_F(Membership, TheLogIsKeptForALearnerAndNotForEver) {
  start(3);
  cluster_->join(4);
  EXPECT_EQ(change(with_learner(4, false)), base::Code::kOk);
  cluster_->run(100);
  const Index held = cluster_->status(4).durable;
  ASSERT_EQ(held, cluster_->status(leader_).last);
  cluster_->crash(4);
  cluster_->propose(leader_, "value");
  cluster_->run(10);
  EXPECT_EQ(cluster_->status(leader_).cut_floor, held);
  EXPECT_EQ(cluster_->status(leader_ % 3 + 1).cut_floor, held);
  EXPECT_EQ(cluster_->status(leader_).cut_limit, held.next())
      << "a log that is too long must be cut";
}

TEST_F(Membership, ALearnerWhoseLogWasCutAwayGetsASnapshot) {
  start(3);
  for (int i = 0; i < 20; ++i) cluster_->propose(leader_, "value");
  cluster_->run(10);
  cluster_->cut_log(leader_, cluster_->status(leader_).commit.previous());
  cluster_->join(4);
  change(with_learner(4, true));
  cluster_->run(150);
  EXPECT_TRUE(cluster_->has_traced(4, TraceKind::kSnapshotInstalled));
  EXPECT_TRUE(votes(4));
}

TEST_F(Membership, ThreeGrowToFiveAndShrinkBack) {
  start(3);
  for (const std::uint64_t id : {4u, 5u}) {
    cluster_->join(id);
    EXPECT_EQ(change(with_learner(id, true)), base::Code::kOk);
    cluster_->run(100);
    EXPECT_TRUE(votes(id));
  }
  expect_commits();
  for (const std::uint64_t id : {5u, 4u}) {
    EXPECT_EQ(change(without(id)), base::Code::kOk);
    cluster_->run(30);
    EXPECT_FALSE(votes(id));
  }
  expect_commits();
  EXPECT_EQ(configuration().voters.size(), 3u);
  // The removed members disturb nobody.
  const Term term = cluster_->status(leader_).term;
  cluster_->run(300);
  EXPECT_EQ(cluster_->leader(), leader_);
  EXPECT_EQ(cluster_->status(leader_).term, term);
}

TEST_F(Membership, ALeaderThatIsRemovedHandsOverAndGoes) {
  start(3);
  const std::uint64_t gone = leader_;
  EXPECT_EQ(change(without(gone)), base::Code::kOk);
  cluster_->run(60);
  leader_ = cluster_->leader();
  ASSERT_NE(leader_, 0u);
  EXPECT_NE(leader_, gone);
  EXPECT_FALSE(votes(gone));
  expect_commits();
  cluster_->run(300);
  EXPECT_EQ(cluster_->leader(), leader_);
}

TEST_F(Membership, TheSuccessorOfARemovedLeaderWaitsForNoTimeout) {
  start(3);
  EXPECT_EQ(change(without(leader_)), base::Code::kOk);
  cluster_->run(3);
  EXPECT_NE(cluster_->leader(), 0u);
  EXPECT_NE(cluster_->leader(), leader_);
}

TEST_F(Membership, ANewDirectoryAwaitsDataUntilItsStateHasReachedItsBinding) {
  start(3);
  cluster_->join(4);
  cluster_->node(4).hang_apply = true;
  EXPECT_EQ(change(with_learner(4, false)), base::Code::kOk);
  cluster_->run(20);
  EXPECT_TRUE(cluster_->status(4).awaits_data);
  cluster_->node(4).hang_apply = false;
  cluster_->run(60);
  EXPECT_FALSE(cluster_->status(4).awaits_data);
  cluster_->crash(4);
  cluster_->restart(4);
  EXPECT_FALSE(cluster_->status(4).awaits_data);
  const std::uint64_t wiped = leader_ % 3 + 1;
  EXPECT_FALSE(cluster_->status(wiped).awaits_data);
  cluster_->wipe(wiped);
  cluster_->restart(wiped);
  cluster_->run(60);
  EXPECT_TRUE(cluster_->status(wiped).awaits_data);
}

TEST_F(Membership, ARemovedFounderHasNoNewDirectory) {
  start(3);
  EXPECT_EQ(change(without(leader_)), base::Code::kOk);
  cluster_->run(100);
  EXPECT_TRUE(cluster_->status(leader_).removed);
  EXPECT_FALSE(cluster_->status(leader_).awaits_data);
}

TEST_F(Membership, OnlyOneChangeAtATimeAndNoneByANewLeader) {
  start(3);
  cluster_->join(4);
  const std::uint64_t other = leader_ % 3 + 1, third = other % 3 + 1;
  cluster_->isolate(other);
  cluster_->isolate(third);
  EXPECT_EQ(change(with_learner(4, true)), base::Code::kOk);
  EXPECT_EQ(change(with_learner(5, true)), base::Code::kUnavailable)
      << "another change is still under way";
  cluster_->heal();
  cluster_->run(60);
  // A new leader refuses changes until the first entry of its term is committed. Before that it
  // does not know which configuration is in force.
  cluster_->step(leader_, StepDown{"asked to"});
  for (int i = 0; i < 200 && (cluster_->leader() == 0 || cluster_->leader() == leader_); ++i) {
    for (std::uint64_t id = 1; id <= 4; ++id) cluster_->tick(id);
    cluster_->deliver();
    for (std::uint64_t id = 1; id <= 4; ++id) cluster_->persist(id);
  }
  const std::uint64_t fresh = cluster_->leader();
  ASSERT_NE(fresh, 0u);
  ASSERT_FALSE(cluster_->status(fresh).can_read);
  Configuration next = cluster_->status(fresh).configuration;
  erase(next.voters, leader_);
  EXPECT_EQ(outcome_of(cluster_->change(fresh, next), fresh).code, base::Code::kUnavailable);
}

TEST_F(Membership, ImpossibleChangesAreRefusedWithAReason) {
  start(3);
  Configuration nobody = configuration();
  nobody.voters.clear();
  const std::uint64_t proposal = cluster_->change(leader_, nobody);
  EXPECT_EQ(outcome_of(proposal, leader_).code, base::Code::kInvalidArgument);
  EXPECT_NE(outcome_of(proposal, leader_).detail, "");
  Configuration unbound = configuration();
  insert(unbound.voters, learner(4, false));
  EXPECT_EQ(change(unbound), base::Code::kInvalidArgument);
  const std::uint64_t follower = leader_ % 3 + 1;
  EXPECT_EQ(outcome_of(cluster_->change(follower, without(1)), follower).code,
            base::Code::kNotLeader);
  // The request was made for a configuration that is no longer in force.
  Configuration before = configuration();
  cluster_->join(4);
  EXPECT_EQ(change(with_learner(4, false)), base::Code::kOk);
  cluster_->run(20);
  Configuration next = before;
  erase(next.voters, follower);
  cluster_->step(leader_, ChangeMembership{7777, before, next});
  EXPECT_EQ(outcome_of(7777, leader_).code, base::Code::kUnavailable);
}

/// While a change is under way, entries need a majority of the old voters and one of the new
/// voters.
TEST_F(Membership, AJointConfigurationNeedsBothMajorities) {
  start(3);
  for (const std::uint64_t id : {4u, 5u}) {
    cluster_->join(id);
    change(with_learner(id, false));
    cluster_->run(60);
  }
  // The voters 1, 2 and 3 are to become the leader, 4 and 5. The two old voters that go are cut
  // off.
  Configuration next = configuration();
  for (std::uint64_t id = 1; id <= 3; ++id) {
    if (id == leader_) continue;
    erase(next.voters, id);
    cluster_->isolate(id);
  }
  for (const Member& each : next.learners) insert(next.voters, each);
  next.learners.clear();
  const Index before = cluster_->status(leader_).commit;
  EXPECT_EQ(change(next), base::Code::kOk);
  EXPECT_TRUE(configuration().joint()) << "a configuration counts as soon as it is in the log";
  for (int i = 0; i < 5; ++i) cluster_->run(10);
  EXPECT_EQ(cluster_->status(leader_).commit, before)
      << "a majority of the new voters alone must not commit";
  cluster_->heal();
  cluster_->run(200);
  leader_ = cluster_->leader();
  ASSERT_NE(leader_, 0u);
  expect_commits();
}

TEST_F(Membership, AnyLeaderFinishesWhatAnotherBegan) {
  start(5);
  const std::uint64_t first = leader_;
  // The joint configuration reaches a majority. Then its leader crashes, before it can append the
  // final one.
  change(without(first % 5 + 1));
  ASSERT_TRUE(configuration().joint());
  cluster_->deliver();
  for (std::uint64_t id = 1; id <= 5; ++id) {
    if (id != first) cluster_->persist(id);
  }
  cluster_->crash(first);
  leader_ = cluster_->elect();
  ASSERT_NE(leader_, 0u);
  cluster_->run(60);
  EXPECT_FALSE(configuration().joint());
  EXPECT_EQ(configuration().voters.size(), 4u);
  expect_commits();
}

TEST_F(Membership, AnotherDataDirectoryUnderAnOldIdIsNoMemberUntilItReplacesTheOld) {
  start(3);
  const std::uint64_t victim = leader_ % 3 + 1;
  cluster_->wipe(victim);
  cluster_->node(victim).disk.first_configuration = Configuration();
  cluster_->restart(victim);
  cluster_->run(100);
  EXPECT_EQ(cluster_->status(victim).last, Index())
      << "a new data directory under an old id must get no entries";
  EXPECT_TRUE(cluster_->has_traced(leader_, TraceKind::kPeerRefused));
  // The operator replaces the member: the old directory is removed as a voter. The new one is added
  // as a learner and becomes a voter once it has caught up.
  Configuration next = without(victim);
  Member replacement = learner(victim, true);
  replacement.replaced = configuration().find(MemberId(victim))->incarnation;
  insert(next.learners, replacement);
  EXPECT_EQ(change(next), base::Code::kOk);
  cluster_->run(150);
  EXPECT_TRUE(votes(victim));
  EXPECT_EQ(configuration().find(MemberId(victim))->incarnation,
            cluster_->node(victim).options.incarnation);
  const std::uint64_t other = victim % 3 + 1 == leader_ ? leader_ % 3 + 1 : victim % 3 + 1;
  ASSERT_NE(other, leader_);
  cluster_->crash(other == victim ? other % 3 + 1 : other);
  expect_commits();
}

/// Two of five members got new data directories while a third one was down. Then the two others
/// fail. So the third one has to vote for a directory that it has never heard of.
TEST_F(Membership, AMemberThatMissedAReplacementVotesForTheNewDirectory) {
  start(5);
  std::vector<std::uint64_t> others;
  for (std::uint64_t id = 1; id <= 5; ++id) {
    if (id != leader_) others.push_back(id);
  }
  cluster_->crash(others[0]);
  for (const std::uint64_t victim : {others[1], others[2]}) {
    Configuration next = without(victim);
    Member replacement = learner(victim, true);
    replacement.replaced = configuration().find(MemberId(victim))->incarnation;
    insert(next.learners, replacement);
    cluster_->wipe(victim);
    cluster_->node(victim).disk.first_configuration = Configuration();
    cluster_->restart(victim);
    ASSERT_EQ(change(next), base::Code::kOk);
    cluster_->run(150);
    ASSERT_TRUE(votes(victim));
  }
  cluster_->crash(leader_);
  cluster_->crash(others[3]);
  cluster_->restart(others[0]);
  leader_ = cluster_->elect();
  EXPECT_NE(leader_, others[0]) << "its log is old";
  expect_commits();
}

/// A learner that is to vote may have been made a voter by an entry that only it holds. It may then
/// count a vote that the member in quarantine has forgotten.
TEST_F(Membership, AQuarantineLastsUntilALearnerThatIsToVoteHasToldItsTerm) {
  start(3);
  cluster_->join(4);
  ASSERT_EQ(change(with_learner(4, true)), base::Code::kOk);
  const auto is_bound = [&] { return bool(configuration().find(MemberId(4))->incarnation); };
  for (int i = 0; i < 2000 && !is_bound(); ++i) cluster_->creep(i);
  cluster_->crash(4);
  cluster_->run(20);
  ASSERT_TRUE(is_bound());
  ASSERT_FALSE(votes(4));
  const std::uint64_t lost = leader_ % 3 + 1;
  cluster_->crash(lost);
  cluster_->node(lost).disk.quarantined = true;
  cluster_->restart(lost);
  cluster_->run(200);
  EXPECT_TRUE(cluster_->status(lost).quarantined);
  cluster_->restart(4);
  cluster_->run(200);
  EXPECT_FALSE(cluster_->status(lost).quarantined);
}

/// The old directory still runs when its replacement is asked for. The leader must not take it for
/// the new one.
TEST_F(Membership, TheDirectoryThatIsReplacedIsNotBoundAgain) {
  start(3);
  const std::uint64_t victim = leader_ % 3 + 1;
  Configuration next = without(victim);
  Member replacement = learner(victim, true);
  replacement.replaced = configuration().find(MemberId(victim))->incarnation;
  insert(next.learners, replacement);
  EXPECT_EQ(change(next), base::Code::kOk);
  cluster_->run(150);
  EXPECT_FALSE(votes(victim)) << "the old directory must not count as its own replacement";
  EXPECT_FALSE(configuration().find(MemberId(victim))->incarnation);
  cluster_->wipe(victim);
  cluster_->restart(victim);
  cluster_->run(150);
  EXPECT_TRUE(votes(victim));
  EXPECT_EQ(configuration().find(MemberId(victim))->incarnation,
            cluster_->node(victim).options.incarnation);
}

/// A removed member is added again under its old name, with another data directory.
TEST_F(Membership, AMemberThatIsAddedAgainIsBoundAnew) {
  start(3);
  const std::uint64_t victim = leader_ % 3 + 1;
  EXPECT_EQ(change(without(victim)), base::Code::kOk);
  cluster_->run(60);
  cluster_->wipe(victim);
  EXPECT_EQ(change(with_learner(victim, true)), base::Code::kOk);
  cluster_->run(30);
  EXPECT_FALSE(configuration().find(MemberId(victim))->incarnation)
      << "the new directory has not spoken yet";
  cluster_->restart(victim);
  cluster_->run(150);
  EXPECT_TRUE(votes(victim));
}

TEST_F(Membership, ARemovedMemberLearnsOfItAndDisturbsNobody) {
  start(3);
  const std::uint64_t gone = leader_ % 3 + 1;
  cluster_->isolate(gone);
  EXPECT_EQ(change(without(gone)), base::Code::kOk);
  cluster_->run(60);
  ASSERT_FALSE(votes(gone));
  cluster_->heal();
  cluster_->run(300);
  EXPECT_TRUE(cluster_->has_traced(gone, TraceKind::kNoMember));
  EXPECT_TRUE(cluster_->status(gone).removed);
  EXPECT_EQ(cluster_->leader(), leader_);
  expect_commits();
}

/// Section 4.1 of the thesis: a member follows a leader that is not in its own configuration, and
/// votes for such a candidate. Its own configuration may be outdated.
TEST_F(Membership, AMemberOfANewerConfigurationIsFollowed) {
  start(3);
  const std::uint64_t behind = leader_ % 3 + 1, other = behind % 3 + 1;
  cluster_->isolate(behind);
  cluster_->join(4);
  change(with_learner(4, true));
  cluster_->run(150);
  ASSERT_TRUE(votes(4));
  // The leader crashes, so all three other voters are needed. Only member 4 reaches both others.
  cluster_->heal();
  cluster_->crash(leader_);
  cluster_->cut(other, behind);  // so 4 needs the vote of `behind`, which does not know it
  cluster_->cut(behind, other);
  cluster_->run(300);
  leader_ = cluster_->leader();
  ASSERT_EQ(leader_, 4u);
  EXPECT_EQ(cluster_->status(behind).leader, MemberId(4));
  expect_commits();
  EXPECT_EQ(cluster_->status(behind).configuration.find(MemberId(4))->id, MemberId(4));
}

/// Leadership transfer (section 3.10 of the thesis).
TEST_F(Membership, LeadershipGoesToTheChosenMember) {
  start(5);
  for (const std::uint64_t to : {leader_ % 5 + 1, (leader_ + 2) % 5 + 1}) {
    if (to == leader_) continue;
    cluster_->propose(leader_, "value");
    cluster_->step(leader_, TransferLeadership{9000 + to, MemberId(to)});
    EXPECT_EQ(outcome_of(9000 + to, leader_).code, base::Code::kOk);
    cluster_->run(10);
    EXPECT_EQ(cluster_->leader(), to);
    leader_ = to;
    expect_commits();
  }
}

TEST_F(Membership, AfterAFailedTransferTheLeaderGoesOn) {
  start(3);
  const std::uint64_t to = leader_ % 3 + 1, other = to % 3 + 1;
  cluster_->node(to).hang_log = true;
  cluster_->propose(leader_, "value");
  cluster_->run(1);
  cluster_->step(leader_, TransferLeadership{9001, MemberId(to)});
  const std::uint64_t refused = cluster_->propose(leader_, "meanwhile");
  EXPECT_EQ(outcome_of(refused, leader_).code, base::Code::kNotLeader);
  cluster_->run(35);
  EXPECT_EQ(cluster_->leader(), leader_);
  EXPECT_TRUE(cluster_->has_traced(leader_, TraceKind::kTransferAborted));
  expect_commits();
  cluster_->run(60);  // by now the chosen member reports that it is stalled
  cluster_->step(leader_, TransferLeadership{9002, MemberId(to)});
  EXPECT_EQ(outcome_of(9002, leader_).code, base::Code::kUnavailable);
  cluster_->step(leader_, TransferLeadership{9003, MemberId(leader_)});
  EXPECT_EQ(outcome_of(9003, leader_).code, base::Code::kInvalidArgument);
  cluster_->step(other, TransferLeadership{9004, MemberId(to)});
  EXPECT_EQ(outcome_of(9004, other).code, base::Code::kNotLeader);
}

TEST_F(Membership, APatientTransferWaitsOnlyForAMemberThatAnswers) {
  start(3);
  const std::uint64_t to = leader_ % 3 + 1;
  cluster_->node(to).hang_log = true;
  cluster_->propose(leader_, "value");
  cluster_->run(1);
  cluster_->step(leader_, TransferLeadership{9001, MemberId(to), "", 1000});
  cluster_->run(45);
  EXPECT_FALSE(cluster_->has_traced(leader_, TraceKind::kTransferAborted));
  cluster_->crash(to);
  cluster_->run(65);
  EXPECT_TRUE(cluster_->has_traced(leader_, TraceKind::kTransferAborted));
  expect_commits();
}

TEST_F(Membership, FollowersAskTheLeaderBeforeARead) {
  start(3);
  const std::uint64_t follower = leader_ % 3 + 1;
  cluster_->propose(leader_, "value");
  cluster_->settle();
  const std::uint64_t read = cluster_->read(follower);
  cluster_->settle();
  ASSERT_TRUE(cluster_->node(follower).reads.contains(read));
  EXPECT_EQ(cluster_->node(follower).reads[read].code, base::Code::kOk);
  EXPECT_EQ(cluster_->node(follower).reads[read].index, cluster_->status(leader_).commit);
  // A leader that cannot reach a majority confirms no read, so the follower gives up after a while.
  const std::uint64_t other = follower % 3 + 1;
  cluster_->crash(other);
  cluster_->cut(follower, leader_);
  const std::uint64_t lost = cluster_->read(follower);
  cluster_->run(29);
  EXPECT_FALSE(cluster_->node(follower).reads.contains(lost));
  cluster_->run(2);
  ASSERT_TRUE(cluster_->node(follower).reads.contains(lost));
  EXPECT_NE(cluster_->node(follower).reads[lost].code, base::Code::kOk);
}

}  // namespace
}  // namespace raft::testing
