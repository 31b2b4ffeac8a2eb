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

/// Whether a busy machine excuses a time that a test has missed. The test's thread has run and
/// waited for so long within `span`, all in one unit.
constexpr bool is_machine_busy(std::uint64_t ran, std::uint64_t waited, std::uint64_t span) {
  constexpr std::uint64_t kOwnRivals = 3;  // the test's own members compete with it, too
  return waited > kOwnRivals * ran && waited * 10 > span;
}

}  // namespace base
