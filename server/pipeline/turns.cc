#include "server/pipeline/turns.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace server {

bool Turns::add(std::uint64_t id, std::uint64_t work_us, std::size_t size_bytes,
                const void* connection) {
  const auto line = std::find_if(lines_.begin(), lines_.end(),
                                 [&](const Line& each) { return each.connection == connection; });
  const bool is_first = line == lines_.end();
  const std::size_t room_bytes = is_first ? kWaitingBytes : kWaitingBytes / 2;
  if (!lines_.empty() && waiting_bytes_ + size_bytes > room_bytes) return false;
  waiting_bytes_ += size_bytes;
  if (is_first) lines_.push_back({connection, {}});
  Line& its = is_first ? lines_.back() : *line;
  its.waiting.push_back({id, work_us, size_bytes});
  return true;
}

std::vector<std::uint64_t> Turns::take(const std::function<bool(std::uint64_t id)>& wanted) {
  std::vector<std::uint64_t> due;
  while (!lines_.empty()) {
    const Waiting first = lines_.front().waiting.front();
    const bool is_wanted = wanted(first.id);
    if (is_wanted && under_way_us_ > 0 && under_way_us_ + first.work_us > limit_us_) break;
    Line line = std::move(lines_.front());
    lines_.pop_front();
    line.waiting.pop_front();
    if (!line.waiting.empty()) lines_.push_back(std::move(line));
    waiting_bytes_ -= first.size_bytes;
    if (!is_wanted) continue;
    under_way_us_ += first.work_us;
    due.push_back(first.id);
  }
  if (!lines_.empty()) held_back_ = true;
  return due;
}

void Turns::ended(std::uint64_t work_us) {
  CHECK(under_way_us_ >= work_us, "a turn ends once");
  under_way_us_ -= work_us;
}

void Turns::tick(std::uint64_t now_ms, std::uint64_t waited_us) {
  longest_wait_us_ = std::max(longest_wait_us_, waited_us);
  if (now_ms < next_review_ms_) return;
  next_review_ms_ = now_ms + kReviewEveryMs;
  if (longest_wait_us_ > kWaitUs) {
    limit_us_ = std::max(limit_us_ / 2, limits_.least_us);
  } else if (held_back_) {
    limit_us_ = std::min(limit_us_ * 2, limits_.most_us);
  } else if (under_way_us_ == 0) {
    limit_us_ = limits_.least_us;
  }
  longest_wait_us_ = 0;
  held_back_ = false;
}

}  // namespace server
