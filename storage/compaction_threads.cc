#include "storage/compaction_threads.h"

#include <rocksdb/env.h>
#include <rocksdb/listener.h>
#include <sys/resource.h>
#include <unistd.h>

#include <memory>

namespace storage {
namespace {

/// A member has the log, the state, and at times a snapshot that comes in. Each of these databases
/// runs one compaction at a time.
constexpr int kDatabases = 3;

/// RocksDB's Env::LowerThreadPoolCPUPriority() offers no nice value between 0 and 19. So each
/// thread lowers its own priority, when RocksDB calls this listener on it.
class GiveWay final : public rocksdb::EventListener {
 public:
  void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override {
    // On Linux each thread has a nice value of its own. getpid() names the main thread.
    const int of_process = ::getpriority(PRIO_PROCESS, static_cast<id_t>(::getpid()));
    // If this is refused, the compaction runs all the same.
    (void)::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), of_process + kCompactionNice);
  }
};

}  // namespace

void set_up_compaction_threads(rocksdb::DBOptions& options) {
  options.env->IncBackgroundThreadsIfNeeded(kDatabases, rocksdb::Env::Priority::LOW);
  options.listeners.push_back(std::make_shared<GiveWay>());
}

}  // namespace storage
