// A leader must make progress. If it only sends heartbeats, and its log or its apply thread hangs,
// it must lose the leadership. Also here: how stalled, slow, unfit and barred members take part in
// elections.
#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

struct ProgressOfLeaders : ::testing::Test {
  void start(void (*tune)(Options& options) = nullptr, std::uint64_t size = 3) {
    cluster = std::make_unique<Cluster>(size, 1, tune);
    leader = cluster->elect();
    cluster->run(10);
    one = leader % size + 1;
    other = one % size + 1;
  }
  /// Runs until another member leads, and returns the ticks that it took, at most `limit`.
  std::uint32_t until_another_leads(std::uint32_t limit) {
    for (std::uint32_t ticks = 0; ticks < limit; ++ticks) {
      const std::uint64_t now = cluster->leader();
      if (now != 0 && now != leader && cluster->status(now).can_read) return ticks;
      cluster->run(1);
    }
    return limit;
  }
  std::unique_ptr<Cluster> cluster;
  std::uint64_t leader = 0, one = 0, other = 0;
};

TEST_F(ProgressOfLeaders, AHungLogCostsTheLeadershipWithinTwoTimeouts) {
  start();
  cluster->node(leader).hang_log = true;
  cluster->propose(leader, "value");
  const std::uint32_t ticks = until_another_leads(300);
  EXPECT_LE(ticks, 62u);
  EXPECT_EQ(cluster->status(leader).step_down_reason, "no log write has completed for 600 ms");
  EXPECT_TRUE(cluster->status(leader).stalled);
  // While its log hangs, the old leader neither campaigns nor grants pre-votes.
  const std::uint64_t was = leader;
  leader = cluster->leader();
  cluster->crash(leader);
  cluster->node(was).trace.clear();
  cluster->run(200);
  EXPECT_EQ(cluster->leader(), 0u);
  EXPECT_FALSE(cluster->has_traced(was, TraceKind::kBecamePreCandidate));
  cluster->node(was).hang_log = false;
  EXPECT_NE(cluster->elect(), 0u);
  EXPECT_FALSE(cluster->status(was).stalled);
}

TEST_F(ProgressOfLeaders, AHungApplyDoesTheSame) {
  start();
  cluster->node(leader).hang_apply = true;
  cluster->propose(leader, "value");
  EXPECT_LE(until_another_leads(300), 63u);
  EXPECT_EQ(cluster->status(leader).step_down_reason, "no entry was applied for 600 ms");
  cluster->node(leader).hang_apply = false;
  cluster->run(10);
  EXPECT_FALSE(cluster->status(leader).stalled);
}

/// Entries wait behind reads. As long as these are completed, the apply thread is busy, and another
/// member would be just as busy.
TEST_F(ProgressOfLeaders, WhoseApplyThreadCompletesReadsStays) {
  start();
  const std::uint64_t was = leader;
  cluster->node(leader).hang_apply = true;
  cluster->propose(leader, "value");
  for (int i = 0; i < 20; ++i) {
    cluster->run(20);
    cluster->step(leader, Applied{});
  }
  EXPECT_EQ(cluster->leader(), was);
  EXPECT_FALSE(cluster->status(leader).stalled);
}

TEST_F(ProgressOfLeaders, AnUnfitLeaderGivesUpAtOnce) {
  start();
  cluster->step(leader, SelfAssessment{false, "the volume probe failed"});
  EXPECT_EQ(cluster->status(leader).role, Role::kFollower);
  cluster->settle();
  EXPECT_NE(cluster->leader(), 0u);
  EXPECT_EQ(cluster->status(leader).step_down_reason, "the volume probe failed");
  EXPECT_EQ(cluster->status(leader).stall_reason, "the volume probe failed");
  cluster->step(leader, SelfAssessment{true, ""});
  EXPECT_FALSE(cluster->status(leader).stalled);
}

