#include "server/pipeline/write_window.h"

#include <algorithm>
#include <utility>

namespace server {

void WriteWindow::completed(const Sample& write, bool others_wait, std::uint64_t now_ms) {
  round_.bytes += static_cast<double>(write.size_bytes);
  round_.byte_ms += static_cast<double>(write.size_bytes * (now_ms - write.sent_ms));
  round_.max_flight_bytes = std::max(round_.max_flight_bytes, write.ahead_bytes + write.size_bytes);
  round_.others_waited |= others_wait;
  is_large_ = write.size_bytes > kLargeBytes;
  if (write.sent_ms >= round_.began_ms) end_round(now_ms);
}

void WriteWindow::end_round(std::uint64_t now_ms) {
  const double latency_ms = std::max(1.0, round_.byte_ms / round_.bytes);
  recent_ms_ = {recent_ms_[1], recent_ms_[2], latency_ms};
  // Little's law: half of the bytes in flight would take half of the time.
  const double max_gain = path_.links_queue ? kMaxLinkGain : kMaxGain;
  const double gain = std::min(allowed_ms() / latency_ms, max_gain);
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

void WriteWindow::tick(std::uint64_t now_ms, const health::WritePath& path, bool leads) {
  constexpr std::uint64_t kLinkMemoryMs = 5000;
  constexpr double kIdleLatencies = 10;
  // The window itself empties the links' queues now and then. So a queue is remembered for as long
  // as it has lasted.
  if (!path_.links_queue) links_queue_since_ms_ = now_ms;
  if (path.links_queue)
    links_queue_until_ms_ = now_ms + std::min(now_ms - links_queue_since_ms_, kLinkMemoryMs);
  path_ = path;
  path_.links_queue |= now_ms < links_queue_until_ms_;
  // A leader's window fills the links. Forwarded, those writes would delay its acknowledgements.
  if (std::exchange(leads_, leads) && !leads && path_.links_queue) limit_bytes_ = kMinLinkBytes;
  // An unused window returns to its floor, since the next burst may meet a narrower bottleneck.
  if (now_ms > used_ms_ + static_cast<std::uint64_t>(kIdleLatencies * allowed_ms()))
    limit_bytes_ = std::min(limit_bytes_, floor_bytes());
  limit_bytes_ = std::max(limit_bytes_, min_bytes());
}

double WriteWindow::allowed_ms() const {
  const double trips_ms = kTrips * path_.trip_ms;
  // Trips wait in the links' queues, too. If they were added, a queue would allow a longer one.
  const double queue_ms = (!leads_ && is_large_ ? 3 : 2) * kTargetMs;
  if (path_.links_queue) return std::max(trips_ms, queue_ms) + kSyncs * path_.sync_ms;
  return trips_ms + kSyncs * std::min(path_.sync_ms, kShortSyncMs * time_scale_) + kTargetMs;
}

std::uint64_t WriteWindow::floor_bytes() const {
  const double write_ms = path_.trip_ms + 2 * std::min(path_.sync_ms, kLongSyncMs);
  return kMinBytes + static_cast<std::uint64_t>(kMinBytesPerMs * write_ms);
}

bool WriteWindow::is_full() const {
  return full_rounds_ >= recent_ms_.size();
}

std::uint64_t WriteWindow::latency_ms() const {
  const double ms = std::ranges::min(recent_ms_);
  return static_cast<std::uint64_t>(is_full() ? ms : std::min(ms, path_.trip_ms + path_.sync_ms));
}

}  // namespace server
