#include "raft/catch_up.h"

#include <algorithm>
#include <utility>

namespace raft {

std::uint64_t bytes_between(const Log& log, Index after, Index through) {
  std::uint64_t bytes = 0;
  for (Index at = std::max(after.next(), log.first()); at <= through; at = at.next())
    bytes += log.size_at(at);
  return bytes;
}

void CatchUp::tick(const Log& log, Index match, Index commit) {
  // The first match after a restart tells what it had before.
  const std::uint64_t bytes = match_ ? bytes_between(log, match_, match) : 0;
  match_ = match;
  acknowledged_bytes_ += bytes;
  credit_bytes_ = throttles_ ? credit_bytes_ + static_cast<std::int64_t>(bytes / 2) : 0;
  passed_small_ = false;
  if (++round_ticks_ > limits_.round_ticks && is_close()) {
    goal_ = commit;
    round_ticks_ = 0;
  }
  if (++ticks_ % (limits_.round_ticks / 2 + 1) != 0 || is_late()) return;
  // No write should wait for a successor that would be late even without writes.
  const bool has_time = bytes_between(log, match, commit) * ticks_ <=
                        acknowledged_bytes_ * (limits_.ticks - ticks_ + limits_.round_ticks);
  throttles_ = has_time && (throttles_ || 4 * appended_bytes_ > 3 * acknowledged_bytes_);
}

bool CatchUp::admits(std::size_t bytes) {
  constexpr std::size_t kSmallBytes = 512;
  if (throttles_ && credit_bytes_ < 0 &&
      (bytes > kSmallBytes || std::exchange(passed_small_, true)))
    return false;
  appended_bytes_ += bytes;
  credit_bytes_ -= static_cast<std::int64_t>(bytes);
  return true;
}

}  // namespace raft
