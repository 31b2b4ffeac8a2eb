// RocksDB makes two kinds of syncs while it keeps other threads out. On a slow disk the apply
// thread would wait for them, and its member would count as stalled.
//
// - An atomic flush syncs the directory under the mutex of the database. New tables count only once
//   the manifest names them. So here that sync comes just before the next write of the manifest,
//   for which RocksDB releases the mutex.
// - SetOptions() syncs a file of options while writes wait. Nothing reads that file, so here it is
//   not synced.
#pragma once

#include <memory>

#include <rocksdb/file_system.h>

namespace storage {

/// Requires: the database has one directory, and does not use its write-ahead log.
std::shared_ptr<rocksdb::FileSystem> with_unlocked_syncs(
    const std::shared_ptr<rocksdb::FileSystem>& below);

}  // namespace storage
