#include "server/pipeline/turns.h"

#include <algorithm>

#include "base/check.h"

namespace server {

std::vector<std::uint64_t> Turns::take(const FairQueue::Wanted& wanted) {
  std::vector<std::uint64_t> due = waiting_.take(wanted, [this](std::uint64_t work_us) {
    if (under_way_us_ > 0 && under_way_us_ + work_us > limit_us_) return false;
    under_way_us_ += work_us;
    return true;
  });
  if (!waiting_.empty()) held_back_ = true;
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
