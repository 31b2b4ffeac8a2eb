// The parts of the history that a WatchHub has read lately. After a restart or a lost connection,
// thousands of watches resume one after the other, and all need the same parts. Door thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "server/watch/watch_ring.h"

namespace server {

/// Once it is full, it takes no more parts until some have expired. Watches read the history in
/// order, so evicting would drop just the part that the next one begins with.
class RecentHistory {
 public:
  static constexpr std::size_t kBytes = 32 << 20;
  static constexpr std::uint64_t kUnusedMs = 2000;

  /// A part with the changes right after this revision, or null.
  std::shared_ptr<WatchRing> find(kv::Revision after, std::uint64_t now_ms);
  /// Keeps the part, if it fits and no other one has its first changes.
  void keep(const std::shared_ptr<WatchRing>& part, std::uint64_t now_ms);
  void expire(std::uint64_t now_ms);

 private:
  struct Kept {
    std::shared_ptr<WatchRing> part;
    std::uint64_t used_ms = 0;
  };
  std::map<kv::Revision, Kept> parts_;  // by their through()
  std::size_t bytes_ = 0;
};

}  // namespace server
