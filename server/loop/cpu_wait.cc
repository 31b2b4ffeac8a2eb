#include "server/loop/cpu_wait.h"

#include <algorithm>

namespace server {
namespace {

/// Long enough that a single burst hardly changes the ratio.
constexpr std::uint64_t kWindowMs = 10'000;
/// Three members and their clients, overloaded on two cores, wait so many times as long as they
/// run.
constexpr double kOwnRivals = 5;
constexpr double kBurstMs = 200, kMaxWaitMs = 6000;

}  // namespace

std::uint32_t CpuWait::add(const base::SchedulerTimes& times) {
  past_.push_back(times);
  while (past_.size() > 2 && past_.front().now_ms + kWindowMs < times.now_ms) past_.pop_front();
  const base::SchedulerTimes& from = past_.front();
  if (times.ran_ns <= from.ran_ns) return 0;
  const double rivals = static_cast<double>(times.waited_ns - from.waited_ns) /
                        static_cast<double>(times.ran_ns - from.ran_ns);
  return static_cast<std::uint32_t>(std::clamp((rivals - kOwnRivals) * kBurstMs, 0.0, kMaxWaitMs));
}

}  // namespace server
