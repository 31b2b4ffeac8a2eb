#include "base/scheduler_times.h"

#include <fstream>

#include "base/clock.h"

namespace base {

std::optional<SchedulerTimes> read_scheduler_times() {
  SchedulerTimes times{boot_ms()};
  // Opening the file costs several times as much as reading it.
  thread_local std::ifstream file;
  if (!file.is_open()) file.open("/proc/thread-self/schedstat");
  file.clear();
  file.seekg(0);
  if (!(file >> times.ran_ns >> times.waited_ns)) return std::nullopt;
  return times;
}

}  // namespace base
