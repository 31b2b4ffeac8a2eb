// Runs one transaction that writes. The changes go into an overlay, which the state machine commits
// later. The apply thread runs it.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/status.h"
#include "kv/overlay.h"
#include "kv/reading.h"
#include "kv/rights.h"
#include "kv/row.h"
#include "kv/types.h"

namespace kv {

/// What a transaction needs to know of the state and of its log entry.
struct Basis {
  Past past{};                         // past.time is already that of the entry
  Retention retention{};               // the rules of automatic compaction
  Index index{};                       // the entry
  SessionId session{};                 // the session that writes
  std::uint64_t leases = 0;            // how many leases there are
  std::uint64_t own_leases = 0;        // how many of them the author has granted
  const Rights& rights = kNotChecked;  // before the transaction
  ClusterVersion cluster_version = kFirstClusterVersion;
  Counts* counts = nullptr;               // hears of creates and deletes; null: nobody does
  Cause end_of_leases = Cause::kRevoked;  // what a RevokeOperation means
};

/// The result of a transaction, and how the state has changed.
struct Executed {
  /// If not ok, every member refuses the transaction with the same code: kTooLarge,
  /// kInvalidArgument, kCompacted, kFutureRevision, kLeaseNotFound, kLeaseExists, kKeyNotFound,
  /// kFenced, kUnauthenticated or kPermissionDenied. Then nothing was written, and `result` holds
  /// only the revision.
  base::Status refusal;
  TransactionResult result{};
  std::uint32_t written = 0;  // changes of keys; the revision has grown by one unless this is 0
  std::uint64_t effects = 0;  // a hash over all effects in their order; 0: there were none
  Past past{};                // after the transaction
  Retention retention{};      // after the transaction
  std::vector<LeaseChange> lease_changes{};
  std::uint64_t deleted = 0;               // keys
  std::shared_ptr<const Rights> rights{};  // after the transaction; null: as before
};

/// Runs `transaction`, within limits_at() its cluster version. Each put, and each key that a delete
/// finds, becomes one event in the history. A delete that finds no key changes nothing. What
/// `transaction.by` may not do is refused. Requires: validate(transaction, newest) is ok. Errors:
/// kIo, kCorrupt, kNewerFormat. They concern only this member. Then the changes in `overlay` are
/// incomplete and must not be committed.
base::Result<Executed> execute(const Transaction& transaction, const Basis& basis,
                               const Limits& newest, Overlay& overlay);

/// Writes the rows of a change, but for those of its lease. `replaced`: the version that the key
/// had before. Requires: the engine has no event at its place, nor a version of the key at its
/// revision.
void store_event(Event event, const Version& replaced, ClusterVersion version, Overlay& overlay);

}  // namespace kv
