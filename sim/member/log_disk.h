// The simulated log thread and disk thread of one process, over a log in memory. Waiting writes are
// merged into one sync, which takes simulated time, may hang, and may be lost in a crash. Part of a
// Node (node.h). Runs on the thread of the simulation.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "server/replica/ports.h"
#include "sim/world/event_queue.h"
#include "sim/world/options.h"
#include "storage/log/memory_log.h"

namespace sim {

/// How the two threads report what they have done. The node passes each report to the replica in a
/// turn of its own.
struct LogCompletions {
  std::function<void(base::Ordinal)> persisted;
  std::function<void(base::Status)> failed;
  std::function<void(base::MemberId, base::Index, std::vector<raft::EntryPtr>)> loaded;
  std::function<void(base::Index)> cut;
  /// For the checks: these requests are synced now, and the log was cut up to this index.
  std::function<void(const std::vector<raft::PersistRequest>&)> synced;
  std::function<void(base::Index)> was_cut;
};

/// How this disk behaves. Faults change it. It belongs to the node and outlives the process.
struct DiskBehaviour {
  Range sync_delay;
  Range cut_delay;
  Time fsync = 0;  // what the world adds to `sync_delay`, at most; twice for term and vote
  bool hangs = false;
  bool hangs_at_truncations = false;  // only syncs that truncate the log hang
  bool fails = false;                 // the next write fails
  bool full = false;                  // every write fails
};

/// Belongs to one process and ends with it. What is not synced by then may be lost:
/// storage::MemoryLogDisk decides that when the node crashes.
class LogDisk : public server::LogPort {
 public:
  LogDisk(EventQueue& queue, base::Random& random, const DiskBehaviour& behaviour,
          std::unique_ptr<storage::MemoryLog> log, bool acknowledge_before_sync,
          LogCompletions completions);
  ~LogDisk() override;

  void append(raft::PersistRequest request) override;
  void load(raft::LoadRequest request) override;
  void cut(const raft::EntryId& through) override;
  void quarantine(std::string reason) override;
  void reopen(raft::Reopening reopening) override;
  std::uint64_t size_bytes() const override { return log_->size_bytes(); }

  /// Call this when a fault was healed: a sync that hung goes on.
  void wake();
  /// Whether a sync hangs until wake().
  bool hung() const { return hung_; }
  /// Whether every write is synced. An orderly shutdown needs to know.
  bool idle() const { return waiting_.empty() && in_sync_.empty(); }

 private:
  Time draw_sync_time();
  bool hangs_now() const;
  bool truncates() const;
  void start_sync();
  void finish_sync();
  void sync_watermark();
  void serve_cut();
  void fail(base::Status status);
  /// Runs `work` after `delay`, if this process still runs then.
  void later(Time delay, std::function<void()> work);

  EventQueue& queue_;
  base::Random& random_;
  const DiskBehaviour& behaviour_;
  const std::unique_ptr<storage::MemoryLog> log_;
  const bool acknowledge_before_sync_;
  const LogCompletions completions_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::vector<raft::PersistRequest> waiting_;
  std::vector<raft::PersistRequest> in_sync_;
  /// After this entry the log is to be cut. The replica asks for one cut at a time.
  std::optional<raft::EntryId> cut_;
  bool hung_ = false;  // a sync hangs until wake()
  bool failed_ = false;
};

}  // namespace sim
