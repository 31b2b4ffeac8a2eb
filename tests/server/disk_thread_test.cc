// A member's disk thread, with a scripted store behind it.
#include "server/threads/disk_thread.h"

#include <gtest/gtest.h>

#include <thread>

#include "tests/conformance/scratch.h"
#include "tests/server/thread_fixtures.h"

namespace server {
namespace {

using base::Code;
using base::Index;
using base::Status;

struct DiskFixture {
  ScriptedLog store;
  Posts posts;
  Activity activity;
  LogSink lines{{.node = "n1", .level = LogLevel::kError, .fd = -1}};
  ProcessFaults faults;
  conformance::ScratchDirectory scratch;
  SpaceProbe space{scratch.path(), faults};
  /// The state into which snapshots are installed.
  std::unique_ptr<kv::StateMachine> machine =
      kv::StateMachine::open(std::make_unique<storage::MemoryEngine>()).value();
  DiskThread disk{store,        [this] { return machine->begin_install(); },
                  posts.post(), posts.fatal(),
                  activity,     lines,
                  space};
  std::thread thread;

  void start() {
    thread = std::thread([this] { disk.run(); });
  }
  ~DiskFixture() {
    disk.stop();
    if (thread.joinable()) thread.join();
  }
};

/// A disk thread whose snapshots go into the state of an apply thread.
struct SnapshotReceiver {
  explicit SnapshotReceiver(ApplyFixture& into)
      : disk(
            store, [&into] { return into.apply.begin_install(); }, posts.post(), posts.fatal(),
            activity, lines, space) {}
  ScriptedLog store;
  Posts posts;
  Activity activity;
  LogSink lines{{.node = "n2", .level = LogLevel::kError, .fd = -1}};
  ProcessFaults faults;
  conformance::ScratchDirectory scratch;
  SpaceProbe space{scratch.path(), faults};
  DiskThread disk;
  std::thread thread;

