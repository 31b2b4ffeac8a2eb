// How every command makes or replaces a file: others see the old one or the whole new one, also
// after a crash. Blocks. One thread at a time.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"

namespace base {

/// A file that gets its name only when it is complete and synced. Until then it is called
/// PATH.partial.
///
/// Invariant: PATH.partial is renamed or removed only by the process that holds its flock. So of
/// two commands with one PATH the second is refused, and what a killed one has left is replaced.
/// Only the file of another user cannot be locked. It is replaced, and its commit() fails.
class PartialFile {
 public:
  enum class Kind : std::uint8_t {
    /// Has mode 0600. It replaces only a regular file: no folder, no device such as /dev/null, and
    /// no link such as /dev/stdout.
    kPrivate,
    kUnsynced,  // the same, for what need not survive a crash
    kNew,       // has mode 0600, and replaces nothing
    kLikeOld,   // has the owner and the mode of what it replaces, or else mode 0644
  };

  explicit PartialFile(std::string path, Kind kind = Kind::kPrivate)
      : path_(std::move(path)), kind_(kind) {}
  /// Removes the file if it was not committed.
  ~PartialFile() { discard(); }
  PartialFile(const PartialFile&) = delete;
  PartialFile& operator=(const PartialFile&) = delete;

  // Errors of all functions name the file. kInvalidArgument: PATH must not be replaced, or another
  // command writes it; kIo, kDiskFull.
  /// Begins the file, or begins it anew.
  Status open();
  Status append(std::string_view bytes);
  Status overwrite(std::uint64_t at, std::string_view bytes);
  /// Syncs the file and gives it its name.
  Status commit();

  std::uint64_t size() const { return size_; }
  const std::string& partial_path() const { return partial_; }

 private:
  Status check_target() const;
  Status create(unsigned mode);
  Status busy() const;
  void discard();

  const std::string path_, partial_ = path_ + ".partial";
  const Kind kind_;
  int descriptor_ = -1;
  std::uint64_t size_ = 0, synced_size_ = 0;
};

/// The whole file at once.
Status write_file(const std::string& path, std::string_view bytes,
                  PartialFile::Kind kind = PartialFile::Kind::kPrivate);

}  // namespace base
