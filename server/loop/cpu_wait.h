// How long a healthy thread may have to wait for the CPU of a busy machine. A fair scheduler makes
// a thread pay for each burst: beside ten others on its core, 100 ms of CPU time cost it a second.
// A hypervisor's pause counts as such a burst for whichever thread was running.
#pragma once

#include <cstdint>
#include <deque>

#include "base/scheduler_times.h"

namespace server {

class CpuWait {
 public:
  /// Takes a measurement, and returns the longest wait to expect, in milliseconds. It is zero while
  /// the thread competes with no more than a cluster's own threads and clients.
  std::uint32_t add(const base::SchedulerTimes& times);

 private:
  std::deque<base::SchedulerTimes> past_;  // oldest first
};

}  // namespace server
