#include "server/pipeline/write_window.h"

#include <algorithm>
#include <utility>

namespace server {

void WriteWindow::completed(const Sample& write, bool others_wait, std::uint64_t now_ms) {
  round_.bytes += static_cast<double>(write.size_bytes);
  round_.byte_ms += static_cast<double>(write.size_bytes * (now_ms - write.sent_ms));
  round_.max_ahead_bytes = std::max(round_.max_ahead_bytes, write.ahead_bytes);
  round_.max_flight_bytes = std::max(round_.max_flight_bytes, write.ahead_bytes + write.size_bytes);
  round_.others_waited |= others_wait;
  if (write.sent_ms >= round_.began_ms) end_round(now_ms);
}

void WriteWindow::end_round(std::uint64_t now_ms) {
  const double latency_ms = std::max(1.0, round_.byte_ms / round_.bytes);
  recent_ms_ = {recent_ms_[1], recent_ms_[2], latency_ms};
  if (has_shrunk_in_vain(latency_ms)) {
    base_ms_ = latency_ms;
    limit_bytes_ = std::exchange(first_late_.flight_bytes, 0);
    full_rounds_ = 0;
  }
  learn_base(latency_ms);
  // Little's law: half of the bytes in flight would take half of the time.
  const double max_gain = links_queue_ ? 2 : 4;
  const double gain = std::min(allowed_ms(base_ms_) / latency_ms, max_gain);
  const auto fitting =
      static_cast<std::uint64_t>(gain * static_cast<double>(round_.max_flight_bytes));
  const std::uint64_t before = limit_bytes_;
  limit_bytes_ =
      std::max(min_bytes(), gain < 1 ? std::min(before, fitting) : std::max(before, fitting));
  if (4 * round_.max_flight_bytes >= before) used_ms_ = now_ms;
  const bool grows = limit_bytes_ > before + before / 8;
  full_rounds_ = round_.others_waited ? full_rounds_ + (grows ? 0 : 1) : 0;
  round_ = {.began_ms = now_ms};
}

/// If far fewer bytes take the same time, there was no queue: writes have become slower.
bool WriteWindow::has_shrunk_in_vain(double latency_ms) {
  if (links_queue_ || latency_ms <= allowed_ms(base_ms_)) {
    first_late_ = {};
    return false;
  }
  if (first_late_.flight_bytes == 0) first_late_ = {round_.max_flight_bytes, latency_ms};
  return 3 * round_.max_flight_bytes <= 2 * first_late_.flight_bytes &&
         latency_ms >= 0.9 * first_late_.latency_ms && latency_ms <= 1.5 * first_late_.latency_ms;
}

void WriteWindow::learn_base(double latency_ms) {
  constexpr std::size_t kRounds = 8;
  // The first write of a new leader has nothing ahead, but travels with all that have waited for
  // it.
  const bool is_first_alone =
      unqueued_ms_.empty() && (!round_.others_waited || limit_bytes_ <= kMinLinkBytes);
  if (round_.max_ahead_bytes <= kMinLinkBytes && (is_first_alone || !links_queue_))
    unqueued_ms_.push_back(latency_ms);
  if (unqueued_ms_.size() > kRounds) unqueued_ms_.pop_front();
  if (round_.max_ahead_bytes <= min_bytes()) {
    base_ms_ = latency_ms;
  } else if (latency_ms > 0.9 * allowed_ms(base_ms_)) {
    // The base may be that of a hiccup, and behind a standing queue no write would correct it.
    base_ms_ = (base_ms_ + std::min(base_ms_, lowest_ms())) / 2;
  }
  base_ms_ = std::min(base_ms_, latency_ms);
  // The queue may be that of other members' writes.
  if (links_queue_) base_ms_ = std::min(base_ms_, lowest_ms() + target_ms_ / 2);
}

void WriteWindow::tick(std::uint64_t now_ms, health::LinkQueues queues) {
  constexpr std::uint64_t kLinkMemoryMs = 5000;
  constexpr double kIdleLatencies = 10;
  lags_ = queues.to_self;
  if (queues.to_majority) {
    if (!links_queue_) base_ms_ = lowest_ms();
    links_queue_until_ms_ = now_ms + kLinkMemoryMs;
  }
  links_queue_ = now_ms < links_queue_until_ms_;
  // The next burst may meet another bottleneck. Where writes are slow, so is the window's growth,
  // and it starts higher.
  const double allowed = allowed_ms(lowest_ms());
  if (now_ms > used_ms_ + static_cast<std::uint64_t>(kIdleLatencies * allowed_ms(base_ms_))) {
    const auto first = static_cast<std::uint64_t>(kMinBytes * allowed / target_ms_);
    limit_bytes_ = links_queue_ ? std::min(limit_bytes_, kMinBytes) : first;
  }
  limit_bytes_ = std::max(limit_bytes_, min_bytes());
}

double WriteWindow::lowest_ms() const {
  return unqueued_ms_.empty() ? 0 : std::ranges::min(unqueued_ms_);
}

/// With group commit, a write waits for the sync before its own. A forwarded write crosses two
/// links, and each needs a queue to stay busy.
double WriteWindow::allowed_ms(double base_ms) const {
  return 2.5 * base_ms + (links_queue_ ? 2 : 1) * target_ms_;
}

bool WriteWindow::is_full() const {
  return full_rounds_ >= recent_ms_.size();
}

std::uint64_t WriteWindow::latency_ms() const {
  auto sorted = recent_ms_;
  std::ranges::sort(sorted);
  return static_cast<std::uint64_t>(is_full() ? sorted[1] : std::min(sorted[0], lowest_ms()));
}

}  // namespace server
