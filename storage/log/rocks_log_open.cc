// How RocksLog opens, with the checks of the log guard (log_guard.h). All of this runs before the
// threads start.
//
// An error may pass, so it is no damage at first (read_twice). If all members share a disk, it
// hits all of them, and they must not all go into quarantine.
//
// The order of the steps matters:
// 1. The write-ahead files are linked into the evidence folder, because RocksDB deletes them once
//    it has opened.
// 2. A loss is written to QUARANTINE before the log is changed.
// 3. The watermark is overwritten only then, because it says how much the log should hold.
// After a crash between two steps, the next opening finds everything that was readable before.
#include "storage/log/rocks_log.h"

#include <algorithm>
#include <utility>

#include "storage/log/zeros_ahead.h"
#include "storage/rocks/fault_file_system.h"
#include "storage/rocks/gated_file_system.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/volume_owner.h"
#include "storage/state/disk_trial.h"
#include "storage/volume/files.h"
#include "storage/volume/pinned_directory.h"
#include "storage/volume/volume.h"

namespace storage {
namespace {

using base::Code;
using base::Status;

constexpr std::size_t kRebuildBatchBytes = 1 << 20;

rocksdb::Status open_database(const std::string& path, rocksdb::Env* env, bool create,
                              std::unique_ptr<LogDatabase>* opened) {
  return LogDatabase::open(
      path, {.env = env, .create = create, .memtable_bytes = shares_at(path).memtable_bytes},
      opened);
}

/// Writes the readable part of a log into the empty database `target`. The entries are copied from
/// `source`, which is null if there are none.
rocksdb::Status copy_readable(const ReadableLog& readable, const raft::HardState& hard_state,
                              const LogDatabase* source, LogDatabase& target) {
  std::vector<RowChange> batch = {
      {std::string(kHardStateKey), encode_row(hard_state), {}},
      {std::string(kMarkerKey), encode_row(readable.marker), {}},
      {std::string(kOrdinalKey), encode_row(readable.recovered.ordinal), {}},
      {std::string(kOpeningsKey), encode_row(readable.openings), {}}};
  std::size_t batch_bytes = 0;
  std::unique_ptr<rocksdb::Iterator> row;
  if (source != nullptr) {
    row = source->entries(rocksdb::ReadOptions());
    row->Seek(entry_key(readable.marker.index.next()));
  }
  // The rows are counted, so that the iterator never steps beyond the last good one: the next may
  // be unreadable.
  for (std::size_t left = source != nullptr ? readable.metas.size() : 0; left > 0; --left) {
    if (!row->Valid()) return rocksdb::Status::Corruption("a row that was whole is gone");
    batch.push_back({row->key().ToString(), row->value().ToString(), {}});
    batch_bytes += row->value().size();
    if (batch_bytes >= kRebuildBatchBytes) {
      if (auto status = target.write(batch, std::nullopt); !status.ok()) return status;
      batch.clear();
      batch_bytes = 0;
    }
    if (left > 1) row->Next();
  }
  return target.write(batch, std::nullopt);
}

}  // namespace

/// Reads something of the log. Damage fails a second reading in the same way, and is then returned
/// as Corruption. That includes a bad sector, if the disk can keep new data: otherwise no start
/// could ever get over it. Any other failure is returned as an IOError.
rocksdb::Status RocksLog::read_twice(const std::function<rocksdb::Status()>& read) const {
  const rocksdb::Status first = read();
  if (first.ok()) return first;
  const std::string error = first.ToString();
  if (!is_damage(first) ||
      (is_disk_error(error) && !try_disk(options_.member_directory, options_.faults).is_ok()))
    return first.IsIOError() ? first : rocksdb::Status::IOError(error);
  const rocksdb::Status second = read();
  if (second.ok()) return second;
  if (second.ToString() != error)
    return rocksdb::Status::IOError(error + "; then " + second.ToString());
  return first.IsCorruption() ? first : rocksdb::Status::Corruption(error);
}

base::Result<std::unique_ptr<RocksLog>> RocksLog::open(const RocksLogOptions& options) {
  std::unique_ptr<RocksLog> log(new RocksLog(options));
  if (Status status = log->recover(); !status.is_ok()) return status;
  return log;
}

Status RocksLog::recover() {
  const auto system = make_zeros_ahead_file_system(
      make_waiting_file_system(make_gated_file_system(log_directory())));
  env_ = rocksdb::NewCompositeEnv(
      options_.faults == nullptr ? system : make_fault_file_system(system, options_.faults));
  return options_.initialised ? open_guarded() : create();
}

/// Makes the log of a new directory. If an earlier attempt was interrupted, its log is used, unless
/// something was appended to it.
Status RocksLog::create() {
  const rocksdb::Status status = open_database(log_directory(), env_.get(), true, &db_);
  if (!status.ok()) return to_status(status, "create the log " + log_directory());
  const auto marker = db_->rows().get(kMarkerKey);
  const auto entry = db_->entries(rocksdb::ReadOptions());
  entry->SeekToFirst();
  if (marker.is_ok() && !marker.value() && !entry->Valid() && entry->status().ok()) {
    const rocksdb::Status written = copy_readable(ReadableLog(), raft::HardState(), nullptr, *db_);
    if (!written.ok()) return to_status(written, "write to the log");
  }
  const ReadableLog readable = read_log(db_->rows());
  auto record = Watermark::read(watermark_path());
  if (!record) return record.status();
  const bool unused =
      record.value().value_or(WatermarkRecord()).claim == Claim() && readable.recovered == Claim();
  if (readable.damage || !unused) {
    return {Code::kCorrupt,
            options_.member_directory +
                " holds a log, but its file IDENTITY is missing: restore it, or give "
                "this member an empty directory"};
  }
  return start(readable, record.value());
}

/// Opens the log of a directory that was used before.
Status RocksLog::open_guarded() {
  auto reason = read_quarantine(options_.member_directory);
  if (!reason) return reason.status();
  contents_.quarantine = reason.value();
  quarantined_ = contents_.quarantine.has_value();
  auto evidence = gather_evidence();
  if (!evidence) return evidence.status();

  ReadableLog readable;
  const rocksdb::Status opened =
      read_twice([&] { return open_database(log_directory(), env_.get(), false, &db_); });
  if (opened.IsIOError()) return to_status(opened, "open " + log_directory());
  // Perhaps all that counts can be read, and something else is damaged. RocksDB would come across
  // it when it merges tables, and refuse to write, after each start anew. This comes before the
  // search for a loss, because an I/O error that passes must not begin a quarantine.
  const rocksdb::Status whole = opened.ok() ? read_twice([&] { return db_->verify(); }) : opened;
  if (whole.IsIOError()) return to_status(whole, "read " + log_directory());
  evidence->log_opened = opened.ok();
  evidence->log_error = with_given_paths(opened.ToString());
  if (opened.ok()) {
    // How a scan fails at a damaged table depends on the table's level. If RocksDB moved the table
    // between the two readings, the damage would look like an error that passes.
    if (!whole.ok()) db_->freeze();
    const rocksdb::Status read = read_twice([&] {
      readable = read_log(db_->rows());
      return readable.damage ? rocksdb::Status::Corruption(*readable.damage) : rocksdb::Status();
    });
    if (read.IsIOError()) return to_status(read, "read " + log_directory());
  }
  if (Status status = refuse_rollback(readable, evidence.value()); !status.is_ok()) return status;

  const auto loss = find_loss(readable, evidence.value());
  if (loss && !quarantined_) {
    if (Status status = begin_quarantine(*loss); !status.is_ok()) return status;
  }
  if (evidence->watermark) {
    readable.hard_state = merge(evidence->watermark->hard_state, readable.hard_state);
  }
  if (!whole.ok() || readable.damage) {
    if (Status status = replace_log(readable); !status.is_ok()) return status;
  }
  if (quarantined_) {
    if (Status status = settle_evidence(); !status.is_ok()) return status;
  }
  return start(readable, evidence->watermark);
}

base::Result<Evidence> RocksLog::gather_evidence() {
  Evidence evidence;
  auto record = Watermark::read(watermark_path());
  if (!record) return record.status();
  evidence.watermark = record.value();
  // The loss is known already, and its evidence is kept. Nothing found now could change the
  // verdict.
  if (quarantined_) return evidence;
  if (Status status = evidence_.collect(log_directory()); !status.is_ok()) return status;
  evidence_undecided_ = true;
  auto claim = evidence_.highest_claim();
  if (!claim) return claim.status();
  evidence.claim = claim.value();
  return evidence;
}

/// Ordinals begin with the epoch. So they would go back if an earlier opening had this epoch or a
/// higher one. That happens when somebody has put back an old copy of EPOCH.
Status RocksLog::refuse_rollback(const ReadableLog& readable, const Evidence& evidence) const {
  std::uint64_t seen = readable.recovered.ordinal.epoch;
  if (evidence.watermark) seen = std::max(seen, evidence.watermark->claim.ordinal.epoch);
  if (evidence.claim) seen = std::max(seen, evidence.claim->ordinal.epoch);
  if (seen < options_.opening.epoch) return Status::ok();
  return {Code::kRolledBack, options_.member_directory + ": EPOCH says that this is opening " +
                                 std::to_string(options_.opening.epoch) +
                                 ", but the log was written in opening " + std::to_string(seen) +
                                 ": EPOCH was put back to an older state"};
}

/// Puts the member in quarantine, and keeps a copy of the watermark, which start() overwrites.
Status RocksLog::begin_quarantine(const std::string& loss) {
  if (Status status = quarantine(loss); !status.is_ok()) return status;
  contents_.quarantine = loss;
  return evidence_.keep_copy(watermark_path());
}

/// Puts a new log with the readable part in the place of the damaged one, which goes into the
/// evidence folder. The two are swapped in one step. Otherwise a crash could leave no log at all,
/// and the next opening would begin with an empty one.
Status RocksLog::replace_log(const ReadableLog& readable) {
  const auto place = evidence_.place_for_replacement();
  if (!place) return place.status();
  std::unique_ptr<LogDatabase> target;
  rocksdb::Status status = open_database(place.value(), env_.get(), true, &target);
  if (status.ok()) status = copy_readable(readable, readable.hard_state, db_.get(), *target);
  if (!status.ok()) return to_status(status, "write a new log " + place.value());
  target.reset();
  db_.reset();
  Status replaced = evidence_.replace(log_directory(), place.value());
  if (!replaced.is_ok()) return replaced;
  status = open_database(log_directory(), env_.get(), false, &db_);
  return to_status(status, "open " + log_directory());
}

/// Takes the log into use. All of `readable` is durable, since RocksDB flushes what it recovers.
Status RocksLog::start(const ReadableLog& readable, const std::optional<WatermarkRecord>& record) {
  hard_state_ = readable.hard_state;
  tail_ = LogTail(readable.marker, readable.metas);
  size_bytes_ = tail_.size_bytes();
  durable_ = readable.recovered;
  contents_ = contents_of(readable, hard_state_, contents_.quarantine);
  auto watermark = Watermark::open(
      watermark_path(), {record ? record->sequence : 0, durable_, hard_state_}, options_.faults);
  if (!watermark) return watermark.status();
  watermark_ = std::move(watermark).value();
  Status status =
      write_synced({{std::string(kOpeningsKey), row_of_openings(contents_, options_.opening), {}}},
                   "write to the log which openings it has seen");
  return status.is_ok() ? sync_directory(options_.member_directory) : status;
}

}  // namespace storage
