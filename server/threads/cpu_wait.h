// How long a healthy thread may have to wait for the CPU of a busy machine. A fair scheduler makes
// a thread pay for each burst: beside ten others on its core, 100 ms of CPU time cost it a second.
// A hypervisor's pause counts as such a burst for whichever thread was running.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

namespace server {

/// Of one thread, since it began.
struct SchedulerTimes {
  std::uint64_t now_ms = 0;  // boot-time clock
  std::uint64_t ran_ns = 0;
  std::uint64_t waited_ns = 0;  // on a run queue
};
/// Of the calling thread. Nothing if the kernel does not tell.
std::optional<SchedulerTimes> read_scheduler_times();

class CpuWait {
 public:
  /// Takes a measurement, and returns the longest wait to expect, in milliseconds. It is zero while
  /// the thread competes with no more than a cluster's own threads and clients.
  std::uint32_t add(const SchedulerTimes& times);

 private:
  std::deque<SchedulerTimes> past_;  // oldest first
};

}  // namespace server
