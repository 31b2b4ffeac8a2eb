// It covers the calls that RocksDB makes with a member's options. Those use no direct I/O, no
// mapped files and no recycled logs.
#include "storage/rocks/gated_file_system.h"

#include <unistd.h>

#include <rocksdb/env.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "storage/volume/volume_gate.h"

namespace storage {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using GatePtr = std::shared_ptr<VolumeGate>;

IOStatus failure_at(const std::string& path, int error) {
  return IOStatus::IOError(path, std::strerror(error));
}

class GatedSequentialFile final : public rocksdb::FSSequentialFileWrapper {
 public:
  GatedSequentialFile(std::unique_ptr<rocksdb::FSSequentialFile>&& file, GatePtr gate)
      : FSSequentialFileWrapper(file.get()), file_(std::move(file)), gate_(std::move(gate)) {}
  ~GatedSequentialFile() override {
    on_volume(gate_, Io::kMetadata, [&] { file_.reset(); });
  }

  IOStatus Read(std::size_t bytes, const IOOptions& options, rocksdb::Slice* result, char* scratch,
                IODebugContext* debug) override {
    return on_volume(
        gate_, Io::kRead, [&] { return target()->Read(bytes, options, result, scratch, debug); },
        bytes);
  }

 private:
  std::unique_ptr<rocksdb::FSSequentialFile> file_;
  const GatePtr gate_;
};

class GatedRandomAccessFile final : public rocksdb::FSRandomAccessFileWrapper {
 public:
  GatedRandomAccessFile(std::unique_ptr<rocksdb::FSRandomAccessFile>&& file, GatePtr gate)
      : FSRandomAccessFileWrapper(file.get()), file_(std::move(file)), gate_(std::move(gate)) {}
  ~GatedRandomAccessFile() override {
    on_volume(gate_, Io::kMetadata, [&] { file_.reset(); });
  }

  IOStatus Read(std::uint64_t offset, std::size_t bytes, const IOOptions& options,
                rocksdb::Slice* result, char* scratch, IODebugContext* debug) const override {
    return on_volume(
        gate_, Io::kRead,
        [&] { return target()->Read(offset, bytes, options, result, scratch, debug); }, bytes);
  }
  IOStatus MultiRead(rocksdb::FSReadRequest* reads, std::size_t count, const IOOptions& options,
                     IODebugContext* debug) override {
    return on_volume(gate_, Io::kRead,
                     [&] { return target()->MultiRead(reads, count, options, debug); });
  }
  IOStatus Prefetch(std::uint64_t offset, std::size_t bytes, const IOOptions& options,
                    IODebugContext* debug) override {
    return on_volume(
        gate_, Io::kRead, [&] { return target()->Prefetch(offset, bytes, options, debug); }, bytes);
  }

 private:
  std::unique_ptr<rocksdb::FSRandomAccessFile> file_;
  const GatePtr gate_;
};

class GatedWritableFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  GatedWritableFile(std::unique_ptr<rocksdb::FSWritableFile>&& file, GatePtr gate)
      : FSWritableFileOwnerWrapper(std::move(file)), gate_(std::move(gate)) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    return on_volume(gate_, Io::kWrite, [&] { return target()->Append(data, options, debug); });
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& verification,
                  IODebugContext* debug) override {
    return on_volume(gate_, Io::kWrite,
                     [&] { return target()->Append(data, options, verification, debug); });
  }
  IOStatus Truncate(std::uint64_t size, const IOOptions& options, IODebugContext* debug) override {
    return on_volume(gate_, Io::kWrite, [&] { return target()->Truncate(size, options, debug); });
  }
  IOStatus Allocate(std::uint64_t offset, std::uint64_t bytes, const IOOptions& options,
                    IODebugContext* debug) override {
    return on_volume(gate_, Io::kWrite,
                     [&] { return target()->Allocate(offset, bytes, options, debug); });
  }
  /// It comes before each append, and calls the volume only when the allocated blocks are used up.
  void PrepareWrite(std::size_t offset, std::size_t bytes, const IOOptions& options,
                    IODebugContext* debug) override {
    std::size_t block_bytes = 0, blocks = 0;
    GetPreallocationStatus(&block_bytes, &blocks);
    if (block_bytes == 0 || offset + bytes <= block_bytes * blocks) return;
    on_volume(gate_, Io::kWrite, [&] { target()->PrepareWrite(offset, bytes, options, debug); });
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return on_volume(gate_, Io::kSync, [&] { return target()->Sync(options, debug); });
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return on_volume(gate_, Io::kSync, [&] { return target()->Fsync(options, debug); });
  }
  IOStatus RangeSync(std::uint64_t offset, std::uint64_t bytes, const IOOptions& options,
                     IODebugContext* debug) override {
    return on_volume(gate_, Io::kSync,
                     [&] { return target()->RangeSync(offset, bytes, options, debug); });
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata, [&] { return target()->Close(options, debug); });
  }

 private:
  const GatePtr gate_;
};

class GatedDirectory final : public rocksdb::FSDirectoryWrapper {
 public:
  GatedDirectory(std::unique_ptr<rocksdb::FSDirectory>&& file, GatePtr gate)
      : FSDirectoryWrapper(std::move(file)), gate_(std::move(gate)) {}

  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return on_volume(gate_, Io::kSync, [&] { return FSDirectoryWrapper::Fsync(options, debug); });
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return FSDirectoryWrapper::Close(options, debug); });
  }
  IOStatus FsyncWithDirOptions(const IOOptions& options, IODebugContext* debug,
                               const rocksdb::DirFsyncOptions& why) override {
    return on_volume(gate_, Io::kSync,
                     [&] { return FSDirectoryWrapper::FsyncWithDirOptions(options, debug, why); });
  }

 private:
  const GatePtr gate_;
};

class GatedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit GatedFileSystem(GatePtr gate)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), gate_(std::move(gate)) {}

  const char* Name() const override { return "holdfast.GatedFileSystem"; }

  IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file,
                             IODebugContext* debug) override {
    return open<GatedSequentialFile>(
        *file, [&] { return target()->NewSequentialFile(path, options, file, debug); });
  }
  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext* debug) override {
    return open<GatedRandomAccessFile>(
        *file, [&] { return target()->NewRandomAccessFile(path, options, file, debug); });
  }
  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    return open<GatedWritableFile>(
        *file, [&] { return target()->NewWritableFile(path, options, file, debug); });
  }
  IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                              std::unique_ptr<rocksdb::FSWritableFile>* file,
                              IODebugContext* debug) override {
    return open<GatedWritableFile>(
        *file, [&] { return target()->ReopenWritableFile(path, options, file, debug); });
  }
  IOStatus NewDirectory(const std::string& path, const IOOptions& options,
                        std::unique_ptr<rocksdb::FSDirectory>* file,
                        IODebugContext* debug) override {
    return open<GatedDirectory>(*file,
                                [&] { return target()->NewDirectory(path, options, file, debug); });
  }

  /// RocksDB's own also says NotFound without a permission. It makes a new database over one whose
  /// CURRENT it does not find, so a file is missing only if it is missing twice.
  IOStatus FileExists(const std::string& path, const IOOptions&, IODebugContext*) override {
    const auto look = [&] {
      return on_volume(gate_, Io::kMetadata,
                       [&] { return ::access(path.c_str(), F_OK) == 0 ? 0 : errno; });
    };
    int error = look();
    if (error == ENOENT) error = look();
    if (error == 0) return IOStatus::OK();
    if (error == ENOENT) return IOStatus::NotFound();
    return failure_at(path, error);
  }
  IOStatus DeleteFile(const std::string& path, const IOOptions& options,
                      IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->DeleteFile(path, options, debug); });
  }
  IOStatus CreateDir(const std::string& path, const IOOptions& options,
                     IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->CreateDir(path, options, debug); });
  }
  IOStatus CreateDirIfMissing(const std::string& path, const IOOptions& options,
                              IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->CreateDirIfMissing(path, options, debug); });
  }
  IOStatus DeleteDir(const std::string& path, const IOOptions& options,
                     IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->DeleteDir(path, options, debug); });
  }
  IOStatus RenameFile(const std::string& path, const std::string& to, const IOOptions& options,
                      IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->RenameFile(path, to, options, debug); });
  }
  IOStatus LinkFile(const std::string& path, const std::string& to, const IOOptions& options,
                    IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->LinkFile(path, to, options, debug); });
  }
  /// As in FileExists(). The C library takes ENOENT for the end of a directory.
  IOStatus GetChildren(const std::string& path, const IOOptions& options,
                       std::vector<std::string>* result, IODebugContext* debug) override {
    const auto list = [&] {
      IOStatus status = target()->GetChildren(path, options, result, debug);
      if (!status.IsNotFound() || errno == ENOENT) return status;
      return failure_at(path, errno);
    };
    IOStatus status = on_volume(gate_, Io::kMetadata, list);
    if (result->empty()) return on_volume(gate_, Io::kMetadata, list);
    return status;
  }
  IOStatus GetChildrenFileAttributes(const std::string& path, const IOOptions& options,
                                     std::vector<rocksdb::FileAttributes>* result,
                                     IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata, [&] {
      return target()->GetChildrenFileAttributes(path, options, result, debug);
    });
  }
  IOStatus GetFileSize(const std::string& path, const IOOptions& options, std::uint64_t* result,
                       IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->GetFileSize(path, options, result, debug); });
  }
  IOStatus GetFileModificationTime(const std::string& path, const IOOptions& options,
                                   std::uint64_t* result, IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata, [&] {
      return target()->GetFileModificationTime(path, options, result, debug);
    });
  }
  IOStatus GetFreeSpace(const std::string& path, const IOOptions& options, std::uint64_t* result,
                        IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->GetFreeSpace(path, options, result, debug); });
  }
  IOStatus NumFileLinks(const std::string& path, const IOOptions& options, std::uint64_t* result,
                        IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->NumFileLinks(path, options, result, debug); });
  }
  IOStatus IsDirectory(const std::string& path, const IOOptions& options, bool* result,
                       IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->IsDirectory(path, options, result, debug); });
  }
  IOStatus LockFile(const std::string& path, const IOOptions& options, rocksdb::FileLock** result,
                    IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->LockFile(path, options, result, debug); });
  }
  IOStatus UnlockFile(rocksdb::FileLock* lock, const IOOptions& options,
                      IODebugContext* debug) override {
    return on_volume(gate_, Io::kMetadata,
                     [&] { return target()->UnlockFile(lock, options, debug); });
  }

 private:
  template <class Gated>
  IOStatus open(auto& file, auto call) {
    IOStatus status = on_volume(gate_, Io::kMetadata, call);
    if (status.ok()) file = std::make_unique<Gated>(std::move(file), gate_);
    return status;
  }

  const GatePtr gate_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> make_gated_file_system(const std::string& path) {
  return std::make_shared<GatedFileSystem>(VolumeGate::of(path));
}

}  // namespace storage
