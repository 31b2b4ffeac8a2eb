#include "storage/state/rocks_engine.h"

#include <rocksdb/experimental.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/write_batch.h>
#include <rocksdb/write_buffer_manager.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "storage/rocks/fault_file_system.h"
#include "storage/rocks/gated_file_system.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/unlocked_syncs.h"
#include "storage/rocks/volume_owner.h"
#include "storage/state/sorted_tables.h"
#include "storage/state/state_options.h"
#include "storage/volume/files.h"
#include "storage/volume/volume.h"

namespace storage {
namespace {

using base::Status;

/// Half a block. A long read needs the block of such a row only once.
constexpr std::size_t kLargeRowBytes = 2048;

/// How much of the block cache long reads may fill with large rows in a second. A short list that
/// is read again and again then comes from the cache, and a long one evicts little.
std::int64_t list_cache_bytes(const MemoryBudget& memory) {
  return static_cast<std::int64_t>(memory.block_cache_bytes() / 8);
}

/// If so much of a new file are removals, RocksDB soon merges it with the rows that they remove.
/// Where values are only replaced, it is a little more than half (SweepPace).
constexpr double kMostlyRemovals = 0.6;

/// After so many removals of keys their memtable is flushed, so that RocksDB can merge them away.
/// Until then, the first scan over them walks over each.
constexpr std::uint64_t kMostRemovedKeys = 100'000;

/// A scan that walks over more removed rows than this looks for a way around them. RocksDB walks
/// over up to eight old versions of a row that is there, so it must be more.
constexpr std::uint64_t kFewRemoved = 32;

/// On a full disk, a single removal is enough.
constexpr double kAnyRemoval = 1e-9;
/// Fewer removals than this are not worth a flush of their own, unless the disk is full.
constexpr std::uint64_t kManyRemovals = 100;
/// When rows are removed on a full disk, all that can be freed is freed. That takes so many calls
/// of reclaim() at most, if there is one a second.
constexpr int kUrgentCalls = 60;
/// Otherwise there are so many calls between two flushes for removals. Each flush makes new files,
/// which RocksDB then merges with many others.
constexpr int kQuietCalls = 10;

/// Removals of events wait only while so much history is written between two calls of reclaim().
constexpr std::uint64_t kBusyEventBytes = 32 << 10;

std::unique_ptr<rocksdb::Env> make_env(const std::string& path, VolumeFaults* faults) {
  auto system = make_gated_file_system(path);
  // A snapshot that does not fit is given up, which frees its room.
  if (!path.ends_with(RocksEngine::kIncoming))
    system = with_unlocked_syncs(make_waiting_file_system(system));
  return rocksdb::NewCompositeEnv(faults == nullptr ? system
                                                    : make_fault_file_system(system, faults));
}

/// RocksDB counts each comparison of keys, and nobody reads those counts. The setting belongs to
/// the calling thread, so it is not made where the database is opened.
void count_nothing() {
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
}

Status write(RocksInstance& instance, rocksdb::WriteBatch& batch) {
  count_nothing();
  rocksdb::WriteOptions options;
  options.disableWAL = true;  // the Raft log can repeat what a crash loses
  return to_status(instance.db->Write(options, &batch), "write to the state");
}

/// How each scan reads. The state never removes ranges of rows (DeleteRange). RocksDB 7.8 need not
/// look for such removals, and must not: while it does, it loses the error of a file that cannot be
/// read, and the scan ends early as if there were no more rows.
rocksdb::ReadOptions scan_options(const rocksdb::Snapshot* snapshot) {
  count_nothing();
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  options.ignore_range_deletions = true;
  return options;
}

Status cannot_flush_now() {
  return {base::Code::kOverloaded, "the state cannot be flushed now"};
}

/// 0 if RocksDB does not know it.
std::uint64_t property(RocksInstance& instance, kv::Space space, const std::string& name) {
  std::uint64_t value = 0;
  return instance.db->GetIntProperty(instance.family(space), name, &value) ? value : 0;
}

base::Result<std::optional<std::string>> read(RocksInstance& instance, kv::Space space,
                                              std::string_view key,
                                              const rocksdb::ReadOptions& options = {}) {
  std::string value;
  const rocksdb::Status status =
      instance.db->Get(options, instance.family(space), rocksdb::Slice(key), &value);
  if (status.IsNotFound()) return std::optional<std::string>();
  if (!status.ok()) return to_status(status, "read the state");
  return std::optional(std::move(value));
}

/// Whether the tables hold much history after these events. If not, many of the events are still
/// in the memtable, and a removal there keeps them from the disk.
bool are_old(RocksInstance& instance, const std::vector<std::string>& events) {
  if (events.empty()) return false;
  const rocksdb::Range after(*std::ranges::max_element(events), "\xff");
  std::uint64_t bytes = 0;
  (void)instance.db->GetApproximateSizes(instance.family(kv::Space::kHistory), &after, 1, &bytes);
  return bytes >= instance.memtable_bytes / 4;
}

/// What a scan reads.
struct ScannedSpace {
  RocksInstance& instance;
  const rocksdb::Snapshot* snapshot;  // null: the latest rows
  kv::Space space;
  std::string_view end;
  EmptyStretches& empty;
  bool fills_cache = true;

