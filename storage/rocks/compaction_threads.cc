#include "storage/rocks/compaction_threads.h"

#include <rocksdb/env.h>

namespace storage {
namespace {

/// A member has the log, the state, and at times a snapshot that comes in. Each of these databases
/// runs one compaction at a time.
constexpr int kDatabases = 3;

}  // namespace

void set_up_compaction_threads(rocksdb::DBOptions& options) {
  options.env->IncBackgroundThreadsIfNeeded(kDatabases, rocksdb::Env::Priority::LOW);
  // A flush that waits for room must not hold up those of the other databases.
  options.env->IncBackgroundThreadsIfNeeded(kDatabases, rocksdb::Env::Priority::HIGH);
}

}  // namespace storage
