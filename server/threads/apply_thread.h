// The apply thread. It owns the state machine: it applies committed entries, answers reads, and
// looks up changes for watches. Other threads queue work for it. Most results go to the loop thread
// as events (events.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/disk_calls.h"
#include "kv/state_machine.h"
#include "server/process/process_faults.h"
#include "server/replica/ports.h"
#include "server/status/activity.h"
#include "server/status/rights_board.h"
#include "server/status/space_probe.h"
#include "server/threads/events.h"
#include "server/threads/sweep_pace.h"
#include "server/threads/unflushed_work.h"
#include "server/threads/work_queue.h"
#include "storage/codec.h"

namespace server {

/// Asks for the changes after a revision. The door feeds watches with them.
struct ChangesPull {
  std::uint64_t id = 0;
  std::optional<base::Revision> after;  // nullopt: no changes, only the present position
  bool previous = false;                // with each change, also what was there before
  std::size_t bytes = 0;                // about how much to return at once
  std::vector<kv::KeyRange> ranges{};   // previous values only for these keys; none: for all
  std::optional<std::uint32_t> fragment_from{};  // see kv::changes()
};
struct PulledChanges {
  std::uint64_t id = 0;
  base::Result<kv::Changes> changes;
  kv::Position position;  // of the state that was read
};

/// Invariants:
/// - calls are begun in the order in which they came. So a read sees every entry that was handed
///   over before it, and none that came later. After kSliceBytes, or once the disk has
///   kept it waiting, a read is returned unfinished, with a snapshot of that state;
/// - the results of reads that are not sent yet have little more than kUnsentBytes together;
/// - entries are applied in slices of about kAppliedBytes, which take about kSliceMs. The results
///   of a slice are sent before the next one begins;
/// - the state is flushed once a restart would repeat more than kRepeatedMs of work, or a change
///   of the rights, and after writes have stopped, but then less often the larger it is;
/// - while anybody watches, compacted changes stay for kSpareMs. So a watch that keeps up misses
///   none of them, however soon a compaction comes after a change;
/// - an entry that cannot be decoded or applied ends the member: if it skipped the entry, its state
///   would differ from the others'.
class ApplyThread : public ApplyPort {
 public:
  static constexpr std::size_t kSliceBytes = 256 << 10;
  /// The same for entries. Small ones may take long, too: 4,096 puts fit into 160 kB.
  static constexpr std::size_t kAppliedBytes = 64 << 10;
  static constexpr std::uint64_t kSliceMs = 20;
  static constexpr std::uint64_t kRepeatedMs = 5000;
  /// How much compacted history is removed at a time.
  static constexpr std::size_t kSweepBytes = 64 << 10;
  static constexpr std::uint64_t kSpareMs = 2000;
  /// How often it looks for newly compacted history. A rule for the age compacts a little with each
  /// entry, and one removal for many entries costs less.
  static constexpr std::uint64_t kLookMs = 10;
  static constexpr std::size_t kUnsentBytes = 64 << 20;
  static constexpr std::uint64_t kWatchedMs = 3000;  // after the last pull that came or waits

  ApplyThread(std::unique_ptr<kv::StateMachine> machine, PostToLoop post, Fatal fatal,
              Activity& activity, ProcessFaults& faults);

  /// After each kv::Scrub, `take` gets the frozen state, so that the members can compare theirs.
  /// Called on the apply thread. Set it before run().
  void scrub_with(std::function<void(kv::StateSnapshot)> take) { scrub_ = std::move(take); }

  /// When the state fails, `judge` finds out whether the disk or the state is at fault. It returns
  /// the error with which the member ends. Called on the apply thread. Set it before run().
  void judge_failures_with(std::function<base::Status(const base::Status&)> judge) {
    judge_ = std::move(judge);
  }

  /// Tells `space` how large the state is. When that is full, removed rows are given back to the
  /// disk at once. `space` outlives this thread. Set it before run().
  /// `replayed`: the puts up to this entry came before the start.
  void watch_space(SpaceProbe& space, base::Index replayed = {}) {
    space_ = &space;
    replayed_ = replayed;
  }

  /// From now on `board` has the users and roles of the state. It outlives this thread. Set it
  /// before run().
  void show_rights_on(RightsBoard& board) {
    board_ = &board;
    show_rights();
  }
  /// Replaces kRepeatedMs, for tests. Set it before run().
  void flush_after(std::uint64_t work_ms) { repeated_ms_ = work_ms; }

