// Reads: ranges of keys as they are now or were at some revision, and the history of a key. The
// apply thread runs them. Since it also applies entries, it reads in slices: a range over millions
// of keys must not hold up the writes.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "kv/counts.h"
#include "kv/engine.h"
#include "kv/position.h"
#include "kv/row.h"
#include "kv/types.h"

namespace kv {

/// Counts the bytes of the items in one reply, up to Limits::range_bytes. The first item always
/// fits.
class ReplyRoom {
 public:
  explicit ReplyRoom(std::size_t limit_bytes) : limit_bytes_(limit_bytes) {}
  /// Returns true and counts the item if it still fits.
  bool take(const KeyValue& item);
  bool take_bytes(std::size_t size_bytes);

 private:
  const std::size_t limit_bytes_;
  std::size_t taken_bytes_ = 0;
};

/// Ends a slice early, between two rows. Null: never.
using IsLate = std::function<bool()>;

/// How much may still be read: in one slice of a read, or by all ranges of a write. Bytes are those
/// of keys and values, and kItemBytes for each row. The first row may always be read, so that each
/// slice gets further.
struct ReadBudget {
  std::uint64_t bytes = UINT64_MAX;
  std::uint64_t rows = UINT64_MAX;  // without those that only some members may have
  bool moved = false;               // a row was read
  /// That of a write: every member must use it up at the same row.
  bool replicated = false;
  IsLate is_late = nullptr;  // never that of a write

  /// Returns true and counts the row if it may still be read. `on_all_members`: false for a row
  /// that other members may have swept (compaction.h) already.
  bool take(std::string_view key, std::string_view value, bool on_all_members = true);
  /// Counts bytes that were read beside the rows.
  void spend(std::size_t size_bytes);
};

/// The compares of a transaction that only reads may read so much. They run in one piece, while
/// entries wait.
inline constexpr std::size_t kComparedBytes = 256 << 20;

/// Which revisions and times can be read.
struct Past {
  Revision compacted = kFirstRevision;  // the oldest revision
  HybridTime compacted_time{};          // its timestamp
  Revision revision = kFirstRevision;   // the newest revision
  HybridTime time{};                    // the timestamp of the newest applied entry
  WrongTimes wrong_times{};
};
Past past_of(const Position& position);
/// The span that a command comes to in this state; it may be empty. Errors: kIo, kCorrupt,
/// kNewerFormat.
base::Result<TimeSpan> distrusted_span(const Distrust& told, const Past& past, RowReader& rows);
/// The revision at which `operation` reads the keys. 0: now.
/// Errors: kCompacted, kFutureRevision, which are the same on every member; kIo, kCorrupt,
/// kNewerFormat.
base::Result<Revision> revision_to_read(const RangeOperation& operation, const Past& past,
                                        RowReader& rows);
/// The same for a transaction that only reads. Its newest revision is now, which is cheaper to
/// read.
base::Result<Revision> revision_of_read(const RangeOperation& operation, const Past& past,
                                        RowReader& rows);
/// Reads the event that wrote `version`. Errors: kIo; kCorrupt, also if there is no such event.
base::Result<Event> event_of(const Version& version, RowReader& rows);

/// What is read of an item. Its metadata are cheap, and its value may be in another file.
enum class Wanted { kMetadata, kEverything };
/// The item in a row of kLatest. A value that the row refers to is read from the history, and uses
/// up `budget` if there is one. `version`: as in item_of(). Errors: as event_of(); kNewerFormat.
base::Result<KeyValue> latest_item(std::string_view key, std::string_view row, Wanted wanted,
                                   RowReader& rows, ReadBudget* budget = nullptr,
                                   Version* version = nullptr);

/// Scans from `wanted` up to `end`, and passes over the rows before `wanted`, which `visit` may
/// raise. It walks over a few, and seeks past many. Those that it walks over use up `budget`,
/// unless that is replicated, but do not end the scan. Errors: as RowReader::scan().
base::Status scan_skipping(
    RowReader& rows, Space space, const std::string& wanted, std::string_view end,
    ReadBudget& budget,
    const std::function<bool(std::string_view key, std::string_view value)>& visit);

/// Runs one range operation, slice by slice.
class RangeScan {
 public:
  /// `operation` and `room` must outlive this. `at`: from revision_to_read(). `compacted`: the
  /// oldest revision that can be read.
  RangeScan(const RangeOperation& operation, Revision at, Revision compacted, ReplyRoom& room)
      : operation_(operation),
        at_(at),
        compacted_(compacted),
        room_(room),
        full_(operation.count_only) {}
  /// In the past: visit of each key only the newest version and the one that is wanted. Not for
  /// writes before kWritesSkipVersions, whose limit counts all versions. Call it before advance().
  void skip_other_versions();
  /// Returns no values, and adds the size of each to `sizes`, which must outlive this. Call it
  /// before advance().
  void measure_values(std::vector<std::size_t>& sizes) { sizes_ = &sizes; }
  /// Reads on until `budget` is used up. Errors: kIo, kCorrupt, kNewerFormat.
  base::Status advance(RowReader& rows, ReadBudget& budget);
  bool done() const { return done_; }
  /// Requires: done().
  RangeResult take();

