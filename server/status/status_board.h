// The status of the Raft core and the observer, for all threads. The loop thread publishes a new
// copy several times a second and after each change of role. So nobody has to ask the loop, and a
// member whose loop hangs still answers. What clients see of it is chosen in server/door/wire.h.
// Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "net/peer/links.h"
#include "server/loop/member_loop.h"

namespace server {

struct NodeStatus : LoopStatus {
  std::vector<std::pair<base::MemberId, net::peer::LinkCounters>> links;
  std::map<base::MemberId, net::peer::Reach> reach;
  /// This process was refused as a copy. The addresses that it knows are those of the originals.
  bool is_copy = false;
  std::optional<std::uint64_t> keys;  // by the last count; nothing: there is none
  std::uint64_t sent_snapshots = 0, installed_snapshots = 0, saved_snapshots = 0;
  std::uint64_t failed_scrubs = 0;
  // What the peer port has refused since the process started: see net/peer/links.h.
  std::uint64_t refused_peer_connections = 0;
  std::uint64_t refused_from_strangers = 0;
};

/// Invariant: read() is never null.
class StatusBoard {
 public:
  explicit StatusBoard(NodeStatus initial = {})
      : current_(std::make_shared<const NodeStatus>(std::move(initial))) {}
  void publish(NodeStatus status) {
    auto next = std::make_shared<const NodeStatus>(std::move(status));
    std::lock_guard lock(mutex_);
    // `next` then holds the old copy, which is destroyed only after the lock was released.
    current_.swap(next);
  }
  std::shared_ptr<const NodeStatus> read() const {
    std::lock_guard lock(mutex_);
    return current_;
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const NodeStatus> current_;  // guarded by mutex_
};

}  // namespace server