  /// For showing what slices are for: from now on, all entries that are handed over together are
  /// one slice. So a busy member says nothing for long. Set it before run().
  void report_rarely() { slices_ = false; }

  void apply(std::vector<raft::EntryPtr> entries, base::Ordinal log_ordinal) override;
  void read(std::uint64_t request, kv::Transaction transaction) override;
  void flush() override;
  base::Index durable_applied() const override {
    return base::Index(durable_applied_.load(std::memory_order_relaxed));
  }
  bool watched() const override {
    return has_waiting_pull_.load(std::memory_order_relaxed) ||
           base::boot_ms() < watched_until_ms_.load(std::memory_order_relaxed);
  }
  bool has_clients() const override { return clients_.use_count() > 1; }
  /// Each connection of a client holds this for as long as it is open. Any thread.
  std::weak_ptr<void> client_mark() const { return clients_; }
  /// Freezes the state once everything is applied that was handed over before, and gives it to
  /// `take`, on the apply thread.
  void freeze(std::function<void(kv::StateSnapshot)> take) {
    queue_.push(FreezeWork{std::move(take)});
  }
  /// Gives the changes to `done`, on the apply thread. If there are none yet, it waits for the next
  /// one, however long.
  void pull(ChangesPull pull, std::function<void(PulledChanges)> done) {
    const bool is_first = !watched();
    watched_until_ms_.store(base::boot_ms() + kWatchedMs, std::memory_order_relaxed);
    if (is_first) post_({});  // the loop may be asleep
    const auto has_news = [this, after = pull.after] {
      return !after || after->value < pulled_revision_.load();
    };
    PullWork work{std::move(pull), std::move(done)};
    if (has_news()) return queue_.push(std::move(work));
    // A pull that would only wait wakes nobody. It is taken in after the next entries.
    next_pulls_.push(std::move(work));
    if (has_news()) queue_.wake();
  }
  /// A snapshot could not be read. Unless that is only an answer for a client, the member ends.
  void read_failed(base::Status status) { queue_.push(FailedRead{std::move(status)}); }
  /// The bytes of a result count against kUnsentBytes for as long as this lives. Any thread.
  std::shared_ptr<void> count(std::size_t bytes);
  /// Replaces the state by a snapshot that was received. Completes with StateReplaced.
  void install(std::unique_ptr<kv::IncomingEngine> store, raft::SnapshotMeta snapshot) {
    queue_.push(InstallWork{std::move(store), std::move(snapshot)});
  }
  /// Any thread.
  base::Result<std::unique_ptr<kv::IncomingEngine>> begin_install() {
    return machine_->begin_install();
  }

  /// Runs the thread. After stop() it finishes the queued work, makes the state durable and
  /// returns. It also returns after an error.
  void run();
  /// Any thread.
  void stop() { queue_.stop(); }
  /// How many sessions are open, after the last applied slice. Any thread.
  std::uint64_t sessions() const { return sessions_.load(std::memory_order_relaxed); }
  /// Likewise, kv::StateMachine::revision_time() in milliseconds.
  std::uint64_t written_ms() const { return written_ms_.load(std::memory_order_relaxed); }
  /// How long the entries took to apply that a restart would apply again. Any thread.
  std::uint64_t unflushed_us() const { return unflushed_us_.load(std::memory_order_relaxed); }

 private:
  struct ApplyWork {
    std::vector<raft::EntryPtr> entries;
    base::Ordinal log_ordinal;
  };
  struct ReadWork {
    std::uint64_t request = 0;
    kv::Transaction transaction;
  };
  struct FlushWork {};
  struct FailedRead {
    base::Status status;
  };
  struct FreezeWork {
    std::function<void(kv::StateSnapshot)> take;
  };
  struct InstallWork {
    std::unique_ptr<kv::IncomingEngine> store;
    raft::SnapshotMeta snapshot;
  };
  struct PullWork {
    ChangesPull pull;
    std::function<void(PulledChanges)> done;
  };
  using Work = std::variant<ApplyWork, ReadWork, FailedRead, FlushWork, FreezeWork, InstallWork,
                            PullWork, kv::RangeCount>;

