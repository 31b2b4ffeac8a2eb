#include "storage/bottommost_tables.h"

#include <rocksdb/env.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

namespace storage {
namespace {

struct LiveTable {
  rocksdb::ColumnFamilyHandle* family;
  int level;
  rocksdb::SstFileMetaData file;

  bool overlaps(const LiveTable& other) const {
    return file.smallestkey <= other.file.largestkey && other.file.smallestkey <= file.largestkey;
  }
};

std::uint64_t database_property(rocksdb::DB& db, const std::string& name) {
  std::uint64_t value = 0;
  return db.GetIntProperty(name, &value) ? value : 0;
}

/// The disk reserve has room for one compaction at a time.
bool is_compacting(rocksdb::DB& db) {
  return database_property(db, rocksdb::DB::Properties::kNumRunningCompactions) > 0;
}

rocksdb::SequenceNumber oldest_readable_sequence(rocksdb::DB& db) {
  if (database_property(db, rocksdb::DB::Properties::kNumSnapshots) == 0)
    return db.GetLatestSequenceNumber();
  return database_property(db, rocksdb::DB::Properties::kOldestSnapshotSequence);
}

/// Of two that overlap, the newer one comes first.
std::vector<LiveTable> live_tables(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData metadata;
  db.GetColumnFamilyMetaData(family, &metadata);
  std::vector<LiveTable> tables;
  for (const auto& level : metadata.levels) {
    for (const auto& file : level.files) tables.push_back({family, level.level, file});
  }
  return tables;
}

std::vector<LiveTable> tables_with_needless_tombstones(
    rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families) {
  const rocksdb::SequenceNumber oldest = oldest_readable_sequence(db);
  std::vector<LiveTable> found;
  for (rocksdb::ColumnFamilyHandle* family : families) {
    const std::vector<LiveTable> tables = live_tables(db, family);
    for (auto table = tables.begin(); table != tables.end(); ++table) {
      if (table->file.num_deletions == 0 || table->file.largest_seqno > oldest) continue;
      const auto overlaps = [&](const LiveTable& older) { return table->overlaps(older); };
      if (std::none_of(table + 1, tables.end(), overlaps)) found.push_back(*table);
    }
  }
  return found;
}

void compact_table(rocksdb::DB& db, const LiveTable& table) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // means: that of the family
  // RocksDB refuses this if another compaction has taken the table meanwhile.
  (void)db.CompactFiles(options, table.family, {table.file.name}, std::max(table.level, 1));
}

}  // namespace

void keep_bottommost_tables(
    [[maybe_unused]] rocksdb::DBOptions& database,
    [[maybe_unused]] std::vector<rocksdb::ColumnFamilyDescriptor>& families) {
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 806
  constexpr std::uint32_t kTenYears = 10 * 365 * 86'400;
  for (auto& each : families) each.options.bottommost_file_compaction_delay = kTenYears;
#else
  // Nothing is ingested. These versions have no other switch. In RocksDB 10, this one would also
  // keep all tombstones.
  database.allow_ingest_behind = true;
#endif
}

BottommostCompactor::BottommostCompactor(rocksdb::DB& db,
                                         std::vector<rocksdb::ColumnFamilyHandle*> families)
    : db_(db), families_(std::move(families)) {}

BottommostCompactor::~BottommostCompactor() {
  stops_ = true;
  if (job_.valid()) job_.wait();
}

void BottommostCompactor::begin() {
  if (job_.valid() && job_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return;
  std::vector<LiveTable> due = tables_with_needless_tombstones(db_, families_);
  if (due.empty()) return;
  using Job = std::packaged_task<void()>;
  auto job = std::make_unique<Job>([this, tables = std::move(due)] {
    for (const LiveTable& table : tables) {
      if (stops_ || is_compacting(db_)) return;
      compact_table(db_, table);
    }
  });
  job_ = job->get_future();
  db_.GetEnv()->Schedule([](void* owned) { (*std::unique_ptr<Job>(static_cast<Job*>(owned)))(); },
                         job.release());
}

}  // namespace storage
