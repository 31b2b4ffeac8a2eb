// RocksEngine: the server's state engine (kv/engine.h), in a RocksDB database of its own. Each
// space is a column family. There is no write-ahead log, because the Raft log can repeat what a
// crash loses. All column families are flushed together, so a crash leaves the state of one moment.
//
// The apply thread owns the engine. The disk thread reads snapshots of it, and builds the store
// that replaces its contents when a leader sends a snapshot.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <shared_mutex>
#include <string>
#include <utility>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/utilities/table_properties_collectors.h>

#include "kv/engine.h"
#include "storage/state/bottommost_tables.h"
#include "storage/state/empty_stretches.h"
#include "storage/state/memory_budget.h"
#include "storage/state/waiting_removals.h"
#include "storage/volume/faults.h"

namespace storage {

/// An open database with its column families. close() and the destructor flush and close it.
/// Invariant: after close(), `db` is null, and none of its snapshots is left. Only the thread that
/// owns the instance closes it. Other threads share `in_use` while they use `db`, so that it is not
/// closed meanwhile.
struct RocksInstance {
  static base::Result<std::shared_ptr<RocksInstance>> open(const std::string& path,
                                                           VolumeFaults* faults,
                                                           const MemoryBudget& memory);
  ~RocksInstance() { close(); }
  void close();
  rocksdb::ColumnFamilyHandle* family(kv::Space space) const {
    return families[static_cast<std::size_t>(space)];
  }

  /// Marks new files that hold many removals, so that RocksDB soon merges them with the rows below.
  std::shared_ptr<rocksdb::CompactOnDeletionCollectorFactory> marks_removals;
  std::shared_ptr<rocksdb::CompactOnDeletionCollectorFactory> marks_removed_events;  // in kHistory
  std::unique_ptr<rocksdb::Env> env;  // null: the default one; outlives db
  std::unique_ptr<rocksdb::DB> db;
  std::vector<rocksdb::ColumnFamilyHandle*> families;  // by space; owned, closed before db
  std::optional<BottommostCompactor> bottommost;
  std::uint64_t memtable_bytes = 0;
  std::shared_ptr<rocksdb::WriteBufferManager> all_memtables;
  /// So many more bytes of large rows may long reads put into the block cache, until reclaim().
  std::atomic<std::int64_t> list_cache_bytes{0};
  std::shared_mutex in_use;                      // keeps close() away from readers on other threads
  std::mutex mutex;                              // never held while the disk is used
  std::set<const rocksdb::Snapshot*> snapshots;  // not released yet; guarded by mutex
};

class RocksEngine final : public kv::Engine {
 public:
  /// Ends the path of a state that is being received.
  static constexpr char kIncoming[] = ".incoming";

  /// Opens the database in `path`, or creates it. Removes what an interrupted install() has left
  /// beside it. `faults`: injected ones; outlives the engine; null: none. Errors: kIo, kDiskFull,
  /// kCorrupt.
  static base::Result<std::unique_ptr<RocksEngine>> open(const std::string& path,
                                                         VolumeFaults* faults = nullptr,
                                                         const MemoryBudget& memory = {});
  /// Flushes. After a crash instead, the state is that of the last flush.
  ~RocksEngine() override = default;

  base::Result<std::optional<std::string>> get(kv::Space space, std::string_view key) override;
  base::Status scan(
      kv::Space space, std::string_view begin, std::string_view end,
      const std::function<bool(std::string_view key, std::string_view value)>& visit) override;
  base::Status commit(const kv::EngineBatch& batch) override;
  base::Status remove_events(std::vector<std::string> keys, kv::EngineRow note) override;
  base::Status scan_once(
      kv::Space space, std::string_view begin, std::string_view end,
      const std::function<bool(std::string_view key, std::string_view value)>& visit) override;
  base::Status flush() override;
  base::Status begin_flush() override;
  /// Reads every block from the disk, and checks its checksum. Takes as long as the disk needs.
  /// Errors: kIo, kCorrupt.
  base::Status read_all_blocks();
  std::uint64_t reclaim(bool urgent) override;
  std::optional<std::string> durable_meta(std::string_view key) override;
  base::Result<std::unique_ptr<kv::EngineSnapshot>> snapshot() override;
  base::Result<std::unique_ptr<kv::IncomingEngine>> begin_install() override;
  base::Status install(std::unique_ptr<kv::IncomingEngine> incoming) override;

 private:
  RocksEngine(std::string path, VolumeFaults* faults, const MemoryBudget& memory)
      : path_(std::move(path)), faults_(faults), memory_(memory) {}
  std::string incoming_path() const { return path_ + kIncoming; }
  base::Status write_batch(const kv::EngineBatch& batch);
  base::Status write_waiting_removals();
  bool is_memtable_nearly_full(std::uint64_t margin_bytes);
  void choose_marks();
  base::Status flush_if_idle();
  base::Status flush_with_removals();
  base::Status switch_memtables();
  void follow_free_room();
  bool is_flush_due(std::uint64_t changes, std::uint64_t removals, std::uint64_t removed_keys);

  const std::string path_;
  VolumeFaults* const faults_;
  const MemoryBudget memory_;
  std::shared_ptr<RocksInstance> instance_;
  int urgent_calls_ = 0;  // so many further calls of reclaim() count as urgent
  std::array<EmptyStretches, kv::kSpaces> empty_;  // where no latest row is
  /// So many further calls of reclaim() flush only if they are urgent, or if very many keys were
  /// removed.
  int quiet_calls_ = 0;
  std::uint64_t reclaims_ = 0;
  WaitingRemovals waiting_;
  bool is_busy_ = false;     // so removals of events may wait
  bool keeps_pace_ = false;  // the last removals of events were about as many as the new events
  std::uint64_t new_event_bytes_ = 0;  // since the last reclaim()
};

}  // namespace storage
