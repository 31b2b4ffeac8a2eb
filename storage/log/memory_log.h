// MemoryLog: the Raft log of the simulator, on a simulated disk (MemoryLogDisk) that outlives the
// process and can lose or alter data. It shares its rows, its planning and its guard with RocksLog
// (log_rows.h, append_plan.h, log_guard.h). Only the files are missing.
//
// The simulator can split an append into write() and sync(), so that a crash, a load or a cut
// happens between the two. One thread.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/random.h"
#include "storage/log/append_plan.h"
#include "storage/log/log_guard.h"
#include "storage/log/log_rows.h"
#include "storage/log/log_store.h"
#include "storage/log/log_tail.h"

namespace storage {

/// The simulated disk with one member's log, and the operating system's cache in front of it.
/// Invariants:
/// - The first `synced_` batches of wal_ are durable; the others are only in the cache.
/// - watermark_.front() is durable; the other records are only in the cache.
class MemoryLogDisk {
 public:
  explicit MemoryLogDisk(Identity identity) : identity_(identity) {}

  // Crashes. The log that was open on this disk must not be used any more; open a new one.

  /// The process dies, but the machine goes on. What was written stays, except that the newest
  /// batch may be torn if it was not synced.
  void kill(base::Random& random);
  /// The machine loses power. Any of the batches that were not synced may be missing or damaged,
  /// not only the newest. Synced batches stay.
  void power_cut(base::Random& random);

  // Faults that hit synced data, to be injected after a crash. The next opening must notice them,
  // unless the comment says why it cannot. A fault that finds no such data returns false and
  // changes nothing.

  /// The newest synced batches vanish, as if a file was cut short. At most kKept of them. The
  /// watermark shows this loss, but after a power_cut() it may be too old to do so.
  bool lose_newest(std::size_t batches);
  /// The disk has ignored flushes: the newest synced batches never reached it, and neither did the
  /// watermark that told of them. At most kKept batches. The next opening cannot notice this. Only
  /// peers can, if they have heard of those batches. Returns the highest ordinal that is left, or
  /// nullopt if there are not so many batches.
  std::optional<base::Ordinal> ignore_flushes(std::size_t batches);
  base::Index last() const;
  /// One synced batch becomes unreadable; 0 is the newest, 1 the one before it. All later batches
  /// are lost with it, because recovery stops there, but their claims can still be read.
  bool damage(std::size_t batches_back);
  /// Flips one bit of the stored entry.
  bool alter_entry(base::Index index);
  void lose_watermark() { watermark_.clear(); }
  /// Log and watermark are gone. Identity, epoch and quarantine stay.
  void wipe();

  const Identity& identity() const { return identity_; }
  std::uint64_t epoch() const { return epoch_; }
  kv::ClusterVersion cluster_version() const { return cluster_version_; }
  const std::optional<std::string>& quarantine() const { return quarantine_; }
  /// How many batches were written, but not synced.
  std::size_t unsynced() const { return wal_.size() - synced_; }

  /// So many synced batches are kept apart, so that faults can hit them. Older ones are merged into
  /// rows_.
  static constexpr std::size_t kKept = 32;

 private:
  friend class MemoryLog;
  struct Batch {
    Claim claim;
    std::vector<RowChange> changes;
    bool readable = true;
  };
  using Rows = std::map<std::string, std::string, std::less<>>;

  static void apply(std::vector<RowChange> changes, Rows& rows);
  ReadableLog readable_log() const;
  void fold();

  const Identity identity_;
  std::uint64_t epoch_ = 0;
  kv::ClusterVersion cluster_version_ = kv::kFirstClusterVersion;
  bool initialised_ = false;
  std::optional<std::string> quarantine_;
  Rows rows_;                               // the log before the first batch of wal_
  std::deque<Batch> wal_;                   // the write-ahead log, oldest first
  std::size_t synced_ = 0;                  // so many batches of wal_ are durable
  std::vector<WatermarkRecord> watermark_;  // of the watermark, oldest first
};

class MemoryLog final : public LogStore {
 public:
  /// Opens the log on `disk` in a new epoch with this nonce. As with the real log, the guard checks
  /// it, and a loss puts the member in quarantine.
  static base::Result<std::unique_ptr<MemoryLog>> open(std::shared_ptr<MemoryLogDisk> disk,
                                                       std::uint64_t nonce);

  const LogContents& contents() const override { return contents_; }
  base::Opening opening() const override { return opening_; }
  Identity identity() const override { return disk_->identity(); }
  /// write() and sync() together.
  base::Status append(std::span<const raft::PersistRequest> requests) override;
  base::Result<std::vector<raft::EntryPtr>> load(base::Index from, base::Index to,
                                                 std::size_t limit_bytes) override;
  base::Status cut(const raft::EntryId& through) override;
  base::Status sync_watermark() override;
  base::Status quarantine(const std::string& reason) override;
  base::Status restart_after(const raft::EntryId& entry) override;
  base::Status upgrade(kv::ClusterVersion version) override;
  kv::ClusterVersion cluster_version() const override { return disk_->cluster_version(); }
  std::uint64_t syncs() const override { return syncs_; }
  std::uint64_t size_bytes() const override { return tail_.size_bytes(); }

  /// The first half of append(): puts one batch into the operating system's cache. The entries that
  /// it replaces can no longer be loaded, and the new ones cannot be loaded yet. Several batches
  /// may be written before a sync. Errors: as append().
  base::Status write(std::span<const raft::PersistRequest> requests);
  /// The second half of append(): on return, everything written so far is durable.
  base::Status sync();

 private:
  MemoryLog(std::shared_ptr<MemoryLogDisk> disk, base::Opening opening)
      : disk_(std::move(disk)), opening_(opening) {}

  void recover();
  void adopt(MemoryLogDisk::Rows rows, const Evidence& evidence);
  void finish_write();
  void put_synced(std::vector<RowChange> changes);
  void write_watermark();

  const std::shared_ptr<MemoryLogDisk> disk_;
  const base::Opening opening_;
  LogContents contents_;
  raft::HardState hard_state_;       // as of the last write
  bool hard_state_written_ = false;  // since the last sync
  bool ends_quarantine_ = false;     // a write since the last sync ends the quarantine
  LogTail tail_;                     // without the write in flight
  /// From tail_.first() to tail_.last(). An entry of recovered_ is null until it is loaded.
  std::deque<raft::EntryPtr> entries_;
  MemoryLogDisk::Rows recovered_;        // the log as it was opened
  std::optional<AppendPlan> in_flight_;  // the last write, until the next write or sync
  Claim written_;                        // what the next sync makes durable
  Claim durable_;
  std::uint64_t syncs_ = 0;
};

}  // namespace storage
