// The replicated state machine: applies committed log entries in order and answers reads. It uses
// no clock and no randomness, since every member must come to the same state from the same entries:
// the time comes from the entry. The apply thread owns it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "kv/changes.h"
#include "kv/engine.h"
#include "kv/metadata_cache.h"
#include "kv/position.h"
#include "kv/reading.h"
#include "kv/rights.h"
#include "kv/types.h"

namespace kv {

/// One committed entry as the state machine sees it.
struct AppliedEntry {
  Index index;
  Term term;
  HybridTime time;
  base::ChainHash hash;
  /// nullopt: not a command, but the first entry of a term or a configuration.
  std::optional<Command> command;
  /// The members' configuration, if this entry sets one. The state only stores these bytes.
  std::optional<std::string> configuration;
};

/// The state as it was right after one entry. It does not change any more.
struct StateSnapshot {
  Position position;
  std::unique_ptr<EngineSnapshot> rows;
};

/// Prepares the rows of a snapshot for this member and returns their position. It clears
/// Position::log_ordinal, which speaks of the log of the member that made the snapshot. Call it
/// before incoming.finish(). Errors: kCorrupt: the rows hold no position.
base::Result<Position> adopt_rows(IncomingEngine& incoming);

/// By how much index and term rise when a new generation begins. No generation can use up so many.
/// It is a power of ten so that people can still read the last digits.
inline constexpr std::uint64_t kGenerationSpan = 1'000'000'000'000;
/// The generation that an entry belongs to. The log stores it nowhere else.
constexpr std::uint64_t generation_of(Index index) {
  return index.value / kGenerationSpan;
}

/// The revision at which a store goes on that is made from the state `from` when the clock shows
/// `now_ms`. It is above all that `from`, or any other store made from it, has given out since.
///
/// That is a number which follows the clock, and grows faster than any store's revision does on
/// average: by a million a second from 2026 on, and by 100,000 from July 2027 on. If the clock is
/// behind `from`, or the revision was ahead of that number, the result is at least `steps` times
/// kRevisionStep above it. The step is not taken otherwise: it would put the revision ahead of the
/// clock, and a restore of an older file in the next hours would then go below it.
Revision revision_after(const Position& from, std::uint64_t now_ms, std::uint64_t steps = 1);
inline constexpr std::uint64_t kRevisionStep = 1'000'000'000;

/// The position at which the next generation of a state begins. A generation begins when a cluster
/// is restored from a file, or recovered after a quorum was lost for good. The chain hash begins
/// anew. It depends on `now_ms`, so only one member may call this, and the others get a snapshot.
/// `generation`: its number, above that of `from`; 0 stands for the next one.
Position next_generation(Position from, base::ClusterId cluster, std::string configuration,
                         std::uint64_t generation, std::uint64_t now_ms);
/// Writes the position into a state that no StateMachine has open. It is durable when this returns.
/// Errors: kIo, kDiskFull.
base::Status write_position(Engine& engine, const Position& position);

/// Made by open(); the implementation is in state_machine.cc.
///
/// Invariants (CHECKed):
/// - entries are applied in order, without a gap, each once;
/// - an entry changes keys, sessions, leases and the position in one atomic batch. The batches hold
///   many entries, since changes wait in memory until they take at most `pending_bytes`. A crash
///   loses what waits, and the log repeats it;
/// - what waits is committed before anybody reads the engine without it (commit_pending());
/// - the revision grows by one with each transaction that changes a key, and with each lease that
///   ends and had keys. It never changes otherwise.
class StateMachine {
 public:
  static constexpr std::size_t kPendingBytes = 256 << 10;
  /// Reads the position and the sessions. `cache_bytes`: of the MetadataCache. Errors: kIo,
  /// kCorrupt, kNewerFormat.
  static base::Result<std::unique_ptr<StateMachine>> open(
      std::unique_ptr<Engine> engine, Limits limits = {}, std::size_t pending_bytes = kPendingBytes,
      std::size_t cache_bytes = MetadataCache::kMostBytes);
  virtual ~StateMachine() = default;

