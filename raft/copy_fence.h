// Keeps a copy of a member's data directory from displacing the member. The transport asks it
// before the core sees a message. docs/rationale.md has the argument. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"

namespace raft {

/// One process on one data directory. Zero: a release before 0.5.0, which does not say.
struct ProcessId {
  base::Incarnation incarnation{};
  std::uint64_t nonce = 0;  // of its opening
  bool operator==(const ProcessId&) const = default;
};

/// What one member knows of the processes that call as one other member.
/// Invariant: a caller is refused only if another process of its incarnation was alive after it.
class CopyFence {
 public:
  enum class Standing : std::uint8_t {
    kHeard,
    kInDoubt,  // ignore it, and ask on the dialled link again
    kCopy,
  };
  Standing judge(const ProcessId& caller) const;

  /// The dialled link is up, and leads to this process.
  void answers(const ProcessId& process) { dialled_ = last_dialled_ = process; }
  /// A dial has failed. A connection that merely broke says nothing yet.
  void unreachable() { dialled_ = ProcessId(); }
  /// `process` has answered a question that was asked after `caller` had called.
  void answers_after(const ProcessId& caller, const ProcessId& process);
  /// Raft gets the messages of this caller. Returns whether it has just displaced a process.
  bool hears(const ProcessId& caller);
  /// Whether `caller` was heard in the place of `process`, while that did not answer. The link
  /// must get the time to reach the caller. If it returned to that process, it would shut the
  /// caller out.
  bool has_displaced(const ProcessId& caller, const ProcessId& process) const {
    return process.incarnation && caller == successor_ && process == displaced_;
  }
  /// Raft has refused that caller.
  void reinstate() { displaced_ = ProcessId(); }

 private:
  std::optional<ProcessId> dialled_;  // nothing: the first dial has not ended
  ProcessId last_dialled_, successor_, displaced_;
  std::vector<ProcessId> copies_;  // the newest last
};

}  // namespace raft
