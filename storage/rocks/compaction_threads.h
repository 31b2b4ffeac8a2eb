// The threads on which RocksDB merges its files. RocksDB calls such a merge a compaction, and names
// the threads `rocksdb:low`. All databases of a process share them. Any thread.
#pragma once

#include <rocksdb/options.h>

namespace storage {

/// Starts enough threads, so that the log need not wait for a long compaction of the state. Call it
/// for each database, before the database is opened.
void set_up_compaction_threads(rocksdb::DBOptions& options);

}  // namespace storage
