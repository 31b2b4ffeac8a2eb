// A thread for work of clients that takes long: one hashes passwords, one goes on with long
// reads, and one stores the flag of acknowledgements. When others want the processor, they get
// three times as much. So a flood of such work stops no member. The pipeline decides whose turn it
// is, and queues little here.
#pragma once

#include <sys/resource.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "server/threads/work_queue.h"

namespace server {

class BackgroundThread {
 public:
  /// Any thread.
  void push(std::function<void()> work) { queue_.push(std::move(work)); }
  /// Runs the thread until stop().
  void run() {
    constexpr int kLater = 5;
    ::setpriority(PRIO_PROCESS, 0, kLater);  // on Linux, of the calling thread alone
    while (!queue_.finished()) {
      for (const std::function<void()>& work : queue_.wait(kIdleMs)) {
        if (stopped_.load(std::memory_order_relaxed)) return;  // nobody waits for it now
        work();
      }
    }
  }
  /// Any thread.
  void stop() {
    stopped_ = true;
    queue_.stop();
  }

 private:
  static constexpr std::uint32_t kIdleMs = 60'000;
  WorkQueue<std::function<void()>> queue_;
  std::atomic<bool> stopped_{false};
};

}  // namespace server
