// RocksDB's calls and the member's own pass one gate, which holds and times them.
#include "storage/volume/volume_gate.h"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <functional>
#include <future>
#include <set>

#include "kv/state_machine.h"
#include "storage/log/zeros_ahead.h"
#include "storage/state/rocks_engine.h"
#include "storage/volume/pinned_directory.h"
#include "storage/volume/volume.h"
#include "tests/conformance/scratch.h"

namespace storage {
namespace {

class GatedVolume : public ::testing::Test {
 protected:
  /// The state gets one row, which is in no cache.
  GatedVolume() {
    kv::EngineBatch batch;
    batch.changes.push_back({kv::Space::kLatest, "k", "v"});
    EXPECT_TRUE(RocksEngine::open(path_ + "/state").value()->commit(batch).is_ok());
    engine_ = RocksEngine::open(path_ + "/state").value();
  }
  /// The kind of call at which `work` stops while the volume hangs; nullopt: it ends.
  std::optional<Io> held_at(const std::function<void()>& work) {
    faults_.hang_volume.set(0, base::FaultSwitch::kForever);
    auto done = std::async(std::launch::async, [&] {
      VolumeGate::enter_foreground();
      work();
    });
    std::optional<Io> held;
    while (!held && done.wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) {
      const base::DiskCalls calls = gate_->calls();
      for (const base::DiskCall& each : calls.pending)
        if (each.is_foreground) held = each.kind;
    }
    faults_.hang_volume.clear();
    return held;
  }
  void get() { EXPECT_EQ(engine_->get(kv::Space::kLatest, "k").value(), "v"); }

  const conformance::ScratchDirectory scratch_;
  const std::unique_ptr<PinnedDirectory> pinned_ = PinnedDirectory::open(scratch_.path()).value();
  const std::string path_ = pinned_->path();
  StorageFaults faults_;
  const std::shared_ptr<VolumeGate> gate_ = VolumeGate::open(scratch_.path() + "/", faults_);
  std::unique_ptr<RocksEngine> engine_;
};

TEST_F(GatedVolume, HoldsReadsAndMetadataOfItsDirectoryOnly) {
  EXPECT_EQ(held_at([&] { get(); }), Io::kRead);
  EXPECT_EQ(held_at([&] { measure_volume(path_); }), Io::kMetadata);
  EXPECT_EQ(held_at([&] { EXPECT_EQ(read_file(path_ + "/missing").value(), std::nullopt); }),
            Io::kMetadata);
  EXPECT_EQ(held_at([&] { measure_volume(path_ + "2"); }), std::nullopt);
  EXPECT_EQ(held_at([&] { measure_volume(scratch_.path() + "2"); }), std::nullopt);
}

TEST_F(GatedVolume, HoldsNothingThatTheApplyThreadDoesEachSecond) {
  EXPECT_EQ(held_at([&] { engine_->reclaim(false); }), std::nullopt);
}

TEST_F(GatedVolume, DelaysTheZerosOfTheLogOnceAndNotForEachPage) {
  constexpr std::uint64_t kDelayMs = 100;
  std::unique_ptr<rocksdb::FSWritableFile> file;
  ASSERT_TRUE(make_zeros_ahead_file_system(rocksdb::FileSystem::Default())
                  ->NewWritableFile(path_ + "/1.log", {}, &file, nullptr)
                  .ok());
  faults_.slow_volume.set(kDelayMs, base::FaultSwitch::kForever);
  auto done = std::async(std::launch::async, [&] { return file->Append("x", {}, nullptr).ok(); });
  std::set<std::uint64_t> calls;
  while (done.wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) {
    for (const base::DiskCall& each : gate_->calls().pending) calls.insert(each.began_us);
  }
  faults_.slow_volume.clear();
  EXPECT_TRUE(done.get());
  EXPECT_GT(std::filesystem::file_size(path_ + "/1.log"), kZerosAheadBytes);
  EXPECT_LE(calls.size(), 1u);
}

TEST_F(GatedVolume, CountsOnlyTheSlowReadsThatClientsWaitFor) {
  faults_.slow_volume.set(25, base::FaultSwitch::kForever);
  std::async(std::launch::async, [&] { EXPECT_TRUE(engine_->read_all_blocks().is_ok()); }).get();
  EXPECT_EQ(gate_->calls().reads.slow, 0u);
  held_at([&] { get(); });
  EXPECT_EQ(gate_->calls().reads.slow, 1u);
}

TEST_F(GatedVolume, ASlowReadEndsItsSliceAndACachedOneDoesNot) {
  const auto open = [&] {
    return kv::StateMachine::open(RocksEngine::open(path_ + "/cold").value()).value();
  };
  kv::Write write{.session = base::SessionId(1), .sequence = 1};
  for (const char* key : {"a", "b", "c", "d"})
    write.transaction.then.emplace_back(kv::PutOperation{key, std::string(8192, 'v')});
  std::vector<kv::AppliedEntry> entries(2);
  entries[0].command = kv::OpenSession{};
  entries[1].command = write;
  for (const std::uint64_t i : {1, 2}) {
    entries[i - 1].index = base::Index(i);
    entries[i - 1].time = base::HybridTime(i, 0);
  }
  auto machine = open();
  ASSERT_TRUE(machine->apply(entries, {1, 1}).is_ok() && machine->flush().is_ok());
  machine = nullptr;
  machine = open();
  faults_.slow_volume.set(25, base::FaultSwitch::kForever);
  std::async(std::launch::async, [&] {
    VolumeGate::enter_foreground();
    const kv::Transaction list{.then = {kv::RangeOperation{{"a", "z"}}}};
    const auto cold = machine->begin_read(list, SIZE_MAX, base::ReadPatience()).value();
    int slices = 1;
    for (; !cold->done(); ++slices)
      ASSERT_TRUE(cold->advance(SIZE_MAX, base::ReadPatience()).is_ok());
    EXPECT_GT(slices, 2);
    EXPECT_EQ(cold->take(), machine->read(list).value());
    const kv::Transaction gets{
        .then = {kv::RangeOperation{{"a", ""}}, kv::RangeOperation{{"d", ""}}}};
    EXPECT_TRUE(machine->begin_read(gets, SIZE_MAX, base::ReadPatience()).value()->done());
  }).get();
  faults_.slow_volume.clear();
}

}  // namespace
}  // namespace storage