  void start() {
    thread = std::thread([this] { disk.run(); });
  }
  ~SnapshotReceiver() {
    disk.stop();
    if (thread.joinable()) thread.join();
  }
};

TEST(DiskThread, SyncsTheWatermarkAgainAndAgainAndAtTheEnd) {
  DiskFixture fixture;
  fixture.start();
  EXPECT_TRUE(fixture.store.wait_for_watermarks(3));
  fixture.disk.stop();
  fixture.thread.join();
  EXPECT_TRUE(fixture.store.wait_for_watermarks(4));
}

TEST(DiskThread, LoadsAndCuts) {
  DiskFixture fixture;
  fixture.disk.load({base::MemberId(2), Index(5), Index(9), 1000});
  fixture.disk.cut({Index(4), base::Term(1), {}});
  fixture.start();
  ASSERT_TRUE(fixture.posts.wait_for(2));
  const auto& loaded = std::get<raft::Loaded>(fixture.posts.events()[0]);
  EXPECT_EQ(loaded.peer, base::MemberId(2));
  EXPECT_EQ(loaded.entries.at(0)->index, Index(5));
  EXPECT_EQ(std::get<raft::LogCut>(fixture.posts.events()[1]).through, Index(4));
  fixture.disk.stop();
  fixture.thread.join();
}

TEST(DiskThread, AFailedLoadIsAnEmptyOneUnlessTheLogIsCorrupt) {
  DiskFixture fixture;
  fixture.store.load_status = {Code::kInvalidArgument, "cut away"};
  fixture.disk.load({base::MemberId(2), Index(5), Index(9), 1000});
  fixture.start();
  ASSERT_TRUE(fixture.posts.wait_for(1));
  EXPECT_TRUE(std::get<raft::Loaded>(fixture.posts.events()[0]).entries.empty());
  EXPECT_TRUE(fixture.posts.fatal_status().is_ok());

  DiskFixture corrupt;
  corrupt.store.load_status = {Code::kCorrupt, "rotten"};
  corrupt.disk.load({base::MemberId(2), Index(5), Index(9), 1000});
  corrupt.start();
  ASSERT_TRUE(corrupt.posts.wait_for_fatal());
  corrupt.thread.join();
  EXPECT_TRUE(corrupt.posts.events().empty());
}

/// The only chunk of a snapshot in which get_k() finds "v". Empty if none was read.
raft::SnapshotRead read_small_snapshot() {
  ApplyFixture from;
  from.apply.apply({from.open_session(), from.put(1, "v")}, {1, 1});
  DiskFixture sender;
  from.apply.freeze([&](kv::StateSnapshot frozen) {
    sender.disk.send_snapshot({base::MemberId(2), Index(), 0, 9}, std::move(frozen));
  });
  from.start();
  sender.start();
  if (!sender.posts.wait_for(1)) return {};
  return std::get<raft::SnapshotRead>(sender.posts.events()[0]);
}

TEST(DiskThread, ASnapshotGoesFromOneStateToAnother) {
  const raft::SnapshotRead read = read_small_snapshot();
  ASSERT_NE(read.data, nullptr);
  EXPECT_EQ(read.peer, base::MemberId(2));
  EXPECT_EQ(read.transfer, 9u);
  EXPECT_EQ(read.snapshot.index, Index(2));
  EXPECT_TRUE(read.done);

  ApplyFixture to;
  SnapshotReceiver receiver(to);
  receiver.disk.store_snapshot({5, read.snapshot, 0, read.data, true});
  receiver.disk.take_snapshot([&](std::unique_ptr<kv::IncomingEngine> store) {
    to.apply.install(std::move(store), read.snapshot);
  });
  receiver.start();
  ASSERT_TRUE(receiver.posts.wait_for(1));
  EXPECT_EQ(std::get<raft::SnapshotStored>(receiver.posts.events()[0]).id, 5u);
  EXPECT_TRUE(std::get<raft::SnapshotStored>(receiver.posts.events()[0]).ok);
  to.start();
  ASSERT_TRUE(to.posts.wait_for(2));
  // The first event says that all earlier leases are gone.
  EXPECT_TRUE(std::holds_alternative<LeasesChanged>(to.posts.events()[0]));
  EXPECT_EQ(std::get<StateReplaced>(to.posts.events()[1]).position.applied, Index(2));
  to.apply.read(10, get_k());
  ASSERT_TRUE(to.posts.wait_for(3));
  EXPECT_EQ(value_of(to.posts.events().back()), "v");
  EXPECT_EQ(to.apply.durable_applied(), Index(2));
}

TEST(DiskThread, ADamagedChunkEndsTheTransferAndNotTheNode) {
  DiskFixture fixture;
  fixture.disk.store_snapshot({1, {}, 0, std::make_shared<const std::string>("damaged"), false});
  fixture.disk.store_snapshot({2, {}, 1, std::make_shared<const std::string>("late"), false});
  fixture.disk.read_snapshot({base::MemberId(3), Index(7), 0, 4});
  fixture.start();
  ASSERT_TRUE(fixture.posts.wait_for(3));
  EXPECT_FALSE(std::get<raft::SnapshotStored>(fixture.posts.events()[0]).ok);
  EXPECT_FALSE(std::get<raft::SnapshotStored>(fixture.posts.events()[1]).ok);
  EXPECT_EQ(std::get<raft::SnapshotRead>(fixture.posts.events()[2]).data, nullptr);
  EXPECT_EQ(std::get<raft::SnapshotRead>(fixture.posts.events()[2]).transfer, 4u);
  EXPECT_TRUE(fixture.posts.fatal_status().is_ok());
}

TEST(DiskThread, ASnapshotMayNotUseUpTheDisk) {
  const raft::SnapshotRead read = read_small_snapshot();
  ASSERT_NE(read.data, nullptr);
  DiskFixture receiver;
  receiver.space.measure();
  const std::uint64_t reserve = receiver.space.reserve_bytes();
  ASSERT_GT(reserve, 0u);
  const auto stores_with = [&](std::uint64_t free_bytes) {
    receiver.faults.fill_disk.set(free_bytes, base::FaultSwitch::kForever);
    receiver.space.measure();
    const std::size_t before = receiver.posts.events().size();
    receiver.disk.store_snapshot({5, read.snapshot, 0, read.data, true});
    EXPECT_TRUE(receiver.posts.wait_for(before + 1));
    return std::get<raft::SnapshotStored>(receiver.posts.events().back()).ok;
  };
  receiver.start();
  constexpr std::uint64_t kChunks = 4 * storage::kChunkBytes;
  ASSERT_GT(reserve / 2, kChunks);
  EXPECT_FALSE(stores_with(kChunks - 1));
  EXPECT_TRUE(stores_with(kChunks)) << "a small snapshot may be what frees the disk";
}

TEST(DiskThread, AFailedWriteIsFinal) {
  DiskFixture cut;
  cut.store.cut_status = {Code::kIo, "broken"};
  cut.disk.cut({Index(4), base::Term(1), {}});
  cut.start();
  ASSERT_TRUE(cut.posts.wait_for_fatal());
  EXPECT_TRUE(cut.posts.events().empty());

  DiskFixture watermark;
  watermark.store.watermark_status = {Code::kIo, "broken"};
  watermark.start();
  EXPECT_TRUE(watermark.posts.wait_for_fatal());
}

}  // namespace
}  // namespace server
