#include "server/pipeline/fair_queue.h"

namespace server {

bool FairQueue::add(std::uint64_t id, std::uint64_t cost, std::size_t size_bytes,
                    const void* connection) {
  const bool is_first = !lines_.contains(connection);
  if (!empty() && bytes_ + size_bytes > (is_first ? max_bytes_ : max_bytes_ / 2)) return false;
  bytes_ += size_bytes;
  if (is_first) order_.push_back(connection);
  lines_[connection].push_back({id, cost, size_bytes});
  return true;
}

std::vector<std::uint64_t> FairQueue::take(const Wanted& wanted,
                                           const std::function<bool(std::uint64_t cost)>& begins) {
  std::vector<std::uint64_t> due;
  while (!empty()) {
    const void* const connection = order_.front();
    std::deque<Waiting>& line = lines_.at(connection);
    const Waiting first = line.front();
    const bool is_wanted = wanted(first.id);
    if (is_wanted) {
      if (!begins(first.cost)) break;
      due.push_back(first.id);
    }
    line.pop_front();
    bytes_ -= first.size_bytes;
    if (line.empty()) {
      lines_.erase(connection);
      order_.pop_front();
    } else if (is_wanted) {
      order_.pop_front();
      order_.push_back(connection);
    }
  }
  return due;
}

}  // namespace server
