#include "storage/state/rocks_engine.h"

#include <rocksdb/experimental.h>
#include <rocksdb/write_batch.h>
#include <rocksdb/write_buffer_manager.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/volume_owner.h"
#include "storage/state/rocks_rows.h"
#include "storage/state/state_options.h"
#include "storage/volume/files.h"
#include "storage/volume/volume.h"

namespace storage {
namespace {

using base::Status;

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

Status cannot_flush_now() {
  return {base::Code::kOverloaded, "the state cannot be flushed now"};
}

/// 0 if RocksDB does not know it.
std::uint64_t property(RocksInstance& instance, kv::Space space, const std::string& name) {
  std::uint64_t value = 0;
  return instance.db->GetIntProperty(instance.family(space), name, &value) ? value : 0;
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
  instance->env = make_state_env(path, faults);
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
  return read_row(*instance_, space, key);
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
  return write_rows(*instance_, writes);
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

}  // namespace storage
