// Keeps a copy of a member's data directory from displacing the member. The transport asks it
// before the core sees a message. Pure.
//
// To Raft, a copy looks like a restart. But a directory is locked while its process runs. So two
// processes with one incarnation that are alive at the same moment have two directories.
//
// 1. Each connection begins with the caller's incarnation and nonce. A peer that has another
//    process of this incarnation on the link that it dials ignores the caller, and asks on that
//    link again.
// 2. An answer proves that both were alive, and the caller is refused. Raft has seen nothing of it,
//    and no link has followed it. The peer remembers the nonce, so the copy also stays out while
//    the original restarts.
// 3. If the link fails instead, the caller is heard, and Raft checks its epoch and ordinal as
//    always. A restart does not wait longer for this: replies travel on the dialled link, so none
//    could have reached the new process before.
// 4. A peer that has just started hears no caller until its own first dial to that member has
//    ended.
// 5. A refused process sends and accepts nothing more, except to say that it is a copy. So the
//    refusal outlives a restart of all peers, and copies form no cluster among themselves. It does
//    not exit: a supervisor would give it a new nonce.
// 6. A process in quarantine keeps nobody out, unless it is at the stored address. It may be an old
//    copy itself.
// 7. After a caller was heard by rule 3, the link does not return to the earlier process for a few
//    seconds. Raft may have accepted the newer opening, and then both would be shut out.
//
// These rules only drop messages, which Raft tolerates. Nothing is stored, so a copy that starts
// while a peer cannot reach the original passes for it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"

namespace raft {

/// One process on one data directory.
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
