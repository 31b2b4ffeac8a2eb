// Keeps members of different generations apart. A new generation of the cluster begins when it is
// restored from a file, or recovered after the loss of a quorum. A data directory of another
// generation holds another history, so messages from such a member are dropped. A member that
// finds a newer generation also stops serving (Replica::fence). Loop thread.
//
// A member believes only a peer that it has dialled at its stored address, so the copy of a restore
// drill cannot stop the original. A fenced member stores a mark (server/process/fence_file.h).
// It does not exit, since it may hold the only copy of acknowledged writes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/ids.h"
#include "kv/state_machine.h"
#include "raft/core.h"
#include "raft/message.h"

namespace server {

/// A data directory belongs to the generation of the entries that it holds, in its log or its
/// state: after a crash, only one of the two may be left. An empty directory belongs to none yet.
/// It accepts messages of every generation, because it holds nothing that could contradict them.
class GenerationFence {
 public:
  GenerationFence(const kv::Position& position, const raft::Recovered& recovered) {
    observe(recovered.marker.index + recovered.metas.size());
    observe(position.applied);
  }

  /// The entry at `index` is now in the log or the state. Zero changes nothing.
  void observe(base::Index index) {
    if (index) own_ = kv::generation_of(index);
  }
  void observe(const raft::PersistRequest& request) {
    if (request.restart) observe(request.restart->index);
    if (!request.entries.empty()) observe(request.entries.back()->index);
  }
  /// This member's generation, which each of its messages names. None if the directory is empty.
  std::optional<std::uint64_t> own() const { return own_; }
  /// Whether the message may be processed. If not, it is dropped.
  bool admits(const raft::Message& message) const {
    return !own_ || !message.generation || *message.generation == *own_;
  }
  /// Call it for a refused message. Returns whether it is the first from this opening of its
  /// sender: only that one is worth a line in the log.
  bool refused_first(const raft::Message& message) {
    if (refused_.size() >= kMostRefused) refused_.clear();
    return std::exchange(refused_[message.from], message.opening) != message.opening;
  }
  /// Why the message is refused, and what to do about it.
  std::string reason(const raft::Message& message) const;
  /// Why this member is fenced, and what to do about it. `who` has answered with `newer`.
  /// `lacks_writes`: its log has writes that its state lacks, and so would a snapshot.
  std::string why_fenced(const std::string& who, std::uint64_t newer, bool lacks_writes) const;

 private:
  static constexpr std::size_t kMostRefused = 64;

  std::optional<std::uint64_t> own_;
  /// For each sender, the opening that was logged last.
  std::map<base::MemberId, base::Opening> refused_;
};

}  // namespace server
