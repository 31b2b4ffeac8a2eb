// Whether a restart may have taken a change of users or roles back. The state is not synced, so a
// crash loses its newest entries, and the log brings them back only once a leader has said that
// they are committed. Until then the state may allow what this member has refused before. Pure.
#pragma once

#include <vector>

#include "base/ids.h"
#include "kv/state_machine.h"
#include "raft/entry.h"

namespace server {

class RecoveredRights {
 public:
  RecoveredRights() = default;
  /// `unapplied`: the entries that the log held at the start, and the state did not.
  explicit RecoveredRights(const std::vector<raft::EntryPtr>& unapplied);

  /// Whether a state at this position may lack one of their changes.
  bool are_missing_at(const kv::Position& position) const {
    // Once an entry of a later term is applied, the change is applied too, or will never be.
    return position.applied < index_ && position.term <= term_;
  }

 private:
  base::Index index_;  // of the last entry that changes rights; zero: there is none
  base::Term term_;
};

}  // namespace server
