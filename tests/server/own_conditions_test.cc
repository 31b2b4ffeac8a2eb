// The conditions that a member finds about itself, and when its probes (its own calls as a client)
// count as failing.
#include "server/detector/own_conditions.h"

#include <gtest/gtest.h>

#include "server/detector/copy_progress.h"
#include "server/status/probe.h"

namespace server {
namespace {

using health::Purpose;

constexpr base::MemberId kSelf(1);
constexpr std::uint64_t kNow = 100'000;

ReplicaStatus healthy_follower() {
  ReplicaStatus status;
  for (std::uint64_t id = 1; id <= 3; ++id) {
    raft::Member voter;
    voter.id = base::MemberId(id);
    voter.incarnation = base::Incarnation(id);
    voter.name = "n" + std::to_string(id);
    status.core.configuration.voters.push_back(voter);
  }
  status.core.leader = base::MemberId(2);
  for (std::uint64_t id = 2; id <= 3; ++id) {
    raft::PeerStatus peer;
    peer.id = base::MemberId(id);
    peer.link_up = true;
    peer.silent_ticks = 1;
    status.core.peers.push_back(peer);
  }
  return status;
}

ReplicaStatus healthy_leader() {
  ReplicaStatus status = healthy_follower();
  status.core.role = raft::Role::kLeader;
  status.core.leader = kSelf;
  status.core.can_read = true;
  return status;
}

std::vector<health::Condition> conditions(const ReplicaStatus& status) {
  SelfReading reading;
  reading.self = kSelf;
  reading.name = "n1";
  return own_conditions(status, reading, ConditionLimits());
}

/// The first condition that hinders this purpose; empty if none does.
std::string first(const ReplicaStatus& status, Purpose purpose = Purpose::kWrite) {
  const auto found = health::hindering(conditions(status), kSelf, purpose);
  return found.empty() ? "" : health::to_string(found.front());
}

TEST(OwnConditions, OfHealthyMembersThereAreNone) {
  EXPECT_TRUE(conditions(healthy_follower()).empty());
  EXPECT_TRUE(conditions(healthy_leader()).empty());
}

TEST(OwnConditions, AMemberThatGetsItsFirstDataCatchesUpAndServesNoRead) {
  ReplicaStatus status;
  status.core.leader = base::MemberId(2);
  status.core.awaits_data = true;
  ASSERT_EQ(conditions(status).size(), 1u);
  EXPECT_EQ(first(status, Purpose::kStale), "catching-up");
  status.core.unknown_directory = true;
  EXPECT_TRUE(first(status).starts_with("no-member: "));
}

TEST(CopyProgress, TellsHowMuchHasComeAndWhenItStandsStill) {
  CopyProgress copy(1);
  raft::CoreStatus core;
  core.leader = base::MemberId(2);
  core.awaits_data = true;
  EXPECT_EQ(copy.follow(kNow, core, "n2"), "it receives its data from n2: 0.0 MiB so far");
  core.incoming = {core.leader, 3 << 20};
  EXPECT_EQ(copy.follow(kNow + 9000, core, "n2"), "it receives its data from n2: 3.0 MiB so far");
  EXPECT_TRUE(copy.follow(kNow + 15'000, core, "n2").ends_with("has stood still for 6 s"));
  EXPECT_EQ(copy.follow(kNow + 16'000, healthy_follower().core, "n2"), "");
}

TEST(OwnConditions, EachHasItsReason) {
  ReplicaStatus status = healthy_follower();
  status.draining = true;
  EXPECT_TRUE(first(status).starts_with("draining: "));
  status = healthy_follower();
  status.core.quarantined = true;
  status.core.quarantine_reason = "lost entries 5 to 9";
  EXPECT_EQ(first(status), "quarantined: lost entries 5 to 9");
  status.core.awaited = {{base::MemberId(4), {}, "n4"}, {base::MemberId(3), {}, "n3"}};
  EXPECT_EQ(first(status), "quarantined: lost entries 5 to 9; it waits to hear from n3 and n4");
  status = healthy_follower();
  status.core.needs_snapshot = true;
  EXPECT_TRUE(first(status).starts_with("needs-snapshot: "));
  status = healthy_follower();
  status.full_reason = "0 MiB are free";
  EXPECT_EQ(first(status), "full: 0 MiB are free");
  status = healthy_follower();
  status.core.failed = true;
  EXPECT_TRUE(first(status).starts_with("log-failed: "));
  status = healthy_follower();
  status.core.stalled = true;
  status.core.stall_reason = "log sync pending";
  EXPECT_EQ(first(status), "stalled: log sync pending");
  status = healthy_follower();
  status.core.commit = base::Index(20'000);
  EXPECT_EQ(first(status), "apply-behind: 20000 committed entries are not applied yet");
}

TEST(OwnConditions, AMemberNeedsALeaderThatItHears) {
  ReplicaStatus status = healthy_follower();
  status.core.leader = {};
  EXPECT_EQ(first(status), "no-leader: no leader is known");
  status = healthy_follower();
  status.core.peers[0].silent_ticks = 61;
  EXPECT_EQ(first(status), "no-leader: the leader has been silent for 610 ms");
  status = healthy_leader();
  status.core.can_read = false;
  EXPECT_EQ(first(status), "no-leader: it has not committed an entry of its own term yet");
}

TEST(OwnConditions, ALeaderNeedsAReachableMajority) {
  ReplicaStatus status = healthy_leader();
  status.core.peers[0].silent_ticks = 1000;
  EXPECT_EQ(first(status), "");
  status.core.peers[1].link_up = false;
  EXPECT_EQ(first(status), "no-quorum: only 1 of 3 members can be reached, 2 are needed");
}

TEST(OwnConditions, ANewLeaderCountsFollowersThatHaveNotAnsweredYet) {
  ReplicaStatus status = healthy_leader();
  status.core.can_read = false;
  for (raft::PeerStatus& peer : status.core.peers) peer.silent_ticks = 300;
  EXPECT_EQ(conditions(status).back().kind, health::ConditionKind::kNoLeader);
  for (raft::PeerStatus& peer : status.core.peers) peer.link_up = false;
  EXPECT_EQ(conditions(status).back().kind, health::ConditionKind::kNoQuorum);
}

/// In a new cluster, the first leader is elected only after all members have been heard. So the
/// condition names the missing ones.
TEST(OwnConditions, ANewClusterNamesWhomItAwaits) {
  ReplicaStatus status = healthy_follower();
  status.core.leader = {};
  for (raft::Member& voter : status.core.configuration.voters) voter.incarnation = {};
  status.core.peers[1].link_up = false;
  EXPECT_NE(first(status).find("once it has heard n3"), std::string::npos) << first(status);
}

TEST(OwnConditions, WhoIsNoMemberIsToldWhatToDo) {
  ReplicaStatus status = healthy_follower();
  status.core.unknown_directory = true;
  EXPECT_NE(first(status).find("stays barred"), std::string::npos);
  status.core.awaits_data = true;
  EXPECT_NE(first(status).find("`holdfast member replace n1`"), std::string::npos) << first(status);
  status = healthy_follower();
  status.core.removed = true;
  EXPECT_NE(first(status).find("removed from the cluster"), std::string::npos) << first(status);
  status = ReplicaStatus();
  EXPECT_NE(first(status).find("`holdfast member add`"), std::string::npos) << first(status);
  for (const auto& each : conditions(status)) {
    EXPECT_NE(each.kind, health::ConditionKind::kNoQuorum)
        << "a member without a cluster has no majority to miss";
  }
}

TEST(OwnConditions, WhatOthersMeasureIsListedToo) {
  SelfReading reading;
  reading.self = kSelf;
  reading.unserved = "3 probes failed";
  reading.clock = "an hour ahead";
  reading.no_time = "nobody agrees";
  reading.nearly_full = "80 of 100 MiB";
  reading.slow = "its log syncs take 100 ms";
  std::string names;
  for (const auto& each : own_conditions(healthy_leader(), reading, ConditionLimits())) {
    names += std::string(health::name_of(each.kind)) + " ";
  }
  EXPECT_EQ(names, "unserved clock no-agreed-time nearly-full slow ");
}

/// kSelf has room. Its peers are n2 and n3.
TEST(OwnConditions, WithoutAMajorityThatHasRoomNobodyHas) {
  const raft::CoreStatus core = healthy_leader().core;
  const auto full = [&](std::size_t peer) {
    return health::Condition{health::ConditionKind::kFull, core.peers[peer].id, {}, "", 0};
  };
  const auto why = [&](const std::vector<health::Condition>& conditions) {
    return why_others_are_full(core.configuration, conditions, kSelf);
  };
  EXPECT_EQ(why({}), "");
  EXPECT_EQ(why({full(0)}), "");
  EXPECT_TRUE(why({full(0), full(1)}).starts_with("no space is left at n2 and n3, "))
      << why({full(0), full(1)});
  const health::Condition dead{health::ConditionKind::kDead, core.peers[1].id, {}, "", 0};
  EXPECT_TRUE(why({full(0), dead}).starts_with("no space is left at n2, "))
      << "without n3, the cluster needs n2";
  EXPECT_EQ(why({dead}), "");
  const health::Condition own{health::ConditionKind::kFull, kSelf, {}, "", 0};
  EXPECT_EQ(why({own, full(1)}), "") << "the member itself is judged by its own disk";
}

TEST(OwnConditions, WhoHearsNothingNewAccusesNobody) {
  using health::ConditionKind;
  const base::MemberId other(2);
  const std::vector<health::Condition> found = {{ConditionKind::kFull, kSelf, {}, "", 0},
                                                {ConditionKind::kOneWay, kSelf, other, "", 0},
                                                {ConditionKind::kDead, other, {}, "", 0}};
  auto left = found;
  drop_outdated(left, kSelf);
  EXPECT_EQ(left.size(), 3u);
  for (const ConditionKind cause : {ConditionKind::kStuck, ConditionKind::kNoMember}) {
    left = found;
    left.push_back({cause, kSelf, {}, "", 0});
    drop_outdated(left, kSelf);
    ASSERT_EQ(left.size(), 2u);
    EXPECT_EQ(left.front().kind, ConditionKind::kFull);
    EXPECT_EQ(left.back().kind, cause);
  }
}

TEST(OwnConditions, EachPurposeHasItsOwn) {
  ReplicaStatus status = healthy_follower();
  status.core.stalled = true;
  status.full_reason = "0 MiB are free";
  EXPECT_TRUE(first(status, Purpose::kWrite).starts_with("full: "));
  EXPECT_EQ(first(status, Purpose::kRead), "");
  status.core.leader = {};
  EXPECT_TRUE(first(status, Purpose::kRead).starts_with("no-leader: "));
  EXPECT_EQ(first(status, Purpose::kStale), "");
  EXPECT_EQ(purpose_of("read"), Purpose::kRead);
  EXPECT_EQ(purpose_of("dance"), std::nullopt);
}

TEST(OwnConditions, ALoopThatDoesNotTurnIsStuck) {
  const ConditionLimits limits;
  EXPECT_FALSE(stuck(kSelf, kNow - 250, kNow, limits.stuck_ms));
  const auto found = stuck(kSelf, kNow - 350, kNow, limits.stuck_ms);
  ASSERT_TRUE(found.has_value());
  EXPECT_EQ(health::to_string(*found), "stuck: the loop has not turned for 350 ms");
  EXPECT_EQ(found->since_ms, kNow - 350);
  EXPECT_EQ(stuck(kSelf, 0, kNow, limits.stuck_ms)->kind, health::ConditionKind::kNoLeader)
      << "a loop that has not started should be unready, but not stuck";
  EXPECT_FALSE(stuck(kSelf, kNow - 5000, kNow, limits.dead_ms))
      << "5 s should not be enough to end the process, since a restart does not help a busy "
         "machine";
  EXPECT_TRUE(stuck(kSelf, kNow - 11'000, kNow, limits.dead_ms));
}

TEST(OwnConditions, AStuckLoopCallsItselfNothingElse) {
  const ReplicaStatus status = healthy_leader();
  EXPECT_EQ(role_name(status.core, kSelf, kNow - 250, kNow, {}), "leader");
  EXPECT_EQ(role_name(status.core, kSelf, kNow - 350, kNow, {}), "stuck");
}

TEST(OwnConditions, WhoFollowsWithoutAVoteIsALearner) {
  raft::CoreStatus core = healthy_leader().core;
  core.role = raft::Role::kFollower;
  EXPECT_EQ(role_name(core, kSelf, kNow, kNow, {}), "follower");
  EXPECT_EQ(role_name(core, kSelf, 0, kNow, {}), "follower");
  core.configuration.learners.push_back({.id = base::MemberId(99)});
  EXPECT_EQ(role_name(core, base::MemberId(99), kNow, kNow, {}), "learner");
  EXPECT_EQ(role_name(core, base::MemberId(98), kNow, kNow, {}), "follower") << "no member at all";
}

std::string complaint(const ProbeBoard& board, std::uint64_t now_ms, const ProbeOptions& options) {
  const auto found = probe_complaint(board.read(), now_ms, options);
  return found ? found->reason : "";
}

TEST(Probe, ComplainsAfterThreeFailuresUntilTwoWereGood) {
  ProbeBoard board;
  EXPECT_EQ(complaint(board, 60'000, {}), "")
      << "without any result yet there should be no complaint";
  board.failed(500, 1000, "a read: timeout");
  board.failed(1500, 2000, "a read: timeout");
  EXPECT_EQ(complaint(board, 2000, {}), "");
  board.failed(2500, 3000, "a read: timeout");
  EXPECT_EQ(complaint(board, 3000, {}), "3 probes failed: a read: timeout");
  EXPECT_EQ(probe_complaint(board.read(), 3000, {})->since_ms, 500u)
      << "the condition should begin with the first of the three failed probes";
  board.failed(3500, 4000, "a read: timeout");
  EXPECT_EQ(probe_complaint(board.read(), 4000, {})->since_ms, 1500u);
  board.passed(5000, 0.1, std::nullopt, 1);
  EXPECT_NE(complaint(board, 5000, {}), "");
  board.passed(6000, 0.1, 2.0, 1);
  EXPECT_EQ(complaint(board, 6000, {}), "");
}

/// With the default options a probe begins after up to 1.2 s, and takes up to 1 s. Three of them
/// take up to 6.6 s.
TEST(Probe, ComplainsOfSilenceOnceThreeProbesShouldHaveEnded) {
  ProbeBoard board;
  board.passed(5000, 0.1, 2.0, 1);
  EXPECT_EQ(complaint(board, 5000 + 6600, {}), "");
  EXPECT_EQ(complaint(board, 5000 + 6601, {}), "no probe has ended for 6601 ms");
  EXPECT_EQ(complaint(board, 90'000, {.every_ms = 0}), "");
}

/// In tests, probes may come more often than they time out. One slow probe must not count as
/// silence then.
TEST(Probe, MayTakeAsLongAsItsTimeoutAllows) {
  ProbeBoard board;
  board.passed(5000, 0.1, 2.0, 1);
  const ProbeOptions options{.every_ms = 100, .timeout_ms = 5000};
  EXPECT_EQ(complaint(board, 5000 + 5120, options), "");
  EXPECT_EQ(complaint(board, 5000 + 3 * 5120, options), "");
  EXPECT_NE(complaint(board, 5000 + 3 * 5120 + 1, options), "");
}

}  // namespace
}  // namespace server