TEST_F(ProgressOfLeaders, WhoIsBarredDoesAllButLead) {
  start();
  const SelfAssessment barred{true, "", false, "its clock is 7.0 s ahead of the others"};
  cluster->step(leader, barred);
  EXPECT_EQ(cluster->status(leader).role, Role::kFollower);
  EXPECT_EQ(cluster->status(leader).step_down_reason, barred.barred);
  EXPECT_FALSE(cluster->status(leader).stalled);
  cluster->settle();
  const std::uint64_t next = cluster->leader();
  ASSERT_NE(next, 0u) << "a barred leader must hand over";
  // The barred member still votes and stores entries: with its help alone the third member is
  // elected and commits.
  const std::uint64_t third = 6 - leader - next;
  cluster->crash(next);
  EXPECT_LT(until_another_leads(300), 300u);
  EXPECT_EQ(cluster->leader(), third);
  cluster->propose(third, "value");
  cluster->run(10);
  EXPECT_EQ(cluster->status(third).commit, cluster->status(third).last);
  // It does not campaign itself until it is no longer barred.
  cluster->crash(third);
  cluster->restart(next);
  cluster->step(next, SelfAssessment{true, "", false, "likewise"});
  cluster->run(300);
  EXPECT_EQ(cluster->leader(), 0u);
  cluster->step(leader, SelfAssessment{});
  cluster->run(300);
  EXPECT_EQ(cluster->leader(), leader);
}

TEST_F(ProgressOfLeaders, ASlowLogThatMovesKeepsItsLeader) {
  start();
  for (int i = 0; i < 20; ++i) {
    cluster->node(leader).hang_log = true;
    cluster->propose(leader, "value");
    cluster->propose(leader, "value");
    cluster->run(50);
    cluster->persist(leader, 1);
  }
  EXPECT_EQ(cluster->leader(), leader);
  EXPECT_FALSE(cluster->has_traced(leader, TraceKind::kStalled));
}

/// A slow member campaigns later than the others, so that a fast one wins.
TEST_F(ProgressOfLeaders, ASlowMemberStandsForElectionAfterTheOthers) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    cluster = std::make_unique<Cluster>(3, seed);
    leader = cluster->elect();
    one = leader % 3 + 1, other = one % 3 + 1;
    cluster->step(one, SelfAssessment{true, "", true});
    cluster->run(10);
    EXPECT_EQ(cluster->leader(), leader) << "a slow follower is no reason to change the leader";
    cluster->crash(leader);
    EXPECT_LT(until_another_leads(300), 300u);
    EXPECT_EQ(cluster->leader(), other) << "seed " << seed;
  }
}

TEST_F(ProgressOfLeaders, ASlowMemberLeadsIfNobodyElseCan) {
  start();
  cluster->step(one, SelfAssessment{true, "", true});
  cluster->run(10);
  cluster->step(other, SelfAssessment{false, "sick"});
  cluster->crash(leader);
  cluster->step(other, SelfAssessment{true, "", true});
  EXPECT_LT(until_another_leads(300), 300u);
}

TEST_F(ProgressOfLeaders, TheSuccessorOfAStalledLeaderIsNotTheSlowOne) {
  for (const bool slow_is_one : {true, false}) {
    start();
    cluster->step(slow_is_one ? one : other, SelfAssessment{true, "", true});
    cluster->run(10);
    cluster->step(leader, SelfAssessment{false, "sick"});
    cluster->run(2);
    EXPECT_EQ(cluster->leader(), slow_is_one ? other : one);
  }
}

/// A leader that lost its quorum waits longer before it campaigns again. Whatever cost it the
/// quorum probably still exists, for example a network path that loses large packets.
TEST_F(ProgressOfLeaders, ALeaderThatLostItsQuorumLetsTheOthersStandFirst) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    cluster = std::make_unique<Cluster>(3, seed);
    leader = cluster->elect();
    for (const std::uint64_t each : {leader % 3 + 1, (leader + 1) % 3 + 1}) {
      cluster->cut(each, leader);
    }
    for (int i = 0; i < 100 && cluster->leader() == leader; ++i) cluster->run(1);
    cluster->heal();
    EXPECT_LT(until_another_leads(300), 300u) << "seed " << seed;
    EXPECT_NE(cluster->leader(), leader) << "seed " << seed;
  }
}

