// What a restart may have taken back. The state is not synced, so a crash loses its newest entries,
// and the log brings them back only once a leader has said that they are committed. Until then the
// state may lack writes that this member has acknowledged, and allow what it has refused. Pure.
#pragma once

#include <vector>

#include "base/ids.h"
#include "kv/state_machine.h"
#include "raft/core.h"

namespace server {

/// Whether it may change keys, leases, users or the history. The probe's writes do not.
bool changes_data(const kv::Command& command);
bool changes_permissions(const kv::Command& command);

/// Whether a member may lack entries from before it got its place, such as the one that turned
/// authentication on: its log is empty, has lost data, or ends before that entry.
bool begins_empty(const raft::Recovered& recovered, base::MemberId self, base::Incarnation own);

/// The last entry of some kind that the log held at the start, and the state did not.
class ReplayPoint {
 public:
  ReplayPoint() = default;
  ReplayPoint(const std::vector<raft::EntryPtr>& unapplied, bool (*is_of_kind)(const kv::Command&));

  bool is_missing_at(const kv::Position& position) const {
    // Once an entry of a later term is applied, this one is applied too, or will never be.
    return position.applied < index_ && position.term <= term_;
  }
  base::HybridTime time() const { return time_; }

 private:
  base::Index index_;  // zero: there is no such entry
  base::Term term_;
  base::HybridTime time_;
};

}  // namespace server
