// Requests for chunks of a snapshot wait in a queue. When the transfer to a member had ended and
// another one had begun, an old request still came back: without data, since its snapshot was
// closed. The leader took that for an answer about the new transfer, and ended it. An old answer
// with data could even pass for the beginning of the new snapshot.
#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

class LateSnapshotRead : public ::testing::Test {
 protected:
  /// A member is back that needs a snapshot.
  void SetUp() override {
    leader_ = cluster_.elect();
    cluster_.run(10);
    behind_ = leader_ % 3 + 1;
    cluster_.isolate(behind_);
    for (int i = 0; i < 30; ++i) cluster_.propose(leader_, "value");
    cluster_.run(10);
    for (const std::uint64_t id : {leader_, behind_ % 3 + 1}) {
      cluster_.cut_log(id, cluster_.status(leader_).commit.previous());
    }
    cluster_.heal_and_tell(behind_);
  }
  /// Goes on until the leader asks to open a snapshot, or, without `opens`, to read another chunk.
  /// That request is returned, and stays without an answer.
  SnapshotReadRequest run_to_request(bool opens) {
    std::deque<SnapshotReadRequest>& reads = cluster_.node(leader_).snapshot_reads;
    for (int i = 0; i < 2000; ++i) {
      cluster_.deliver();
      if (!reads.empty() && (reads.front().index == Index()) == opens) {
        const SnapshotReadRequest request = reads.front();
        reads.pop_front();
        return request;
      }
      for (std::uint64_t id = 1; id <= 3; ++id) {
        if (i % 10 == 0) cluster_.tick(id);
        cluster_.persist(id);
        cluster_.apply(id);
        cluster_.serve_loads(id);
        cluster_.serve_snapshots(id);
      }
    }
    ADD_FAILURE() << "the leader does not ask for that";
    return SnapshotReadRequest();
  }
  /// The member restarts, so the transfer to it ends, and another one begins.
  SnapshotReadRequest begin_another() {
    cluster_.restart(behind_);
    return run_to_request(true);
  }
  void expect_caught_up() {
    cluster_.run(100);
    EXPECT_EQ(cluster_.status(behind_).applied, cluster_.status(leader_).last);
  }

  Cluster cluster_{3};
  std::uint64_t leader_ = 0, behind_ = 0;
};

TEST_F(LateSnapshotRead, WithoutDataDoesNotEndTheNextTransfer) {
  const SnapshotReadRequest late = run_to_request(false);
  const SnapshotReadRequest next = begin_another();
  EXPECT_NE(late.transfer, next.transfer);
  const Output output = cluster_.step(
      leader_, SnapshotRead{late.peer, SnapshotMeta(), late.chunk, nullptr, false, late.transfer});
  EXPECT_TRUE(output.trace.empty()) << to_string(output.trace.front());
  EXPECT_TRUE(output.snapshot_drops.empty());
  cluster_.node(leader_).snapshot_reads.push_back(next);
  expect_caught_up();
}

TEST_F(LateSnapshotRead, WithDataDoesNotBeginTheNextTransfer) {
  const SnapshotReadRequest late = run_to_request(false);
  const SnapshotReadRequest next = begin_another();
  SnapshotRead read{late.peer, SnapshotMeta(), 0, std::make_shared<const std::string>("old"),
                    false,     late.transfer};
  read.snapshot.index = late.index;
  const Output output = cluster_.step(leader_, read);
  EXPECT_TRUE(output.send.empty());
  cluster_.node(leader_).snapshot_reads.push_back(next);
  expect_caught_up();
}

/// Otherwise the state would stay frozen, and nothing of it could be removed from the disk.
TEST_F(LateSnapshotRead, OfASnapshotThatWasOpenedTooLateClosesIt) {
  const SnapshotReadRequest late = run_to_request(true);
  cluster_.step(leader_, SelfAssessment{false, "sick"});
  ASSERT_NE(cluster_.status(leader_).role, Role::kLeader);
  SnapshotRead read{late.peer, SnapshotMeta(), 0, std::make_shared<const std::string>("first"),
                    false,     late.transfer};
  read.snapshot.index = cluster_.status(leader_).applied;
  EXPECT_EQ(cluster_.step(leader_, read).snapshot_drops, std::vector<MemberId>{late.peer});
}

}  // namespace
}  // namespace raft::testing