/// That wait must end. Here nobody else can win, since only the old leader has the last entry.
TEST_F(ProgressOfLeaders, ALeaderThatLostItsQuorumWithTheOnlyWholeLogIsNoDeadEnd) {
  start();
  cluster->crash(other);
  cluster->cut(leader, one);
  cluster->propose(leader, "on one disk");
  cluster->run(100);
  ASSERT_EQ(cluster->leader(), 0u);
  cluster->heal();
  cluster->run(4 * 30 + 20);
  EXPECT_NE(cluster->leader(), 0u);
}

TEST_F(ProgressOfLeaders, AHandOverTellsItsReason) {
  start();
  cluster->step(leader, TransferLeadership{1, MemberId(one), "its disk is slow"});
  EXPECT_LT(until_another_leads(300), 300u);
  EXPECT_EQ(cluster->leader(), one);
  EXPECT_EQ(cluster->status(leader).step_down_reason, "its disk is slow");
}

TEST_F(ProgressOfLeaders, AnIdleLeaderIsNotStalled) {
  start();
  cluster->node(leader).hang_log = true;
  cluster->run(500);
  EXPECT_EQ(cluster->leader(), leader);
}

/// A follower that stopped supporting its leader campaigns, again and again if it does not win. In
/// between, the heartbeats of that leader must not make it a follower again.
TEST_F(ProgressOfLeaders, AfterWithdrawingAFollowerDoesNotReturnBetweenCandidacies) {
  start();
  Message heartbeat;
  heartbeat.from = MemberId(leader);
  heartbeat.to = MemberId(one);
  heartbeat.incarnation = Incarnation(100 + leader);
  heartbeat.opening = cluster->node(leader).options.opening;
  heartbeat.term = cluster->status(one).term;
  Heartbeat body;
  body.progress.stalled = true;
  heartbeat.body = body;
  cluster->isolate(one);
  cluster->node(one).trace.clear();
  std::uint64_t candidacies = 0;
  for (int i = 0; i < 400; ++i) {
    cluster->step(one, Receive{heartbeat});
    cluster->tick(one);
    if (cluster->has_traced(one, TraceKind::kBecamePreCandidate)) ++candidacies;
    cluster->node(one).trace.clear();
    if (candidacies > 0) {
      ASSERT_EQ(cluster->status(one).role, Role::kPreCandidate) << "tick " << i;
    }
  }
  EXPECT_GE(candidacies, 3u) << "a candidacy that fails must be repeated within 2T";
}

/// The leader is stalled and goes on sending heartbeats. Another member asks for pre-votes, but
/// hears no answer, so it never wins. A member that delays its own election for such a candidate
/// does so only once in 4T. Otherwise nobody would replace the leader.
TEST_F(ProgressOfLeaders, ACandidateThatHearsNobodyDoesNotProtectAStalledLeader) {
  start(nullptr, 5);
  const auto from = [&](std::uint64_t id, MessageBody body) {
    Message message;
    message.from = MemberId(id);
    message.to = MemberId(one);
    message.incarnation = Incarnation(100 + id);
    message.opening = cluster->node(id).options.opening;
    message.term = cluster->status(one).term;
    message.body = std::move(body);
    return message;
  };
  cluster->isolate(one);
  Heartbeat heartbeat;
  heartbeat.progress.stalled = true;
  std::uint64_t gave_way = 0;
  for (int i = 0; i < 1200; ++i) {
    if (i % 5 == 0) {
      const CoreStatus now = cluster->status(one);
      Message question = from(
          other, RequestVote{true, false, now.last, cluster->core(one).meta_at(now.last)->term});
      question.term = now.term.next();
      cluster->step(one, Receive{question});
      if (now.role == Role::kPreCandidate && cluster->status(one).role == Role::kFollower) {
        ++gave_way;
      }
      cluster->step(one, Receive{from(leader, heartbeat)});
    }
    cluster->tick(one);
  }
  EXPECT_GE(gave_way, 1u);
  EXPECT_LE(gave_way, 1200u / 120) << "once in 4T";
}

