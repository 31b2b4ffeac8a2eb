// A file system for the database of the Raft log. It writes zeros after the last record of a
// write-ahead file, unless records are large. That makes syncs faster. Any thread.
//
//   | synced records | new record | zeros ...            |
//                    ^ the next sync writes only this block
//
// A sync of a file that has grown must also store its new size and its new blocks. A sync of bytes
// that replace zeros need not. Zeros after the last record are no damage, to RocksDB or to the log
// guard.
#pragma once

#include <cstdint>
#include <memory>

#include <rocksdb/file_system.h>

namespace storage {

/// So many zeros are written at a time.
inline constexpr std::uint64_t kZerosAheadBytes = 256 << 10;

/// Wraps `base`, whose files must be real ones. A file loses its zeros when it is closed.
std::shared_ptr<rocksdb::FileSystem> make_zeros_ahead_file_system(
    std::shared_ptr<rocksdb::FileSystem> base);

}  // namespace storage