  /// `until` outlives the iterator. Empty: up to the end of the space.
  std::unique_ptr<rocksdb::Iterator> iterator(const rocksdb::Slice& until,
                                              std::uint64_t most_removed) const {
    rocksdb::ReadOptions options = scan_options(snapshot);
    options.max_skippable_internal_keys = most_removed;
    options.fill_cache = fills_cache;
    if (!until.empty()) options.iterate_upper_bound = &until;
    return std::unique_ptr<rocksdb::Iterator>(
        instance.db->NewIterator(options, instance.family(space)));
  }
};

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
    const auto row = scanned.iterator(bound, 0);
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

Status scan_rows(const ScannedSpace& scanned, std::string_view begin,
                 const std::function<bool(std::string_view key, std::string_view value)>& visit) {
  const rocksdb::Slice end(scanned.end);
  auto row = scanned.iterator(end, kFewRemoved);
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
    row = scanned.iterator(end, 0);
    row->Seek(*next.value());
  }
}

}  // namespace

base::Result<std::shared_ptr<RocksInstance>> RocksInstance::open(const std::string& path,
                                                                 VolumeFaults* faults,
                                                                 const MemoryBudget& memory) {
  const Volume volume = volume_at(path);
  auto instance = std::make_shared<RocksInstance>();
  instance->memtable_bytes = storage::memtable_bytes(volume, memory);
  instance->list_cache_bytes = storage::list_cache_bytes(memory);
  for (auto* each : {&instance->marks_removals, &instance->marks_removed_events})
    *each = rocksdb::NewCompactOnDeletionCollectorFactory(1 << 20, SIZE_MAX, kMostlyRemovals);
  auto [options, descriptors] = state_options(volume, memory);
  for (auto& each : descriptors)
    each.options.table_properties_collector_factories = {instance->marks_removals};
  descriptors[static_cast<std::size_t>(kv::Space::kHistory)]
      .options.table_properties_collector_factories = {instance->marks_removed_events};
  instance->all_memtables = options.write_buffer_manager;
  rocksdb::DB* opened = nullptr;
  keep_bottommost_tables(options, descriptors);
  options.info_log = make_info_log(path);
  instance->env = make_env(path, faults);
  options.env = instance->env.get();
  const rocksdb::Status status =
      rocksdb::DB::Open(options, path, descriptors, &instance->families, &opened);
  instance->db.reset(opened);
  if (!status.ok()) return to_status(status, "open the state " + path);
  instance->bottommost.emplace(*opened, instance->families);
  return instance;
}

