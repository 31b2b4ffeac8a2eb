// Turns RocksDB's errors into base::Status. Any thread.
#pragma once

#include <string_view>

#include <rocksdb/status.h>

#include "base/status.h"

namespace storage {

/// The error "cannot WHAT: REASON", with RocksDB's words: kDiskFull, kCorrupt or kIo. Ok stays ok.
base::Status to_status(const rocksdb::Status& status, std::string_view what);
/// Whether the text of an error names a cause that says nothing of the data, such as a missing
/// permission, too many open files, or a lock. That is each errno but EIO and ENOENT.
bool names_obstacle(std::string_view error);
/// Whether this error shows wrong bytes, a missing file or a bad sector, if it comes again.
bool is_damage(const rocksdb::Status& status);
/// Whether the text of an error names EIO.
bool is_disk_error(std::string_view error);
/// Whether the volume, or a quota of its file system, is used up.
bool lacks_room(const rocksdb::Status& status);

}  // namespace storage
