// The search for obsolete tables deletes none that the next start needs.
#include "storage/state/bottommost_tables.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "tests/conformance/scratch.h"

namespace storage {
namespace {

/// Fails one sync of the MANIFEST on demand. The record has reached the file all the same.
class ManifestFails final : public rocksdb::FileSystemWrapper {
 public:
  ManifestFails() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "ManifestFails"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok() && path.find("/MANIFEST-") != std::string::npos)
      *file = std::make_unique<File>(std::move(*file), fails_once);
    return status;
  }

  std::atomic<bool> fails_once = false;

 private:
  class File final : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    File(std::unique_ptr<rocksdb::FSWritableFile> file, std::atomic<bool>& fails)
        : FSWritableFileOwnerWrapper(std::move(file)), fails_(fails) {}
    rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
      return fails_.exchange(false) ? rocksdb::IOStatus::IOError() : target()->Sync(options, debug);
    }

   private:
    std::atomic<bool>& fails_;
  };
};

TEST(BottommostCompactor, KeepsTheTablesOfAFlushWhoseRecordWasNotSynced) {
  const conformance::ScratchDirectory scratch;
  const auto system = std::make_shared<ManifestFails>();
  const auto env = rocksdb::NewCompositeEnv(system);
  rocksdb::Options options;
  options.env = env.get();
  options.create_if_missing = true;
  options.max_bgerror_resume_count = 0;
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, scratch.path(), &opened).ok());
  std::unique_ptr<rocksdb::DB> db(opened);
  ASSERT_TRUE(db->Put({}, "key", "value").ok());
  system->fails_once = true;
  ASSERT_FALSE(db->Flush({}).ok());
  ASSERT_TRUE(db->PauseBackgroundWork().ok());  // waits until the flush has let go of its table
  BottommostCompactor(*db, {db->DefaultColumnFamily()}).begin();  // its destructor waits
  db.reset();

  const rocksdb::Status status = rocksdb::DB::Open(options, scratch.path(), &opened);
  ASSERT_TRUE(status.ok()) << status.ToString();
  db.reset(opened);
  std::string value;
  EXPECT_TRUE(db->Get({}, "key", &value).ok());
  EXPECT_EQ(value, "value");
}

}  // namespace
}  // namespace storage
