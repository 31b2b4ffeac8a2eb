// LogStore: the interface to the durable Raft log. RocksLog (rocks_log.h) implements it for the
// server and MemoryLog (memory_log.h) for the simulator; tests/conformance holds both to the same
// behaviour. Calls block until the disk has finished. Each method says on which thread it runs.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "kv/state_machine.h"
#include "raft/core.h"

namespace storage {

/// Whose data directory this is. Written once, when the directory is made. Each directory draws a
/// random incarnation, so a member that comes back with an empty disk is not taken for its former
/// self.
struct Identity {
  base::ClusterId cluster;
  base::MemberId member;
  base::Incarnation incarnation;
  bool operator==(const Identity&) const = default;
};

/// What the log held when it was opened. reconcile() (data_directory.h) then compares it with the
/// state.
struct LogContents {
  raft::HardState hard_state;
  /// The highest ordinal that was still readable when this opening began. Nothing changes it later:
  /// peers compare it with the ordinals that they remember, and so notice lost data.
  base::Ordinal recovered_ordinal;
  /// The highest ordinal that is durable now; new ordinals follow it. It is above recovered_ordinal
  /// only after restart_after().
  base::Ordinal durable_ordinal;
  /// What earlier openings had recovered, since the last quarantine; oldest first.
  std::vector<raft::EarlierOpening> earlier_openings;
  raft::EntryId marker;                // the entry before the first one
  std::vector<raft::EntryMeta> metas;  // first() .. last
  /// Why this member is in quarantine: synced data is missing or altered, or an earlier opening has
  /// written a reason down. nullopt: it is not in quarantine.
  std::optional<std::string> quarantine;

  base::Index first() const { return marker.index.next(); }
};

/// Invariants:
/// - When append() returns without an error, everything in it is durable.
/// - The next opening finds everything that was durable, or puts the member in quarantine. Only a
///   disk that loses log and watermark together goes unnoticed here; the member's peers notice
///   that.
/// - Ordinals never fall, even when entries are truncated.
/// - Before an opening writes anything else, it writes down what it recovered. So a later opening
///   that finds any of its writes also learns what was lost before them.
class LogStore {
 public:
  virtual ~LogStore() = default;

  virtual const LogContents& contents() const = 0;
  virtual base::Opening opening() const = 0;
  virtual Identity identity() const = 0;

  /// Log thread. Writes all requests as one batch and syncs once. A request with `restart` empties
  /// the log first. A request with `end_quarantine` removes the mark of the quarantine after
  /// everything else is durable. Requires: no cut() is under way while a request with `restart` is
  /// written.
  /// Every error is final: nobody knows what the disk has kept, so nothing is tried again, and the
  /// process must end. Two of these errors are fences against writes of a former owner. kInternal:
  /// a request was queued in a lower term than the highest durable one. kLocked: another process
  /// has opened the directory since.
  virtual base::Status append(std::span<const raft::PersistRequest> requests) = 0;
  /// Disk thread. Returns the entries from..to (inclusive). It stops before they exceed
  /// limit_bytes, but returns at least one. Errors: kIo; kCorrupt; kInvalidArgument: some of them
  /// are not in the log, for example because they were cut off.
  virtual base::Result<std::vector<raft::EntryPtr>> load(base::Index from, base::Index to,
                                                         std::size_t limit_bytes) = 0;
  /// Disk thread; the log thread may be in append() at the same time. Removes the entries up to and
  /// including `through`. The new first index is durable before anything is removed. Requires:
  /// `through` is not the last entry.
  virtual base::Status cut(const raft::EntryId& through) = 0;
  /// Disk thread, every 100 ms. Syncs the watermark, which says how far the log is durable. One
  /// that has not changed may be skipped.
  virtual base::Status sync_watermark() = 0;
  /// Writes down that this member is in quarantine, and why; an earlier reason stays. Durable on
  /// return. Log thread, in order with the appends; or before the threads start.
  virtual base::Status quarantine(const std::string& reason) = 0;
  /// Before the threads start. Empties the log, which then begins right after `entry`; synced on
  /// return. It is used when the log ends before the state's last applied entry, or disagrees with
  /// it. Sets a new durable_ordinal; recovered_ordinal stays as it was.
  virtual base::Status restart_after(const raft::EntryId& entry) = 0;
  /// Marks the directory as one of this cluster version, so that older programs refuse it. Durable
  /// on return. It never lowers the mark. From then on the log may use the formats of that version.
  /// Apply thread, or before the threads start. Errors: kIo, kDiskFull.
  virtual base::Status upgrade(kv::ClusterVersion version) = 0;
  /// The version with which the directory is marked. Any thread.
  virtual kv::ClusterVersion cluster_version() const = 0;
  /// How often the log was synced since it was opened. Any thread.
  virtual std::uint64_t syncs() const = 0;
  /// The size of all entries in the log. Any thread.
  virtual std::uint64_t size_bytes() const = 0;
};

}  // namespace storage
