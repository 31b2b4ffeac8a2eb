#include "storage/log/memory_log.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace storage {
namespace {

using base::Code;
using base::Status;

/// At most so many records of the watermark are cached. A power cut keeps one of them.
constexpr std::size_t kMaxCachedRecords = 8;

}  // namespace

// ---- MemoryLogDisk ----

void MemoryLogDisk::apply(std::vector<RowChange> changes, Rows& rows) {
  for (RowChange& change : changes) {
    if (change.value) {
      rows[std::move(change.key)] = std::move(*change.value);
    } else {
      rows.erase(rows.lower_bound(change.key), rows.lower_bound(change.end));
    }
  }
}

void MemoryLogDisk::fold() {
  while (synced_ > kKept) {
    apply(std::move(wal_.front().changes), rows_);
    wal_.pop_front();
    --synced_;
  }
}

void MemoryLogDisk::kill(base::Random& random) {
  if (unsynced() > 0 && random.chance(2)) wal_.pop_back();
}

void MemoryLogDisk::power_cut(base::Random& random) {
  for (std::size_t i = synced_; i < wal_.size(); ++i) {
    const std::uint64_t fate = random.below(3);
    if (fate == 0) wal_.resize(i);
    if (fate == 1) wal_[i].readable = false;
  }
  if (watermark_.size() > 1) watermark_ = {watermark_[random.below(watermark_.size())]};
}

bool MemoryLogDisk::lose_newest(std::size_t batches) {
  if (batches == 0 || batches > synced_) return false;
  synced_ -= batches;
  wal_.resize(synced_);
  return true;
}

bool MemoryLogDisk::damage(std::size_t batches_back) {
  if (batches_back >= synced_) return false;
  wal_[synced_ - 1 - batches_back].readable = false;
  return true;
}

bool MemoryLogDisk::alter_entry(base::Index index) {
  const std::string key = entry_key(index);
  const auto flip = [](std::string& value) { value[value.size() / 2] ^= 1; };
  for (auto batch = wal_.rbegin(); batch != wal_.rend(); ++batch) {
    for (auto change = batch->changes.rbegin(); change != batch->changes.rend(); ++change) {
      if (!change->value && change->key <= key && key < change->end) return false;
      if (!change->value || change->key != key) continue;
      flip(*change->value);
      return true;
    }
  }
  const auto row = rows_.find(key);
  if (row == rows_.end()) return false;
  flip(row->second);
  return true;
}

void MemoryLogDisk::wipe() {
  rows_.clear();
  wal_.clear();
  synced_ = 0;
  watermark_.clear();
}

// ---- MemoryLog ----

base::Result<std::unique_ptr<MemoryLog>> MemoryLog::open(std::shared_ptr<MemoryLogDisk> disk,
                                                         std::uint64_t nonce) {
  const base::Opening opening{++disk->epoch_, nonce};
  auto log = std::unique_ptr<MemoryLog>(new MemoryLog(std::move(disk), opening));
  log->recover();
  return log;
}

/// Does what RocksDB and the guard do together: replays the batches up to the first unreadable one,
/// collects the claims of all readable ones, and judges by them.
void MemoryLog::recover() {
  MemoryLogDisk& disk = *disk_;
  if (!disk.initialised_) {
    disk.rows_ = {{std::string(kHardStateKey), encode_row(raft::HardState())},
                  {std::string(kMarkerKey), encode_row(raft::EntryId())},
                  {std::string(kOrdinalKey), encode_row(base::Ordinal())},
                  {std::string(kOpeningsKey), encode_row(std::vector<raft::EarlierOpening>())}};
    disk.watermark_ = {WatermarkRecord()};
    disk.initialised_ = true;
  }
  Evidence evidence;
  if (!disk.watermark_.empty()) evidence.watermark = disk.watermark_.back();
  evidence.log_opened = !disk.rows_.empty();
  if (!evidence.log_opened) evidence.log_error = "it is gone";
  for (const MemoryLogDisk::Batch& batch : disk.wal_) {
    if (!batch.readable) continue;
    if (!evidence.claim || evidence.claim->ordinal < batch.claim.ordinal) {
      evidence.claim = batch.claim;
    }
  }
  const auto unreadable = std::find_if(disk.wal_.begin(), disk.wal_.end(),
                                       [](const auto& batch) { return !batch.readable; });
  disk.wal_.erase(unreadable, disk.wal_.end());
  disk.synced_ = disk.wal_.size();

  MemoryLogDisk::Rows rows = disk.rows_;
  for (const MemoryLogDisk::Batch& batch : disk.wal_) MemoryLogDisk::apply(batch.changes, rows);
  adopt(std::move(rows), evidence);
}

