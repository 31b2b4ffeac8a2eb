// Tells a leader which of its entries that are not applied yet can end a lease, or grant one. A
// renewal waits for these, and for no others. Loop thread.
#pragma once

#include <deque>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "raft/core.h"

namespace server {

/// An entry is decoded only if a renewal comes while the entry waits, and then once. Expiries do
/// not count here: Lessor knows of them from the moment they are proposed.
class UnappliedRevokes {
 public:
  /// The leader has appended these entries, which follow on those before.
  void append(const std::vector<raft::EntryPtr>& entries);
  /// Forgets the entries up to `index`.
  void applied(base::Index index);
  /// Whether an entry up to `through` that is not applied revokes the lease, in whatever branch of
  /// its transaction. Also true while some of these entries are unknown.
  bool may_end(base::LeaseId lease, base::Index through) { return has(revokes_, lease, through); }
  /// The same for a grant. One that leaves the id to the cluster counts for every lease.
  bool may_begin(base::LeaseId lease, base::Index through) {
    return has(grants_, lease, through) || has(grants_, base::LeaseId(), through);
  }

 private:
  struct Operations {
    void add(base::LeaseId lease, base::Index index);
    void forget_through(base::Index index);

    std::set<std::pair<base::LeaseId, base::Index>> by_lease;
    std::deque<std::pair<base::LeaseId, base::Index>> by_index;
  };
  bool has(const Operations& operations, base::LeaseId lease, base::Index through);
  void decode(const raft::Entry& entry);

  base::Index applied_;
  base::Index last_;                   // that was appended
  std::deque<raft::EntryPtr> unread_;  // not decoded yet
  Operations revokes_, grants_;
};

}  // namespace server