void RocksInstance::close() {
  if (db == nullptr) return;
  bottommost.reset();
  {
    std::lock_guard lock(mutex);
    for (const rocksdb::Snapshot* each : snapshots) db->ReleaseSnapshot(each);
    snapshots.clear();
  }
  for (rocksdb::ColumnFamilyHandle* each : families) db->DestroyColumnFamilyHandle(each);
  families.clear();
  db.reset();
}

base::Result<std::unique_ptr<RocksEngine>> RocksEngine::open(const std::string& path,
                                                             VolumeFaults* faults,
                                                             const MemoryBudget& memory) {
  std::unique_ptr<RocksEngine> engine(new RocksEngine(path, faults, memory));
  if (Status status = remove_directory(engine->incoming_path()); !status.is_ok()) return status;
  auto instance = RocksInstance::open(path, faults, memory);
  if (!instance) return instance.status();
  engine->instance_ = std::move(instance).value();
  return engine;
}

base::Result<std::optional<std::string>> RocksEngine::get(kv::Space space, std::string_view key) {
  return read(*instance_, space, key);
}

Status RocksEngine::scan(
    kv::Space space, std::string_view begin, std::string_view end,
    const std::function<bool(std::string_view key, std::string_view value)>& visit) {
  EmptyStretches& empty = empty_[static_cast<std::size_t>(space)];
  return scan_rows({*instance_, nullptr, space, end, empty}, begin, visit);
}

Status RocksEngine::scan_once(
    kv::Space space, std::string_view begin, std::string_view end,
    const std::function<bool(std::string_view key, std::string_view value)>& visit) {
  EmptyStretches& empty = empty_[static_cast<std::size_t>(space)];
  return scan_rows({*instance_, nullptr, space, end, empty, false}, begin, visit);
}

Status RocksEngine::commit(const kv::EngineBatch& batch) {
  for (const auto& change : batch.changes) {
    if (change.space != kv::Space::kHistory || !change.value) continue;
    new_event_bytes_ += change.value->size();
    waiting_.note_event(change.value->size());
  }
  const std::size_t before = instance_->all_memtables->mutable_memtable_memory_usage();
  Status status = write_batch(batch);
  const std::size_t after = instance_->all_memtables->mutable_memtable_memory_usage();
  // Removals can follow only a flush that begins here, and not one that RocksDB begins.
  if (status.is_ok() && waiting_.are_due(instance_->memtable_bytes) &&
      is_memtable_nearly_full(after - std::min(before, after)))
    status = flush_with_removals();
  return status.code() == base::Code::kOverloaded ? Status::ok() : status;
}

/// Whether RocksDB may begin a flush after so many more bytes.
bool RocksEngine::is_memtable_nearly_full(std::uint64_t margin_bytes) {
  const rocksdb::WriteBufferManager& all = *instance_->all_memtables;
  const std::uint64_t history_bytes =
      property(*instance_, kv::Space::kHistory, rocksdb::DB::Properties::kCurSizeActiveMemTable);
  return all.mutable_memtable_memory_usage() + margin_bytes >= all.buffer_size() * 27 / 32 ||
         history_bytes + margin_bytes >= instance_->memtable_bytes * 7 / 8;
}

Status RocksEngine::remove_events(std::vector<std::string> keys, kv::EngineRow note) {
  const bool waits = is_busy_ && (!waiting_.empty() || are_old(*instance_, keys));
  waiting_.add(std::move(keys), std::move(note));
  if (!waits) return write_waiting_removals();
  if (waiting_.size() < WaitingRemovals::kMost) return Status::ok();
  const Status status = flush_with_removals();
  return status.code() == base::Code::kOverloaded ? write_waiting_removals() : status;
}

