// A leader sends a snapshot, and the transfer is given up. The bug: the chunks that had arrived
// stayed on the disk until another snapshot came or the process restarted. They may be as large as
// the whole state, and the disk may be full.
#include <gtest/gtest.h>

#include <filesystem>

#include "server/threads/snapshot_transfers.h"
#include "storage/state/rocks_engine.h"
#include "tests/conformance/scratch.h"
#include "tests/raft/cluster.h"

namespace {

/// `behind_` has received the first chunks of a snapshot.
class GivenUpSnapshot : public ::testing::Test {
 protected:
  void SetUp() override {
    leader_ = cluster_.elect();
    cluster_.run(10);
    behind_ = leader_ % 3 + 1;
    cluster_.isolate(behind_);
    for (int i = 0; i < 20; ++i) cluster_.propose(leader_, "value");
    cluster_.run(10);
    // The third member keeps its log. So the member needs no snapshot if that one leads.
    cluster_.cut_log(leader_, cluster_.status(leader_).commit.previous());
    cluster_.heal_and_tell(behind_);
    for (int i = 0; i < 2000 && stored() < 6; ++i) cluster_.creep(i);
    ASSERT_GE(stored(), 6u);
    ASSERT_FALSE(cluster_.node(behind_).install.has_value());
  }
  std::size_t stored() { return cluster_.node(behind_).incoming.size(); }

  raft::testing::Cluster cluster_{3};
  std::uint64_t leader_ = 0, behind_ = 0;
};

TEST_F(GivenUpSnapshot, IsDeletedWhenItsSenderIsSilentForLong) {
  cluster_.isolate(behind_);
  cluster_.run(25 * 30);
  EXPECT_EQ(stored(), 0u);
}

TEST_F(GivenUpSnapshot, IsDeletedWhenAnotherLeaderSendsEntries) {
  cluster_.crash(leader_);
  leader_ = cluster_.elect();
  cluster_.run(50);
  EXPECT_FALSE(cluster_.has_traced(behind_, raft::TraceKind::kSnapshotInstalled));
  EXPECT_EQ(cluster_.status(behind_).applied, cluster_.status(leader_).last);
  EXPECT_EQ(stored(), 0u);
}

TEST(GivenUpSnapshotFiles, AreDeleted) {
  conformance::ScratchDirectory scratch;
  const std::string path = scratch.path() + "/state";
  auto from = kv::StateMachine::open(std::move(storage::RocksEngine::open(path + "1").value()));
  auto to = storage::RocksEngine::open(path);
  ASSERT_TRUE(from.is_ok() && to.is_ok());
  server::SnapshotTransfers sender([] { return base::Status(base::Code::kInternal, "unused"); });
  const raft::SnapshotRead chunk = sender.open({base::MemberId(1), base::Index(), 0},
                                               std::move(from.value()->snapshot().value()));
  ASSERT_NE(chunk.data, nullptr) << sender.failure().to_string();
  server::SnapshotTransfers receiver([&] { return to.value()->begin_install(); });
  ASSERT_TRUE(receiver.store({1, chunk.snapshot, 0, chunk.data, false}));
  ASSERT_TRUE(std::filesystem::exists(path + ".incoming"));
  EXPECT_TRUE(receiver.store({2, chunk.snapshot, 0, nullptr, false}));
  EXPECT_FALSE(std::filesystem::exists(path + ".incoming"));
  EXPECT_FALSE(receiver.store({3, chunk.snapshot, 1, chunk.data, true}))
      << "after the deletion a transfer must begin with chunk 0";
}

}  // namespace
