// How busy the threads of this member were in the last minute, by the processor time that they have
// used. The disk thread measures, any thread may read.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <optional>

#include "health/headroom.h"
#include "server/status/activity.h"

namespace server {

/// Processor time since the process or the machine began, in microseconds.
struct ProcessorTimes {
  std::uint64_t now_us = 0;  // boot-time clock
  std::uint64_t loop_us = 0, log_us = 0, apply_us = 0, door_us = 0;
  std::uint64_t idle_us = 0;         // of all processors of the machine together
  std::uint32_t processors = 1;      // of the machine
  std::optional<double> quota = {};  // of the cgroup, in processors
};
/// Nothing while a thread has not started, or if the system does not tell.
std::optional<ProcessorTimes> read_processor_times(const Activities& activities);

class LoadMeter {
 public:
  static constexpr std::uint64_t kEveryMs = 5000, kWindowMs = 60'000;
  /// Threads that wait for a processor use less time than they need. So nothing is known while the
  /// processors were busier than this.
  static constexpr double kBusyMachine = 0.9;

  /// Measures, if it is time. Disk thread.
  void measure(const Activities& activities, std::uint64_t now_ms);
  /// Takes one measurement. Disk thread.
  void add(const ProcessorTimes& times);
  /// Nothing before two measurements, on a busy machine, and when the last one is older than the
  /// window.
  std::optional<health::ThreadLoad> read(std::uint64_t now_ms) const;

 private:
  std::uint64_t next_ms_ = 0;               // disk thread
  std::deque<ProcessorTimes> past_;         // disk thread; the last minute, oldest first
  std::atomic<std::uint64_t> known_ms_{0};  // of the last result; 0: there is none
  std::atomic<double> work_{0}, door_{0};
};

}  // namespace server
