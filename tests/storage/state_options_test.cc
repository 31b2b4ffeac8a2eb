// The memtables of the state follow the budget of memory and the free room.
#include "storage/state/state_options.h"

#include <gtest/gtest.h>

#include "storage/state/rocks_engine.h"
#include "tests/conformance/scratch.h"

namespace storage {
namespace {

constexpr std::uint64_t kMegabyte = 1 << 20, kGigabyte = 1 << 30;

TEST(Memtables, FollowTheBudgetWhereThereIsRoom) {
  const Volume empty{500 * kGigabyte, 400 * kGigabyte};
  EXPECT_EQ(memtable_bytes(empty, {}), 32 * kMegabyte);
  EXPECT_EQ(memtable_bytes(empty, {MemoryBudget::kLeastBytes}), 8 * kMegabyte);
  EXPECT_EQ(memtable_bytes(empty, {100 * kMegabyte}), 25 * kMegabyte);
  EXPECT_EQ(memtable_bytes(empty, {64 * kGigabyte}), 64 * kMegabyte);
  EXPECT_EQ(memtable_bytes(empty, {.quota_bytes = 16 * kMegabyte}), 8 * kMegabyte);
}

TEST(Memtables, AreThoseOfTheReserveLongBeforeItIsReached) {
  for (std::uint64_t total = 100 * kMegabyte; total < std::uint64_t{1} << 45; total += total / 10) {
    const Shares shares = shares_of(total);
    for (const std::uint64_t budget : {33 * kMegabyte, 128 * kMegabyte, 64 * kGigabyte}) {
      const Volume volume{total, std::min(total, 4 * shares.reserve_bytes)};
      EXPECT_EQ(memtable_bytes(volume, {budget}, 64 * kMegabyte), shares.memtable_bytes) << total;
    }
  }
}

TEST(Memtables, KeepTheirSizeWhileTheRoomHardlyChanges) {
  const auto size = [](std::uint64_t free_mib, std::uint64_t present_mib) {
    return memtable_bytes({500 * kGigabyte, free_mib * kMegabyte}, {}, present_mib * kMegabyte) /
           kMegabyte;
  };
  EXPECT_EQ(size(4100, 32), 32u);
  EXPECT_EQ(size(4090, 32), 16u);
  EXPECT_EQ(size(4500, 16), 16u);
  EXPECT_EQ(size(5200, 16), 32u);
}

TEST(Memtables, OfAnOpenDatabaseAreResized) {
  const conformance::ScratchDirectory scratch;
  const auto instance = RocksInstance::open(scratch.path() + "/state", nullptr, {}).value();
  rocksdb::DB& db = *instance->db;
  ASSERT_FALSE(resize_memtables(db, instance->families, {kGigabyte, 0}, {}, 2 * kMegabyte));
  EXPECT_EQ(db.GetDBOptions().write_buffer_manager->buffer_size(), 8 * kMegabyte);
  ASSERT_TRUE(resize_memtables(db, instance->families, {kGigabyte, kGigabyte}, {}, 3 * kMegabyte));
  EXPECT_EQ(db.GetDBOptions().write_buffer_manager->buffer_size(), 12 * kMegabyte);
  for (rocksdb::ColumnFamilyHandle* family : instance->families) {
    EXPECT_EQ(db.GetOptions(family).write_buffer_size, 3 * kMegabyte);
    EXPECT_EQ(db.GetOptions(family).max_bytes_for_level_base, 12 * kMegabyte);
  }
}

}  // namespace
}  // namespace storage
