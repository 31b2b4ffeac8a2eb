// The threads on which RocksDB merges its files. RocksDB calls such a merge a compaction, and names
// the threads `rocksdb:low`. All databases of a process share them. Any thread.
#pragma once

#include <rocksdb/options.h>

namespace storage {

/// The nice value of a compaction is that of the process plus this. A higher value means a lower
/// priority: a compaction gets half of the CPU time of another busy thread. With less, a busy
/// machine starves the compactions, and RocksDB stops the writes when too many files wait.
inline constexpr int kCompactionNice = 3;

/// Makes compactions give way to the threads that clients wait for. Also starts enough threads, so
/// that the log need not wait for a long compaction of the state. Call it for each database, before
/// the database is opened. Never call CompactFiles() on such a database: RocksDB runs it on the
/// caller's thread, which would keep the lower priority.
void set_up_compaction_threads(rocksdb::DBOptions& options);

}  // namespace storage
