// A bottommost table has no older table that overlaps it. A compaction into it drops tombstones
// and the rows that they cover, unless a snapshot needs them. So when a snapshot is released,
// RocksDB compacts each bottommost table that still has sequence numbers. That is nearly the whole
// history, which is written in order, and each long read takes a snapshot. Here only the tables
// with tombstones are compacted. A row that was overwritten waits for the next usual compaction.
#pragma once

#include <future>
#include <map>
#include <vector>

#include <rocksdb/db.h>

namespace storage {

/// Turns RocksDB's own compactions of bottommost tables off. Call it before the database is opened.
void keep_bottommost_tables(rocksdb::DBOptions& database,
                            std::vector<rocksdb::ColumnFamilyDescriptor>& families);

/// Takes their place, and also merges small tables (small_tables.h). One thread at a time.
class BottommostCompactor {
 public:
  /// The database and its families outlive this.
  BottommostCompactor(rocksdb::DB& db, std::vector<rocksdb::ColumnFamilyHandle*> families);
  /// Begins the shutdown of the database, which cancels a compaction.
  ~BottommostCompactor();

  /// Begins to compact small tables, and bottommost tables whose tombstones no snapshot needs, on a
  /// thread of RocksDB. It yields to other compactions, so call it again and again. An error stays
  /// with the database, and the next write returns it.
  void begin();

 private:
  void compact(rocksdb::ColumnFamilyHandle* family);
  void delete_obsolete_tables();
  bool has_tombstones(rocksdb::ColumnFamilyHandle* family, const rocksdb::SstFileMetaData& file);

  rocksdb::DB& db_;
  const std::vector<rocksdb::ColumnFamilyHandle*> families_;
  std::map<rocksdb::ColumnFamilyHandle*, rocksdb::TablePropertiesCollection>
      properties_;              // the job's
  std::uint64_t versions_ = 0;  // the job's: rises with each flush and compaction
  int searches_left_ = 0;       // the job's
  std::future<void> job_;
};

}  // namespace storage
