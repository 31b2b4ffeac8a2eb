#include "storage/rocks_status.h"

#include <cerrno>
#include <cstring>
#include <string>

#include "storage/pinned_directory.h"

namespace storage {

base::Status to_status(const rocksdb::Status& status, std::string_view what) {
  if (status.ok()) return base::Status::ok();
  base::Code code = base::Code::kIo;
  if (status.IsNoSpace()) code = base::Code::kDiskFull;
  if (status.IsCorruption()) code = base::Code::kCorrupt;
  return {code, with_given_paths("cannot " + std::string(what) + ": " + status.ToString())};
}

/// RocksDB says InvalidArgument if there is no database, and NotSupported if a file seems to have
/// an unknown format.
bool is_damage(const rocksdb::Status& status) {
  if (status.IsIOError()) return status.IsPathNotFound();
  return status.IsCorruption() || status.IsNotFound() || status.IsInvalidArgument() ||
         status.IsNotSupported();
}

/// RocksDB gives the number of the error only as the system's text.
bool is_disk_error(const rocksdb::Status& status) {
  return status.IsIOError() && status.ToString().find(std::strerror(EIO)) != std::string::npos;
}

}  // namespace storage
