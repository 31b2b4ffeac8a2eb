// The disk thread. It does the work on the disk that is not urgent, so that log and apply thread do
// not wait for it: it syncs the watermark, loads old entries of the log, cuts the log, reads and
// stores snapshots, and computes the digests by which members compare their states.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <variant>

#include "kv/scrub.h"
#include "raft/core.h"
#include "server/process/fence_file.h"
#include "server/process/log_sink.h"
#include "server/status/activity.h"
#include "server/status/space_probe.h"
#include "server/threads/events.h"
#include "server/threads/key_counter.h"
#include "server/threads/snapshot_transfers.h"
#include "server/threads/work_queue.h"
#include "storage/log/log_store.h"
#include "storage/snapshot/snapshot_file.h"

namespace server {

/// Invariants:
/// - the watermark, which says how far the log was synced, is itself synced within about
///   kWatermarkMs of a write, however much other work there is;
/// - a write or sync that fails ends the member, as on the log thread. If entries cannot be loaded,
///   the answer has no entries; only a corrupt log ends the member;
/// - if the state turns out to be damaged, the member ends, since the next start replaces the
///   state.
class DiskThread {
 public:
  static constexpr std::uint32_t kWatermarkMs = 100;
  using GivePart = std::function<void(base::Result<storage::SnapshotFileSource::Part>)>;

  /// `begin`: see SnapshotTransfers::Begin.
  DiskThread(storage::LogStore& log, SnapshotTransfers::Begin begin, PostToLoop post, Fatal fatal,
             Activity& activity, LogSink& lines, SpaceProbe& space);

  /// When the state cannot be read, `judge` decides whether the member goes on: it returns ok, or
  /// the error with which the member ends. Called on the disk thread. Set it before run().
  void judge_failures_with(std::function<base::Status(const base::Status&)> judge) {
    judge_ = std::move(judge);
  }

  /// `save` is called about every kWatermarkMs, and once more at the end. It may wait for the disk.
  /// Set it before run().
  void save_with(std::function<void()> save) { save_ = std::move(save); }

  // Any thread may call these. They only queue the work.
  void load(raft::LoadRequest request) { queue_.push(std::move(request)); }
  /// Cuts the log after this entry.
  void cut(const raft::EntryId& through) { queue_.push(CutWork{through}); }
  /// Opens the frozen state for the peer that `request` names, and reads its first chunk.
  void send_snapshot(raft::SnapshotReadRequest request, kv::StateSnapshot frozen) {
    queue_.push(OpenWork{std::move(request), std::move(frozen)});
  }
  void read_snapshot(raft::SnapshotReadRequest request) { queue_.push(std::move(request)); }
  void drop_snapshot(base::MemberId peer) { queue_.push(DropWork{peer}); }
  void store_snapshot(raft::SnapshotStoreRequest request) { queue_.push(std::move(request)); }
  /// Gives the snapshot that was completely received to `take`, on the disk thread.
  void take_snapshot(std::function<void(std::unique_ptr<kv::IncomingEngine>)> take) {
    queue_.push(TakeWork{std::move(take)});
  }

  /// Reads the next part of a snapshot that a client saves to a file, and gives it to `give`, on
  /// the disk thread. Without `give`, it only releases the frozen state.
  void read_part(std::shared_ptr<storage::SnapshotFileSource> source, GivePart give) {
    queue_.push(PartWork{std::move(source), std::move(give)});
  }

