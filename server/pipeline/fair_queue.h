// The calls that wait for a turn. Their connections are served one after the other, so a client
// with one call does not wait for a thousand calls of another client. Pure. Door thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <unordered_map>
#include <vector>

namespace server {

class FairQueue {
 public:
  static constexpr std::size_t kMaxBytes = 32 << 20;
  using Wanted = std::function<bool(std::uint64_t id)>;

  explicit FairQueue(std::size_t max_bytes = kMaxBytes) : max_bytes_(max_bytes) {}

  /// `connection` is only compared. Returns false, and takes nothing, if the waiting calls would
  /// have more than `max_bytes`. Half of that is kept for connections for which nothing waits.
  bool add(std::uint64_t id, std::uint64_t cost, std::size_t size_bytes, const void* connection);
  /// The next calls, until `begins` says no to the cost of one. Those that are not `wanted` any
  /// more are dropped, and use up no turn.
  std::vector<std::uint64_t> take(const Wanted& wanted,
                                  const std::function<bool(std::uint64_t cost)>& begins);
  bool empty() const { return order_.empty(); }

 private:
  struct Waiting {
    std::uint64_t id, cost;
    std::size_t size_bytes;
  };
  const std::size_t max_bytes_;
  std::unordered_map<const void*, std::deque<Waiting>> lines_;  // none is empty
  std::deque<const void*> order_;                               // the front one has the next turn
  std::size_t bytes_ = 0;
};

}  // namespace server
