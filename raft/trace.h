// What the core reports of its own doings: one event for each change of role, commit, snapshot and
// so on. The same events feed the golden files, the log lines, the metrics and `holdfast why`. Runs
// on the loop thread, without clock, lock or I/O.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "raft/entry.h"

namespace raft {

/// "This member" is the one that reports the event. `peer`, `index` and `detail` are fields of
/// TraceEvent; `detail` says why.
enum class TraceKind : std::uint8_t {
  kBecameFollower,
  kBecamePreCandidate,
  kBecameCandidate,
  kBecameLeader,
  kSteppedDown,    // this member gave up leadership
  kLeaderChanged,  // `peer` leads now; zero: no leader is known
  kVoteGranted,
  kVoteRefused,
  kSupportWithdrawn,    // the leader makes no progress, so this member no longer supports it
  kStalled,             // work waits on this member, and none of it completes
  kRecovered,           // work completes again
  kHandedOver,          // this leader asked `peer` to campaign at once
  kTruncated,           // entries from `index` on were removed from the log
  kCommitted,           // the commit index is now `index`
  kPeerReset,           // `peer` restarted, so what was known of it is forgotten
  kPeerRefused,         // messages of `peer` are ignored, or `peer` ignores those of this member
  kQuarantined,         // this member counts for no majority any more
  kPulled,              // entries up to `index` were fetched from `peer` before campaigning
  kQuarantineEnded,     // this member has again everything that it had lost
  kDiverged,            // `peer` sent something that contradicts this log, or this term
  kClockRefused,        // timestamps of `peer` are refused, or `peer` refuses those of this member
  kConfigurationBound,  // members are now tied to their data directories
  kConfigurationChanging,  // a change of the members was appended at `index`
  kTransferAborted,        // `peer` was to lead next, but this leader stays
  kPromoted,               // the learner `peer` has caught up, and becomes a voter
  kNoMember,               // `peer` says that this member was removed
  kPeerProbing,            // entries go to `peer` one message at a time
  kPeerReplicating,        // entries go to `peer` without waiting for each answer
  kSnapshotSending,        // a snapshot of the state at `index` is on its way to `peer`
  kSnapshotSent,           // `peer` has installed the snapshot
  kSnapshotDropped,        // a snapshot to `peer`, or from `peer`, was given up
  kSnapshotReceiving,      // the first chunk of a snapshot came from `peer`
  kSnapshotInstalled,      // the snapshot is now the state of this member
  kMessageRefused,         // a message of `peer` held a number that cannot be true
  kStampsAhead,            // the log of this new leader ends later than the clocks allow
};

/// Invariant: `detail` never holds bytes that a client wrote.
struct TraceEvent {
  TraceKind kind;
  Term term;
  Index index;
  MemberId peer;
  std::string detail;
  base::HybridTime last_time = {};  // of kBecameLeader: the timestamp of the newest entry before
  bool is_of_apply = false;  // of kStalled: committed entries wait, and not writes of the log
};

/// In kebab-case, such as "became-leader". These names stay as they are: golden files and log lines
/// hold them.
std::string_view name_of(TraceKind kind);
/// One line, such as "became-leader term=3 index=7 peer=2: why".
std::string to_string(const TraceEvent& event);

}  // namespace raft
