// Makes a new database of rows that come in order, as those of a snapshot do. They go straight into
// tables, which RocksDB then ingests: no memtable, no flush and no compaction. One thread at a
// time.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <rocksdb/sst_file_writer.h>

#include "base/status.h"
#include "kv/engine.h"
#include "storage/state/state_options.h"

namespace storage {

class SortedTables {
 public:
  /// `path`: an empty directory. The Env of `options` outlives this.
  SortedTables(std::string path, StateOptions options)
      : path_(std::move(path)), options_(std::move(options)) {}

  /// Whether the row comes after all that were added.
  bool takes(const kv::EngineRow& row) const;
  /// Requires: takes(row). Errors: kIo, kDiskFull.
  base::Status add(const kv::EngineRow& row);
  /// Creates the database with all rows, durably, and closes it. Errors: kIo, kDiskFull.
  base::Status ingest();

 private:
  struct Family {
    std::vector<std::string> tables;
    std::uint64_t bytes = 0;
  };
  base::Status begin_table(kv::Space space);
  base::Status end_table();

  const std::string path_;
  StateOptions options_;
  std::array<Family, kv::kSpaces> families_;
  std::optional<kv::EngineCursor> last_;
  std::unique_ptr<rocksdb::SstFileWriter> table_;  // the one with the last row; null: it has ended
  std::uint64_t rows_bytes_ = 0;                   // in that table
};

}  // namespace storage