  /// Computes the digests of a frozen state, slowly, and reports them by a ScrubbedEvent. If an
  /// earlier scrub has not ended, it is dropped, and fails if it has had its time.
  void scrub(kv::StateSnapshot frozen) { queue_.push(ScrubWork{std::move(frozen)}); }
  /// Call this if key_counter() says that a count is due.
  void count_keys(kv::StateSnapshot frozen) { queue_.push(CountWork{std::move(frozen)}); }
  /// Posts a kv::HistoryUsage; after an error an empty one.
  void sample_history(kv::StateSnapshot frozen) {
    queue_.push(kv::HistorySampler(std::move(frozen)));
  }
  KeyCounter& key_counter() { return key_counter_; }
  /// How many snapshots read_part() has read to their end.
  std::uint64_t saved_snapshots() const { return saved_.load(std::memory_order_relaxed); }
  /// Ends the member because its state is wrong. The next start sets the state aside and gets a new
  /// one.
  /// `upgrading`: the program may be to blame (server/status/divergence.h).
  void discard_state(std::string member_directory, std::string reason, bool upgrading = false) {
    queue_.push(DiscardWork{std::move(member_directory), std::move(reason), upgrading});
  }

  /// The member ends if that fails.
  void store_fence(std::string member_directory, FenceMark mark) {
    queue_.push(FenceWork{std::move(member_directory), std::move(mark)});
  }

  /// Ends the member so that the next start repairs its data. If `reopening` says so, that start
  /// also sets log and state aside.
  void reopen(std::string member_directory, raft::Reopening reopening) {
    queue_.push(ReopenWork{std::move(member_directory), std::move(reopening)});
  }

  /// Runs the thread. After stop() it finishes the queued work, syncs the watermark and returns. It
  /// also returns after an error.
  void run();
  /// Any thread.
  void stop() { queue_.stop(); }

 private:
  struct CutWork {
    raft::EntryId through;
  };
  struct OpenWork {
    raft::SnapshotReadRequest request;
    kv::StateSnapshot frozen;
  };
  struct DropWork {
    base::MemberId peer;
  };
  struct TakeWork {
    std::function<void(std::unique_ptr<kv::IncomingEngine>)> take;
  };
  struct ScrubWork {
    kv::StateSnapshot frozen;
  };
  struct CountWork {
    kv::StateSnapshot frozen;
  };
  struct DiscardWork {
    std::string member_directory, reason;
    bool upgrading = false;
  };
  struct FenceWork {
    std::string member_directory;
    FenceMark mark;
  };
  struct ReopenWork {
    std::string member_directory;
    raft::Reopening reopening;
  };
  struct PartWork {
    std::shared_ptr<storage::SnapshotFileSource> source;
    GivePart give;
  };
  using Work = std::variant<raft::LoadRequest, CutWork, OpenWork, raft::SnapshotReadRequest,
                            DropWork, raft::SnapshotStoreRequest, TakeWork, PartWork, ScrubWork,
                            CountWork, DiscardWork, FenceWork, ReopenWork, kv::HistorySampler>;

  base::Status serve(Work& work);
  base::Status serve_load(const raft::LoadRequest& request);
  base::Status serve_cut(const CutWork& work);
  base::Status serve_snapshot(Work& work);
  bool store_chunk(const raft::SnapshotStoreRequest& request);
  base::Status serve_discard(const DiscardWork& work);
  base::Status serve_reopen(const ReopenWork& work);
  base::Status continue_scrub();
  void end_scrub(const base::Status& status);
  void serve_sample(kv::HistorySampler& sampler);
  base::Status judge_reading(const base::Status& failure);
  base::Status tell(raft::SnapshotRead read);
  base::Status sync_if_due();

  storage::LogStore& log_;
  const PostToLoop post_;
  const Fatal fatal_;
  Activity& activity_;
  LogSink& lines_;
  SpaceProbe& space_;
  SnapshotTransfers transfers_;
  std::uint64_t next_sync_ms_ = 0;
  std::function<base::Status(const base::Status&)> judge_;
  std::function<void()> save_;
  std::optional<kv::ScrubReading> scrub_;
  std::uint64_t next_scrub_ms_ = 0;
  std::uint64_t scrub_due_ms_ = 0, scrub_began_ms_ = 0;  // by its entry, and by the boot-time clock
  KeyCounter key_counter_;
  std::atomic<std::uint64_t> saved_{0};
  WorkQueue<Work> queue_;
};

}  // namespace server
