// The simulated apply thread of one process: it applies committed entries, serves reads and
// installs snapshots. The state machine is the real one, and each piece of work takes simulated
// time. Part of a Node (node.h). Runs on the thread of the simulation.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <variant>
#include <vector>

#include "base/random.h"
#include "server/detector/write_meter.h"
#include "server/replica/ports.h"
#include "sim/world/event_queue.h"
#include "sim/world/options.h"

namespace sim {

/// How the worker reports what it has done. The node passes each report to the replica in a turn of
/// its own.
struct ApplyCompletions {
  std::function<void(std::vector<raft::EntryPtr>, std::vector<kv::Reply>, kv::Position)> applied;
  std::function<void(std::uint64_t, base::Result<kv::TransactionResult>, kv::Position)> read_done;
  std::function<void(raft::SnapshotMeta, kv::Position)> installed;
  std::function<void(std::vector<kv::LeaseChange>)> leases;
  /// Gets the state right after a kv::Scrub.
  std::function<void(kv::StateSnapshot)> scrub;
  std::function<void(const base::Status&)> fatal;
  /// For the checks: the replica has handed over these entries to be applied, so it takes them for
  /// committed.
  std::function<void(const std::vector<raft::EntryPtr>&)> handed;
};

/// How fast this apply thread works. Faults change it. It belongs to the node and outlives the
/// process.
struct ApplyBehaviour {
  Range delay;  // of each piece of work
  Range install_delay;
  Time request_cost = 0;  // of each write and each read, on top of `delay`
  bool flushes_often = false;
  Time state_sync =
      0;  // not 0: syncs of the state in the background take so long, one after the other
  Time state_syncs_from = 0;
  bool hangs = false;
  bool works_meanwhile = false;  // it uses the CPU, as for a long entry
  bool watched = false;
};

/// Invariant: work is begun in the order in which it was asked for. Entries are applied a few at a
/// time. A read that is longer than its first slice goes on between other pieces of work.
class ApplyWorker : public server::ApplyPort {
 public:
  ApplyWorker(EventQueue& queue, base::Random& random, const ApplyBehaviour& behaviour,
              std::unique_ptr<kv::StateMachine> machine, bool skip_entry,
              ApplyCompletions completions);
  ~ApplyWorker() override;

  void apply(std::vector<raft::EntryPtr> entries, base::Ordinal log_ordinal) override;
  void read(std::uint64_t request, kv::Transaction transaction) override;
  void flush() override;
  base::Index durable_applied() const override;
  bool watched() const override { return behaviour_.watched; }
  void freeze(std::function<void(kv::StateSnapshot)> take);
  void install(std::unique_ptr<kv::IncomingEngine> store, raft::SnapshotMeta snapshot);

  /// Tells the replica what became of leases since the last report. After a start it is called once
  /// the replica exists.
  void report_leases();
  /// Whether a snapshot is being installed.
  bool installs() const;
  /// If a snapshot is being installed, the installation ends within `span`.
  void end_installation(Time span);
  /// Call this when a fault was healed: work that hung goes on.
  void wake();
  bool idle() const { return queue_of_work_.empty() && long_reads_.empty(); }
  const server::ThreadTimes& times() const { return times_; }
  kv::StateMachine& machine() { return *machine_; }

 private:
  struct ApplyWork {
    std::vector<raft::EntryPtr> entries;
    base::Ordinal log_ordinal;
  };
  struct ReadWork {
    std::uint64_t request = 0;
    kv::Transaction transaction;
  };
  struct LongRead {
    std::uint64_t request = 0;
    std::unique_ptr<kv::Reading> reading;
    kv::Position position;  // of the state when the read began
  };
  struct FlushWork {};
  struct FreezeWork {
    std::function<void(kv::StateSnapshot)> take;
  };
  struct InstallWork {
    std::unique_ptr<kv::IncomingEngine> store;
    raft::SnapshotMeta snapshot;
  };
  using Work = std::variant<ApplyWork, ReadWork, FlushWork, FreezeWork, InstallWork>;
  /// The index of the entry that `skip_entry` leaves out.
  static constexpr std::uint64_t kSkipped = 40;

  void push(Work work);
  void schedule();
  void serve_after(Time delay);
  void serve();
  void serve_slice(ApplyWork& work);
  void serve_freeze(FreezeWork& work);
  void serve_install(InstallWork& work);
  void serve_read(const ReadWork& work);
  void go_on(LongRead read, const base::Status& status);

  EventQueue& queue_;
  base::Random& random_;
  const ApplyBehaviour& behaviour_;
  const std::unique_ptr<kv::StateMachine> machine_;
  const bool skip_entry_;
  const ApplyCompletions completions_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::deque<Work> queue_of_work_;
  std::deque<LongRead> long_reads_;
  bool scheduled_ = false;
  Time waited_ = 0;  // before the piece of work that is scheduled
  server::ThreadTimes times_;
  Time owed_ = 0;  // CPU time of the last piece of work, which the next one waits for
  /// Number of the newest scheduled call of serve(). Earlier ones do nothing.
  std::uint64_t turn_ = 0;
  bool failed_ = false;
};

}  // namespace sim