  static bool merge(Work& work, Work& next);
  base::Status serve(Work& work);
  base::Status apply_all(ApplyWork& work);
  base::Status begin_scrub();
  base::Status apply_slice(std::vector<raft::EntryPtr> entries, base::Ordinal log_ordinal);
  void size_next_slice(std::size_t entries, std::uint64_t took_us);
  base::Status flush_for_cut();
  base::Status begin_flush();
  bool is_flushing() const { return durable_applied() < flushes_through_; }
  std::uint64_t blocked_us(std::uint64_t off_cpu_us);
  std::uint64_t take_core_wait_us();
  base::Status serve_read(ReadWork& work);
  bool is_full() const { return space_ != nullptr && space_->is_urgent(); }
  bool defragments() const { return space_ != nullptr && space_->defragments(); }
  void look_for_compacted();
  base::Status continue_sweep();
  base::Revision may_sweep_through(bool full);
  bool is_small(base::Revision revision);
  std::uint32_t idle_ms() const;
  base::Status flush_state();
  base::Status bound_unflushed_work();
  static std::uint64_t quiet_flush_every_ms(std::uint64_t state_bytes);
  base::Status flush_for_restart();
  void learn_durable_position();
  void report_leases();
  bool show_rights();
  void end(base::Status status);
  void answer_read(std::uint64_t request, base::Result<kv::TransactionResult> result,
                   kv::Position position);
  base::Status serve_freeze(FreezeWork& work);
  base::Status serve_pull(PullWork& work);
  base::Status serve_pulls_that_wait();
  base::Status serve_install(InstallWork& work);
  void send_events();

  const std::unique_ptr<kv::StateMachine> machine_;
  const PostToLoop post_;
  const Fatal fatal_;
  Activity& activity_;
  ProcessFaults& faults_;
  const std::shared_ptr<void> clients_ = std::make_shared<char>();
  std::atomic<std::uint64_t> sessions_{0}, written_ms_{0};
  std::atomic<std::uint64_t> durable_applied_{0};
  std::uint64_t next_learning_ms_ = 0;
  UnflushedWork unflushed_;
  std::atomic<std::uint64_t> unflushed_us_{0};  // of unflushed_, for other threads
  std::uint64_t repeated_ms_ = kRepeatedMs;
  std::uint64_t next_flush_ms_ = 0;   // before that, no flush is begun for unflushed_
  base::Index flushes_through_;       // what the last flush in the background makes durable
  base::Index last_write_;            // the last entry that has changed data
  std::uint64_t quiet_flush_ms_ = 0;  // when that is flushed, unless another one comes
  std::function<void(kv::StateSnapshot)> scrub_;
  std::function<base::Status(const base::Status&)> judge_;
  SpaceProbe* space_ = nullptr;
  base::Index replayed_;
  RightsBoard* board_ = nullptr;
  RightsBoard::Copy shown_rights_;
  std::string shown_configuration_;
  /// The failure is about an entry of the log, so the state is not to blame.
  bool entry_failed_ = false;
  /// The most entries that one slice applies. Adapts to how long that takes.
  std::size_t slice_entries_ = 64;
  bool slices_ = true;
  /// Bytes of results that the door has not written into an answer yet. Shared with these results.
  const std::shared_ptr<std::atomic<std::size_t>> unsent_bytes_ =
      std::make_shared<std::atomic<std::size_t>>(0);
  WorkQueue<Work> queue_;
  /// Whether compacted history may be left to remove. An earlier process may have left some, too.
  bool sweeps_ = true;
  base::ReadPatience patience_;     // since the last entries, or the last wait for work
  std::uint64_t core_wait_ns_ = 0;  // the kernel's total, when it was last asked
  SweepPace sweep_pace_;
  base::Revision swept_for_;  // the compaction whose history is being removed, or was removed last
  base::Revision spared_;     // the compaction that comes next, from next_spare_ms_ on
  base::Revision measured_;   // the last argument of is_small()
  bool measured_is_small_ = false;
  std::uint64_t next_spare_ms_ = 0;
  std::uint64_t next_look_ms_ = 0;
  /// Pulls that wait for a revision which does not exist yet.
  base::Mailbox<PullWork> next_pulls_{SIZE_MAX, [] {}};
  std::atomic<std::uint64_t> pulled_revision_{UINT64_MAX};  // when next_pulls_ was last drained
  std::vector<PullWork> waiting_pulls_;
  /// While anybody watches, one pull follows the other.
  std::atomic<std::uint64_t> watched_until_ms_{0};
  std::atomic<bool> has_waiting_pull_{false};
  std::vector<LoopEvent> events_;  // completions that are not posted yet
  std::size_t events_bytes_ = 0;
};

}  // namespace server
