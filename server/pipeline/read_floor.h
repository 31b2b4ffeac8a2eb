// How old the state may be that a serializable read of a managed call shows. As in etcd, it has all
// that this member has acknowledged, and a member that has just started catches up first. Pure.
#pragma once

#include <algorithm>

#include "base/status.h"
#include "raft/core.h"
#include "schema/members.h"

namespace server {

/// Each call keeps a copy from its beginning.
class ReadFloor {
 public:
  /// `has_ack_flag`: an earlier process may have acknowledged writes that the log lacks.
  explicit ReadFloor(bool has_ack_flag = false) : has_ack_flag_(has_ack_flag) {}

  /// A client has got an answer from this state, which shows it `revision`.
  void note_answer(const schema::Header& state, base::Revision revision) {
    if (state.applied > commit_.index) commit_ = {state.applied, state.hash};
    revision_ = std::max(revision_, revision);
  }
  /// This member has served a linearizable read from its own state. That has all that earlier
  /// processes acknowledged, so no older state will do, such as that of a leader that has
  /// restarted.
  void note_caught_up(const schema::Header& state) {
    if (!caught_up_) note_answer(state, state.revision);
    caught_up_ = true;
  }
  bool has_caught_up() const { return caught_up_; }
  bool may_lack_earlier_writes() const { return has_ack_flag_ && !caught_up_; }
  raft::KnownCommit commit() const { return commit_; }

  /// Whether this state is new enough. If it is not, and there is a leader, the read must be
  /// linearizable.
  bool is_reached_by(const schema::Header& state) const {
    return caught_up_ && state.applied >= commit_.index;
  }
  /// Whether the state may be shown while there is no leader. `is_starting`: a leader may not have
  /// had the time to reach this process. Errors: kLagging.
  base::Status check_without_leader(const schema::Header& state, bool is_starting) const {
    if (state.lacks_writes)
      return {base::Code::kLagging,
              "this member has restarted, and needs a leader to apply the writes in its log"};
    if (may_lack_earlier_writes())
      return {base::Code::kLagging,
              "this member has restarted, and needs a leader to get the writes that it has "
              "acknowledged"};
    if (state.revision < revision_)
      return {base::Code::kLagging,
              "this member has not received a write that it has acknowledged"};
    if (is_starting && !caught_up_)
      return {base::Code::kLagging, "this member has just started, and waits for a leader"};
    return base::Status::ok();
  }

 private:
  raft::KnownCommit commit_;
  base::Revision revision_;
  bool has_ack_flag_;
  bool caught_up_ = false;
};

}  // namespace server