namespace {

LogRows reader_of(const std::map<std::string, std::string, std::less<>>& rows) {
  LogRows reader;
  reader.get = [&rows](std::string_view key) -> base::Result<std::optional<std::string>> {
    const auto row = rows.find(key);
    if (row == rows.end()) return std::optional<std::string>();
    return std::optional(row->second);
  };
  reader.scan_entries = [&rows](std::string_view begin, const auto& visit) {
    for (auto row = rows.lower_bound(begin); row != rows.end(); ++row) {
      if (!visit(row->first, row->second)) break;
    }
    return Status::ok();
  };
  return reader;
}

}  // namespace

ReadableLog MemoryLogDisk::readable_log() const {
  Rows rows = rows_;
  for (const Batch& batch : wal_) apply(batch.changes, rows);
  return read_log(reader_of(rows));
}

base::Index MemoryLogDisk::last() const {
  return readable_log().recovered.last;
}

std::optional<base::Ordinal> MemoryLogDisk::ignore_flushes(std::size_t batches) {
  if (!lose_newest(batches)) return std::nullopt;
  const ReadableLog left = readable_log();
  const std::uint64_t sequence = watermark_.empty() ? 0 : watermark_.back().sequence;
  watermark_ = {WatermarkRecord{sequence, left.recovered, left.hard_state}};
  return left.recovered.ordinal;
}

/// Lets the guard judge the log, and goes on with the part that is readable.
void MemoryLog::adopt(MemoryLogDisk::Rows rows, const Evidence& evidence) {
  MemoryLogDisk& disk = *disk_;
  const ReadableLog readable = read_log(reader_of(rows));
  if (!disk.quarantine_) disk.quarantine_ = find_loss(readable, evidence);
  hard_state_ = evidence.watermark ? merge(evidence.watermark->hard_state, readable.hard_state)
                                   : readable.hard_state;
  if (!evidence.log_opened || readable.damage) {
    rows.erase(rows.lower_bound(entry_key(readable.recovered.last.next())), rows.end());
    rows[std::string(kHardStateKey)] = encode_row(hard_state_);
    rows[std::string(kMarkerKey)] = encode_row(readable.marker);
    rows[std::string(kOrdinalKey)] = encode_row(readable.recovered.ordinal);
    rows[std::string(kOpeningsKey)] = encode_row(readable.openings);
    rows.erase(std::string(kClaimKey));
    disk.rows_ = rows;
    disk.wal_.clear();
    disk.synced_ = 0;
  }
  contents_ = contents_of(readable, hard_state_, disk.quarantine_);
  tail_ = LogTail(readable.marker, readable.metas);
  entries_.resize(readable.metas.size());
  recovered_ = std::move(rows);
  written_ = durable_ = readable.recovered;
  write_watermark();
  disk.watermark_ = {disk.watermark_.back()};
  put_synced({{std::string(kOpeningsKey), row_of_openings(contents_, opening_), {}}});
}

void MemoryLog::write_watermark() {
  std::vector<WatermarkRecord>& records = disk_->watermark_;
  const std::uint64_t sequence = records.empty() ? 1 : records.back().sequence + 1;
  // The first record is the durable one, so the oldest in the cache goes.
  if (records.size() >= kMaxCachedRecords) records.erase(records.begin() + 1);
  records.push_back({sequence, durable_, hard_state_});
}

Status MemoryLog::append(std::span<const raft::PersistRequest> requests) {
  if (Status status = write(requests); !status.is_ok()) return status;
  return sync();
}

Status MemoryLog::write(std::span<const raft::PersistRequest> requests) {
  if (disk_->epoch_ != opening_.epoch) return opened_elsewhere(opening_.epoch, disk_->epoch_);
  finish_write();
  auto plan = plan_append(requests, tail_, written_.ordinal, hard_state_.term);
  if (!plan) return plan.status();
  disk_->wal_.push_back({durable_, plan->changes(tail_.last(), cluster_version()), true});
  plan->hide_replaced(tail_);
  ends_quarantine_ |= plan->end_quarantine;
  if (plan->hard_state) {
    hard_state_ = *plan->hard_state;
    hard_state_written_ = true;
  }
  written_ = plan->after;
  in_flight_ = std::move(plan).value();
  return Status::ok();
}

