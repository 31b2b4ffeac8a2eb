// Reads and writes the rows of a RocksInstance, for the engine, its snapshots and the store that is
// to replace it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/rocks_engine.h"

namespace storage {

/// The files of the state in `path`. `faults` may be null.
std::unique_ptr<rocksdb::Env> make_state_env(const std::string& path, VolumeFaults* faults);

base::Status write_rows(RocksInstance& instance, rocksdb::WriteBatch& batch);
base::Result<std::optional<std::string>> read_row(RocksInstance& instance, kv::Space space,
                                                  std::string_view key,
                                                  const rocksdb::ReadOptions& options = {});

/// How each scan reads. The state never removes ranges of rows (DeleteRange). RocksDB 7.8 need not
/// look for such removals, and must not: while it does, it loses the error of a file that cannot be
/// read, and the scan ends early as if there were no more rows.
rocksdb::ReadOptions scan_options(const rocksdb::Snapshot* snapshot);

/// What a scan reads.
struct ScannedSpace {
  RocksInstance& instance;
  const rocksdb::Snapshot* snapshot;  // null: the latest rows
  kv::Space space;
  std::string_view end;
  EmptyStretches& empty;
  bool fills_cache = true;
};

/// Visits the rows from `begin` on, until `visit` returns false.
base::Status scan_rows(
    const ScannedSpace& scanned, std::string_view begin,
    const std::function<bool(std::string_view key, std::string_view value)>& visit);

}  // namespace storage
