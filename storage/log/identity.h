// Reads and writes the small text files of a data directory: FORMAT (the version of its layout),
// IDENTITY (whose it is) and EPOCH (how often it was opened). IDENTITY and EPOCH end with a
// checksum. All of this runs before the threads start, except EpochFence, which the log and the
// disk thread use. The type Identity is in log_store.h, since a log in memory has one, too.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <sys/stat.h>

#include "base/ids.h"
#include "base/status.h"
#include "storage/log/log_store.h"

namespace storage {

// Reading: nullopt if there is no such file. Errors: kIo; kCorrupt.
base::Result<std::optional<Identity>> read_identity(const std::string& member_directory);
base::Result<std::optional<base::Opening>> read_opening(const std::string& member_directory);
/// The cluster version that FORMAT stands for. Errors also: kNewerFormat and kUnsupported: this
/// program does not read that format.
base::Result<std::optional<kv::ClusterVersion>> read_format(const std::string& member_directory);
/// Call it before any other file is read or changed: a newer format may give each of them another
/// meaning. Errors: only kNewerFormat.
base::Status check_not_newer(const std::string& member_directory);

// Writing: durable on return. Errors: kIo, kDiskFull.
base::Status write_identity(const std::string& member_directory, const Identity& identity);
base::Status write_opening(const std::string& member_directory, const base::Opening& opening);
base::Status write_format(const std::string& member_directory, kv::ClusterVersion version);

/// Notices that another process has opened the directory. LOCK should prevent that; this is a
/// second guard, which the log thread asks before each write. A check costs one stat(): each
/// opening replaces the file EPOCH, so as long as it is the same file, nobody else has opened the
/// directory. It looks at the given path (pinned_directory.h), so it also notices a late mount.
class EpochFence {
 public:
  EpochFence(std::string member_directory, base::Opening opening);
  /// Errors: kLocked: somebody else has opened the directory; kWrongMember: its path names another
  /// one; kIo, kCorrupt: EPOCH cannot be read.
  base::Status check();

 private:
  const std::string directory_;
  const std::string given_epoch_path_;
  const base::Opening opening_;
  struct stat seen_ {};
};

}  // namespace storage
