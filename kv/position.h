// Which log entry a state has applied last, and the counters that belong to the state as a whole.
// Plain values: any thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "kv/types.h"

namespace kv {

/// Stored as one row, which changes in the same atomic batch as the rest of the state. So a crash
/// leaves state and position in agreement. All members with the same `applied` have the same
/// position, except for `log_ordinal`.
struct Position {
  Index applied;         // the newest entry that the state has applied
  Term term;             // the term of that entry
  base::ChainHash hash;  // the log's chain hash up to that entry
  /// How far this member's log was durable when the entry was applied. If the log ever holds less,
  /// it has lost synced data.
  base::Ordinal log_ordinal;
  Revision revision = kFirstRevision;  // the newest revision
  HybridTime time;                     // the newest timestamp of an applied entry
  std::uint64_t generation = 0;        // counts restores and recoveries from a lost quorum
  std::uint64_t digest = 0;            // a running hash over the effects of all entries
  std::string configuration;  // the members, as the last applied configuration entry set them
  Revision compacted = kFirstRevision;  // the oldest revision that can be read
  HybridTime compacted_time;            // the timestamp of that revision
  Retention retention;
  ClusterVersion cluster_version = kFirstClusterVersion;
  WrongTimes wrong_times{};
  Leap leap{};
  bool operator==(const Position&) const = default;
};

/// What a slice of removing compacted history has done.
struct Swept {
  std::uint64_t revisions = 0;  // how many revisions it has begun with
  bool more = false;            // some compacted history is left
};

/// Whether some changes after revision `after` are no longer kept. The first revision has no
/// changes, so a watch may always ask for what came after revision 0.
constexpr bool lacks_changes(Revision after, Revision compacted) {
  return compacted > kFirstRevision && after < compacted;
}

}  // namespace kv