 private:
  base::Status advance_latest(RowReader& rows, ReadBudget& budget);
  base::Status advance_versions(RowReader& rows, ReadBudget& budget);
  base::Status add_latest(std::string_view key, std::string_view row, RowReader& rows,
                          ReadBudget& budget);
  base::Status add_version(const Version& version, RowReader& rows, ReadBudget& budget);
  bool is_on_all_members(const VersionRow& version) const;
  bool wants_item();
  bool wants_values() const { return !operation_.keys_only && sizes_ == nullptr; }
  bool is_enough() const { return full_ && operation_.uncounted; }
  void add(KeyValue item, std::size_t value_bytes);

  const RangeOperation& operation_;
  const Revision at_;
  const Revision compacted_;
  ReplyRoom& room_;
  bool full_;  // the reply is full: further keys are only counted
  bool done_ = false;
  bool skips_ = false;
  std::optional<std::string> next_;  // the row to go on with; nullopt: the first one
  /// When the past is read: versions_begin() of the last key whose version at `at_` was found. Its
  /// older versions, which follow, are skipped.
  std::string decided_;
  std::vector<std::size_t>* sizes_ = nullptr;
  RangeResult result_;
};

/// Runs one history operation, slice by slice. Used like RangeScan.
class HistoryScan {
 public:
  /// `compacted`: the oldest revision that can be read.
  HistoryScan(const HistoryOperation& operation, Revision compacted, ReplyRoom& room)
      : operation_(operation), compacted_(compacted), room_(room) {}
  base::Status advance(RowReader& rows, ReadBudget& budget);
  bool done() const { return done_; }
  HistoryResult take() { return std::move(result_); }

 private:
  base::Result<bool> add(const Version& version, RowReader& rows, ReadBudget& budget);

  const HistoryOperation& operation_;
  const Revision compacted_;
  ReplyRoom& room_;
  bool done_ = false;
  std::optional<std::string> next_;
  HistoryResult result_;
};

/// Runs a transaction that only reads, slice by slice.
/// Invariants:
/// - the result is the state at the first slice, whatever is written before the last one;
/// - the first slice reads the latest rows, and only later ones a snapshot of them (CHECKed). Most
///   reads need one slice, and so save the cost of a snapshot.
class Reading {
 public:
  /// `operations` and `result`: from choose() (choose.h), of a transaction that passed
  /// validate(). The operations only read (CHECKed).
  /// `users`: the answer to a UsersOperation.
  Reading(std::vector<Operation> operations, TransactionResult result, const Past& past,
          const Limits& limits, UsersResult users = {});
  Reading(const Reading&) = delete;
  Reading& operator=(const Reading&) = delete;

  /// Spares the first operation that counts a range its walk, if `counts` can derive the count.
  /// Call it before begin().
  void derive_count(Counts& counts);
  /// Whether derive_count() has found such an operation.
  bool counts_keys() const { return counting_.has_value(); }
  /// If that operation has to walk, `tell` gets its count, on the thread that runs its last slice.
  void tell_count(std::function<void(RangeCount)> tell) { tell_count_ = std::move(tell); }

  /// Runs the first slice. Errors: kIo, kCorrupt, kNewerFormat, kCompacted, kFutureRevision.
  base::Status begin(RowReader& rows, std::size_t slice_bytes, const IsLate& is_late = nullptr);
  /// Sets the snapshot for the later slices. Requires: begin() was called, !done(), and nothing was
  /// applied since begin().
  void freeze(std::unique_ptr<EngineSnapshot> snapshot);
  /// Runs one more slice of about `slice_bytes`. Requires: freeze() was called. Errors: as begin();
  /// kUnavailable: another state was installed in the meantime.
  base::Status advance(std::size_t slice_bytes, const IsLate& is_late = nullptr);
  bool done() const { return running_ == operations_.size(); }
  /// Returns the result. Call it once. Requires: done().
  TransactionResult take();

 private:
  base::Status slice(RowReader& rows, std::size_t slice_bytes, const IsLate& is_late);
  base::Status slice_range(RowReader& rows, ReadBudget& budget);
  base::Status slice_history(RowReader& rows, ReadBudget& budget);
  base::Status list(RowReader& rows);
  base::Status add_users();

  std::vector<Operation> operations_;
  const Past past_;
  const UsersResult users_;
  TransactionResult result_;
  std::vector<OperationResult> results_;  // of the operations that have run
  ReplyRoom room_;
  std::size_t users_bytes_ = 0;  // of the lists of users in results_
  std::size_t running_ = 0;      // the place of the operation that runs now
  std::optional<RangeScan> range_;
  std::optional<HistoryScan> history_;
  std::unique_ptr<EngineSnapshot> snapshot_;
  std::optional<std::size_t> counting_;  // the place of the operation of derive_count()
  std::optional<std::uint64_t> derived_;
  std::function<void(RangeCount)> tell_count_;
};

}  // namespace kv
