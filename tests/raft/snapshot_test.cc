// Snapshots (section 7 of the Raft paper): a follower needs entries that were cut off the log, so
// the leader sends its state in chunks. Chunks may be lost, repeated and reordered, and either side
// may restart.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

class Snapshot : public ::testing::Test {
 protected:
  /// Of three members, `behind_` lacks entries that the others have cut off their logs. Its links
  /// are still down.
  void SetUp() override {
    leader_ = cluster_.elect();
    cluster_.run(10);
    behind_ = leader_ % 3 + 1;
    other_ = behind_ % 3 + 1;
    cluster_.isolate(behind_);
    for (int i = 0; i < 10; ++i) cluster_.propose(leader_, "value");
    cluster_.run(10);
    const Index all = cluster_.status(leader_).commit;
    cluster_.cut_log(leader_, all.previous());
    cluster_.cut_log(other_, all.previous());
    installed_ = all;
  }
  void heal() { cluster_.heal_and_tell(behind_); }
  bool caught_up() { return cluster_.status(behind_).applied == cluster_.status(leader_).last; }
  /// The chunks that are in the network, oldest first.
  std::vector<Message> chunks() {
    std::vector<Message> found;
    for (const Message& message : cluster_.network()) {
      if (std::holds_alternative<InstallSnapshot>(message.body)) found.push_back(message);
    }
    return found;
  }
  /// Runs until the given chunk is in the network, and returns it.
  Message run_to_chunk(std::uint64_t chunk) {
    for (int i = 0; i < 2000; ++i) {
      for (const Message& message : chunks()) {
        if (std::get<InstallSnapshot>(message.body).chunk == chunk) return message;
      }
      cluster_.creep(i);
    }
    ADD_FAILURE() << "chunk " << chunk << " is never sent";
    return Message();
  }
  void expect_same_state() {
    const auto& want = cluster_.node(leader_).applied_entries;
    const auto& got = cluster_.node(behind_).applied_entries;
    ASSERT_EQ(got.size(), want.size());
    for (std::size_t i = 0; i < got.size(); ++i) EXPECT_EQ(got[i]->hash, want[i]->hash);
  }

  Cluster cluster_{3};
  std::uint64_t leader_ = 0, behind_ = 0, other_ = 0;
  Index installed_;
};

TEST_F(Snapshot, IsSentToAMemberThatNeedsCutEntries) {
  heal();
  cluster_.run(60);
  EXPECT_TRUE(caught_up());
  EXPECT_TRUE(cluster_.has_traced(behind_, TraceKind::kSnapshotInstalled));
  EXPECT_TRUE(cluster_.has_traced(leader_, TraceKind::kSnapshotSent));
  EXPECT_EQ(cluster_.status(behind_).first, installed_.next())
      << "the log must begin right after the snapshot";
  expect_same_state();
  // Now it counts like any member: with the third one down, its acknowledgement commits.
  cluster_.crash(other_);
  cluster_.propose(leader_, "with its help");
  cluster_.run(20);
  EXPECT_EQ(cluster_.status(leader_).commit, cluster_.status(leader_).last);
}

/// While a member installs its snapshot, the others may write more than fits into memory.
TEST_F(Snapshot, WhatIsWrittenMeanwhileWaitsOnTheDiskOfTheLeader) {
  constexpr std::size_t kValueBytes = 1 << 20;
  cluster_.node(behind_).hang_install = true;
  heal();
  cluster_.run(60);
  for (std::size_t bytes = 0; bytes <= Options().cache_bytes + 4 * kValueBytes;
       bytes += kValueBytes) {
    cluster_.propose(leader_, std::string(kValueBytes, 'x'));
    cluster_.settle();
  }
  ASSERT_FALSE(caught_up());
  cluster_.node(behind_).hang_install = false;
  cluster_.run(200);
  EXPECT_TRUE(caught_up());
  EXPECT_GT(cluster_.node(leader_).loads_asked, 0u) << "the leader kept the entries in memory";
}

TEST_F(Snapshot, SurvivesARestartOfTheReceiver) {
  heal();
  cluster_.run(60);
  cluster_.restart(behind_);
  EXPECT_GE(cluster_.status(behind_).applied, installed_);
  EXPECT_EQ(cluster_.status(behind_).configuration, cluster_.status(leader_).configuration);
  cluster_.run(30);
  EXPECT_TRUE(caught_up());
}

