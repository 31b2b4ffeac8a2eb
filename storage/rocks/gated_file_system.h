// The real file system for RocksDB, behind the gate of its volume (volume_gate.h). Any thread.
#pragma once

#include <memory>
#include <string>

#include <rocksdb/file_system.h>

namespace storage {

/// For the database in `path`.
std::shared_ptr<rocksdb::FileSystem> make_gated_file_system(const std::string& path);

}  // namespace storage