/// Removals that only keep pace with new events wait for RocksDB's usual merges, which take many
/// tables of them at once.
Status RocksEngine::write_waiting_removals() {
  if (waiting_.empty()) return Status::ok();
  keeps_pace_ = is_busy_ && waiting_.size() >= kManyRemovals && waiting_.share() < kMostlyRemovals;
  choose_marks();
  return write_batch(waiting_.take());
}

void RocksEngine::choose_marks() {
  constexpr double kNever = 0;
  const double share = urgent_calls_ > 0 ? kAnyRemoval : kMostlyRemovals;
  instance_->marks_removals->SetDeletionRatio(share);
  instance_->marks_removed_events->SetDeletionRatio(keeps_pace_ && is_busy_ ? kNever : share);
}

Status RocksEngine::write_batch(const kv::EngineBatch& batch) {
  if (batch.empty()) return Status::ok();
  // A buffer that grows would take up to three times its size, and a large delete has 100 MB.
  constexpr std::size_t kHeadBytes = 12;  // of the batch, and at most of each change
  std::size_t bytes = kHeadBytes;
  for (const auto& change : batch.changes)
    bytes += kHeadBytes + change.key.size() + (change.value ? change.value->size() : 0);
  rocksdb::WriteBatch writes(bytes);
  for (const auto& change : batch.changes) {
    rocksdb::ColumnFamilyHandle* family = instance_->family(change.space);
    const rocksdb::Status added = change.value ? writes.Put(family, change.key, *change.value)
                                               : writes.Delete(family, change.key);
    CHECK(added.ok(), added.ToString());
    if (change.value) empty_[static_cast<std::size_t>(change.space)].put(change.key);
  }
  return write(*instance_, writes);
}

/// Whether removals are worth a flush of their own. Counts quiet_calls_ down.
bool RocksEngine::is_flush_due(std::uint64_t changes, std::uint64_t removals,
                               std::uint64_t removed_keys) {
  const bool mostly =
      static_cast<double>(removals) > kMostlyRemovals * static_cast<double>(changes);
  const bool worthwhile = mostly && removals >= kManyRemovals && quiet_calls_ == 0;
  quiet_calls_ = worthwhile ? kQuietCalls : std::max(0, quiet_calls_ - 1);
  return worthwhile || removed_keys >= kMostRemovedKeys;
}

void RocksEngine::follow_free_room() {
  const Volume volume = volume_at(path_);
  const std::uint64_t bytes = memtable_bytes(volume, memory_, instance_->memtable_bytes);
  if (bytes != instance_->memtable_bytes &&
      resize_memtables(*instance_->db, instance_->families, volume, memory_, bytes))
    instance_->memtable_bytes = bytes;
}

/// Removals in memory free nothing. So they are flushed first, and RocksDB merges their files with
/// those below. It does all of this on threads of its own.
std::uint64_t RocksEngine::reclaim(bool urgent) {
  follow_free_room();
  instance_->list_cache_bytes = list_cache_bytes(memory_);
  rocksdb::DB& db = *instance_->db;
  is_busy_ = std::exchange(new_event_bytes_, 0) >= kBusyEventBytes && !urgent && urgent_calls_ == 0;
  if (!is_busy_) (void)write_waiting_removals();  // an error stays with the database
  std::uint64_t changes = waiting_.size(), removals = waiting_.size();
  for (const kv::Space space : {kv::Space::kLatest, kv::Space::kHistory}) {  // those with values
    changes += property(*instance_, space, rocksdb::DB::Properties::kNumEntriesActiveMemTable);
    removals += property(*instance_, space, rocksdb::DB::Properties::kNumDeletesActiveMemTable);
  }
  const std::uint64_t removed_keys =
      property(*instance_, kv::Space::kLatest, rocksdb::DB::Properties::kNumDeletesActiveMemTable);
  if (urgent && removals > 0) urgent_calls_ = kUrgentCalls;
  choose_marks();
  const bool is_due = is_flush_due(changes, removals, removed_keys);
  if (urgent_calls_ > 0 ? removals > 0 : is_due) {
    (void)flush_with_removals();  // the next commit returns an error
  }
  if (urgent_calls_ > 0) {
    --urgent_calls_;
    // This marks older files, too: all that are above others. Once all rows are in the lowest
    // level, there are none.
    for (rocksdb::ColumnFamilyHandle* each : instance_->families) {
      (void)rocksdb::experimental::SuggestCompactRange(&db, each, nullptr, nullptr);
    }
  }
  if (++reclaims_ % kQuietCalls == 0 || urgent) instance_->bottommost->begin();
  std::uint64_t bytes = 0;
  return db.GetAggregatedIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &bytes) ? bytes
                                                                                         : 0;
}