TEST_F(Snapshot, AnyChunkMayBeLostAndIsSentAgain) {
  heal();
  for (std::uint64_t chunk = 0; chunk < 4; ++chunk) {
    run_to_chunk(chunk);
    std::erase_if(cluster_.network(), [](const Message& message) {
      return std::holds_alternative<InstallSnapshot>(message.body);
    });
  }
  cluster_.run(150);
  EXPECT_TRUE(caught_up());
  expect_same_state();
  std::size_t begun = 0;
  for (const TraceEvent& event : cluster_.node(behind_).trace) {
    begun += event.kind == TraceKind::kSnapshotReceiving ? 1 : 0;
  }
  EXPECT_EQ(begun, 1u) << "the transfer must go on, and not begin again";
}

TEST_F(Snapshot, ResumesAfterTheLinkWasAway) {
  heal();
  const Message chunk = run_to_chunk(2);
  cluster_.network().clear();
  cluster_.isolate(behind_);
  cluster_.step(leader_, LinkDown{MemberId(behind_)});
  cluster_.step(behind_, LinkDown{MemberId(leader_)});
  cluster_.run(100);
  heal();
  cluster_.run(100);
  EXPECT_TRUE(caught_up());
  std::size_t stored = 0;
  for (const TraceEvent& event : cluster_.node(leader_).trace) {
    stored += event.kind == TraceKind::kSnapshotSending ? 1 : 0;
  }
  EXPECT_EQ(stored, 1u) << "the leader must go on with the same snapshot";
}

TEST_F(Snapshot, AFollowerThatRestartsInBetweenGetsANewOne) {
  heal();
  run_to_chunk(2);
  cluster_.restart(behind_);
  cluster_.run(100);
  EXPECT_TRUE(caught_up());
  expect_same_state();
}

TEST_F(Snapshot, ANewLeaderBeginsItsOwn) {
  heal();
  run_to_chunk(1);
  cluster_.crash(leader_);
  const std::uint64_t next = cluster_.elect();
  ASSERT_EQ(next, other_);
  cluster_.run(100);
  leader_ = next;
  EXPECT_TRUE(caught_up());
  expect_same_state();
}

TEST_F(Snapshot, RepeatedAndReorderedChunksChangeNothing) {
  heal();
  const Message first = run_to_chunk(0);
  const Message second = run_to_chunk(1);
  for (int i = 0; i < 3; ++i) {
    cluster_.inject(first);
    cluster_.inject(second);
    cluster_.inject(first);
    cluster_.serve_snapshots(behind_);
  }
  cluster_.run(60);
  EXPECT_TRUE(caught_up());
  expect_same_state();
  cluster_.inject(first);
  cluster_.inject(second);
  cluster_.run(5);
  expect_same_state();
}

/// Nothing is applied in a term that is not durable. That includes the installation of a snapshot.
TEST_F(Snapshot, IsNotInstalledInATermThatIsNotDurable) {
  heal();
  Message last;
  for (int i = 0; i < 100 && !std::get<InstallSnapshot>(last.body = run_to_chunk(i).body).done;
       ++i) {
  }
  last = chunks().back();
  ASSERT_TRUE(std::get<InstallSnapshot>(last.body).done);
  const Output before = cluster_.step(behind_, Receive{last});
  EXPECT_EQ(before.snapshot_stores.size(), 1u);
  cluster_.node(behind_).hang_log = true;
  Message vote;
  vote.from = MemberId(other_);
  vote.to = MemberId(behind_);
  vote.incarnation = last.incarnation.value ? Incarnation(100 + other_) : Incarnation();
  vote.opening = cluster_.node(other_).options.opening;
  vote.term = last.term.next();
  vote.body = Heartbeat{};
  cluster_.step(behind_, Receive{vote});
  cluster_.serve_snapshots(behind_);
  EXPECT_FALSE(cluster_.node(behind_).install.has_value());
  cluster_.persist(behind_);
  EXPECT_TRUE(cluster_.node(behind_).install.has_value());
}

/// While a snapshot is being sent, the entries after it stay in the log. The follower needs them
/// next.
TEST_F(Snapshot, TheLogIsNotCutAboveASnapshotThatIsOnItsWay) {
  heal();
  run_to_chunk(1);
  for (int i = 0; i < 5; ++i) cluster_.propose(leader_, "more");
  for (const std::uint64_t id : {leader_, other_}) {
    cluster_.persist(id);
    cluster_.apply(id);
  }
  EXPECT_LE(cluster_.status(leader_).cut_limit, installed_);
}

/// A disk may be so slow that a single chunk takes longer than the leader waits for an answer.
TEST_F(Snapshot, AChunkMayTakeLongToBeStored) {
  heal();
  run_to_chunk(1);
  cluster_.node(behind_).hang_snapshots = true;
  cluster_.run(60 * 30);
  cluster_.node(behind_).hang_snapshots = false;
  cluster_.run(100);
  EXPECT_TRUE(caught_up());
  const auto& trace = cluster_.node(behind_).trace;
  EXPECT_EQ(std::count_if(
                trace.begin(), trace.end(),
                [](const TraceEvent& each) { return each.kind == TraceKind::kSnapshotReceiving; }),
            1)
      << "it began again and again";
}

