// When a member sends its next health report. In a quiet cluster, reports leave with heartbeats and
// their replies, which saves a wake-up at both ends. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

namespace server {

/// Invariant: reports are kEveryMs apart on average, and never more than half as much again.
class ReportSchedule {
 public:
  static constexpr std::uint32_t kEveryMs = 100;

  ReportSchedule(std::uint64_t seed, std::uint32_t time_scale)
      : draw_(seed), ms_(std::uint64_t{1000} * time_scale) {}

  std::uint64_t deadline_us() const { return deadline_us_; }
  /// Whether a heartbeat that leaves now takes a report along.
  bool joins_heartbeat(std::uint64_t now_us) const { return is_quiet_ && now_us >= earliest_us_; }

  /// Only with `is_quiet` may the next report join a heartbeat.
  void sent(std::uint64_t now_us, std::uint64_t wall_us, bool is_quiet) {
    const std::uint64_t every_us = kEveryMs * ms_, jitter_us = draw_ % (2 * kJitterMs + 1) * ms_;
    is_quiet_ = is_quiet;
    // The deadline varies. Otherwise it could keep step with the periods of a CPU quota, and the
    // loop would never wake late.
    if (is_quiet) {
      // Each report has a slot on the wall clock, so that all members choose the same heartbeat.
      const std::uint64_t gap_us = kMinGapMs * ms_;
      earliest_us_ = now_us + gap_us + every_us - (wall_us + gap_us) % every_us;
      deadline_us_ =
          std::min(earliest_us_ + kSlotMs * ms_, now_us + every_us * 11 / 10) + jitter_us;
    } else {
      deadline_us_ = now_us + every_us - kJitterMs * ms_ + jitter_us;
    }
    draw_ += 13;
  }

 private:
  static constexpr std::uint64_t kJitterMs = 20, kMinGapMs = 10, kSlotMs = 45;

  std::uint64_t draw_;
  std::uint64_t ms_;  // in microseconds, scaled
  std::uint64_t earliest_us_ = 0, deadline_us_ = 0;
  bool is_quiet_ = false;
};

}  // namespace server
