// Time stamps that show whether each thread of a member still works, and clocks of how much it
// does. The watchdog and the status read them, without locks. Any thread.
#pragma once

#include <pthread.h>

#include <atomic>
#include <cstdint>
#include <ctime>
#include <optional>

namespace server {

/// A thread with an event loop stores when the loop last turned. A worker thread stores when it
/// began its present piece of work. Milliseconds on the boot-time clock; zero: not started, or
/// idle. Only the thread itself writes it.
struct Activity {
  std::atomic<std::uint64_t> at_ms{0};
  /// Tells how much processor time the thread has used; 0: it does not run.
  std::atomic<clockid_t> processor_clock{0};
  /// Of the apply thread: its batches of entries, and how long it was blocked within them.
  std::atomic<std::uint64_t> batches{0}, waited_us{0};
};

/// How much processor time the thread has used since it began, in microseconds. Nothing if it does
/// not run.
inline std::optional<std::uint64_t> processor_us(const Activity& activity) {
  const clockid_t clock = activity.processor_clock.load(std::memory_order_relaxed);
  timespec time{};
  if (clock == 0 || ::clock_gettime(clock, &time) != 0) return std::nullopt;
  return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000 +
         static_cast<std::uint64_t>(time.tv_nsec) / 1000;
}

/// One for each thread of a member.
struct Activities {
  Activity loop;       // the last turn
  Activity door;       // the last turn
  Activity log;        // busy since
  Activity apply;      // busy since
  Activity disk;       // busy since
  Activity passwords;  // no time stamp: nobody minds if it takes long
  Activity reader;     // the same
  Activity ack_flag;   // the same
  Activity watchdog;   // no time stamp, since nobody watches it
};

/// Shows the processor clock of the calling thread for as long as this object lives.
class OnThread {
 public:
  explicit OnThread(Activity& activity) : activity_(activity) {
    clockid_t clock = 0;
    if (::pthread_getcpuclockid(::pthread_self(), &clock) == 0) activity_.processor_clock = clock;
  }
  ~OnThread() { activity_.processor_clock = 0; }
  OnThread(const OnThread&) = delete;
  OnThread& operator=(const OnThread&) = delete;

 private:
  Activity& activity_;
};

/// Marks a worker thread as busy for as long as this object lives.
class Busy {
 public:
  Busy(Activity& activity, std::uint64_t now_ms) : activity_(activity) {
    activity_.at_ms.store(now_ms, std::memory_order_relaxed);
  }
  ~Busy() { activity_.at_ms.store(0, std::memory_order_relaxed); }
  Busy(const Busy&) = delete;
  Busy& operator=(const Busy&) = delete;

 private:
  Activity& activity_;
};

}  // namespace server