TEST_F(Snapshot, AChunkMayTakeLongToBeReadButNotForEver) {
  heal();
  run_to_chunk(1);
  cluster_.node(leader_).hang_snapshots = true;
  cluster_.run(60 * 30);
  EXPECT_FALSE(cluster_.has_traced(leader_, TraceKind::kSnapshotDropped));
  EXPECT_FALSE(cluster_.has_traced(behind_, TraceKind::kSnapshotDropped));
  cluster_.run(170 * 30);
  EXPECT_TRUE(cluster_.has_traced(leader_, TraceKind::kSnapshotDropped));
  cluster_.node(leader_).hang_snapshots = false;
  cluster_.run(200);
  EXPECT_TRUE(caught_up());
}

TEST_F(Snapshot, ATransferThatIsNotAnsweredIsGivenUp) {
  heal();
  run_to_chunk(1);
  cluster_.network().clear();
  cluster_.crash(behind_);
  EXPECT_EQ(cluster_.node(leader_).snapshots.size(), 1u);
  cluster_.run(21 * 30);
  EXPECT_TRUE(cluster_.node(leader_).snapshots.empty())
      << "an open snapshot would keep old data on the disk for ever";
  EXPECT_EQ(cluster_.status(leader_).cut_limit, cluster_.status(leader_).commit);
  cluster_.restart(behind_);
  cluster_.run(100);
  EXPECT_TRUE(caught_up());
}

/// The follower answers all the time. So the transfer of one old snapshot once began again for
/// ever, and the leader could cut nothing that came after it.
TEST_F(Snapshot, AFollowerWithoutRoomDoesNotKeepTheLeadersLog) {
  cluster_.node(behind_).chunks_with_room = 2;
  heal();
  for (int timeouts = 0; timeouts < 60; ++timeouts) {
    cluster_.propose(leader_, "more");
    cluster_.run(Options().election_ticks);
  }
  EXPECT_FALSE(caught_up());
  EXPECT_GT(cluster_.status(leader_).cut_limit, installed_ + 30);
  cluster_.node(behind_).chunks_with_room = UINT64_MAX;
  cluster_.run(20 * Options().election_ticks);
  EXPECT_TRUE(caught_up()) << "it has room again";
  expect_same_state();
}

TEST_F(Snapshot, ALeaderThatStepsDownClosesItsSnapshots) {
  heal();
  run_to_chunk(1);
  cluster_.step(leader_, SelfAssessment{false, "sick"});
  EXPECT_NE(cluster_.status(leader_).role, Role::kLeader);
  EXPECT_TRUE(cluster_.node(leader_).snapshots.empty());
}

TEST_F(Snapshot, ImpossibleSnapshotsAreRefused) {
  heal();
  const Message chunk = run_to_chunk(0);
  const auto expect_refused = [&](const SnapshotMeta& meta) {
    Message bad = chunk;
    auto body = std::get<InstallSnapshot>(chunk.body);
    body.snapshot = meta;
    bad.body = body;
    const Output output = cluster_.step(behind_, Receive{bad});
    EXPECT_TRUE(output.snapshot_stores.empty());
  };
  const SnapshotMeta good = std::get<InstallSnapshot>(chunk.body).snapshot;
  SnapshotMeta bad = good;
  bad.configuration = "no configuration";
  expect_refused(bad);
  bad = good;
  bad.term = chunk.term.next();
  expect_refused(bad);
  bad = good;
  bad.index = Index();
  expect_refused(bad);
  bad = good;
  bad.index = Index(1);
  bad.hash = ChainHash{12345};
  expect_refused(bad);
  cluster_.run(60);
  EXPECT_TRUE(caught_up());
}

TEST_F(Snapshot, AnAnswerForAnotherIndexIsNotBelieved) {
  heal();
  const Message chunk = run_to_chunk(1);
  Message answer = chunk;
  answer.from = MemberId(behind_);
  answer.to = MemberId(leader_);
  answer.incarnation = Incarnation(100 + behind_);
  answer.opening = cluster_.node(behind_).options.opening;
  answer.to_opening = cluster_.node(leader_).options.opening;
  answer.body = InstallSnapshotReply{std::get<InstallSnapshot>(chunk.body).transfer,
                                     installed_ + 1000, 0, true, ProgressReport()};
  cluster_.inject(answer);
  for (const PeerStatus& peer : cluster_.status(leader_).peers) {
    EXPECT_LE(peer.match, cluster_.status(leader_).last);
  }
  cluster_.run(60);
  EXPECT_TRUE(caught_up());
}

}  // namespace
}  // namespace raft::testing
