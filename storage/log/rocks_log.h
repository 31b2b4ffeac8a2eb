// RocksLog: the server's Raft log, in a RocksDB database of its own. When it opens, the log guard
// (log_guard.h) checks whether everything that was synced is still there: rocks_log_open.cc.
// Everything after that is in rocks_log.cc. log_store.h says which thread may call what.
//
// It uses these files in DIR/member: log/ (the database), watermark, evidence/ and
// evidence.undecided/ (evidence.h), QUARANTINE, FORMAT, and EPOCH, which it only reads, to notice
// that another process has opened the directory.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include <rocksdb/env.h>

#include "storage/log/append_plan.h"
#include "storage/log/evidence.h"
#include "storage/log/identity.h"
#include "storage/log/log_database.h"
#include "storage/log/log_guard.h"
#include "storage/log/log_store.h"
#include "storage/log/log_tail.h"
#include "storage/log/watermark.h"
#include "storage/volume/faults.h"

namespace storage {

struct RocksLogOptions {
  std::string member_directory;
  Identity identity;
  base::Opening opening;           // already written to EPOCH
  bool initialised = true;         // false: a new directory, whose log is yet to be made
  VolumeFaults* faults = nullptr;  // injected ones; outlives the log; null: none
  kv::ClusterVersion cluster_version = kv::kFirstClusterVersion;  // by FORMAT
};

/// Invariants:
/// - The watermark and the claims state only what was synced before.
/// - A loss is written to QUARANTINE before anything else is changed. The files that prove it are
///   kept, also when the quarantine has ended.
/// - After the first error, append() writes nothing any more.
class RocksLog final : public LogStore {
 public:
  /// Lets the guard check the log, and opens the part that is readable. Lost data is not an error:
  /// contents().quarantine tells of it. Errors: kIo, kDiskFull; kCorrupt: there is a log, but no
  /// IDENTITY; kRolledBack: the log was written in this epoch or a later one, so somebody has put
  /// back an old EPOCH.
  static base::Result<std::unique_ptr<RocksLog>> open(const RocksLogOptions& options);
  ~RocksLog() override;

  const LogContents& contents() const override { return contents_; }
  base::Opening opening() const override { return options_.opening; }
  Identity identity() const override { return options_.identity; }
  base::Status append(std::span<const raft::PersistRequest> requests) override;
  base::Result<std::vector<raft::EntryPtr>> load(base::Index from, base::Index to,
                                                 std::size_t limit_bytes) override;
  base::Status cut(const raft::EntryId& through) override;
  base::Status sync_watermark() override;
  base::Status quarantine(const std::string& reason) override;
  base::Status restart_after(const raft::EntryId& entry) override;
  base::Status upgrade(kv::ClusterVersion version) override;
  kv::ClusterVersion cluster_version() const override { return cluster_version_.load(); }
  std::uint64_t syncs() const override { return syncs_.load(); }
  std::uint64_t size_bytes() const override { return size_bytes_.load(); }
  /// As DataDirectory::probe().
  base::Result<bool> probe();

 private:
  explicit RocksLog(const RocksLogOptions& options);

  // The steps of open(), in rocks_log_open.cc.
  base::Status recover();
  base::Status create();
  base::Status open_guarded();
  rocksdb::Status read_twice(const std::function<rocksdb::Status()>& read) const;
  base::Result<Evidence> gather_evidence();
  base::Status refuse_rollback(const ReadableLog& readable, const Evidence& evidence) const;
  base::Status begin_quarantine(const std::string& loss);
  base::Status replace_log(const ReadableLog& readable);
  base::Status start(const ReadableLog& readable, const std::optional<WatermarkRecord>& record);
  std::string log_directory() const { return options_.member_directory + "/log"; }
  std::string watermark_path() const { return options_.member_directory + "/watermark"; }

  base::Status append_once(std::span<const raft::PersistRequest> requests);
  base::Status write_synced(const std::vector<RowChange>& changes, std::string_view what);
  base::Status settle_evidence();

  const RocksLogOptions options_;
  std::unique_ptr<rocksdb::Env> env_;  // outlives db_
  std::unique_ptr<LogDatabase> db_;
  std::unique_ptr<Watermark> watermark_;
  EvidenceFolder evidence_;
  LogContents contents_;

  // Log thread.
  EpochFence fence_;
  raft::HardState hard_state_;
  base::Status failure_;  // the first error; append() returns it from then on

  // Disk thread.
  EpochFence probe_fence_ = fence_;
  // True until settle_evidence() has kept or removed the files that this opening has collected.
  bool evidence_undecided_ = false;

  std::mutex mutex_;  // not held during a write or a sync
  LogTail tail_;      // guarded by mutex_
  Claim durable_;     // guarded by mutex_; what the next claim states

  // True once this opening was in quarantine, even if that has ended: the evidence is then kept.
  std::atomic<bool> quarantined_{false};
  std::atomic<kv::ClusterVersion> cluster_version_{options_.cluster_version};
  std::atomic<std::uint64_t> syncs_{0};
  std::atomic<std::uint64_t> size_bytes_{0};
};

}  // namespace storage