/// There are two reactions to a stalled leader: it steps down by itself, and its followers stop
/// supporting it. Here the first one is switched off. WithoutBothReactionsAZombieLeads shows that
/// the leader stays if both are off.
TEST_F(ProgressOfLeaders, FollowersWithdrawFromALeaderThatDoesNotReact) {
  start([](Options& options) { options.step_down_on_stall = false; });
  cluster->node(leader).hang_log = true;
  cluster->propose(leader, "value");
  EXPECT_LE(until_another_leads(400), 60u + 5 + 60 + 5);
  EXPECT_TRUE(cluster->has_traced(one, TraceKind::kSupportWithdrawn));
}

/// A leader may not notice that it is stalled. Its followers judge it by how long it reports its
/// work to be waiting.
TEST_F(ProgressOfLeaders, FollowersJudgeTheAgesInTheReport) {
  start();
  cluster->tick(leader, 5);
  Message heartbeat;
  for (const Message& message : cluster->network()) {
    if (message.to == MemberId(one)) heartbeat = message;
  }
  auto& report = std::get<Heartbeat>(heartbeat.body).progress;
  const auto supports = [&] {
    const Output output = cluster->step(one, Receive{heartbeat});
    return std::get<HeartbeatReply>(output.send.at(0).body).supports;
  };
  report.log_pending_ticks = 65;
  EXPECT_TRUE(supports());
  report.log_pending_ticks = 66;
  EXPECT_FALSE(supports());
  report.log_pending_ticks = 0;
  report.apply_pending_ticks = 66;
  EXPECT_FALSE(supports());
  report.apply_pending_ticks = 0;
  EXPECT_TRUE(supports());
  report.stalled = true;
  EXPECT_FALSE(supports());
  // The heartbeats of a leader without support no longer reset the election timer.
  for (int i = 0; i < 60 && cluster->status(one).role == Role::kFollower; ++i) {
    cluster->step(one, Receive{heartbeat});
    cluster->tick(one);
  }
  EXPECT_EQ(cluster->status(one).role, Role::kPreCandidate);
}

TEST_F(ProgressOfLeaders, WithoutBothReactionsAZombieLeads) {
  start([](Options& options) {
    options.step_down_on_stall = false;
    options.withdraw_support = false;
  });
  cluster->node(leader).hang_log = true;
  cluster->propose(leader, "value");
  EXPECT_EQ(until_another_leads(1000), 1000u);
}

TEST_F(ProgressOfLeaders, ALeaderWithoutSupportConfirmsNoRead) {
  start([](Options& options) { options.step_down_on_stall = false; });
  cluster->node(leader).hang_log = true;
  cluster->propose(leader, "value");
  cluster->run(66);
  ASSERT_EQ(cluster->leader(), leader);
  const std::uint64_t read = cluster->read(leader);
  cluster->settle();
  EXPECT_FALSE(cluster->node(leader).reads.contains(read));
}

TEST_F(ProgressOfLeaders, ALeaderDoesNotHandOverToAStalledMember) {
  start();
  // `one` has the longer log, but is stalled itself.
  cluster->node(one).hang_apply = true;
  cluster->propose(leader, "value");
  cluster->run(40);
  cluster->isolate(leader);
  cluster->run(1);
  cluster->heal();
  cluster->run(30);
  ASSERT_TRUE(cluster->status(one).stalled);
  ASSERT_EQ(cluster->leader(), leader);
  cluster->step(leader, StepDown{"test"});
  EXPECT_FALSE(cluster->has_traced(leader, TraceKind::kHandedOver))
      << "one healthy follower is no majority without this leader";
}

TEST_F(ProgressOfLeaders, CheckQuorum) {
  start();
  cluster->cut(one, leader);
  cluster->cut(other, leader);
  const std::uint64_t proposal = cluster->propose(leader, "value");
  const std::uint64_t read = cluster->read(leader);
  cluster->run(55);
  EXPECT_EQ(cluster->status(leader).role, Role::kLeader);
  cluster->run(6);
  EXPECT_NE(cluster->status(leader).role, Role::kLeader);
  EXPECT_EQ(cluster->node(leader).outcomes.back().id, proposal);
  EXPECT_EQ(cluster->node(leader).outcomes.back().code, base::Code::kLeadershipLost);
  EXPECT_EQ(cluster->node(leader).reads[read].code, base::Code::kNotLeader);
}

