#include "storage/log/rocks_log.h"

#include <utility>

#include "base/check.h"
#include "storage/rocks/rocks_status.h"

namespace storage {
namespace {

using base::Code;
using base::Status;

}  // namespace

RocksLog::RocksLog(const RocksLogOptions& options)
    : options_(options),
      evidence_(options.member_directory, options.opening.epoch),
      fence_(options.member_directory, options.opening) {}

RocksLog::~RocksLog() {
  // An error here can be ignored: a watermark that is too old never raises a false alarm.
  if (watermark_ && failure_.is_ok()) (void)watermark_->sync();
  if (watermark_ && failure_.is_ok() && db_->has_lost_wal()) (void)db_->rotate_wal();
}

base::Result<bool> RocksLog::probe() {
  const Status fenced = probe_fence_.check();
  if (fenced.code() == Code::kWrongMember || fenced.code() == Code::kLocked) return fenced;
  if (!db_->has_lost_wal()) return false;
  const Status rotated = to_status(db_->rotate_wal(), "replace the deleted file of the log");
  if (!rotated.is_ok()) return rotated;
  return true;
}

Status RocksLog::append(std::span<const raft::PersistRequest> requests) {
  if (failure_.is_ok() && !requests.empty()) failure_ = append_once(requests);
  return failure_;
}

Status RocksLog::append_once(std::span<const raft::PersistRequest> requests) {
  if (Status status = fence_.check(); !status.is_ok()) return status;
  std::unique_lock lock(mutex_);
  auto plan = plan_append(requests, tail_, durable_.ordinal, hard_state_.term);
  if (!plan) return plan.status();
  const std::vector<RowChange> changes = plan->changes(tail_.last(), cluster_version());
  plan->hide_replaced(tail_);
  lock.unlock();

  if (Status status = write_synced(changes, "write to the log"); !status.is_ok()) return status;

  lock.lock();
  plan->apply(tail_);
  durable_ = plan->after;
  size_bytes_ = tail_.size_bytes();
  lock.unlock();
  if (plan->hard_state) hard_state_ = *plan->hard_state;
  if (Status status = watermark_->write(plan->after, hard_state_); !status.is_ok()) return status;
  // Term and vote are made durable in a second place before the member answers. So even if the log
  // loses them, it does not vote twice in one term.
  if (plan->hard_state) {
    if (Status status = watermark_->sync(); !status.is_ok()) return status;
  }
  return plan->end_quarantine ? remove_quarantine(options_.member_directory) : Status::ok();
}

/// Writes the changes as one batch and syncs once. The batch begins with a claim about those before
/// it.
Status RocksLog::write_synced(const std::vector<RowChange>& changes, std::string_view what) {
  std::unique_lock lock(mutex_);
  const Claim claim = durable_;
  lock.unlock();
  const rocksdb::Status status = db_->write(changes, claim);
  ++syncs_;
  return to_status(status, what);
}

base::Result<std::vector<raft::EntryPtr>> RocksLog::load(base::Index from, base::Index to,
                                                         std::size_t limit_bytes) {
  CHECK(from <= to);
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  const std::string end = entry_key(to.next());
  const rocksdb::Slice upper_bound(end);
  options.iterate_upper_bound = &upper_bound;
  std::unique_ptr<rocksdb::Iterator> row;
  {
    // The iterator is made under the lock, and sees the database as it is now. So it finds every
    // entry that the tail has, even if the log is truncated or cut while it reads.
    std::lock_guard lock(mutex_);
    if (from < tail_.first() || to > tail_.last_readable()) return not_in_log(from, to, tail_);
    row = db_->entries(options);
  }
  std::vector<raft::EntryPtr> loaded;
  std::size_t bytes = 0;
  base::Index index = from;
  for (row->Seek(entry_key(from)); row->Valid() && index <= to; row->Next(), index = index.next()) {
    if (row->key() != rocksdb::Slice(entry_key(index))) break;
    auto decoded = decode_entry(index, row->value().ToStringView());
    if (!decoded) break;
    if (!loaded.empty() && bytes + decoded->entry->size_bytes() > limit_bytes) return loaded;
    bytes += decoded->entry->size_bytes();
    loaded.push_back(std::move(decoded->entry));
  }
  if (!row->status().ok()) return to_status(row->status(), "read the log");
  if (index <= to) {
    return Status(Code::kCorrupt,
                  "entry " + std::to_string(index.value) + " of the log is missing or altered");
  }
  return loaded;
}

Status RocksLog::cut(const raft::EntryId& through) {
  {
    std::lock_guard lock(mutex_);
    if (!needs_cut(tail_, through)) return Status::ok();
  }
  // The log thread may be in append() meanwhile. RocksDB writes one batch after the other.
  Status status = write_synced({{std::string(kMarkerKey), encode_row(through), {}}}, "cut the log");
  if (!status.is_ok()) return status;
  {
    std::lock_guard lock(mutex_);
    tail_.cut(through);
    size_bytes_ = tail_.size_bytes();
  }
  // Only now, because the marker is durable. Otherwise a crash could bring back a log whose first
  // entries are gone.
  return to_status(db_->drop_below(through.index.next()), "free what was cut off the log");
}

Status RocksLog::sync_watermark() {
  if (Status status = watermark_->sync_if_due(); !status.is_ok()) return status;
  // The first call comes after reconcile(), which may still find a loss by the state.
  return evidence_undecided_ ? settle_evidence() : Status::ok();
}

/// Keeps the files that this opening has collected if it has found a loss, and otherwise removes
/// them.
Status RocksLog::settle_evidence() {
  evidence_undecided_ = false;
  if (!quarantined_) return evidence_.discard();
  auto reason = read_quarantine(options_.member_directory);
  if (!reason) return reason.status();
  return evidence_.keep(reason.value().value_or("a loss that a leader has repaired since"));
}

Status RocksLog::quarantine(const std::string& reason) {
  Status status = write_quarantine(options_.member_directory, reason);
  if (status.is_ok()) quarantined_ = true;
  return status;
}

Status RocksLog::upgrade(kv::ClusterVersion version) {
  if (version <= cluster_version()) return Status::ok();
  Status status = write_format(options_.member_directory, version);
  if (status.is_ok()) cluster_version_ = version;
  return status;
}

Status RocksLog::restart_after(const raft::EntryId& entry) {
  CHECK(durable_.ordinal.epoch < options_.opening.epoch, "only before anything else runs");
  // The new log gets a higher ordinal than any claim about the old one. Otherwise the next opening
  // would take the removed entries for lost ones.
  const base::Ordinal ordinal{options_.opening.epoch, 0};
  Status status = write_synced(
      {{entry_key(base::Index()), std::nullopt, entry_key(base::Index(~std::uint64_t{0}))},
       {std::string(kMarkerKey), encode_row(entry), {}},
       {std::string(kOrdinalKey), encode_row(ordinal), {}}},
      "restart the log");
  if (!status.is_ok()) return failure_ = status;
  tail_ = LogTail(entry, {});
  durable_ = Claim{ordinal, entry.index, entry.term};
  size_bytes_ = 0;
  restart(contents_, ordinal, entry);
  status = watermark_->write(durable_, hard_state_);
  return status.is_ok() ? watermark_->sync() : status;
}

}  // namespace storage
