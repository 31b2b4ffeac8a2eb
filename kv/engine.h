// The interface to the database under the state machine: sorted rows, changed in atomic batches.
// storage/ implements it with RocksDB, and in memory for the simulator. Both pass the tests in
// tests/conformance. The apply thread uses it, except where a comment names another thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"

namespace kv {

/// The database has several spaces with sorted rows of their own (column families in RocksDB).
/// row.h describes their rows. kMeta must stay the last one: a snapshot sends the spaces in order,
/// so the position comes at its end, and a snapshot that was cut short has none.
///
/// Snapshots hold these numbers. A new space takes the number of kMeta, so it needs a new format of
/// snapshots (storage/snapshot/snapshot.cc).
enum class Space : std::uint8_t {
  kLatest = 0,    // each key with its latest version
  kHistory = 1,   // every change, by revision
  kSessions = 2,  // each session, followed by its outcomes
  kVersions = 3,  // for each key the revisions that changed it, the newest first
  kLeases = 4,    // each lease, followed by the keys attached to it
  kMeta = 5,      // the position of the state, how far compaction has come, users and roles
};
inline constexpr std::size_t kSpaces = 6;
static_assert(static_cast<std::size_t>(Space::kMeta) + 1 == kSpaces);

class RowReader {
 public:
  virtual ~RowReader() = default;
  /// nullopt: there is no such key. Errors: kIo, kCorrupt.
  virtual base::Result<std::optional<std::string>> get(Space space, std::string_view key) = 0;
  /// Visits the keys in [begin, end) in byte order, until `visit` returns false. An empty `end`
  /// means the end of the space. `visit` may call get(). Errors: kIo, kCorrupt. A scan that an
  /// error cut short always returns this error.
  virtual base::Status scan(
      Space space, std::string_view begin, std::string_view end,
      const std::function<bool(std::string_view key, std::string_view value)>& visit) = 0;
};

/// Puts and deletes that take effect together. Of two changes of one key the later one counts.
struct EngineBatch {
  struct Change {
    Space space;
    std::string key;
    std::optional<std::string> value;  // nullopt: delete
  };
  std::vector<Change> changes;

  void put(Space space, std::string key, std::string value) {
    changes.push_back({space, std::move(key), std::move(value)});
  }
  void remove(Space space, std::string key) { changes.push_back({space, std::move(key), {}}); }
  bool empty() const { return changes.empty(); }
  void clear() { changes.clear(); }
};

struct EngineRow {
  Space space = Space::kLatest;
  std::string key;
  std::string value;
  bool operator==(const EngineRow&) const = default;
};
/// A place in the order of all rows: by space, then by key.
struct EngineCursor {
  Space space = Space::kLatest;
  std::string key;
};
struct EnginePage {
  std::vector<EngineRow> rows;
  std::optional<EngineCursor> next;  // where the next page begins; nullopt: this is the last
};

/// All rows as they were at one moment, while the engine goes on. One thread at a time may use
/// it, and that need not be the engine's thread.
class EngineSnapshot : public RowReader {
 public:
  /// Returns the rows from `from` on, in order, until they exceed `limit_bytes`, but at least one.
  /// The same cursor always gives the same page, since a member may ask for a part of a snapshot
  /// again. Errors: kIo, kCorrupt; kUnavailable: another state was installed in the meantime.
  virtual base::Result<EnginePage> read(const EngineCursor& from, std::size_t limit_bytes) = 0;
  // get() and scan() have the same errors as read().

  /// About how much of the disk the rows before `end` take, with removed ones that are still in
  /// files. An engine without files returns 0.
  virtual std::uint64_t bytes_before(Space /*space*/, std::string_view /*end*/) { return 0; }
};

/// A new database that is built beside the engine's, from a snapshot, to replace it. If it is
/// destroyed before it was installed, its files are deleted. One thread at a time.
class IncomingEngine {
 public:
  virtual ~IncomingEngine() = default;
  virtual base::Status add(const std::vector<EngineRow>& rows) = 0;
  virtual base::Result<std::optional<std::string>> get(Space space, std::string_view key) = 0;
  /// Makes everything that was added durable. Nothing may be added afterwards.
  virtual base::Status finish() = 0;
};

class Engine : public RowReader {
 public:
  /// Applies the batch atomically, without a sync. A crash may lose the newest batches, since the
  /// Raft log can repeat them. It never loses a part of a batch, and never keeps a batch after one
  /// that it lost. Errors: kIo, kDiskFull, kCorrupt: the engine must not be used any more.
  virtual base::Status commit(const EngineBatch& batch) = 0;
  /// Like a commit that removes these rows of kHistory, and puts `note`. But the engine may let it
  /// wait behind later commits, until flush() at most. Calls take effect in their order.
  virtual base::Status remove_events(std::vector<std::string> keys, EngineRow note) {
    EngineBatch batch;
    for (std::string& key : keys) batch.remove(Space::kHistory, std::move(key));
    batch.put(note.space, std::move(note.key), std::move(note.value));
    return commit(batch);
  }
  /// Like scan(), for rows that nobody will read again soon. They displace nothing in a cache.
  virtual base::Status scan_once(
      Space space, std::string_view begin, std::string_view end,
      const std::function<bool(std::string_view key, std::string_view value)>& visit) {
    return scan(space, begin, end, visit);
  }
  /// Makes all batches so far durable. May take long.
  virtual base::Status flush() = 0;
  /// Begins to make them durable. Other threads go on with that, if the engine has any.
  /// kOverloaded: they are busy, and nothing was begun.
  virtual base::Status begin_flush() { return flush(); }
  /// The value of the kMeta row `key` as it would be found after a crash now, or nullopt. The Raft
  /// log may be cut only below the position that this returns, since the entries above it may have
  /// to be applied again. May read the disk.
  virtual std::optional<std::string> durable_meta(std::string_view key) = 0;

  /// Removed rows take up room until the files that hold them were rewritten. This begins to
  /// rewrite them if enough rows were removed. With `urgent`, because the disk is full, a single
  /// one is enough. Returns how much room the files take now, without waiting for anything. To be
  /// called about once a second. An engine without files returns 0.
  virtual std::uint64_t reclaim(bool urgent) {
    (void)urgent;
    return 0;
  }

  virtual base::Result<std::unique_ptr<EngineSnapshot>> snapshot() = 0;
  /// Begins a new database for a snapshot. There is one at a time: what an earlier call began and
  /// nobody installed is deleted. Any thread.
  virtual base::Result<std::unique_ptr<IncomingEngine>> begin_install() = 0;
  /// Replaces all rows by those of `incoming`, durably. After a crash either all old rows are found
  /// or all new ones. Requires: incoming->finish() was called. Errors: kIo, kCorrupt: the engine
  /// must not be used any more.
  virtual base::Status install(std::unique_ptr<IncomingEngine> incoming) = 0;
};

}  // namespace kv
