#include "storage/state/state_options.h"

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/write_buffer_manager.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>

#include "base/open_files.h"
#include "kv/engine.h"
#include "storage/rocks/compaction_threads.h"
#include "storage/rocks/rocks_files.h"

namespace storage {
namespace {

// RocksDB divides a cache into shards. By default a small cache gets so many of them that a large
// block fits into none.
constexpr int kCacheShardBits = 1;
/// A start applies again what was in the memtables, and the log is cut at this size by default.
constexpr std::uint64_t kMostMemtableBytes = 64 << 20;
/// Memtables grow while the free room holds so many of them: four times what the reserve would be.
constexpr std::uint64_t kFreeMemtables = 128;
/// A quota counts only tables, so it is overrun by what is in the memtables.
constexpr std::uint64_t kQuotaMemtables = 16;

/// A compaction needs room for its result while its input is still there. It may merge the whole
/// first level at once. So that level is small enough for the reserve (Shares).
std::uint64_t first_level_bytes(std::uint64_t memtable_bytes) {
  return 4 * memtable_bytes;
}
std::uint64_t all_memtables_bytes(const MemoryBudget& memory, std::uint64_t memtable_bytes) {
  return std::min(4 * memtable_bytes, memory.memtables_bytes());
}

/// The names of the column families, in the order of kv::Space. RocksDB demands one called
/// "default".
constexpr std::array<const char*, kv::kSpaces> kFamilyNames = {"default",  "history", "sessions",
                                                               "versions", "leases",  "meta"};

rocksdb::DBOptions database_options(std::uint64_t memtables_bytes) {
  rocksdb::DBOptions options;
  options.create_if_missing = true;
  options.create_missing_column_families = true;
  // All column families are flushed together, so that a crash leaves the state of one moment.
  options.atomic_flush = true;
  options.allow_concurrent_memtable_write = false;  // one thread writes to each database
  // Memtables have a limit of their own. If they were counted as part of the block cache, they
  // alone would fill it.
  options.write_buffer_manager = std::make_shared<rocksdb::WriteBufferManager>(memtables_bytes);
  options.max_open_files = static_cast<int>(base::open_files().each_database);
  // After an error RocksDB must not try again by itself, as in log_database.cc.
  options.max_bgerror_resume_count = 0;
  options.stats_dump_period_sec = 0;
  options.max_manifest_file_size = kMaxManifestBytes;
  options.info_log_level = rocksdb::WARN_LEVEL;
  // Files are synced in small steps. A flush that syncs hundreds of MiB at its end would delay the
  // syncs of the log.
  options.bytes_per_sync = 1 << 20;
  set_up_compaction_threads(options);
  return options;
}

/// LZ4 takes less CPU time than RocksDB's default, Snappy. Not every build of RocksDB has it.
void prefer_lz4(rocksdb::ColumnFamilyOptions& options) {
  if (std::ranges::count(rocksdb::GetSupportedCompressions(), rocksdb::kLZ4Compression) > 0)
    options.compression = rocksdb::kLZ4Compression;
}

/// After how many new files RocksDB merges them with the older ones. Where keys lie anywhere, each
/// merge rewrites nearly all old rows, so it should be rare. But a read looks into each new file.
int files_before_merge(kv::Space space) {
  if (space == kv::Space::kVersions) return 12;  // only reads of the past need these rows
  return space == kv::Space::kLatest ? 8 : 4;
}

rocksdb::ColumnFamilyOptions family_options(kv::Space space, std::shared_ptr<rocksdb::Cache> cache,
                                            const Shares& shares, const MemoryBudget& memory,
                                            std::uint64_t memtable_bytes) {
  rocksdb::ColumnFamilyOptions options;
  options.write_buffer_size = memtable_bytes;
  // The limit of all memtables counts whole blocks, and the filters. With RocksDB's blocks of 1
  // MiB, one row in each family would fill a small budget.
  options.arena_block_size = 128 << 10;
  const std::uint64_t filter_bytes =
      std::min(shares.memtable_bytes, memory.memtables_bytes() / 4) / 20;
  // Removals of events take a memtable of their own (waiting_removals.h).
  options.max_write_buffer_number =
      space == kv::Space::kHistory || space == kv::Space::kMeta ? 5 : 4;
  options.max_bytes_for_level_base = first_level_bytes(memtable_bytes);
  // Tables outlast a change of the memtables' size, so theirs follows the reserve.
  options.target_file_size_base = 2 * shares.memtable_bytes;
  options.level_compaction_dynamic_level_bytes = false;  // from RocksDB 8.4 on, true is the default
  options.max_compaction_bytes = 8 * shares.memtable_bytes;
  // A commit brings its rows in order. So the place of a new row is near that of the one before it,
  // and RocksDB need not search for it from the top.
  options.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewCappedPrefixTransform(0));
  options.level0_file_num_compaction_trigger = files_before_merge(space);
  prefer_lz4(options);
  rocksdb::BlockBasedTableOptions table;
  table.format_version = kTableFormatVersion;
  table.block_cache = std::move(cache);
  // A filter tells that a key is missing from a file or a memtable. Versions are only scanned,
  // which no filter helps.
  if (space != kv::Space::kVersions) {
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
    options.memtable_prefix_bloom_size_ratio =
        static_cast<double>(filter_bytes) / static_cast<double>(memtable_bytes);
    options.memtable_whole_key_filtering = true;
  }
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

}  // namespace

StateOptions state_options(const Volume& volume, const MemoryBudget& memory) {
  const Shares shares = shares_of(volume.total_bytes);
  const std::uint64_t memtable_bytes = storage::memtable_bytes(volume, memory);
  StateOptions options{database_options(all_memtables_bytes(memory, memtable_bytes)), {}};
  const auto cache = rocksdb::NewLRUCache(memory.block_cache_bytes(), kCacheShardBits);
  for (std::size_t i = 0; i < kv::kSpaces; ++i) {
    options.families.emplace_back(kFamilyNames[i], family_options(static_cast<kv::Space>(i), cache,
                                                                  shares, memory, memtable_bytes));
  }
  return options;
}

std::uint64_t memtable_bytes(const Volume& volume, const MemoryBudget& memory,
                             std::uint64_t present) {
  const std::uint64_t most = std::min(memory.memtables_bytes(), kMostMemtableBytes);
  std::uint64_t bytes = std::min(shares_of(volume.total_bytes).memtable_bytes, most);
  while (bytes < most) {
    const std::uint64_t next = std::min(2 * bytes, most);
    // With a margin, so that the size does not change with each compaction.
    const std::uint64_t needed = kFreeMemtables * (next > present ? next + next / 4 : next);
    if (volume.free_bytes < needed || next > memory.quota_bytes / kQuotaMemtables) break;
    bytes = next;
  }
  return bytes;
}

bool resize_memtables(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                      const Volume& volume, const MemoryBudget& memory,
                      std::uint64_t memtable_bytes) {
  db.GetDBOptions().write_buffer_manager->SetBufferSize(
      all_memtables_bytes(memory, memtable_bytes));
  // RocksDB writes new options to a file, and would wait for room.
  if (volume.free_bytes < shares_of(volume.total_bytes).reserve_bytes) return false;
  bool all = true;
  for (rocksdb::ColumnFamilyHandle* family : families) {
    const rocksdb::Status status = db.SetOptions(
        family, {{"write_buffer_size", std::to_string(memtable_bytes)},
                 {"max_bytes_for_level_base", std::to_string(first_level_bytes(memtable_bytes))}});
    all = all && status.ok();
  }
  return all;
}

}  // namespace storage
