// The snapshots of a RocksEngine, and the store that replaces it when a leader sends a snapshot.
#include <rocksdb/write_batch.h>

#include <utility>

#include "base/check.h"
#include "storage/rocks/rocks_status.h"
#include "storage/rocks/volume_owner.h"
#include "storage/state/rocks_engine.h"
#include "storage/state/rocks_rows.h"
#include "storage/state/sorted_tables.h"
#include "storage/state/state_options.h"
#include "storage/volume/files.h"
#include "storage/volume/volume.h"

namespace storage {
namespace {

using base::Status;

/// Half a block. A long read needs the block of such a row only once.
constexpr std::size_t kLargeRowBytes = 2048;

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
    auto row = read_row(*instance_, space, key, options);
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
      : path_(std::move(path)),
        faults_(faults),
        memory_(memory),
        env_(make_state_env(path_, faults)) {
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
    return write_rows(*instance_, writes);
  }
  base::Result<std::optional<std::string>> get(kv::Space space, std::string_view key) override {
    if (Status status = open(); !status.is_ok()) return status;
    return read_row(*instance_, space, key);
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