Status RocksEngine::flush() {
  if (Status status = write_waiting_removals(); !status.is_ok()) return status;
  return to_status(instance_->db->Flush(rocksdb::FlushOptions(), instance_->families),
                   "flush the state");
}

Status RocksEngine::begin_flush() {
  return waiting_.are_due(instance_->memtable_bytes) ? flush_with_removals() : flush_if_idle();
}

/// Four memtables that wait stop all writes, however little they hold. So this adds none to one
/// that waits.
Status RocksEngine::flush_if_idle() {
  std::uint64_t waiting = 0;
  instance_->db->GetAggregatedIntProperty(rocksdb::DB::Properties::kNumImmutableMemTable, &waiting);
  return waiting > 0 ? cannot_flush_now() : switch_memtables();
}

/// The removals get the next memtable for themselves. RocksDB flushes it after the present one, and
/// as a table of its own.
Status RocksEngine::flush_with_removals() {
  Status status = flush_if_idle();
  if (!status.is_ok() || waiting_.empty()) return status;
  status = write_waiting_removals();
  return status.is_ok() ? switch_memtables() : status;
}

Status RocksEngine::switch_memtables() {
  rocksdb::FlushOptions begin;
  begin.wait = false;
  begin.allow_write_stall = true;  // otherwise this would wait for compactions
  const rocksdb::Status status = instance_->db->Flush(begin, instance_->families);
  return status.IsTryAgain() ? cannot_flush_now() : to_status(status, "begin to flush the state");
}

Status RocksEngine::read_all_blocks() {
  return to_status(instance_->db->VerifyChecksum(rocksdb::ReadOptions()), "read the whole state");
}

std::optional<std::string> RocksEngine::durable_meta(std::string_view key) {
  // Nothing here has a write-ahead log, so this tier means the table files without the memtables:
  // what a crash would leave.
  rocksdb::ReadOptions options;
  options.read_tier = rocksdb::kPersistedTier;
  std::string value;
  const rocksdb::Status status =
      instance_->db->Get(options, instance_->family(kv::Space::kMeta), rocksdb::Slice(key), &value);
  // The caller cuts the log up to this position. If the row cannot be read, nothing may be cut.
  if (!status.ok()) return std::nullopt;
  return value;
}

// ---- Snapshots ----

namespace {

/// The state as it was at one moment. One thread at a time.
class RocksSnapshot final : public kv::EngineSnapshot {
 public:
  explicit RocksSnapshot(std::shared_ptr<RocksInstance> instance)
      : instance_(std::move(instance)), snapshot_(instance_->db->GetSnapshot()) {
    // Several long reads may be in progress, and each has a snapshot.
    constexpr std::size_t kMostBytes = 64 << 10;
    empty_.fill(EmptyStretches(kMostBytes));
    std::lock_guard lock(instance_->mutex);
    instance_->snapshots.insert(snapshot_);
  }
  ~RocksSnapshot() override {
    std::lock_guard lock(instance_->mutex);
    if (instance_->snapshots.erase(snapshot_) > 0) instance_->db->ReleaseSnapshot(snapshot_);
  }

