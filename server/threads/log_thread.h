// The log thread. It writes the Raft log and syncs it. It does nothing else, because clients'
// writes wait for this sync.
#pragma once

#include <atomic>
#include <span>
#include <string>
#include <variant>

#include "base/metrics.h"
#include "raft/core.h"
#include "server/process/process_faults.h"
#include "server/status/activity.h"
#include "server/status/space_probe.h"
#include "server/threads/events.h"
#include "server/threads/work_queue.h"
#include "storage/log/log_store.h"

namespace server {

/// Invariants:
/// - writes, and marks that the member is in quarantine, reach the disk in the order in which they
///   were queued. The write that ends a quarantine also removes its mark. In another order, it
///   could remove the mark of the next quarantine, or leave a mark of one that has ended;
/// - everything that is queued when a write starts shares its sync;
/// - after an error nothing more is written. The loop is told first, so that the member gives up
///   its role. Then the process ends.
class LogThread {
 public:
  LogThread(storage::LogStore& log, PostToLoop post, Fatal fatal, Activity& activity,
            base::DurationHistogram& times, ProcessFaults& faults, SpaceProbe& space);

  /// Any thread; never waits for the disk.
  void append(raft::PersistRequest request) { queue_.push(std::move(request)); }
  /// Records on the disk that this member is in quarantine, and why. Any thread; never waits for
  /// the disk.
  void quarantine(std::string reason) { queue_.push(QuarantineWork{std::move(reason)}); }
  /// Runs the thread. After stop() it writes what is queued and returns. It also returns after an
  /// error.
  void run();
  /// Any thread.
  void stop() { queue_.stop(); }

 private:
  struct QuarantineWork {
    std::string reason;
  };
  using Work = std::variant<raft::PersistRequest, QuarantineWork>;

  base::Status serve(std::vector<Work> batch);
  base::Status append_all(std::span<const raft::PersistRequest> requests);

  storage::LogStore& log_;
  const PostToLoop post_;
  const Fatal fatal_;
  Activity& activity_;
  base::DurationHistogram& times_;
  ProcessFaults& faults_;
  SpaceProbe& space_;
  WorkQueue<Work> queue_;
};

}  // namespace server
