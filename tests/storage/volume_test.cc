// How a member divides its volume, and how it gives room back: by its reserve, and by removing what
// nobody can read any more.
#include "storage/volume/volume.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstring>
#include <filesystem>
#include <memory>
#include <set>
#include <thread>
#include <vector>

#include "base/random.h"
#include "kv/row.h"
#include "kv/state_machine.h"
#include "storage/state/rocks_engine.h"
#include "storage/state/state_options.h"
#include "tests/conformance/scratch.h"

namespace storage {
namespace {

constexpr std::uint64_t kMiB = 1 << 20;

TEST(Shares, TheReserveHoldsAFlushAndACompactionOnEachVolume) {
  for (std::uint64_t total = 100 * kMiB; total < std::uint64_t{1} << 45; total += total / 10) {
    const Shares shares = shares_of(total);
    const std::uint64_t flush = 5 * shares.memtable_bytes, compaction = 24 * shares.memtable_bytes;
    EXPECT_GE(shares.reserve_bytes, flush + compaction) << total;
    EXPECT_LE(shares.reserve_bytes, total / 3) << total;
    EXPECT_LE(shares.reserve_bytes, 256 * kMiB) << total;
  }
}

TEST(Reserve, TakesRoomAndGivesItBack) {
  const conformance::ScratchDirectory scratch;
  const std::string path = scratch.path() + "/" + Reserve::kFileName;
  {
    Reserve reserve(scratch.path());
    reserve.take(3 * kMiB);
    ASSERT_EQ(reserve.held_bytes(), 3 * kMiB);
    EXPECT_EQ(std::filesystem::file_size(path), 3 * kMiB);
    EXPECT_TRUE(reserve.shrink_to(kMiB));
    EXPECT_FALSE(reserve.shrink_to(2 * kMiB));
    EXPECT_EQ(std::filesystem::file_size(path), kMiB);
    reserve.take(2 * kMiB);
    EXPECT_EQ(std::filesystem::file_size(path), 2 * kMiB);
    reserve.give_back();
    EXPECT_EQ(reserve.held_bytes(), 0u);
    EXPECT_FALSE(std::filesystem::exists(path));
    reserve.take(kMiB);
  }
  EXPECT_FALSE(std::filesystem::exists(path)) << "a member that has ended needs no reserve";
}

TEST(Reserve, IsNothingWhereThereIsNoPlaceForIt) {
  Reserve reserve("/no/such/place");
  reserve.take(kMiB);
  EXPECT_EQ(reserve.held_bytes(), 0u);
}

/// A state with values that cannot be compressed.
class Reclaim : public testing::Test {
 protected:
  static std::string key(int i) { return "key/" + std::to_string(1'000'000 + i); }
  void put_in_memory(int count, kv::Space space, std::size_t bytes = 16 << 10) {
    for (int i = 0; i < count; ++i) {
      std::string value(bytes, '\0');
      for (std::size_t at = 0; at < value.size(); at += 8) {
        const std::uint64_t word = random_.next();
        std::memcpy(value.data() + at, &word, 8);
      }
      kv::EngineBatch batch;
      batch.put(space, key(i), std::move(value));
      ASSERT_TRUE(engine_->commit(batch).is_ok());
    }
  }
  void put(int count, kv::Space space = kv::Space::kLatest) {
    put_in_memory(count, space);
    ASSERT_TRUE(engine_->flush().is_ok());
  }
  void remove(int count) {
    for (int i = 0; i < count; ++i) {
      kv::EngineBatch batch;
      batch.remove(kv::Space::kLatest, key(i));
      ASSERT_TRUE(engine_->commit(batch).is_ok());
    }
  }
  /// Asks as the apply thread does, but more often.
  bool falls_below(std::uint64_t bytes, bool urgent) {
    for (int i = 0; i < 600; ++i) {
      if (engine_->reclaim(urgent) < bytes) return true;
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    return false;
  }

  std::set<std::string> tables() const {
    std::set<std::string> names;
    for (const auto& each : std::filesystem::directory_iterator(scratch_.path() + "/state")) {
      if (each.path().extension() == ".sst") names.insert(each.path().filename());
    }
    return names;
  }

  const conformance::ScratchDirectory scratch_;
  std::unique_ptr<RocksEngine> engine_ = RocksEngine::open(scratch_.path() + "/state").value();
  base::Random random_{1};
};

TEST_F(Reclaim, FreesTheRoomOfRemovedRowsWithoutFurtherWrites) {
  put(2000);
  ASSERT_GT(engine_->reclaim(false), 30 * kMiB);
  remove(2000);
  EXPECT_TRUE(falls_below(kMiB, false)) << engine_->reclaim(false);
}

TEST_F(Reclaim, FreesEvenFewRowsIfItIsUrgent) {
  put(2000);
  const std::uint64_t full = engine_->reclaim(false);
  remove(200);
  EXPECT_TRUE(falls_below(full - 2 * kMiB, true)) << engine_->reclaim(true) << " of " << full;
}

TEST_F(Reclaim, FreesWhatASnapshotHeldAndRewritesNoOtherTable) {
  put(8, kv::Space::kHistory);
  const std::set<std::string> history = tables();
  put_in_memory(1, kv::Space::kLatest);
  (void)engine_->snapshot();  // RocksDB would compact the history now
  put_in_memory(256, kv::Space::kLatest);
  auto snapshot = engine_->snapshot().value();
  remove(256);
  ASSERT_TRUE(engine_->flush().is_ok());
  for (int i = 0; i < 30; ++i) ASSERT_GT(engine_->reclaim(false), 4 * kMiB);
  EXPECT_TRUE(snapshot->get(kv::Space::kLatest, key(0)).value());
  snapshot.reset();
  EXPECT_TRUE(falls_below(kMiB, false)) << engine_->reclaim(false);
  EXPECT_FALSE(engine_->get(kv::Space::kLatest, key(0)).value());
  engine_.reset();
  EXPECT_EQ(tables(), history);
}

TEST_F(Reclaim, FreesWhatASnapshotHeldBeforeARestart) {
  // These tables do not overlap, so RocksDB moves them down as they are.
  std::vector<std::unique_ptr<kv::EngineSnapshot>> snapshots;
  for (int i = 0; i < 100; ++i) {
    kv::EngineBatch puts, removals;
    puts.put(kv::Space::kLatest, key(i), "value");
    removals.remove(kv::Space::kLatest, key(i));
    ASSERT_TRUE(engine_->commit(puts).is_ok());
    snapshots.push_back(engine_->snapshot().value());
    ASSERT_TRUE(engine_->commit(removals).is_ok());
    ASSERT_TRUE(engine_->flush().is_ok());
  }
  snapshots.clear();
  engine_.reset();
  ASSERT_GT(tables().size(), 60u);
  engine_ = RocksEngine::open(scratch_.path() + "/state").value();
  EXPECT_TRUE(falls_below(1, false)) << engine_->reclaim(false);
}

TEST_F(Reclaim, FreesWhatASnapshotHeldDuringACompaction) {
  put(2000);
  auto snapshot = engine_->snapshot().value();
  const std::string oldest = *tables().begin();
  remove(2000);
  for (int i = 0; i < 600 && tables().contains(oldest); ++i) {
    ASSERT_GT(engine_->reclaim(false), 30 * kMiB);
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  ASSERT_FALSE(tables().contains(oldest));
  snapshot.reset();
  EXPECT_TRUE(falls_below(kMiB, false)) << engine_->reclaim(false);
}

/// Each question holds the tables of its moment. Here one is nearly always under way.
TEST_F(Reclaim, DeletesTablesThatWereHeldWhenTheirCompactionEnded) {
  for (int round = 0; round < 500; ++round) {
    put(4);
    const auto snapshot = engine_->snapshot().value();  // so no further compaction follows
    const std::string newest = *tables().rbegin();
    remove(4);
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (tables().contains(newest)) {
      for (int i = 0; i < 50; ++i) engine_->reclaim(true);
      ASSERT_LT(std::chrono::steady_clock::now(), deadline) << "round " << round;
    }
  }
}

TEST_F(Reclaim, StallsNoWriteWhileAFlushHangs) {
  VolumeFaults faults;
  engine_.reset();
  engine_ = RocksEngine::open(scratch_.path() + "/state", &faults).value();
  faults.hang_sync.set(0, base::FaultSwitch::kForever);
  for (int i = 0; i < 10; ++i) {
    remove(1);
    engine_->reclaim(true);
  }
  EXPECT_EQ(engine_->begin_flush().code(), base::Code::kOverloaded);
  faults.hang_sync.clear();
  EXPECT_TRUE(engine_->flush().is_ok());
  engine_.reset();
}

/// Before 9.10, a compaction drops all ingested rows while a snapshot has the sequence number 0.
TEST(IngestedState, HasASequenceNumberAboveZeroOnceItIsAdopted) {
  for (const bool adopts : {false, true}) {
    const conformance::ScratchDirectory scratch;
    const std::string path = scratch.path() + "/state";
    auto engine = RocksEngine::open(path).value();
    auto incoming = engine->begin_install().value();
    const kv::EngineRow position{kv::Space::kMeta, std::string(kv::kPositionKey),
                                 kv::encode_position({})};
    ASSERT_TRUE(incoming->add({{kv::Space::kLatest, "key", "row"}, position}).is_ok());
    ASSERT_TRUE(!adopts || kv::adopt_rows(*incoming).is_ok());
    ASSERT_TRUE(incoming->finish().is_ok() && engine->install(std::move(incoming)).is_ok());
    engine.reset();
    EXPECT_EQ(RocksInstance::open(path, nullptr, {}).value()->db->GetLatestSequenceNumber() > 0,
              adopts);
  }
}

/// RocksDB 7 cuts a table between a tombstone and its row. The last table may have only that row.
TEST_F(Reclaim, FreesWhatASnapshotHeldWhereverATableEnds) {
  const auto options = state_options(volume_at(scratch_.path()), {});
  const std::size_t row_bytes = options.families.front().options.target_file_size_base / 4;
  for (const int rows : {4, 5, 6, 9}) {
    put_in_memory(rows, kv::Space::kLatest, row_bytes);
    ASSERT_TRUE(engine_->flush().is_ok());
    auto snapshot = engine_->snapshot().value();
    const std::string newest = *tables().rbegin();
    remove(rows);
    for (int i = 0; i < 6000 && tables().contains(newest); ++i) {
      engine_->reclaim(true);
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    ASSERT_FALSE(tables().contains(newest));
    snapshot.reset();
    ASSERT_TRUE(falls_below(1, true)) << rows << " rows";
  }
}

}  // namespace
}  // namespace storage