  base::Result<kv::EnginePage> read(const kv::EngineCursor& from,
                                    std::size_t limit_bytes) override {
    std::shared_lock lock(instance_->in_use);
    if (instance_->db == nullptr) return gone();
    kv::EnginePage page;
    std::size_t bytes = 0;
    for (auto space = static_cast<std::size_t>(from.space); space < kv::kSpaces; ++space) {
      const auto each = static_cast<kv::Space>(space);
      Status status =
          read_space(each, each == from.space ? from.key : std::string(), limit_bytes, bytes, page);
      if (!status.is_ok()) return status;
      if (page.next) return page;
    }
    return page;
  }
  base::Result<std::optional<std::string>> get(kv::Space space, std::string_view key) override {
    std::shared_lock lock(instance_->in_use, std::defer_lock);
    if (!scans_) lock.lock();
    if (instance_->db == nullptr) return gone();
    rocksdb::ReadOptions options;
    options.snapshot = snapshot_;
    options.fill_cache = !reads_large_rows_ || instance_->list_cache_bytes > 0;
    auto row = storage::read(*instance_, space, key, options);
    reads_large_rows_ = row && row.value() && row.value()->size() >= kLargeRowBytes;
    if (reads_large_rows_ && options.fill_cache)
      instance_->list_cache_bytes -= static_cast<std::int64_t>(row.value()->size());
    return row;
  }
  Status scan(
      kv::Space space, std::string_view begin, std::string_view end,
      const std::function<bool(std::string_view key, std::string_view value)>& visit) override {
    std::shared_lock lock(instance_->in_use, std::defer_lock);
    if (!scans_) lock.lock();
    if (instance_->db == nullptr) return gone();
    EmptyStretches& empty = empty_[static_cast<std::size_t>(space)];
    const bool is_nested = std::exchange(scans_, true);
    Status status = scan_rows({*instance_, snapshot_, space, end, empty}, begin, visit);
    scans_ = is_nested;
    return status;
  }
  std::uint64_t bytes_before(kv::Space space, std::string_view end) override {
    const std::shared_lock lock(instance_->in_use);
    const rocksdb::Range range("", end);
    std::uint64_t bytes = 0;
    if (instance_->db != nullptr)
      (void)instance_->db->GetApproximateSizes(instance_->family(space), &range, 1, &bytes);
    return bytes;
  }

 private:
  static Status gone() {
    return Status(base::Code::kUnavailable, "another state was installed meanwhile");
  }
  Status read_space(kv::Space space, const std::string& begin, std::size_t limit_bytes,
                    std::size_t& bytes, kv::EnginePage& page) const {
    rocksdb::ReadOptions options = scan_options(snapshot_);
    options.fill_cache = false;
    const std::unique_ptr<rocksdb::Iterator> row(
        instance_->db->NewIterator(options, instance_->family(space)));
    for (row->Seek(begin); row->Valid(); row->Next()) {
      const std::size_t size = row->key().size() + row->value().size();
      if (!page.rows.empty() && bytes + size > limit_bytes) {
        page.next = kv::EngineCursor{space, row->key().ToString()};
        return Status::ok();
      }
      bytes += size;
      page.rows.push_back({space, row->key().ToString(), row->value().ToString()});
    }
    return to_status(row->status(), "read a snapshot of the state");
  }

  const std::shared_ptr<RocksInstance> instance_;
  const rocksdb::Snapshot* const snapshot_;
  std::array<EmptyStretches, kv::kSpaces> empty_;  // what scan() has found
  bool reads_large_rows_ = false;                  // as the last get() did
  bool scans_ = false;  // so the lock is held, and a `visit` that reads must not take it again
};

/// The store that is to replace the state. Rows go into sorted tables until one is out of order, or
/// is read. From then on it is an ordinary database. Its destructor deletes its files, unless
/// hand_over() was called.
class RocksIncoming final : public kv::IncomingEngine {
 public:
  RocksIncoming(std::string path, VolumeFaults* faults, const MemoryBudget& memory)
      : path_(std::move(path)), faults_(faults), memory_(memory), env_(make_env(path_, faults)) {
    StateOptions options = state_options(volume_at(path_), memory);
    options.database.env = env_.get();
    options.database.info_log = make_info_log(path_);
    tables_.emplace(path_, std::move(options));
  }
  ~RocksIncoming() override {
    tables_.reset();
    instance_.reset();
    // If this fails, the next snapshot or the next start deletes them.
    if (!handed_over_) (void)remove_directory(path_);
  }