  /// `gate` is called before the state rises to a cluster version, by an entry or by a snapshot. It
  /// keeps older programs from opening the data. If it fails, apply() or install() fails with it.
  virtual void before_upgrade(std::function<base::Status(ClusterVersion)> gate) = 0;
  /// Applies the entries and returns one reply for each. `log_ordinal`: how far the log is durable
  /// now. Errors: kIo, kCorrupt, kDiskFull, kNewerFormat. They concern only this member, so the
  /// process must end: its state would differ from the others' if it went on.
  virtual base::Result<std::vector<Reply>> apply(std::span<const AppliedEntry> entries,
                                                 base::Ordinal log_ordinal) = 0;
  /// Begins a read: a transaction for which writes() is false. It reads the latest state, at first
  /// about `slice_bytes` of it. If the result is not done() after that, the caller goes on with
  /// Reading::advance, and may apply entries in between.
  /// Errors: kInvalidArgument, kTooLarge, kFenced, kCompacted, kFutureRevision, kUnauthenticated,
  /// kPermissionDenied, kIo, kCorrupt.
  virtual base::Result<std::unique_ptr<Reading>> begin_read(const Transaction& transaction,
                                                            std::size_t slice_bytes,
                                                            const IsLate& is_late = nullptr) = 0;
  /// Takes what Reading::tell_count() has told, so that later counts of that range need no walk.
  virtual void remember(RangeCount count) = 0;
  /// The whole read at once.
  base::Result<TransactionResult> read(const Transaction& transaction);
  /// The changes after a revision, as kv::changes() reads them from the latest state. Compacted
  /// ones can still be read until sweep() removes them.
  virtual base::Result<Changes> changes(Revision after, bool previous, std::size_t slice_bytes,
                                        const std::vector<KeyRange>& ranges = {},
                                        std::optional<std::uint32_t> fragment_from = {}) = 0;
  virtual const Position& position() const = 0;
  /// Users and roles as they are now. The object does not change any more: after a change this
  /// returns another one.
  virtual std::shared_ptr<const Rights> rights() const = 0;
  /// The position that this member would find after a power cut now. May read the disk.
  virtual std::optional<Position> durable_position() const = 0;
  /// Deletes about `slice_bytes` of compacted history from the disk, and none after `through`.
  /// Only changes() could still read these rows, so no other answer
  /// and no digest changes. Errors: kIo, kCorrupt, kDiskFull: the process must end.
  virtual base::Result<Swept> sweep(std::size_t slice_bytes,
                                    Revision through = Revision(UINT64_MAX)) = 0;
  /// Begins to give the room of removed rows back to the disk: see Engine::reclaim.
  virtual std::uint64_t reclaim(bool urgent) = 0;
  /// Makes everything that was applied durable.
  virtual base::Status flush() = 0;
  /// Begins to do so, without waiting: see Engine::begin_flush.
  virtual base::Status begin_flush() = 0;
  virtual std::uint64_t sessions() const = 0;
  /// When the newest revision was made. Zero: nothing was ever written, or it is not known.
  virtual HybridTime revision_time() const = 0;
  /// What has become of leases since the last call, in order. After open() and
  /// install(): a kReset, followed by all leases.
  virtual std::vector<LeaseChange> take_lease_changes() = 0;

  virtual base::Result<StateSnapshot> snapshot() = 0;
  /// Begins to take in a snapshot of another member: the caller adds the rows to the result, and
  /// then calls install(). Any thread.
  virtual base::Result<std::unique_ptr<IncomingEngine>> begin_install() = 0;
  /// Replaces the whole state by the snapshot. Requires: adopt_rows() and finish() were called.
  /// Errors: kInvalidArgument: the snapshot is not newer than this state, and nothing has changed;
  /// kIo, kCorrupt: the process must end.
  virtual base::Status install(std::unique_ptr<IncomingEngine> incoming) = 0;
};

}  // namespace kv
