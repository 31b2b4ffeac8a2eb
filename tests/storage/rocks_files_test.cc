// RocksDB's MANIFEST must stay small, and its rollover must not cost the log.
#include "storage/rocks/rocks_files.h"

#include <gtest/gtest.h>
#include <rocksdb/version.h>

#include <set>

#include "storage/log/log_database.h"
#include "storage/log/log_rows.h"
#include "storage/state/rocks_engine.h"
#include "tests/storage/log_host.h"

namespace storage_test {
namespace {

fs::path newest_named(const fs::path& directory, std::string_view prefix) {
  fs::path newest;
  for (const auto& file : fs::recursive_directory_iterator(directory))
    if (file.path().filename().string().starts_with(prefix)) newest = std::max(newest, file.path());
  return newest;
}

TEST(RocksFiles, BothDatabasesBoundTheirManifest) {
  LogHost host;
  host.open();
  const conformance::ScratchDirectory state;
  ASSERT_TRUE(storage::RocksEngine::open(state.path() + "/state", {}).is_ok());
  for (const fs::path& directory : {host.log_directory(), fs::path(state.path())}) {
    const std::string options = read(newest_named(directory, "OPTIONS-"));
    EXPECT_NE(options.find("max_manifest_file_size=4194304\n"), std::string::npos) << directory;
    EXPECT_NE(options.find("format_version=5\n"), std::string::npos) << directory;
  }
}

/// The log's MANIFEST tracks its write-ahead files. One that is tracked wrongly after a rollover
/// would count as lost data.
TEST(RocksFiles, TheLogOpensWholeAfterRolloversOfItsManifest) {
  const conformance::ScratchDirectory scratch;
  // See docs/limits.md: "RocksDB before 7.10 can report a missing write-ahead file falsely". That
  // takes a write during a flush, so with those versions the test flushes between its writes.
  constexpr bool kMayOverlap = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 710;
  const storage::LogDatabase::Options small{
      .create = true, .memtable_bytes = kMayOverlap ? 64 << 10 : 1 << 20, .manifest_bytes = 1};
  const std::string value(20'000, 'v');
  std::uint64_t written = 0;
  for (int opening = 0; opening < 8; ++opening) {
    std::unique_ptr<storage::LogDatabase> log;
    const rocksdb::Status opened = storage::LogDatabase::open(scratch.path(), small, &log);
    ASSERT_TRUE(opened.ok()) << opened.ToString();
    std::uint64_t found = 0;
    const auto row = log->entries({});
    for (row->SeekToFirst(); row->Valid(); row->Next()) found += row->value() == value;
    ASSERT_EQ(found, written);
    std::set<std::string> manifests;
    while (manifests.size() < 4) {
      ASSERT_LT(written, 5000u) << "the MANIFEST does not roll over";
      storage::RowChange put;
      put.key = storage::entry_key(base::Index(++written));
      put.value = value;
      ASSERT_TRUE(log->write({put}, std::nullopt).ok());
      if (!kMayOverlap && written % 3 == 0) {
        ASSERT_TRUE(log->rotate_wal().ok());
      }
      manifests.insert(read(scratch.path() + "/CURRENT"));
    }
  }
}

}  // namespace
}  // namespace storage_test
