// Sends and receives snapshots for one process, as the server's disk thread does. The transfers are
// the server's own code, and each step takes simulated time. Part of a Node (node.h). Runs on the
// thread of the simulation.
#pragma once

#include <functional>
#include <memory>

#include "base/random.h"
#include "server/replica/ports.h"
#include "server/threads/snapshot_transfers.h"
#include "sim/member/apply_worker.h"
#include "sim/world/event_queue.h"

namespace sim {

/// How the worker reports what it has done. The node passes each report to the replica in a turn of
/// its own.
struct SnapshotCompletions {
  std::function<void(raft::SnapshotRead)> read;
  std::function<void(std::uint64_t id, bool ok)> stored;
};

/// Belongs to one process. Invariant: requests are served in their order.
class SnapshotWorker : public server::SnapshotPort {
 public:
  SnapshotWorker(EventQueue& queue, base::Random& random, ApplyWorker& apply,
                 std::size_t chunk_bytes, SnapshotCompletions completions);
  ~SnapshotWorker() override { *alive_ = false; }

  void read(raft::SnapshotReadRequest request) override;
  void drop(base::MemberId peer) override;
  void store(raft::SnapshotStoreRequest request) override;
  void install(raft::SnapshotMeta snapshot) override;

 private:
  /// Runs `work` after everything that was asked for before, if this process still runs then.
  void later(std::function<void()> work);

  EventQueue& queue_;
  base::Random& random_;
  ApplyWorker& apply_;
  const SnapshotCompletions completions_;
  server::SnapshotTransfers transfers_;
  Time free_at_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace sim
