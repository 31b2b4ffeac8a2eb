#include "storage/log/log_database.h"

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>
#include <rocksdb/write_batch.h>

#include "base/check.h"
#include "base/open_files.h"
#include "storage/rocks/compaction_threads.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/volume_owner.h"

namespace storage {
namespace {

constexpr std::size_t kSmallRows = 0, kEntries = 1;  // the column families

rocksdb::DBOptions database_options(const std::string& path, const LogDatabase::Options& asked) {
  rocksdb::DBOptions options;
  options.env = asked.env != nullptr ? asked.env : rocksdb::Env::Default();
  options.create_if_missing = asked.create;
  // If a damaged database has lost its family of entries, the log guard then finds an empty log,
  // and the claims show what was lost.
  options.create_missing_column_families = true;
  // Otherwise the family of small rows, which hardly grows, would keep all write-ahead files.
  options.atomic_flush = true;
  options.allow_concurrent_memtable_write = false;
  // RocksDB then names an older write-ahead file that is missing. Before 7.10 it can do so falsely,
  // after its MANIFEST has rolled over. The guard finds the loss without it.
  options.track_and_verify_wals_in_manifest = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 710;
  // Recovery ends at the first damaged record, since a crash may leave a torn one. The guard then
  // finds out whether synced data was lost with it.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  // After an error RocksDB must not try again by itself. The process ends, and the next opening
  // judges what the disk has kept.
  options.max_bgerror_resume_count = 0;
  options.max_open_files = static_cast<int>(base::open_files().each_database);
  options.stats_dump_period_sec = 0;
  options.max_manifest_file_size = asked.manifest_bytes;
  // Later versions of RocksDB 10 would raise that limit by themselves.
  [](auto& any) {
    if constexpr (requires { any.max_manifest_space_amp_pct; }) any.max_manifest_space_amp_pct = 0;
  }(options);
  options.info_log = make_info_log(path);
  options.info_log_level = rocksdb::WARN_LEVEL;
  set_up_compaction_threads(options);
  return options;
}

rocksdb::ColumnFamilyOptions family_options(const LogDatabase::Options& asked) {
  rocksdb::ColumnFamilyOptions options;
  options.write_buffer_size = asked.memtable_bytes;
  options.max_write_buffer_number = 4;
  options.compression = rocksdb::kNoCompression;
  options.target_file_size_base = asked.memtable_bytes;  // small: a cut drops only whole tables
  // Each new table goes on to the second level at once, because a cut drops none of the first. That
  // costs nothing, as long as tables do not overlap.
  options.level0_file_num_compaction_trigger = 1;
  options.level_compaction_dynamic_level_bytes = false;  // from RocksDB 8.4 on, true is the default
  rocksdb::BlockBasedTableOptions table;
  table.format_version = kTableFormatVersion;
  table.block_cache = rocksdb::NewLRUCache(4 << 20, 1);
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

}  // namespace

rocksdb::Status LogDatabase::open(const std::string& path, const Options& options,
                                  std::unique_ptr<LogDatabase>* opened) {
  const rocksdb::ColumnFamilyOptions family = family_options(options);
  std::unique_ptr<LogDatabase> database(new LogDatabase);
  rocksdb::DB* db = nullptr;
  const rocksdb::Status status =
      rocksdb::DB::Open(database_options(path, options), path,
                        {{"default", family}, {"entries", family}}, &database->families_, &db);
  database->db_.reset(db);
  if (status.ok()) *opened = std::move(database);
  return status;
}

LogDatabase::~LogDatabase() {
  for (rocksdb::ColumnFamilyHandle* each : families_) db_->DestroyColumnFamilyHandle(each);
}

rocksdb::ColumnFamilyHandle* LogDatabase::family(std::string_view key) const {
  return families_[index_of_key(key) ? kEntries : kSmallRows];
}

std::unique_ptr<rocksdb::Iterator> LogDatabase::entries(const rocksdb::ReadOptions& options) const {
  return std::unique_ptr<rocksdb::Iterator>(db_->NewIterator(options, families_[kEntries]));
}

LogRows LogDatabase::rows() {
  LogRows rows;
  rows.get = [this](std::string_view key) -> base::Result<std::optional<std::string>> {
    std::string value;
    const rocksdb::Status status =
        db_->Get(rocksdb::ReadOptions(), family(key), rocksdb::Slice(key), &value);
    if (status.IsNotFound()) return std::optional<std::string>();
    if (!status.ok()) return to_status(status, "read the log");
    return std::optional(std::move(value));
  };
  rows.scan_entries = [this](std::string_view begin, const auto& visit) {
    rocksdb::ReadOptions options;
    options.fill_cache = false;
    const auto row = entries(options);
    std::string from(begin);  // all rows before it were visited
    // RocksDB 7.8 may lose the error of a table that cannot be read, and then the scan seems to be
    // at its end. A new search from there finds that table again, and returns its error.
    for (row->Seek(from); row->Valid(); row->Seek(from)) {
      for (; row->Valid(); row->Next()) {
        from.assign(row->key().data(), row->key().size());
        from.push_back('\0');
        if (!visit(row->key().ToStringView(), row->value().ToStringView())) {
          return base::Status::ok();
        }
      }
      if (!row->status().ok()) break;
    }
    return to_status(row->status(), "read the log");
  };
  return rows;
}

rocksdb::Status LogDatabase::verify() const {
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  return db_->VerifyChecksum(options);
}

void LogDatabase::freeze() {
  db_->PauseBackgroundWork().PermitUncheckedError();  // it cannot fail
}

rocksdb::Status LogDatabase::write(const std::vector<RowChange>& changes,
                                   std::optional<Claim> claim) {
  constexpr std::size_t kHeadBytes = 64;  // of the batch with its claim, and at most of each change
  std::size_t bytes = kHeadBytes;
  for (const RowChange& change : changes)
    bytes += kHeadBytes + (change.value ? change.value->size() : 0);
  rocksdb::WriteBatch batch(bytes);
  // This only adds to a batch in memory, which cannot fail. The write can.
  const auto added = [](const rocksdb::Status& status) { CHECK(status.ok(), status.ToString()); };
  if (claim) added(batch.PutLogData(encode_claim(*claim)));
  for (const RowChange& change : changes) {
    rocksdb::ColumnFamilyHandle* into = family(change.key);
    added(change.value ? batch.Put(into, change.key, *change.value)
                       : batch.DeleteRange(into, change.key, change.end));
  }
  rocksdb::WriteOptions options;
  options.sync = true;
  return db_->Write(options, &batch);
}

bool LogDatabase::has_lost_wal() {
  // Names the file if it is lost.
  const auto look = [this]() -> std::string {
    std::unique_ptr<rocksdb::LogFile> file;
    const rocksdb::Status status = db_->GetCurrentWalFile(&file);
    if (!status.ok()) return status.IsPathNotFound() ? status.ToString() : "";
    if (file->LogNumber() == wal_number_ && file->SizeFileBytes() < wal_bytes_)
      return file->PathName();
    wal_number_ = file->LogNumber();
    wal_bytes_ = file->SizeFileBytes();
    return "";
  };
  // RocksDB may have rotated the file during the first look. Then the second names another one.
  const std::string lost = look();
  return !lost.empty() && look() == lost;
}

rocksdb::Status LogDatabase::rotate_wal() {
  // RocksDB keeps a file that it has not written to. No row has the empty key.
  const rocksdb::Status status = db_->Delete({}, families_[kSmallRows], "");
  return status.ok() ? db_->Flush({}, families_) : status;
}

rocksdb::Status LogDatabase::drop_below(base::Index first) {
  const std::string begin = entry_key(base::Index()), end = entry_key(first);
  const rocksdb::Slice begin_slice(begin), end_slice(end);
  return rocksdb::DeleteFilesInRange(db_.get(), families_[kEntries], &begin_slice, &end_slice,
                                     false);
}

}  // namespace storage
