// The format of the Raft log in a key-value store: the keys and values of its rows, and the claims
// that stand in front of each batch. RocksLog and MemoryLog both use it. Any thread.
//
// There is one row for each entry, and a few small rows for everything else. The first byte of a
// key is the kind of row. An entry's key continues with its index, big-endian, so entries sort by
// index, after the small rows. Each value ends with a checksum over key and value.
//
// An entry's row also holds the ordinal of the batch that wrote it. Only a batch without entries
// writes its ordinal into the small ordinal row.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "raft/entry.h"

namespace storage {

inline constexpr std::string_view kHardStateKey = "H";  // raft::HardState
/// raft::EntryId: the marker, which names the entry before the first one of the log. That is the
/// last one that was cut off, or the one after which the log was restarted. AppendEntries needs its
/// term and hash. All zero in a new log.
inline constexpr std::string_view kMarkerKey = "M";
inline constexpr std::string_view kOrdinalKey = "O";   // base::Ordinal
inline constexpr std::string_view kOpeningsKey = "P";  // raft::EarlierOpening, several
/// encode_claim(): where the log ended after the last batch without entries. Without it, such a
/// batch would hide that the disk has dropped the entries before it. It is missing before
/// kv::kLogStoresClaims, and until the first such batch.
inline constexpr std::string_view kClaimKey = "C";

std::string entry_key(base::Index index);
/// nullopt: this is not the key of an entry.
std::optional<base::Index> index_of_key(std::string_view key);

struct EntryRow {
  raft::EntryPtr entry;
  base::Ordinal ordinal;  // of the batch that wrote it
};

// Values. Decoding returns nullopt if the checksum is wrong or the layout is unknown.
std::string encode_row(const raft::HardState& hard_state);
std::string encode_row(const raft::EntryId& marker);
std::string encode_row(base::Ordinal ordinal);
std::string encode_row(const std::vector<raft::EarlierOpening>& openings);
std::string encode_row(const raft::Entry& entry, base::Ordinal ordinal);
std::optional<raft::HardState> decode_hard_state(std::string_view value);
std::optional<raft::EntryId> decode_marker(std::string_view value);
std::optional<base::Ordinal> decode_ordinal(std::string_view value);
std::optional<std::vector<raft::EarlierOpening>> decode_openings(std::string_view value);
std::optional<EntryRow> decode_entry(base::Index index, std::string_view value);

/// A statement about the log: it is durable up to this ordinal, and ends with the entry (last,
/// term). Each batch states this of the batches before it, and the watermark states it, too. A log
/// that falls short of a claim has lost synced data.
struct Claim {
  base::Ordinal ordinal;
  base::Index last;
  base::Term term;
  bool operator==(const Claim&) const = default;
};
/// The claim as bytes with a checksum. WriteBatch::PutLogData puts them into RocksDB's write-ahead
/// log.
std::string encode_claim(const Claim& claim);
std::optional<Claim> decode_claim(std::string_view bytes);
inline constexpr std::size_t kClaimBytes = 8 + 4 * 8 + 8;

/// For people: "3.17" is epoch 3, counter 17.
std::string to_string(base::Ordinal ordinal);

}  // namespace storage
