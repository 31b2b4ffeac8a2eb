#include "server/pipeline/password_turns.h"

#include <iterator>

#include "base/check.h"

namespace server {

std::optional<std::uint64_t> PasswordTurns::add(const std::string& who, std::uint64_t earlier,
                                                std::uint64_t request) {
  Queue& queue = queues_[who];
  queue.emplace(earlier, request);
  if (queue.size() <= kMostInQueue) return std::nullopt;
  const auto last = std::prev(queue.end());
  const std::uint64_t refused = last->second;
  queue.erase(last);
  return refused;
}

std::optional<std::uint64_t> PasswordTurns::take() {
  if (queues_.empty() || under_way_ >= kMostAtOnce) return std::nullopt;
  auto next = queues_.upper_bound(last_);
  if (next == queues_.end()) next = queues_.begin();
  last_ = next->first;
  const std::uint64_t request = next->second.begin()->second;
  next->second.erase(next->second.begin());
  if (next->second.empty()) queues_.erase(next);
  ++under_way_;
  return request;
}

void PasswordTurns::ended() {
  CHECK(under_way_ > 0, "a turn ends once");
  --under_way_;
}

}  // namespace server
