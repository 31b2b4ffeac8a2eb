// What the kernel's scheduler has counted for a thread. Any thread.
#pragma once

#include <cstdint>
#include <optional>

namespace base {

/// Of one thread, since it began.
struct SchedulerTimes {
  std::uint64_t now_ms = 0;  // boot-time clock
  std::uint64_t ran_ns = 0;
  std::uint64_t waited_ns = 0;  // on a run queue
};
/// Of the calling thread. Nothing if the kernel does not tell.
std::optional<SchedulerTimes> read_scheduler_times();

}  // namespace base
