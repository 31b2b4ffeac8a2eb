#include "storage/rocks/unlocked_syncs.h"

#include <atomic>
#include <string>
#include <string_view>
#include <utility>

namespace storage {
namespace {

using rocksdb::DirFsyncOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
/// Whether a sync of the directory was put off.
using OwedSync = std::shared_ptr<std::atomic<bool>>;

bool has_name(std::string_view path, std::string_view prefix) {
  return path.substr(path.rfind('/') + 1).starts_with(prefix);
}

class DeferringDirectory final : public rocksdb::FSDirectoryWrapper {
 public:
  DeferringDirectory(std::unique_ptr<rocksdb::FSDirectory>&& directory, OwedSync owed)
      : FSDirectoryWrapper(std::move(directory)), owed_(std::move(owed)) {}

  IOStatus FsyncWithDirOptions(const IOOptions& options, IODebugContext* debug,
                               const DirFsyncOptions& why) override {
    if (why.reason == DirFsyncOptions::kNewFileSynced) {
      *owed_ = true;
    } else if (!has_name(why.renamed_new_name, "OPTIONS-")) {
      return FSDirectoryWrapper::FsyncWithDirOptions(options, debug, why);
    }
    return IOStatus::OK();
  }

 private:
  const OwedSync owed_;
};

/// RocksDB lets one thread at a time write a manifest.
class ManifestFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  ManifestFile(std::unique_ptr<rocksdb::FSWritableFile>&& file,
               std::unique_ptr<rocksdb::FSDirectory> directory, OwedSync owed)
      : FSWritableFileOwnerWrapper(std::move(file)),
        directory_(std::move(directory)),
        owed_(std::move(owed)) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    if (owed_->exchange(false)) {
      IOStatus synced = directory_->FsyncWithDirOptions(
          options, debug, DirFsyncOptions(DirFsyncOptions::kNewFileSynced));
      if (!synced.ok()) {
        *owed_ = true;
        return synced;
      }
    }
    return target()->Append(data, options, debug);
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& /*verification*/,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }

 private:
  const std::unique_ptr<rocksdb::FSDirectory> directory_;
  const OwedSync owed_;
};

class OptionsFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;
  IOStatus Sync(const IOOptions& /*options*/, IODebugContext* /*debug*/) override { return {}; }
  IOStatus Fsync(const IOOptions& /*options*/, IODebugContext* /*debug*/) override { return {}; }
};

class UnlockedSyncs final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "holdfast.UnlockedSyncs"; }

  IOStatus NewDirectory(const std::string& path, const IOOptions& options,
                        std::unique_ptr<rocksdb::FSDirectory>* directory,
                        IODebugContext* debug) override {
    IOStatus status = target()->NewDirectory(path, options, directory, debug);
    if (status.ok())
      *directory = std::make_unique<DeferringDirectory>(std::move(*directory), owed_);
    return status;
  }
  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    const IOStatus status = target()->NewWritableFile(path, options, file, debug);
    return status.ok() ? wrap(path, *file) : status;
  }
  IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                              std::unique_ptr<rocksdb::FSWritableFile>* file,
                              IODebugContext* debug) override {
    const IOStatus status = target()->ReopenWritableFile(path, options, file, debug);
    return status.ok() ? wrap(path, *file) : status;
  }

 private:
  IOStatus wrap(const std::string& path, std::unique_ptr<rocksdb::FSWritableFile>& file) {
    if (has_name(path, "OPTIONS-")) file = std::make_unique<OptionsFile>(std::move(file));
    if (!has_name(path, "MANIFEST-")) return {};
    std::unique_ptr<rocksdb::FSDirectory> directory;
    IOStatus status =
        target()->NewDirectory(path.substr(0, path.rfind('/')), IOOptions(), &directory, nullptr);
    if (status.ok())
      file = std::make_unique<ManifestFile>(std::move(file), std::move(directory), owed_);
    return status;
  }

  const OwedSync owed_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_unlocked_syncs(
    const std::shared_ptr<rocksdb::FileSystem>& below) {
  return std::make_shared<UnlockedSyncs>(below);
}

}  // namespace storage
