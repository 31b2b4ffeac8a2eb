// A member's directory that `holdfast snapshot restore` may take over, because nothing was ever
// written through it: its member has only waited, or a restore has filled it and no leader was
// elected. Blocks.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "base/status.h"
#include "storage/directory/scratch_copy.h"
#include "storage/log/identity.h"

namespace server {

/// Folders with this prefix and a number hold what a restore has set aside.
inline constexpr char kBeforeRestore[] = "before-restore-";

/// As long as this object exists, no member can start on the directory.
class UnusedMember {
 public:
  /// Looks at DATA_DIR/member, and changes nothing. Errors: kInvalidArgument: it has been used, or
  /// that cannot be told; kLocked: a member runs on it.
  static base::Result<UnusedMember> find(const std::string& data_dir);

  const storage::Identity& identity() const { return identity_; }
  bool is_filled() const { return is_filled_; }
  /// Moves it into a new folder of the data directory, and returns that. Errors: kIo.
  base::Result<std::string> set_aside() const;

 private:
  UnusedMember(std::string data_dir, storage::ScratchCopy copy)
      : data_dir_(std::move(data_dir)), copy_(std::move(copy)) {}
  base::Status look();

  std::string data_dir_;
  storage::ScratchCopy copy_;
  storage::Identity identity_;
  bool is_filled_ = false;
};

}  // namespace server
