#include "storage/rocks/unlocked_syncs.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <filesystem>
#include <future>

#include "tests/conformance/scratch.h"

namespace storage {
namespace {

/// Calls `on_sync` in place of each sync of a directory.
struct HookedSystem final : rocksdb::FileSystemWrapper {
  struct Directory final : rocksdb::FSDirectory {
    explicit Directory(HookedSystem& of) : system(of) {}
    rocksdb::IOStatus Fsync(const rocksdb::IOOptions& /*options*/,
                            rocksdb::IODebugContext* /*debug*/) override {
      return system.on_sync();
    }
    HookedSystem& system;
  };
  HookedSystem() : FileSystemWrapper(Default()) {}
  const char* Name() const override { return "hooked"; }
  rocksdb::IOStatus NewDirectory(const std::string& /*path*/, const rocksdb::IOOptions& /*options*/,
                                 std::unique_ptr<rocksdb::FSDirectory>* made,
                                 rocksdb::IODebugContext* /*debug*/) override {
    *made = std::make_unique<Directory>(*this);
    return {};
  }
  std::function<rocksdb::IOStatus()> on_sync = [] { return rocksdb::IOStatus(); };
};

class SyncOfTheDirectory : public ::testing::Test {
 protected:
  SyncOfTheDirectory() {
    rocksdb::Options options;
    options.create_if_missing = options.atomic_flush = true;
    options.env = env_.get();
    rocksdb::DB* opened = nullptr;
    EXPECT_TRUE(rocksdb::DB::Open(options, scratch_.path(), &opened).ok());
    db_.reset(opened);
    rocksdb::WriteOptions unlogged;
    unlogged.disableWAL = true;
    EXPECT_TRUE(db_->Put(unlogged, "k", "v").ok());
  }
  std::uint64_t manifest_bytes() const {
    std::uint64_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(scratch_.path()))
      if (file.path().filename().string().starts_with("MANIFEST")) bytes += file.file_size();
    return bytes;
  }

  const conformance::ScratchDirectory scratch_;
  const std::shared_ptr<HookedSystem> system_ = std::make_shared<HookedSystem>();
  const std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(with_unlocked_syncs(system_));
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_F(SyncOfTheDirectory, PrecedesTheManifestAndHoldsNoMutex) {
  std::uint64_t before = manifest_bytes();
  std::future<void> locked;
  system_->on_sync = [&] {
    EXPECT_EQ(manifest_bytes(), before);
    locked = std::async(std::launch::async, [&] { db_->ReleaseSnapshot(db_->GetSnapshot()); });
    EXPECT_EQ(locked.wait_for(std::chrono::seconds(30)), std::future_status::ready);
    return rocksdb::IOStatus();
  };
  EXPECT_TRUE(db_->SetOptions({{"write_buffer_size", "1000000"}}).ok());
  EXPECT_FALSE(locked.valid());
  before = manifest_bytes();
  EXPECT_TRUE(db_->Flush({}).ok());
  EXPECT_TRUE(locked.valid());
  EXPECT_GT(manifest_bytes(), before);
  system_->on_sync = [] { return rocksdb::IOStatus(); };
}

TEST_F(SyncOfTheDirectory, ThatFailsKeepsTheTableOutOfTheManifest) {
  const std::uint64_t before = manifest_bytes();
  system_->on_sync = [] { return rocksdb::IOStatus::IOError("by the test"); };
  EXPECT_FALSE(db_->Flush({}).ok());
  EXPECT_EQ(manifest_bytes(), before);
}

}  // namespace
}  // namespace storage