  /// Closes the database and leaves its files where they are, for install().
  void hand_over() {
    instance_.reset();
    handed_over_ = true;
  }

  Status add(const std::vector<kv::EngineRow>& rows) override {
    auto row = rows.begin();
    for (; row != rows.end() && tables_ && tables_->takes(*row); ++row) {
      if (Status status = tables_->add(*row); !status.is_ok()) return status;
    }
    if (row == rows.end()) return Status::ok();
    if (Status status = open(); !status.is_ok()) return status;
    rocksdb::WriteBatch writes;
    for (; row != rows.end(); ++row) {
      const rocksdb::Status added = writes.Put(instance_->family(row->space), row->key, row->value);
      CHECK(added.ok(), added.ToString());
    }
    return write(*instance_, writes);
  }
  base::Result<std::optional<std::string>> get(kv::Space space, std::string_view key) override {
    if (Status status = open(); !status.is_ok()) return status;
    return read(*instance_, space, key);
  }
  Status finish() override {
    if (Status status = open(); !status.is_ok()) return status;
    return to_status(instance_->db->Flush(rocksdb::FlushOptions(), instance_->families),
                     "flush a snapshot");
  }

 private:
  /// Returns the same at each call.
  Status open() {
    if (!tables_) return opened_;
    opened_ = tables_->ingest();
    tables_.reset();
    if (!opened_.is_ok()) return opened_;
    auto instance = RocksInstance::open(path_, faults_, memory_);
    if (!instance) return opened_ = instance.status();
    instance_ = std::move(instance).value();
    return Status::ok();
  }

  const std::string path_;
  VolumeFaults* const faults_;
  const MemoryBudget memory_;
  const std::unique_ptr<rocksdb::Env> env_;
  std::optional<SortedTables> tables_;  // until open()
  Status opened_;
  std::shared_ptr<RocksInstance> instance_;  // from open() until hand_over()
  bool handed_over_ = false;
};

}  // namespace

base::Result<std::unique_ptr<kv::EngineSnapshot>> RocksEngine::snapshot() {
  return std::unique_ptr<kv::EngineSnapshot>(std::make_unique<RocksSnapshot>(instance_));
}

base::Result<std::unique_ptr<kv::IncomingEngine>> RocksEngine::begin_install() {
  if (Status status = remove_directory(incoming_path()); !status.is_ok()) return status;
  if (Status status = make_directory(incoming_path()); !status.is_ok()) return status;
  return std::unique_ptr<kv::IncomingEngine>(
      std::make_unique<RocksIncoming>(incoming_path(), faults_, memory_));
}

Status RocksEngine::install(std::unique_ptr<kv::IncomingEngine> incoming) {
  auto* mine = dynamic_cast<RocksIncoming*>(incoming.get());
  CHECK(mine != nullptr, "a store of another kind");
  mine->hand_over();
  {
    std::lock_guard reading(instance_->in_use);
    instance_->close();
  }
  if (Status status = exchange_directories(path_, incoming_path()); !status.is_ok()) return status;
  auto instance = RocksInstance::open(path_, faults_, memory_);
  if (!instance) return instance.status();
  instance_ = std::move(instance).value();
  for (EmptyStretches& each : empty_) each.clear();
  waiting_ = WaitingRemovals();
  // The old state is there now. If it cannot be removed, the next start does it.
  (void)remove_directory(incoming_path());
  return Status::ok();
}

}  // namespace storage
