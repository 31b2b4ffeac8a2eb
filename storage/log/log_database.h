// LogDatabase: the RocksDB database that holds the rows of the Raft log (log_rows.h).
//
// Entries have a column family of their own, and the small rows have another one. Entries are
// written in the order of their keys. So the tables of their family do not overlap, RocksDB never
// merges them, and cutting the log drops whole tables. A small row among them would make each table
// reach from that row to the newest entry.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <rocksdb/db.h>

#include "storage/log/append_plan.h"
#include "storage/log/log_guard.h"
#include "storage/rocks/rocks_files.h"

namespace storage {

/// One thread at a time may write. Any thread may read.
class LogDatabase {
 public:
  struct Options {
    rocksdb::Env* env = nullptr;  // outlives the database; null: the default one
    bool create = false;
    std::uint64_t memtable_bytes = 8 << 20;  // see Shares
    std::uint64_t manifest_bytes = kMaxManifestBytes;
  };
  /// Sets `opened` only if the status is ok.
  static rocksdb::Status open(const std::string& path, const Options& options,
                              std::unique_ptr<LogDatabase>* opened);
  ~LogDatabase();
  LogDatabase(const LogDatabase&) = delete;
  LogDatabase& operator=(const LogDatabase&) = delete;

  /// Access for the log guard. It is valid as long as the database.
  LogRows rows();
  std::unique_ptr<rocksdb::Iterator> entries(const rocksdb::ReadOptions& options) const;
  /// Reads every block of every table. Old versions of a row, and entries that were cut off, are in
  /// tables that nobody reads, until RocksDB merges them with others.
  rocksdb::Status verify() const;
  /// Waits for RocksDB's merges and moves of tables, and allows no more. Nothing may be written
  /// afterwards.
  void freeze();
  /// Writes all changes as one batch, with `claim` in front of them, and syncs once.
  rocksdb::Status write(const std::vector<RowChange>& changes, std::optional<Claim> claim);
  /// Drops the tables that hold nothing but entries below `first`.
  rocksdb::Status drop_below(base::Index first);
  /// Whether another program has deleted or truncated the write-ahead file that is being written.
  /// An I/O error proves nothing. One thread at a time.
  bool has_lost_wal();
  /// Goes on in a new write-ahead file, and waits until tables have all rows of the earlier ones.
  /// Another thread may write meanwhile.
  rocksdb::Status rotate_wal();

 private:
  LogDatabase() = default;
  rocksdb::ColumnFamilyHandle* family(std::string_view key) const;

  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;  // owned, closed before db_
  std::uint64_t wal_number_ = 0, wal_bytes_ = 0;        // as has_lost_wal() last saw them
};

}  // namespace storage
