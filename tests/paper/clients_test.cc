// What the Raft paper promises to clients that read (section 8, and section 6.4 of the thesis).
// That a command takes effect only once is tested in tests/kv.
#include <gtest/gtest.h>

#include "tests/paper/one_member.h"

namespace raft::paper {
namespace {

/// A new leader appends an entry that changes nothing. Once this entry is committed, the leader
/// knows how far the log is committed.
TEST(Clients, ATermBeginsWithAnEmptyEntry) {
  OneMember member({.log = {1}});
  member.lead();
  EXPECT_EQ(member.log(), (Terms{1, 2}));
  EXPECT_EQ(member.entries().back()->kind, EntryKind::kEmpty);
}

/// Until that entry is committed, the leader answers no read.
TEST(Clients, NoReadBeforeAnOwnCommit) {
  OneMember member({.log = {1}});
  member.lead();
  member.step(ReadBarrier{{7}});
  member.support(2);
  member.support(3);
  EXPECT_TRUE(member.reads().empty());
  member.acknowledge(2, 2);
  member.support(2);
  ASSERT_EQ(member.reads().size(), 1u);
  EXPECT_EQ(member.reads()[0].code, base::Code::kOk);
}

/// The leader answers a read only after a majority has answered heartbeats that were sent after the
/// read arrived.
TEST(Clients, AReadAsksAMajorityFirst) {
  OneMember member({.log = {1}});
  member.lead_and_commit();
  member.step(ReadBarrier{{7}});
  EXPECT_TRUE(member.reads().empty());
  ASSERT_FALSE(member.sent<Heartbeat>(2).empty()) << "the heartbeats must leave at once";
  member.support(2);
  ASSERT_EQ(member.reads().size(), 1u);
  EXPECT_EQ(member.reads()[0].index, member.status().commit);
}

/// An answer to an earlier heartbeat does not count for the read.
TEST(Clients, AnAnswerToAnEarlierHeartbeatDoesNotCount) {
  OneMember member({.log = {1}});
  member.lead_and_commit();
  member.tick(5);
  const RoundToken before = member.sent<Heartbeat>(2).back().round;
  member.step(ReadBarrier{{7}});
  HeartbeatReply late;
  late.round = before;
  member.tell(2, member.status().term.value, late);
  EXPECT_TRUE(member.reads().empty());
}

/// A read that arrives while heartbeats for another read are under way waits for the next ones. The
/// answers to the earlier ones may prove something that is no longer true.
TEST(Clients, AReadJoinsNoRoundThatHasBegun) {
  OneMember member({.log = {1}});
  member.lead_and_commit();
  member.step(ReadBarrier{{7}});
  const RoundToken first = member.sent<Heartbeat>(2).back().round;
  member.step(ReadBarrier{{8}});
  HeartbeatReply reply;
  reply.round = first;
  member.tell(2, member.status().term.value, reply);
  ASSERT_EQ(member.reads().size(), 1u);
  EXPECT_EQ(member.reads()[0].id, 7u);
  member.support(2);
  ASSERT_EQ(member.reads().size(), 2u);
  EXPECT_EQ(member.reads()[1].id, 8u);
}

/// The read index is the commit index at the time when the read arrived. The read does not wait for
/// entries that are appended later.
TEST(Clients, TheReadIndexIsTheCommitIndexAtTheStart) {
  OneMember member({.log = {1}});
  member.lead_and_commit();
  const Index commit = member.status().commit;
  member.step(ReadBarrier{{7}});
  member.propose("x");
  member.support(2);
  ASSERT_EQ(member.reads().size(), 1u);
  EXPECT_EQ(member.reads()[0].index, commit);
}

/// A leader that reaches no majority answers no read. When it steps down, it refuses the reads that
/// wait.
TEST(Clients, WithoutAMajorityNoRead) {
  OneMember member({.log = {1}});
  member.lead_and_commit();
  member.step(ReadBarrier{{7}});
  for (int i = 0; i < 100; ++i) {
    member.tick(1);
    member.persist();
    member.apply();
  }
  ASSERT_EQ(member.reads().size(), 1u);
  EXPECT_NE(member.reads()[0].code, base::Code::kOk);
  EXPECT_NE(member.status().role, Role::kLeader);
}

/// A follower asks its leader for a read index (end of section 6.4 of the thesis).
TEST(Clients, AFollowerAsksItsLeader) {
  OneMember member({.log = {1}});
  member.append_from(2, 1, make_log({1}), 1, 1, 1);
  member.take_sent();
  member.step(ReadBarrier{{7}});
  ASSERT_EQ(member.sent<ReadIndexRequest>(2).size(), 1u);
  EXPECT_TRUE(member.reads().empty());
  member.tell(2, 1, ReadIndexReply{7, base::Code::kOk, Index(1)});
  ASSERT_EQ(member.reads().size(), 1u);
  EXPECT_EQ(member.reads()[0].index, Index(1));
}

TEST(Clients, TheRequestOfAFollowerIsAMajorityOnlyAmongThreeVoters) {
  OneMember of_three;
  of_three.lead_and_commit();
  of_three.tell(2, of_three.status().term.value, ReadIndexRequest{7});
  EXPECT_TRUE(of_three.sent<Heartbeat>().empty());
  ASSERT_EQ(of_three.sent<ReadIndexReply>(2).size(), 1U);
  EXPECT_EQ(of_three.sent<ReadIndexReply>(2)[0].hash, of_three.entries().back()->hash);

  OneMember of_five({.size = 5});
  of_five.lead({2, 3});
  for (const std::uint64_t each : {2, 3}) of_five.acknowledge(each, 1);
  of_five.tell(2, of_five.status().term.value, ReadIndexRequest{7});
  EXPECT_TRUE(of_five.sent<ReadIndexReply>().empty());
  for (const std::uint64_t each : {2, 3}) of_five.support(each);
  EXPECT_EQ(of_five.sent<ReadIndexReply>(2).size(), 1U);
}

TEST(Clients, ANewLeaderAnswersNoFollowerBeforeItsFirstCommit) {
  OneMember member;
  member.lead();
  member.tell(2, member.status().term.value, ReadIndexRequest{7});
  EXPECT_TRUE(member.sent<ReadIndexReply>().empty());
}

TEST(Clients, AFollowerCommitsTheIndexOfAReadOnlyWithTheLeadersEntry) {
  const std::vector<EntryPtr> leaders = make_log({1, 2, 2});
  OneMember member({.log = {1, 1}});
  member.append_from(2, 2, leaders, 1, 1, 1);
  member.step(ReadBarrier{{7, 8}});
  member.tell(2, 2, ReadIndexReply{7, base::Code::kOk, Index(2), leaders[1]->hash});
  EXPECT_EQ(member.status().commit, Index(1)) << "its own second entry is another one";
  member.tell(2, 2, ReadIndexReply{8, base::Code::kOk, Index(3), leaders[2]->hash});
  member.append_from(2, 2, leaders, 1, 3, 1);
  EXPECT_EQ(member.status().commit, Index(3));
}

TEST(Clients, TheNoticeOfACommitGetsNoReply) {
  OneMember member({.log = {1}});
  member.append_from(2, 1, make_log({1}), 1, 1);
  member.tell(
      2, 1,
      Heartbeat{
          .commit = Index(1), .round = {}, .cut_floor = {}, .progress = {}, .is_notice = true});
  EXPECT_TRUE(member.sent<HeartbeatReply>().empty());
}

/// A member that does not lead refuses commands. The answer says who leads, if that is known.
TEST(Clients, AFollowerRefusesCommands) {
  OneMember member({.log = {1}});
  member.propose("x");
  EXPECT_EQ(member.outcomes().back().code, base::Code::kNoLeader);
  member.append_from(2, 1, make_log({1}), 1, 1);
  member.propose("x");
  EXPECT_EQ(member.outcomes().back().code, base::Code::kNotLeader);
  EXPECT_EQ(member.status().leader, MemberId(2));
  EXPECT_EQ(member.log(), Terms{1});
}

}  // namespace
}  // namespace raft::paper