/// Brings entries_ and tail_ up to date with the last write, as RocksLog does once it is durable.
void MemoryLog::finish_write() {
  if (!in_flight_) return;
  const AppendPlan plan = *std::exchange(in_flight_, std::nullopt);
  if (plan.restart) {
    entries_.clear();
  } else if (plan.truncate_from) {
    entries_.resize(std::min<std::size_t>(entries_.size(), *plan.truncate_from - tail_.first()));
  }
  entries_.insert(entries_.end(), plan.entries.begin(), plan.entries.end());
  plan.apply(tail_);
}

Status MemoryLog::sync() {
  finish_write();
  disk_->synced_ = disk_->wal_.size();
  ++syncs_;
  durable_ = written_;
  write_watermark();
  if (std::exchange(hard_state_written_, false)) disk_->watermark_ = {disk_->watermark_.back()};
  if (std::exchange(ends_quarantine_, false)) disk_->quarantine_.reset();
  disk_->fold();
  return Status::ok();
}

/// Writes a batch and syncs. As with a real file, that also syncs what write() has left in the
/// cache.
void MemoryLog::put_synced(std::vector<RowChange> changes) {
  disk_->wal_.push_back({durable_, std::move(changes), true});
  disk_->synced_ = disk_->wal_.size();
  ++syncs_;
  disk_->fold();
}

base::Result<std::vector<raft::EntryPtr>> MemoryLog::load(base::Index from, base::Index to,
                                                          std::size_t limit_bytes) {
  CHECK(from <= to);
  if (from < tail_.first() || to > tail_.last_readable()) return not_in_log(from, to, tail_);
  std::vector<raft::EntryPtr> loaded;
  std::size_t bytes = 0;
  for (base::Index index = from; index <= to; index = index.next()) {
    raft::EntryPtr& entry = entries_[index - tail_.first()];
    if (entry == nullptr) entry = decode_entry(index, recovered_.at(entry_key(index)))->entry;
    if (!loaded.empty() && bytes + entry->size_bytes() > limit_bytes) break;
    bytes += entry->size_bytes();
    loaded.push_back(entry);
  }
  return loaded;
}

Status MemoryLog::cut(const raft::EntryId& through) {
  if (!needs_cut(tail_, through)) return Status::ok();
  const base::Index first = through.index.next();
  put_synced({{std::string(kMarkerKey), encode_row(through), {}},
              {entry_key(tail_.first()), std::nullopt, entry_key(first)}});
  entries_.erase(entries_.begin(),
                 entries_.begin() + static_cast<std::ptrdiff_t>(first - tail_.first()));
  tail_.cut(through);
  return Status::ok();
}

Status MemoryLog::sync_watermark() {
  disk_->watermark_ = {disk_->watermark_.back()};
  return Status::ok();
}

Status MemoryLog::quarantine(const std::string& reason) {
  if (!disk_->quarantine_) disk_->quarantine_ = reason;
  return Status::ok();
}

Status MemoryLog::upgrade(kv::ClusterVersion version) {
  disk_->cluster_version_ = std::max(disk_->cluster_version_, version);
  return Status::ok();
}

Status MemoryLog::restart_after(const raft::EntryId& entry) {
  CHECK(written_.ordinal.epoch < opening_.epoch, "only before anything else runs");
  // The new log gets a higher ordinal than any claim about the old one. Otherwise the next opening
  // would take the removed entries for lost ones.
  const base::Ordinal ordinal{opening_.epoch, 0};
  put_synced({{entry_key(base::Index()), std::nullopt, entry_key(base::Index(~std::uint64_t{0}))},
              {std::string(kMarkerKey), encode_row(entry), {}},
              {std::string(kOrdinalKey), encode_row(ordinal), {}}});
  entries_.clear();
  tail_ = LogTail(entry, {});
  written_ = durable_ = Claim{ordinal, entry.index, entry.term};
  restart(contents_, ordinal, entry);
  write_watermark();
  return sync_watermark();
}

}  // namespace storage
