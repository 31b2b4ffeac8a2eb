// A file system for RocksDB that injects the faults of faults.h. Without a fault it does what the
// real file system does. Any thread.
#pragma once

#include <memory>

#include <rocksdb/file_system.h>

#include "storage/volume/faults.h"

namespace storage {

/// Wraps `base`, so that the faults act on every file that RocksDB creates. Requires: `faults`
/// outlives the result.
std::shared_ptr<rocksdb::FileSystem> make_fault_file_system(
    std::shared_ptr<rocksdb::FileSystem> base, VolumeFaults* faults);

}  // namespace storage
