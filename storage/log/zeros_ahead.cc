#include "storage/log/zeros_ahead.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <utility>

#include "storage/volume/files.h"
#include "storage/volume/volume_gate.h"

namespace storage {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

/// Zeros make the disk write each byte twice. For a large write that costs more than it saves.
constexpr std::size_t kSmallWriteBytes = kZerosAheadBytes / 4;
/// So does it for a small one among larger ones, which would soon use up the zeros.
constexpr std::size_t kSmallMeanBytes = kZerosAheadBytes / 16;
constexpr std::size_t kPageBytes = 4096;

/// Invariant: zeros never replace a byte that RocksDB has written.
class ZerosAheadFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  /// `second`: another descriptor of the new and empty `file`.
  ZerosAheadFile(std::unique_ptr<rocksdb::FSWritableFile>&& file, File second)
      : FSWritableFileOwnerWrapper(std::move(file)), second_(std::move(second)) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    return after_append(FSWritableFileOwnerWrapper::Append(data, options, debug), data.size());
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& verification,
                  IODebugContext* debug) override {
    return after_append(FSWritableFileOwnerWrapper::Append(data, options, verification, debug),
                        data.size());
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    // If this fails, the zeros stay, as they do after a crash.
    if (!failed_)
      on_volume(second_.gate(), Io::kWrite,
                [&] { return ::ftruncate(second_.descriptor(), static_cast<off_t>(end_)); });
    return FSWritableFileOwnerWrapper::Close(options, debug);
  }

 private:
  IOStatus after_append(IOStatus status, std::size_t bytes) {
    failed_ = failed_ || !status.ok();
    end_ += bytes;
    mean_bytes_ = (15 * mean_bytes_ + std::min<std::size_t>(bytes, kZerosAheadBytes / 2)) / 16;
    if (failed_ || end_ < zeros_end_ || bytes > kSmallWriteBytes || mean_bytes_ > kSmallMeanBytes)
      return status;
    // A full disk may refuse the zeros. That is no error of the log, which does not need them.
    // One large write would make large folios in the page cache, and each record dirties a whole
    // one.
    static const std::string zeros(kPageBytes, '\0');
    on_volume(second_.gate(), Io::kWrite, [&] {
      for (std::uint64_t at = end_; at < end_ + kZerosAheadBytes; at += kPageBytes)
        if (::pwrite(second_.descriptor(), zeros.data(), kPageBytes, static_cast<off_t>(at)) < 0)
          break;
    });
    zeros_end_ = end_ + kZerosAheadBytes;
    return status;
  }

  const File second_;
  std::uint64_t end_ = 0;  // of what RocksDB has written
  std::uint64_t zeros_end_ = 0;
  std::size_t mean_bytes_ = 0;  // of the last writes
  bool failed_ = false;         // a write has failed, so `end_` may be wrong
};

class ZerosAheadFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "holdfast.ZerosAheadFileSystem"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* result,
                           IODebugContext* debug) override {
    IOStatus status = FileSystemWrapper::NewWritableFile(path, options, result, debug);
    if (!status.ok() || !path.ends_with(".log")) return status;
    // Without a second descriptor the file works, too, only more slowly.
    if (auto second = File::open(path, O_WRONLY))
      *result = std::make_unique<ZerosAheadFile>(std::move(*result), std::move(second).value());
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> make_zeros_ahead_file_system(
    std::shared_ptr<rocksdb::FileSystem> base) {
  return std::make_shared<ZerosAheadFileSystem>(base);
}

}  // namespace storage
