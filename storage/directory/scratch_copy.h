// ScratchCopy: for looking into a data directory without changing it. Opening a member's databases
// writes to them, so the look goes to a copy. The copy is small: RocksDB never changes a finished
// table file (.sst), so the copy has only symbolic links to those. Blocks. No member may run on the
// directory.
#pragma once

#include <string>
#include <utility>

#include "base/status.h"
#include "storage/volume/files.h"

namespace storage {

class ScratchCopy {
 public:
  /// Copies DATA_DIR/member into a new directory under the system's folder for temporary files. As
  /// long as this object exists, no member can start on DATA_DIR. Errors: kInvalidArgument:
  /// DATA_DIR holds no member's data; kLocked: a process uses it; kIo, kDiskFull.
  static base::Result<ScratchCopy> make(const std::string& data_dir);
  ~ScratchCopy();
  ScratchCopy(ScratchCopy&& other) noexcept
      : lock_(std::move(other.lock_)), path_(std::exchange(other.path_, {})) {}
  ScratchCopy& operator=(ScratchCopy&&) = delete;

  /// The copy: a data directory that may be opened and changed. It is removed with this object.
  const std::string& path() const { return path_; }

 private:
  ScratchCopy(File lock, std::string path) : lock_(std::move(lock)), path_(std::move(path)) {}

  File lock_;
  std::string path_;
};

/// For commands that change a data directory instead of a copy. Gives everything in `directory` the
/// owner and group of `directory` itself. Otherwise the user who runs the service could not open
/// what root has made there. Does nothing unless root calls it, since only root can change owners.
/// Errors: kIo.
base::Status match_owner(const std::string& directory);

/// If root runs this, gives a new directory to the owner of its parent, unless everybody may write
/// there. Errors: kIo.
base::Status inherit_owner(const std::string& directory);

}  // namespace storage
