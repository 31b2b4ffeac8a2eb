// The Replica, which connects the Raft core with a member's threads, with the real core and
// scripted ports (members.h).
#include "server/replica/replica.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "storage/codec.h"
#include "tests/server/members.h"

namespace server {
namespace {

using base::Code;
using base::Index;
using testing::code_of;
using testing::follower_of;
using testing::Member;
using testing::Members;
using testing::put_into_quarantine;

kv::Transaction get(const std::string& key) {
  kv::Transaction transaction;
  transaction.then.push_back(kv::RangeOperation{.range = {key, ""}});
  return transaction;
}

TEST(Replica, AnswersAWriteByTheApplyOfItsEntry) {
  Members members(3);
  Member& leader = members.elect();
  leader.apply_hangs = true;
  leader.replica().write(1, "x");
  leader.replica().pump();
  members.settle();
  EXPECT_FALSE(leader.finished.contains(1)) << "answered before it was applied";
  leader.apply_hangs = false;
  members.tick();
  ASSERT_TRUE(leader.finished.contains(1));
  EXPECT_EQ(code_of(leader, 1), Code::kOk);
  const auto status = leader.status();
  EXPECT_EQ(leader.finished[1].header.applied, status.position.applied);
  EXPECT_EQ(leader.finished[1].reply.session.value, status.position.applied.value);
  EXPECT_EQ(leader.finished[1].header.member, status.core.leader);
  EXPECT_EQ(status.pending_requests, 0u);
}

/// When the disk is nearly full, the leader refuses writes that store something. It still accepts
/// deletes, since they free space.
TEST(Replica, WithoutRoomOnlyWhatFreesIsProposed) {
  Members members(3);
  Member& leader = members.elect();
  leader.replica().refuse_stores("the disk is nearly full");
  leader.replica().write(1, "put");
  leader.replica().write(2, "delete", true);
  leader.replica().pump();
  members.settle();
  ASSERT_TRUE(leader.finished.contains(1) && leader.finished.contains(2));
  EXPECT_EQ(code_of(leader, 1), Code::kDiskFull);
  EXPECT_EQ(leader.finished[1].status.detail(), "the disk is nearly full");
  EXPECT_EQ(code_of(leader, 2), Code::kOk);
  EXPECT_EQ(leader.status().full_reason, "the disk is nearly full");
  leader.replica().refuse_stores("");
  leader.replica().write(3, "put");
  leader.replica().pump();
  members.settle();
  EXPECT_EQ(code_of(leader, 3), Code::kOk);
}

TEST(Replica, SparesTheDisksOfTheOthers) {
  Members members(3);
  Member& leader = members.elect();
  leader.replica().refuse_stores_for_others("n2 and n3 have no room");
  leader.replica().write(1, "put");
  leader.replica().write(2, "delete", true);
  leader.replica().pump();
  members.settle();
  EXPECT_EQ(code_of(leader, 1), Code::kDiskFull);
  EXPECT_EQ(code_of(leader, 2), Code::kOk);
  EXPECT_EQ(leader.status().full_reason, "")
      << "if this member called itself full, the others would spare it in turn, for ever";
}

/// How many entries that this member has written set the rules of automatic compaction.
std::size_t rules_in(const Member& member) {
  std::size_t count = 0;
  for (const raft::PersistRequest& request : member.persisted) {
    for (const raft::EntryPtr& entry : request.entries) {
      if (entry->kind != raft::EntryKind::kCommand) continue;
      const auto command = storage::decode_command(entry->payload);
      const auto* write = command.is_ok() ? std::get_if<kv::Write>(&command.value()) : nullptr;
      if (write == nullptr) continue;
      count += write->transaction.then == std::vector<kv::Operation>{kv::RetainOperation{{1000, 0}}}
                   ? 1
                   : 0;
    }
  }
  return count;
}

TEST(Replica, OnlyTheFirstLeaderSetsTheRulesOfCompaction) {
  ReplicaOptions options;
  options.first_retention = {1000, 0};
  Members members(3, options);
  // The server calls pump() in the turn in which a member begins to lead, so nothing is applied
  // yet.
  for (std::size_t i = 0; i < members.size(); ++i) members.at(i).apply_hangs = true;
  Member& first = members.elect();
  first.replica().pump();
  for (std::size_t i = 0; i < members.size(); ++i) members.at(i).apply_hangs = false;
  members.tick();
  EXPECT_EQ(rules_in(first), 1u);
  members.isolate(first, true);
  Member& second = members.elect();
  second.replica().pump();
  members.tick();
  ASSERT_NE(&first, &second);
  EXPECT_EQ(rules_in(second), 1u) << "an operator may have set other rules since";
}

/// A follower has an acknowledgement that waits for a sync. If it goes into quarantine meanwhile,
/// it must not send it, since its acknowledgements no longer count. Found by simulator seed 9865 (3
/// nodes).
TEST(Replica, AcknowledgesNothingOnceItIsInQuarantine) {
  Members members(3);
  Member& leader = members.elect();
  Member& follower = follower_of(members, leader);
  members.tick();
  follower.log_hangs = true;
  leader.replica().write(1, "x");
  leader.replica().pump();
  members.settle();
  ASSERT_FALSE(follower.persists.empty());
  put_into_quarantine(members, leader, follower);
  ASSERT_TRUE(follower.status().core.quarantined);
  follower.sent.clear();
  follower.log_hangs = false;
  (void)follower.complete_log();
  for (const raft::Message& message : follower.sent) {
    const auto* reply = std::get_if<raft::AppendEntriesReply>(&message.body);
    EXPECT_FALSE(reply != nullptr && reply->success) << raft::to_string(message);
  }
}

TEST(Replica, YieldsLeadershipAndSaysWhy) {
  Members members(3);
  Member& leader = members.elect();
  const base::MemberId to = leader.status().core.peers.front().id;
  leader.replica().yield_leadership(to, "its disk is slow");
  for (int i = 0; i < 100 && leader.leads(); ++i) members.tick();
  EXPECT_FALSE(leader.leads());
  EXPECT_EQ(leader.status().core.step_down_reason, "its disk is slow");
  leader.replica().yield_leadership(to, "again");  // without effect, since it does not lead
}

TEST(Replica, RequestsOfOneTurnAreOneProposalBatch) {
  Members members(1);
  Member& leader = members.elect();
  for (std::uint64_t request = 1; request <= 100; ++request) leader.replica().write(request, "x");
  EXPECT_TRUE(leader.persists.empty()) << "a write reached the core before the end of the turn";
  leader.replica().pump();
  ASSERT_EQ(leader.persists.size(), 1u);
  EXPECT_EQ(leader.persists.front().entries.size(), 100u);
  members.settle();
  EXPECT_EQ(leader.finished.size(), 100u);
}

TEST(Replica, FollowersRefuseWritesAtOnceAndReadByTheirLeadersWord) {
  Members members(3);
  Member& leader = members.elect();
  for (int i = 0; i < 10; ++i) members.tick();
  Member& follower = follower_of(members, leader);
  follower.replica().write(1, "x");
  follower.replica().read(2, get("k"));
  follower.replica().pump();
  ASSERT_TRUE(follower.finished.contains(1));
  EXPECT_EQ(code_of(follower, 1), Code::kNotLeader);
  EXPECT_EQ(follower.finished[1].leader, leader.status().core.leader);
  // The follower answers the read only after the leader has told it the commit index.
  while (follower.complete_apply()) {
  }
  EXPECT_FALSE(follower.finished.contains(2));
  members.settle();
  ASSERT_TRUE(follower.finished.contains(2));
  EXPECT_EQ(code_of(follower, 2), Code::kOk);
}

TEST(Replica, AReadIsGivenToApplyOnlyAfterWhatItMustSee) {
  Members members(1);
  Member& leader = members.elect();
  // The writes are committed, but apply does not finish the first one. So the core holds later
  // entries back.
  leader.apply_hangs = true;
  leader.replica().write(1, std::string(2 << 20, 'x'));
  leader.replica().pump();
  members.settle();
  leader.replica().write(2, "y");
  leader.replica().pump();
  members.settle();
  const Index commit = leader.status().core.commit;
  leader.replica().read(3, get("k"));
  leader.replica().pump();
  members.settle();
  leader.apply_hangs = false;
  members.settle();
  members.tick();
  ASSERT_EQ(leader.reads.size(), 1u);
  EXPECT_GE(leader.reads[0].handed, commit);
  EXPECT_EQ(code_of(leader, 3), Code::kOk);
  EXPECT_TRUE(leader.finished[3].is_read);
}

TEST(Replica, AReadNeedsAMajority) {
  Members members(3);
  Member& leader = members.elect();
  members.isolate(leader, true);
  leader.replica().read(1, get("k"));
  leader.replica().pump();
  members.settle();
  EXPECT_TRUE(leader.finished.empty()) << "the leader answered without asking a majority";
  for (int i = 0; i < 200; ++i) members.tick();
  ASSERT_TRUE(leader.finished.contains(1));
  EXPECT_NE(code_of(leader, 1), Code::kOk);
}

TEST(Replica, SerializableReadsNeedNobody) {
  Members members(3);
  Member& leader = members.elect();
  Member& follower = follower_of(members, leader);
  // A new data directory serves nothing before it learns of the cluster's first commit.
  for (int i = 0; i < 20; ++i) members.tick();
  members.settle();
  members.isolate(follower, true);
  follower.replica().read_serializable(1, get("k"));
  members.settle();
  EXPECT_EQ(code_of(follower, 1), Code::kOk);
}

TEST(Replica, LostLeadershipEndsEachRequestOnceAsUnknown) {
  Members members(3);
  Member& old_leader = members.elect();
  members.isolate(old_leader, true);
  for (std::uint64_t request = 1; request <= 5; ++request) old_leader.replica().write(request, "x");
  old_leader.replica().pump();
  members.settle();
  EXPECT_TRUE(old_leader.finished.empty());
  Member& leader = members.elect();
  EXPECT_NE(&leader, &old_leader);
  leader.replica().write(1, "y");
  leader.replica().pump();
  members.settle();
  members.isolate(old_leader, false);
  for (int i = 0; i < 200; ++i) members.tick();
  ASSERT_EQ(old_leader.finished.size(), 5u);
  for (std::uint64_t request = 1; request <= 5; ++request) {
    const Code code = code_of(old_leader, request);
    EXPECT_TRUE(code == Code::kLeadershipLost || code == Code::kSuperseded) << int(code);
  }
  EXPECT_EQ(old_leader.status().position.applied, leader.status().position.applied);
  EXPECT_EQ(old_leader.status().pending_requests, 0u);
}

TEST(Replica, BoundsWhatIsPending) {
  ReplicaOptions options;
  options.pending_requests = 10;
  options.pending_bytes = 1000;
  Members members(1, options);
  Member& leader = members.elect();
  leader.log_hangs = true;
  for (std::uint64_t request = 1; request <= 11; ++request) leader.replica().write(request, "x");
  EXPECT_EQ(leader.finished.size(), 1u);
  EXPECT_EQ(code_of(leader, 11), Code::kOverloaded);
  leader.replica().change_members(12, {});  // asks for the list of members
  EXPECT_EQ(code_of(leader, 12), Code::kOk) << "operators get through";
  leader.replica().pump();
  leader.log_hangs = false;
  members.settle();
  EXPECT_EQ(leader.finished.size(), 12u);
  EXPECT_EQ(code_of(leader, 10), Code::kOk);
  leader.replica().write(20, std::string(900, 'x'));
  leader.replica().write(21, std::string(900, 'x'));
  EXPECT_EQ(code_of(leader, 21), Code::kOverloaded);
  leader.replica().change_members(22, {});
  EXPECT_EQ(code_of(leader, 22), Code::kOk);
  leader.replica().pump();
  members.settle();
  EXPECT_EQ(code_of(leader, 20), Code::kOk);
}

TEST(Replica, AnAcknowledgementWaitsForItsSync) {
  Members members(3);
  Member& leader = members.elect();
  for (int i = 0; i < 10; ++i) members.tick();
  for (std::size_t i = 0; i < members.size(); ++i) members.at(i).log_hangs = true;
  leader.replica().write(1, "x");
  leader.replica().pump();
  members.settle();
  EXPECT_FALSE(leader.finished.contains(1));
  const Index commit = leader.status().core.commit;
  Member& follower = follower_of(members, leader);
  ASSERT_FALSE(follower.persists.empty()) << "the entry did not reach the follower";
  leader.log_hangs = false;
  members.settle();
  EXPECT_EQ(leader.status().core.commit, commit)
      << "the entry was committed although only one of three disks had it";
  follower.log_hangs = false;
  members.settle();
  EXPECT_EQ(code_of(leader, 1), Code::kOk);
}

TEST(Replica, AFailedLogEndsEverythingAndSendsNothingThatWaited) {
  Members members(3);
  Member& leader = members.elect();
  leader.log_hangs = true;
  leader.replica().write(1, "x");
  leader.replica().pump();
  leader.replica().write(2, "queued");
  leader.replica().complete(LogFailed{{Code::kIo, "broken disk"}});
  EXPECT_EQ(code_of(leader, 1), Code::kLeadershipLost);
  ASSERT_TRUE(leader.finished.contains(2));
  EXPECT_NE(base::traits(code_of(leader, 2)).applied, base::Applied::kYes);
  EXPECT_FALSE(leader.leads());
  EXPECT_TRUE(leader.status().core.failed);
  leader.replica().write(3, "late");
  EXPECT_EQ(code_of(leader, 3), Code::kUnavailable);
  EXPECT_EQ(leader.status().pending_requests, 0u);
  const auto persists = leader.persists.size();
  for (int i = 0; i < 300; ++i) members.tick();
  EXPECT_EQ(leader.persists.size(), persists)
      << "the replica wrote to the log after a failed write";
  EXPECT_FALSE(leader.leads());
}

TEST(Replica, AFollowersVoteAndAcknowledgementAreDroppedWhenItsLogFails) {
  Members members(3);
  Member& leader = members.elect();
  for (int i = 0; i < 10; ++i) members.tick();
  Member& follower = follower_of(members, leader);
  follower.log_hangs = true;
  leader.replica().write(1, "x");
  leader.replica().pump();
  members.settle();
  follower.sent.clear();
  follower.replica().complete(LogFailed{{Code::kIo, "broken disk"}});
  for (const auto& message : follower.sent) {
    const auto* reply = std::get_if<raft::AppendEntriesReply>(&message.body);
    EXPECT_FALSE(reply != nullptr && reply->success)
        << "the follower acknowledged an entry that was never synced";
  }
}

TEST(Replica, SleepingLongerThanAnElectionFloorEndsLeadership) {
  Members members(3);
  Member& leader = members.elect();
  leader.replica().advance(members.boot_ms + 400, members.wall_ms + 400);
  EXPECT_FALSE(leader.leads());
}

TEST(Replica, TimeBecomesWholeTicks) {
  Members members(1);
  Member& member = members.at(0);
  for (int i = 0; i < 9; ++i) member.replica().advance(++members.boot_ms, members.wall_ms);
  // 9 ms are less than one tick (10 ms). A member alone leads after 30 to 60 ticks.
  EXPECT_FALSE(member.leads());
  int ticks = 0;
  while (!member.leads() && ticks < 1000) {
    member.replica().advance(members.boot_ms += 5, members.wall_ms);
    member.complete_log();
    ++ticks;
  }
  EXPECT_GE(ticks * 5, 290);
  EXPECT_LE(ticks * 5, 620);
}

TEST(Replica, DrainingRefusesAndHandsLeadershipOn) {
  Members members(3);
  Member& leader = members.elect();
  for (int i = 0; i < 10; ++i) members.tick();
  leader.replica().write(1, "x");
  leader.replica().drain();
  members.settle();
  members.tick();
  EXPECT_EQ(code_of(leader, 1), Code::kOk) << "a write that was accepted before should be finished";
  leader.replica().write(2, "y");
  EXPECT_EQ(code_of(leader, 2), Code::kUnavailable);
  EXPECT_TRUE(leader.status().draining);
  for (int i = 0; i < 5; ++i) members.tick();
  EXPECT_FALSE(leader.leads());
  Member& next = members.elect();
  EXPECT_NE(&next, &leader);
}

TEST(Replica, DrainingDoesNotWaitForWritesThatDoNotComplete) {
  Members members(3);
  Member& leader = members.elect();
  for (int i = 0; i < 10; ++i) members.tick();
  leader.apply_hangs = true;
  leader.replica().write(1, "x");
  leader.replica().drain();
  for (int i = 0; i < 40; ++i) members.tick();
  EXPECT_TRUE(leader.leads());
  for (int i = 0; i < 20; ++i) members.tick();
  EXPECT_FALSE(leader.leads());
  for (int i = 0; i < 300; ++i) {
    members.tick();
    EXPECT_FALSE(leader.leads());
  }
}

TEST(Replica, ADrainedMemberDoesNotCampaignAgain) {
  Members members(1);
  Member& leader = members.elect();
  leader.replica().drain();
  EXPECT_FALSE(leader.leads());
  for (int i = 0; i < 300; ++i) {
    members.tick();
    EXPECT_FALSE(leader.leads()) << "the member led again while it was shutting down";
  }
}

// ---- Membership ----

MemberChange change(MemberChange::Kind kind, const std::string& name) {
  MemberChange asked;
  asked.kind = kind;
  asked.name = name;
  return asked;
}

TEST(Replica, AChangeOfTheMembershipIsAnsweredOnceItIsInForce) {
  Members members(3);
  Member& leader = members.elect();
  members.tick();
  auto add = change(MemberChange::Kind::kAdd, "n4");
  add.id = base::MemberId(4);
  add.peer_address = "127.0.0.1:7004";
  leader.apply_hangs = true;
  leader.replica().change_members(1, add);
  members.settle();
  EXPECT_FALSE(leader.finished.contains(1)) << "answered before it was applied";
  leader.apply_hangs = false;
  members.settle();
  ASSERT_TRUE(leader.finished.contains(1));
  ASSERT_EQ(code_of(leader, 1), Code::kOk);
  ASSERT_NE(leader.finished[1].members, nullptr);
  EXPECT_EQ(leader.finished[1].members->learners.at(0).peer_address, "127.0.0.1:7004");
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_NE(members.at(i).members.find(base::MemberId(4)), nullptr)
        << "the transport should know the new member";
  }
  // Repeats the change, as clients may do. Also asks for the list of members, and for a change that
  // is not possible.
  leader.replica().change_members(2, add);
  leader.replica().change_members(3, {});
  leader.replica().change_members(4, change(MemberChange::Kind::kPromote, "nobody"));
  EXPECT_EQ(code_of(leader, 2), Code::kOk);
  EXPECT_EQ(leader.finished[3].members->ids().size(), 4u);
  EXPECT_EQ(code_of(leader, 4), Code::kInvalidArgument);
  Member& follower = follower_of(members, leader);
  follower.replica().change_members(5, {});
  EXPECT_EQ(code_of(follower, 5), Code::kNotLeader);
}

TEST(Replica, ARemovalIsAnsweredOnceTheJointConfigurationIsLeft) {
  Members members(3);
  Member& leader = members.elect();
  members.tick();
  Member& gone = follower_of(members, leader);
  const std::string id =
      base::to_hex(gone.status()
                       .core.configuration.ids()
                       .at(&gone == &members.at(0) ? 0 : (&gone == &members.at(1) ? 1 : 2))
                       .value);
  leader.replica().change_members(1, change(MemberChange::Kind::kRemove, id));
  members.settle();
  leader.replica().advance(members.boot_ms += 10, members.wall_ms += 10);  // the change begins
  leader.replica().change_members(2, change(MemberChange::Kind::kRemove, "other"));
  members.settle();
  ASSERT_TRUE(leader.finished.contains(1));
  EXPECT_EQ(code_of(leader, 1), Code::kOk);
  EXPECT_FALSE(leader.finished[1].members->joint());
  EXPECT_EQ(leader.finished[1].members->voters.size(), 2u);
  EXPECT_EQ(code_of(leader, 2), Code::kUnavailable)
      << "a second change should be refused while one is under way";
}

TEST(Replica, MovingTheLeaderIsAnsweredByWhoLeadsThen) {
  Members members(3);
  Member& leader = members.elect();
  for (int i = 0; i < 10; ++i) members.tick();
  Member& heir = follower_of(members, leader);
  const auto ids = leader.status().core.configuration.ids();
  const std::string id =
      base::to_hex(ids.at(&heir == &members.at(0) ? 0 : (&heir == &members.at(1) ? 1 : 2)).value);
  leader.replica().move_leader(1, id);
  leader.replica().move_leader(2, "nobody");
  for (int i = 0; i < 20; ++i) members.tick();
  EXPECT_TRUE(heir.leads());
  ASSERT_TRUE(leader.finished.contains(1));
  EXPECT_EQ(code_of(leader, 1), Code::kOk);
  EXPECT_EQ(code_of(leader, 2), Code::kInvalidArgument);
  heir.replica().move_leader(3, id);
  EXPECT_EQ(code_of(heir, 3), Code::kOk) << "moving the leadership to the leader should succeed";
}

}  // namespace
}  // namespace server
