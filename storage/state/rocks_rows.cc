#include "storage/state/rocks_rows.h"

#include <rocksdb/perf_level.h>

#include <utility>

#include "storage/rocks/fault_file_system.h"
#include "storage/rocks/gated_file_system.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/unlocked_syncs.h"
#include "storage/rocks/volume_owner.h"

namespace storage {
namespace {

using base::Status;

/// A scan that walks over more removed rows than this looks for a way around them. RocksDB walks
/// over up to eight old versions of a row that is there, so it must be more.
constexpr std::uint64_t kFewRemoved = 32;

/// RocksDB counts each comparison of keys, and nobody reads those counts. The setting belongs to
/// the calling thread, so it is not made where the database is opened.
void count_nothing() {
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
}

/// `until` outlives the iterator. Empty: up to the end of the space.
std::unique_ptr<rocksdb::Iterator> iterator_of(const ScannedSpace& scanned,
                                               const rocksdb::Slice& until,
                                               std::uint64_t most_removed) {
  rocksdb::ReadOptions options = scan_options(scanned.snapshot);
  options.max_skippable_internal_keys = most_removed;
  options.fill_cache = scanned.fills_cache;
  if (!until.empty()) options.iterate_upper_bound = &until;
  return std::unique_ptr<rocksdb::Iterator>(
      scanned.instance.db->NewIterator(options, scanned.instance.family(scanned.space)));
}

/// Walks over removed rows from `from` on, and remembers that nothing else was there. Returns the
/// key of the first row behind them; nullopt: there is none.
base::Result<std::optional<std::string>> pass_removed(const ScannedSpace& scanned,
                                                      const std::string& from) {
  const std::string end(scanned.end);
  std::string at = from;
  for (;;) {
    if (const std::string* known = scanned.empty.end_of(at)) {
      if (known->empty() || (!end.empty() && *known >= end)) break;
      at = *known;
    }
    const std::string* stretch = scanned.empty.next(at);
    const bool is_near = stretch != nullptr && (end.empty() || *stretch < end);
    const std::string until = is_near ? *stretch : end;
    const rocksdb::Slice bound(until);
    const auto row = iterator_of(scanned, bound, 0);
    row->Seek(at);
    if (row->Valid()) {
      std::string found = row->key().ToString();
      scanned.empty.add(from, found);
      return std::optional(std::move(found));
    }
    if (!row->status().ok()) return to_status(row->status(), "read the state");
    if (!is_near) break;
    at = until;
  }
  scanned.empty.add(from, end);
  return std::optional<std::string>();
}

}  // namespace

std::unique_ptr<rocksdb::Env> make_state_env(const std::string& path, VolumeFaults* faults) {
  auto system = make_gated_file_system(path);
  // A snapshot that does not fit is given up, which frees its room.
  if (!path.ends_with(RocksEngine::kIncoming))
    system = with_unlocked_syncs(make_waiting_file_system(system));
  return rocksdb::NewCompositeEnv(faults == nullptr ? system
                                                    : make_fault_file_system(system, faults));
}

Status write_rows(RocksInstance& instance, rocksdb::WriteBatch& batch) {
  count_nothing();
  rocksdb::WriteOptions options;
  options.disableWAL = true;  // the Raft log can repeat what a crash loses
  return to_status(instance.db->Write(options, &batch), "write to the state");
}

base::Result<std::optional<std::string>> read_row(RocksInstance& instance, kv::Space space,
                                                  std::string_view key,
                                                  const rocksdb::ReadOptions& options) {
  std::string value;
  const rocksdb::Status status =
      instance.db->Get(options, instance.family(space), rocksdb::Slice(key), &value);
  if (status.IsNotFound()) return std::optional<std::string>();
  if (!status.ok()) return to_status(status, "read the state");
  return std::optional(std::move(value));
}

rocksdb::ReadOptions scan_options(const rocksdb::Snapshot* snapshot) {
  count_nothing();
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  options.ignore_range_deletions = true;
  return options;
}

Status scan_rows(const ScannedSpace& scanned, std::string_view begin,
                 const std::function<bool(std::string_view key, std::string_view value)>& visit) {
  const rocksdb::Slice end(scanned.end);
  auto row = iterator_of(scanned, end, kFewRemoved);
  std::string from(begin);  // all rows before it were visited
  row->Seek(from);
  for (;;) {
    for (; row->Valid(); row->Next()) {
      from.assign(row->key().data(), row->key().size());
      from.push_back('\0');
      if (!visit(row->key().ToStringView(), row->value().ToStringView())) return Status::ok();
    }
    if (!row->status().IsIncomplete()) return to_status(row->status(), "read the state");
    const auto next = pass_removed(scanned, from);
    if (!next.is_ok()) return next.status();
    if (!next.value()) return Status::ok();
    row->Seek(*next.value());
    if (row->Valid() || !row->status().IsIncomplete()) continue;
    // Many old versions of that very row are in the way.
    row = iterator_of(scanned, end, 0);
    row->Seek(*next.value());
  }
}

}  // namespace storage
