#include "storage/state/bottommost_tables.h"

#include <rocksdb/convenience.h>
#include <rocksdb/env.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "storage/state/small_tables.h"

namespace storage {
namespace {

struct LiveTable {
  int level;
  rocksdb::SstFileMetaData file;

  /// Below level 0, neighbours can share a key: one has its tombstone, and the next one its row.
  /// That is no overlap, since RocksDB compacts them together.
  bool overlaps(const LiveTable& other) const {
    if (level > 0 && level == other.level) return false;
    return file.smallestkey <= other.file.largestkey && other.file.smallestkey <= file.largestkey;
  }
};

std::uint64_t database_property(rocksdb::DB& db, const std::string& name) {
  std::uint64_t value = 0;
  return db.GetIntProperty(name, &value) ? value : 0;
}

/// The disk reserve has room for one compaction at a time.
bool is_compacting(rocksdb::DB& db) {
  std::uint64_t pending = 0;
  db.GetAggregatedIntProperty(rocksdb::DB::Properties::kCompactionPending, &pending);
  return pending > 0 || database_property(db, rocksdb::DB::Properties::kNumRunningCompactions) > 0;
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
    for (const auto& file : level.files) tables.push_back({level.level, file});
  }
  return tables;
}

/// RocksDB refuses this if another compaction has taken one of the tables meanwhile.
bool compact_tables(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                    const std::vector<std::string>& names, int to_level) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // means: that of the family
  options.output_file_size_limit = db.GetOptions(family).target_file_size_base;
  return db.CompactFiles(options, family, names, to_level).ok();
}

/// Returns false if it has left some for the next time.
bool merge_small_tables(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  // The tables that a busy store flushes are too large for this, so it rewrites nothing.
  const std::uint64_t max_bytes = db.GetOptions(family).target_file_size_base / 4;
  rocksdb::ColumnFamilyMetaData metadata;
  db.GetColumnFamilyMetaData(family, &metadata);
  for (const auto& level : metadata.levels) {
    if (level.level == 0) continue;  // RocksDB bounds the number of these
    std::vector<std::uint64_t> sizes(level.files.size());
    std::ranges::transform(level.files, sizes.begin(), &rocksdb::SstFileMetaData::size);
    for (const auto [begin, end] : runs_to_merge(sizes, max_bytes)) {
      std::vector<std::string> names;
      for (std::size_t i = begin; i < end; ++i) names.push_back(level.files[i].name);
      if (is_compacting(db) || !compact_tables(db, family, names, level.level)) return false;
    }
  }
  return true;
}

}  // namespace

void keep_bottommost_tables(
    [[maybe_unused]] rocksdb::DBOptions& database,
    [[maybe_unused]] std::vector<rocksdb::ColumnFamilyDescriptor>& families) {
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 806
  constexpr std::uint32_t kTenYears = 10 * 365 * 86'400;
  for (auto& each : families) each.options.bottommost_file_compaction_delay = kTenYears;
#else
  // Nothing is ingested behind. These versions have no other switch. In RocksDB 10, this one would
  // also keep all tombstones.
  database.allow_ingest_behind = true;
#endif
}

BottommostCompactor::BottommostCompactor(rocksdb::DB& db,
                                         std::vector<rocksdb::ColumnFamilyHandle*> families)
    : db_(db), families_(std::move(families)) {}

BottommostCompactor::~BottommostCompactor() {
  rocksdb::CancelAllBackgroundWork(&db_);
  if (job_.valid()) job_.wait();
}

void BottommostCompactor::begin() {
  if (job_.valid() && job_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return;
  using Job = std::packaged_task<void()>;
  auto job = std::make_unique<Job>([this] {
    for (rocksdb::ColumnFamilyHandle* family : families_) {
      if (merge_small_tables(db_, family)) compact(family);
    }
    delete_obsolete_tables();
  });
  job_ = job->get_future();
  db_.GetEnv()->Schedule([](void* owned) { (*std::unique_ptr<Job>(static_cast<Job*>(owned)))(); },
                         job.release());
}

/// RocksDB deletes the input of a compaction at its end, unless a read or a question for a property
/// still holds that version of the tables. Then the files stay until the next flush or compaction,
/// which a quiet or full member may never have. RocksDB has no call that only looks for them, but
/// it does so at the end of a pause of deletions. This makes such a pause twice after each change,
/// since a read may be in the way once more.
///
/// RocksDB counts the pauses, and begins one of its own after a failed write of the MANIFEST, which
/// may or may not name the newest tables then. Ending that pause would delete them.
void BottommostCompactor::delete_obsolete_tables() {
  std::uint64_t versions = 0;
  db_.GetAggregatedIntProperty(rocksdb::DB::Properties::kCurrentSuperVersionNumber, &versions);
  if (std::exchange(versions_, versions) != versions) searches_left_ = 2;
  if (searches_left_ == 0) return;
  --searches_left_;
  if (!db_.DisableFileDeletions().ok()) return;
#if ROCKSDB_MAJOR >= 9
  (void)db_.EnableFileDeletions();
#else
  (void)db_.EnableFileDeletions(false);
#endif
}

void BottommostCompactor::compact(rocksdb::ColumnFamilyHandle* family) {
  const rocksdb::SequenceNumber oldest = oldest_readable_sequence(db_);
  const std::vector<LiveTable> tables = live_tables(db_, family);
  for (auto table = tables.begin(); table != tables.end(); ++table) {
    if (table->file.largest_seqno > oldest || !has_tombstones(family, table->file)) continue;
    const auto overlaps = [&](const LiveTable& older) { return table->overlaps(older); };
    if (std::any_of(table + 1, tables.end(), overlaps)) continue;
    if (is_compacting(db_)) return;
    // A table of level 0 goes to level 1, and takes the older ones along, as in a usual compaction.
    compact_tables(db_, family, {table->file.name}, std::max(table->level, 1));
  }
}

bool BottommostCompactor::has_tombstones(rocksdb::ColumnFamilyHandle* family,
                                         const rocksdb::SstFileMetaData& file) {
  if (file.num_entries > 0) return file.num_deletions > 0;
  // When RocksDB opens a family, it loads these counts for only 20 tables.
  rocksdb::TablePropertiesCollection& known = properties_[family];
  const std::string path = file.db_path + file.name;
  if (!known.contains(path)) {
    known.clear();
    (void)db_.GetPropertiesOfAllTables(family, &known);
    known.try_emplace(path);  // a table that is gone or cannot be read is left alone
  }
  return known[path] != nullptr && known[path]->num_deletions > 0;
}

}  // namespace storage