TEST_F(ProgressOfLeaders, OneFollowerIsEnoughOfThree) {
  start();
  cluster->isolate(one);
  cluster->run(300);
  EXPECT_EQ(cluster->leader(), leader);
}

/// Only small messages arrive: heartbeats are answered, but no entries come through. Answered
/// heartbeats alone must not keep a leader in office.
TEST_F(ProgressOfLeaders, ALeaderWhoseEntriesNeverArriveStepsDown) {
  start();
  cluster->propose(leader, "value");
  bool led_on = true;
  for (int i = 0; i < 200 && led_on; ++i) {
    for (std::uint64_t id = 1; id <= 3; ++id) cluster->step(id, Tick{1});
    for (int round = 0; round < 4; ++round) {
      std::erase_if(cluster->network(),
                    [](const Message& message) { return lane_of(message) == Lane::kBulk; });
      cluster->deliver();
      for (std::uint64_t id = 1; id <= 3; ++id) cluster->persist(id);
    }
    led_on = cluster->status(leader).role == Role::kLeader;
  }
  EXPECT_FALSE(led_on);
}

TEST_F(ProgressOfLeaders, ReportsTravelBothWays) {
  start();
  cluster->node(one).hang_log = true;
  cluster->propose(leader, "value");
  cluster->run(30);
  const CoreStatus status = cluster->status(leader);
  for (const PeerStatus& peer : status.peers) {
    if (peer.id == MemberId(one)) {
      EXPECT_GE(peer.progress.log_pending_ticks, 20u);
      EXPECT_LT(peer.progress.durable, status.last);
      EXPECT_EQ(peer.progress.last, status.last);
    } else {
      EXPECT_EQ(peer.progress.log_pending_ticks, 0u);
      EXPECT_EQ(peer.progress.applied, status.last);
    }
  }
}

TEST_F(ProgressOfLeaders, AStalledFollowerGrantsNoPreVote) {
  start();
  cluster->node(one).hang_apply = true;
  cluster->propose(leader, "value");
  cluster->run(70);
  ASSERT_TRUE(cluster->status(one).stalled);
  EXPECT_EQ(cluster->leader(), leader) << "a stalled follower is no reason to change the leader";
  cluster->crash(leader);
  cluster->run(200);
  EXPECT_EQ(cluster->leader(), 0u);
}

TEST_F(ProgressOfLeaders, FollowersThatTakeNoEntriesAreToldOfTheStepDown) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    cluster = std::make_unique<Cluster>(seed % 2 == 0 ? 3 : 5, seed);
    leader = cluster->elect();
    cluster->run(10);
    cluster->propose(leader, "large");
    for (int i = 0; i < 200 && cluster->leader() == leader; ++i) {
      for (std::uint64_t id = 1; id <= cluster->size(); ++id) {
        cluster->persist(id);
        cluster->tick(id);
      }
      do {
        std::erase_if(cluster->network(),
                      [](const Message& each) { return lane_of(each) == Lane::kBulk; });
      } while (cluster->deliver() > 0);
    }
    EXPECT_LE(until_another_leads(300), 12u) << "seed " << seed;
  }
}

/// A link holds receipts back, so under steady load something always lacks one.
TEST_F(ProgressOfLeaders, ALostAppendIsResentWhileItsLaneIsNeverEmpty) {
  start();
  cluster->crash(other);
  cluster->propose(leader, "lost");
  cluster->network().clear();
  for (int i = 0; i < 3; ++i) {
    cluster->step(leader, Tick{.count = 1, .lanes = {{MemberId(one), true}}});
    cluster->propose(leader, "next");
    do {
      for (const std::uint64_t id : {leader, one}) cluster->persist(id);
    } while (cluster->deliver() > 0);
  }
  EXPECT_EQ(cluster->status(leader).commit, cluster->status(leader).last);
}

}  // namespace
}  // namespace raft::testing
