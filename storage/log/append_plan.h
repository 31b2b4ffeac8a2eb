// Works out which rows of the log change when several persist requests are written as one batch.
// RocksLog and MemoryLog both use it, so that they do the same. It touches no disk.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "kv/cluster_version.h"
#include "raft/core.h"
#include "storage/log/log_rows.h"
#include "storage/log/log_tail.h"

namespace storage {

/// Puts one row, or removes a range of rows. The changes of a batch take effect in order.
struct RowChange {
  std::string key;
  std::optional<std::string> value;  // nullopt: removes the keys in [key, end)
  std::string end;
};

/// What several requests do together. Entries that one request appends and a later one truncates do
/// not occur in it.
struct AppendPlan {
  std::optional<raft::HardState> hard_state;
  bool end_quarantine = false;
  std::optional<raft::EntryId> restart;  // the log is emptied first, and begins after this entry
  std::optional<base::Index> truncate_from;  // the log's entries from here on are removed
  std::vector<raft::EntryPtr> entries;
  Claim after;  // what is durable once the batch is

  /// The rows to write. `last`: the last entry of the log before this batch.
  std::vector<RowChange> changes(base::Index last, kv::ClusterVersion version) const;
  /// Call this before the batch is written. Readers can then no longer load the entries that the
  /// batch replaces. `tail` still counts them: they are on the disk until the batch is durable, and
  /// the log may be cut in the meantime.
  void hide_replaced(LogTail& tail) const;
  /// Call this once the batch is durable. `tail` then describes the new log.
  void apply(LogTail& tail) const;
};

/// `written`: the highest ordinal so far. `fence_term`: the highest term so far. Requires
/// (CHECKed): ordinals grow from `written` on; entries follow the log and each other without a gap;
/// nothing before the log's first entry is truncated.
/// Errors: kInternal: a request was queued in a lower term than `fence_term`. A write of an earlier
/// term must not change the log of a later one.
base::Result<AppendPlan> plan_append(std::span<const raft::PersistRequest> requests,
                                     const LogTail& tail, base::Ordinal written,
                                     base::Term fence_term);

/// False if the log was already cut after the entry `through`. If not, that entry becomes the
/// marker (log_rows.h). Requires (CHECKed): what LogStore::cut requires.
bool needs_cut(const LogTail& tail, const raft::EntryId& through);

// Errors that both logs report in the same words.
base::Status opened_elsewhere(std::uint64_t own_epoch, std::uint64_t epoch);
base::Status not_in_log(base::Index from, base::Index to, const LogTail& tail);

}  // namespace storage
