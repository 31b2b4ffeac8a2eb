// The queue of a worker thread (log, apply or disk). The worker sleeps until another thread pushes
// work.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <utility>
#include <vector>

#include "base/mailbox.h"

namespace server {

/// Many threads push, one reads. The queue itself has no limit, since its writers have: the core
/// limits the entries that are on their way to log and apply, and the replica limits the requests
/// that are pending.
template <class T>
class WorkQueue {
 public:
  WorkQueue() : mailbox_(SIZE_MAX, [this] { wake(); }) {}

  /// Any thread; never waits for the reader's work.
  void push(T&& item) { mailbox_.push(std::move(item)); }

  /// Returns everything that is queued, oldest first. If there is nothing, it waits for at most
  /// `timeout_ms`. The result is empty after that time, or once the queue is stopped and empty.
  /// Reader only.
  std::vector<T> wait(std::uint32_t timeout_ms) {
    std::vector<T> items = mailbox_.drain();
    if (!items.empty()) return items;
    {
      std::unique_lock lock(mutex_);
      woken_.wait_for(lock, std::chrono::milliseconds(timeout_ms),
                      [this] { return awake_ || stopped_; });
      awake_ = false;
    }
    return mailbox_.drain();
  }

  /// Wakes the reader for the last time. It still gets what is queued. Any thread.
  void stop() {
    std::lock_guard lock(mutex_);
    stopped_ = true;
    woken_.notify_one();
  }
  /// Whether the queue is stopped, and everything was taken out.
  bool finished() const {
    {
      std::lock_guard lock(mutex_);
      if (!stopped_) return false;
    }
    return mailbox_.empty();
  }

  /// Ends the wait() that is under way, or else the next one that finds nothing. Any thread.
  void wake() {
    {
      std::lock_guard lock(mutex_);
      awake_ = true;
    }
    // Outside of the lock, because the reader would otherwise wake up only to wait for that lock.
    woken_.notify_one();
  }

 private:
  mutable std::mutex mutex_;
  std::condition_variable woken_;
  bool awake_ = false;    // guarded by mutex_; set by writers, cleared by the reader
  bool stopped_ = false;  // guarded by mutex_
  base::Mailbox<T> mailbox_;
};

}  // namespace server
