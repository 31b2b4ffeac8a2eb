// The zeros behind the end of a write-ahead file (storage/log/zeros_ahead.h): they spare syncs the
// work for a growing file, and a crash that leaves them behind is no loss.
#include "storage/log/zeros_ahead.h"

#include <gtest/gtest.h>

#include <set>

#include "tests/storage/log_host.h"

namespace storage_test {
namespace {

class ZerosAhead : public testing::Test {
 protected:
  ZerosAhead() : log_(host_.open()), writer_(*log_) {
    append(*log_, writer_.vote(base::Term(1), base::MemberId(1)));
  }
  void add(std::size_t bytes) { append(*log_, writer_.append({std::string(bytes, 'x')})); }
  fs::path file() const { return host_.newest_write_ahead_file(); }

  LogHost host_;
  std::unique_ptr<storage::RocksLog> log_;
  conformance::LogWriter writer_;
};

TEST_F(ZerosAhead, TheFileSeldomGrows) {
  std::set<std::uintmax_t> sizes;
  for (int i = 0; i < 300; ++i) {
    add(2000);
    sizes.insert(fs::file_size(file()));
  }
  EXPECT_EQ(sizes.size(), 1 + end_of_records(file()) / storage::kZerosAheadBytes);
}

TEST_F(ZerosAhead, ALargeWriteGetsNone) {
  add(2 * storage::kZerosAheadBytes);
  EXPECT_EQ(fs::file_size(file()), end_of_records(file()));
}

TEST_F(ZerosAhead, ASmallWriteAmongLargeOnesGetsNone) {
  for (int i = 0; i < 20; ++i) add(50'000);
  add(100);
  EXPECT_EQ(fs::file_size(file()), end_of_records(file()));
}

TEST_F(ZerosAhead, AClosedFileHasNone) {
  const std::size_t end = end_of_records(file());
  ASSERT_GT(fs::file_size(file()), end);
  log_.reset();
  EXPECT_EQ(fs::file_size(file()), end);
}

TEST_F(ZerosAhead, TheyReplaceNoRecordOfAnySize) {
  const std::size_t sizes[] = {10, 60'000, 300'000, 10, 70'000, 60'000, 1'500'000, 5000};
  for (int round = 0; round < 3; ++round)
    for (const std::size_t bytes : sizes) add(bytes);
  log_.reset();
  const auto log = host_.open();
  EXPECT_EQ(log->contents().quarantine, std::nullopt);
  EXPECT_EQ(log->contents().metas.size(), writer_.metas().size());
}

/// The size of the file does not change, so after a power cut any of the new blocks may be missing,
/// and later ones may be there.
TEST_F(ZerosAhead, AnyBlocksOfAnUnsyncedWriteMayBeMissing) {
  constexpr std::size_t kBlockBytes = 8192;
  add(20'000);
  const LogHost synced(host_);
  const std::string before = read(file());
  add(30'000);  // it crosses the end of one of RocksDB's blocks
  const std::string after = read(file());
  ASSERT_EQ(after.size(), before.size());
  const std::size_t first = end_of_records(synced.newest_write_ahead_file()) / kBlockBytes;
  const std::size_t blocks = end_of_records(file()) / kBlockBytes - first + 1;
  const unsigned all = (1u << blocks) - 1;
  for (unsigned arrived = 0; arrived <= all; ++arrived) {
    std::string bytes = before;
    for (std::size_t i = 0; i < blocks; ++i) {
      const std::size_t at = (first + i) * kBlockBytes;
      if (arrived >> i & 1) bytes.replace(at, kBlockBytes, after, at, kBlockBytes);
    }
    LogHost torn(synced);
    write(torn.newest_write_ahead_file(), bytes);
    const auto log = torn.open();
    EXPECT_EQ(log->contents().quarantine, std::nullopt) << arrived;
    EXPECT_EQ(log->contents().metas.size(), arrived == all ? 2u : 1u) << arrived;
  }
}

TEST_F(ZerosAhead, ASyncedRecordThatBecameZerosIsALoss) {
  add(100);
  const std::string before = read(file());
  add(100);
  ASSERT_EQ(fs::file_size(file()), before.size());
  LogHost damaged(host_);
  write(damaged.newest_write_ahead_file(), before);
  EXPECT_NE(damaged.open()->contents().quarantine, std::nullopt);
}

}  // namespace
}  // namespace storage_test
