// What the Raft log consists of: entries, the chain hash that ties each entry to the one before it,
// and the term and vote that a member must not forget.
//
// If two logs have the same chain hash at an index, they are equal up to there. Plain data, which
// any thread may read.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/hlc.h"
#include "base/ids.h"
#include "raft/configuration.h"

namespace raft {

using base::ChainHash;
using base::HybridTime;
using base::Opening;
using base::Ordinal;
using base::Term;

/// Lists the fields of a type, so that a test can copy and compare cores (tests/explore/fields.h).
template <class>
struct Fields;

/// These numbers are on disks and in messages: they never change, and new ones go at the end.
enum class EntryKind : std::uint8_t {
  kEmpty = 0,          // a new leader appends it, since it can commit only entries of its own term
  kCommand = 1,        // what clients asked for; the bytes mean nothing to raft/
  kConfiguration = 2,  // an encoded Configuration: a change of the members
};

/// One entry of the log. It never changes once it is made, so threads may share it.
struct Entry {
  Term term;
  Index index;
  EntryKind kind = EntryKind::kEmpty;
  HybridTime time;  // given by the leader that made the entry; later than in the entry before
  ChainHash hash;   // chain_hash(previous entry's hash, this entry)
  std::string payload;

  std::size_t size_bytes() const { return payload.size() + 48; }
};
using EntryPtr = std::shared_ptr<const Entry>;

/// The hash over `previous` and every field of `entry` except its own hash.
ChainHash chain_hash(ChainHash previous, const Entry& entry);

/// Names an entry and everything before it: two logs that have entries with the same EntryId are
/// equal up to there. All zero: the place before the first entry.
struct EntryId {
  Index index;
  Term term;
  ChainHash hash;
  bool operator==(const EntryId&) const = default;
};

/// What stays in memory of an entry whose payload does not.
struct EntryMeta {
  Term term;
  ChainHash hash;
  std::uint32_t size_bytes = 0;
};

/// An earlier start of this member on the same data directory, and the highest ordinal that the log
/// still held then. Whatever was written earlier under a higher ordinal was lost by then.
struct EarlierOpening {
  Opening opening;
  Ordinal recovered;
  bool operator==(const EarlierOpening&) const = default;
};

/// The term and the vote, which the paper calls persistent state. Both must be durable before the
/// member votes or acknowledges anything in that term.
struct HardState {
  Term term;
  MemberId vote;  // zero: no vote in this term
  /// The opening of the candidate that got the vote. Only this opening gets the vote again if it
  /// asks twice. Otherwise an old copy of the candidate's directory could collect the same votes,
  /// and there would be two leaders in one term.
  Opening vote_opening;
  bool operator==(const HardState&) const = default;
};

}  // namespace raft
