// The log guard: finds out at the start whether the log still holds everything that was synced.
//
// RocksDB cannot tell a write that was torn by a crash, which is harmless, from synced data that
// the disk has lost. So two places remember how far the log was durable: each batch in the log
// states it for the batches before it, and the watermark file repeats it. find_loss() compares both
// with what can still be read. RocksLog and MemoryLog share these functions. They touch no disk.
// Any thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "raft/entry.h"
#include "storage/log/log_rows.h"
#include "storage/log/log_store.h"

namespace storage {

/// One record of the watermark file: what is durable in the log, and a second copy of term and
/// vote.
struct WatermarkRecord {
  std::uint64_t sequence = 0;  // the higher one is newer
  Claim claim;
  raft::HardState hard_state;
  bool operator==(const WatermarkRecord&) const = default;
};

/// Access to the stored rows (log_rows.h) of a log that is being opened.
struct LogRows {
  std::function<base::Result<std::optional<std::string>>(std::string_view key)> get;
  /// Visits the entries in key order from `begin` until `visit` returns false. After an error,
  /// entries may be missing.
  std::function<base::Status(std::string_view begin,
                             const std::function<bool(std::string_view, std::string_view)>& visit)>
      scan_entries;
};

/// The readable part of a log: everything before the first entry that is missing, altered or
/// unreadable.
struct ReadableLog {
  raft::HardState hard_state;
  raft::EntryId marker;                        // the entry before the first one
  std::vector<raft::EntryMeta> metas;          // from marker.index + 1 on
  std::vector<raft::EarlierOpening> openings;  // since the last quarantine, oldest first
  Claim recovered;                             // the highest ordinal in it, and its last entry
  std::optional<Claim> claim;                  // of the last batch without entries (kClaimKey)
  std::optional<std::string> damage;           // what is damaged; nullopt: nothing is
};

/// Reads all rows. Checks their checksums and the chain of hashes, and that no index is missing.
ReadableLog read_log(const LogRows& rows);

/// The facts by which find_loss() judges a log.
struct Evidence {
  std::optional<WatermarkRecord> watermark;  // the newest record; nullopt: none is readable
  std::optional<Claim> claim;                // the highest in the log's write-ahead files
  bool log_opened = true;                    // false: nothing of the log could be read
  std::string log_error;                     // why it could not be read
};

/// Says in plain words why synced data must have been lost; nullopt if nothing shows a loss.
/// Requires: the directory was used before. In a new one, log and watermark do not exist yet.
std::optional<std::string> find_loss(const ReadableLog& log, const Evidence& evidence);

/// What LogStore::contents() returns after this log was opened. `hard_state`: the one to go on
/// with, as merge() gives it.
LogContents contents_of(const ReadableLog& log, const raft::HardState& hard_state,
                        const std::optional<std::string>& quarantine);
/// Changes the contents as LogStore::restart_after() does. `ordinal`: the one under which the
/// restart was written.
void restart(LogContents& contents, base::Ordinal ordinal, const raft::EntryId& marker);

/// At most so many openings are remembered. The oldest is forgotten first. That can hide a loss
/// from peers, but never invent one.
inline constexpr std::size_t kRememberedOpenings = 64;
/// The row that lists the earlier openings and this one, each with what it recovered. Each opening
/// writes it before anything else. The member sends the list to its peers, so they notice a loss
/// even if the member has restarted several times since.
std::string row_of_openings(const LogContents& contents, base::Opening opening);

/// Chooses between the two stored copies of term and vote: the one with the higher term; at equal
/// terms, the one that has a vote. So neither a term nor a vote is forgotten while one copy has it.
raft::HardState merge(const raft::HardState& watermark, const raft::HardState& log);

}  // namespace storage
