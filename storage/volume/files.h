// File operations that report errors as Status: reading, writing, replacing and syncing files and
// directories. For everything in storage/ that is not in RocksDB. Any thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"

namespace storage {

class VolumeGate;

/// The error "cannot WHAT PATH: REASON", with the system's words for `error_number`. kDiskFull if
/// the disk or the quota is full, otherwise kIo.
base::Status file_error(std::string_view what, const std::string& path, int error_number);

/// A file descriptor that closes itself.
class File {
 public:
  File() = default;
  explicit File(int descriptor, std::shared_ptr<VolumeGate> gate = nullptr)
      : descriptor_(descriptor), gate_(std::move(gate)) {}
  File(File&& other) noexcept : descriptor_(other.release()), gate_(std::move(other.gate_)) {}
  File& operator=(File&& other) noexcept;
  ~File();

  /// `flags` and `mode` are those of open(2); O_CLOEXEC is added.
  static base::Result<File> open(const std::string& path, int flags, unsigned mode = 0600);
  int descriptor() const { return descriptor_; }
  const std::shared_ptr<VolumeGate>& gate() const { return gate_; }
  /// Gives the descriptor to the caller, who must close it.
  int release();

 private:
  int descriptor_ = -1;
  std::shared_ptr<VolumeGate> gate_;
};

/// The whole file; nullopt if there is none. Errors: kIo.
base::Result<std::optional<std::string>> read_file(const std::string& path);
/// Writes all bytes at `offset`, without a sync. `path`: for the error's text. Errors: kIo,
/// kDiskFull.
base::Status write_at(const File& file, const std::string& path, std::string_view bytes,
                      std::uint64_t offset);
/// Replaces the whole file. After a crash there is the old file or the new one; after a return
/// without an error, the new one. Errors: kIo, kDiskFull.
base::Status replace_file(const std::string& path, std::string_view bytes);
/// Swaps two directories in one step: after a crash, both names are swapped or neither is. Syncs
/// only the directory that holds `one`. Errors: kIo, also if the file system cannot swap.
base::Status exchange_directories(const std::string& one, const std::string& other);
/// Tries whether the file system that holds `directory` can do that. Returns a warning if it only
/// pretends to, and else an empty text. Errors: kUnsupported, naming the file system; kIo,
/// kDiskFull.
base::Result<std::string> check_exchange(const std::string& directory);
/// Removes the file, if it exists. Errors: kIo.
base::Status remove_file(const std::string& path);
/// Removes the directory and everything in it, if it exists. Errors: kIo.
base::Status remove_directory(const std::string& path);
/// Syncs a directory, which makes created, renamed and removed names in it durable. Errors: kIo.
base::Status sync_directory(const std::string& path);
/// Creates the directory with mode 0700, unless it exists, and makes its name durable. Errors: kIo,
/// kDiskFull.
base::Status make_directory(const std::string& path);

}  // namespace storage
