// Tells loaded disks from a faulty one. If clients fill equal disks, each flush of a memtable holds
// up the log for seconds. Members flush at different moments, so each in turn looks far slower than
// the others. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "health/slow_score.h"

namespace health {

/// The disks are loaded if much is logged, and even the best other member syncs much more slowly
/// than when idle. This verdict lasts as long as one flush, so a member that stays slower than the
/// others is still found.
class DiskLoad {
 public:
  void round(std::uint64_t log_bytes_per_second, double own_ms, double best_other_ms) {
    if (10 * log_bytes_per_second < kMinBytesPerSecond && !is_loaded()) idle_ms_ = best_other_ms;
    heavy_ = log_bytes_per_second >= kMinBytesPerSecond ? 2 * kSecond : std::max(0, heavy_ - 1);
    slow_ = best_other_ms >= std::max(kLongSyncMs, 2 * idle_ms_) ? std::min(slow_ + 1, kSecond) : 0;
    loaded_ = heavy_ > 0 && slow_ == kSecond && own_ms <= 1.5 * best_other_ms
                  ? 8 * kSecond
                  : std::max(0, loaded_ - 1);
  }
  bool is_loaded() const { return loaded_ > 0; }

 private:
  static constexpr std::uint64_t kMinBytesPerSecond = 1'500'000;
  static constexpr double kLongSyncMs = 25;
  static constexpr int kSecond = SlowScore::kSlowRounds;

  double idle_ms_ = 0;
  int slow_ = 0;                // rounds in a row
  int heavy_ = 0, loaded_ = 0;  // rounds that are left; little is logged during a flush
};

}  // namespace health
