// Threads that make blocking calls. One that is asked to stop may still wait for a member that does
// not answer. The loop must not wait for that, because its clients would stand still. Loop thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <list>
#include <thread>
#include <utility>

namespace jepsen {

/// The destructor stops all threads, and waits for them.
class Threads {
 public:
  ~Threads() { request_stop(); }

  std::stop_source start(std::function<void(const std::stop_token&)> work) {
    std::erase_if(all_, [](const Thread& each) { return each.has_ended.load(); });
    Thread& added = all_.emplace_back();
    added.thread = std::jthread([&added, work = std::move(work)](const std::stop_token& stop) {
      work(stop);
      added.has_ended = true;
    });
    return added.thread.get_stop_source();
  }
  void request_stop() {
    for (Thread& each : all_) each.thread.request_stop();
  }
  bool have_ended() const {
    return std::ranges::all_of(all_, [](const Thread& each) { return each.has_ended.load(); });
  }

 private:
  struct Thread {
    std::atomic<bool> has_ended = false;
    std::jthread thread;
  };
  std::list<Thread> all_;
};

}  // namespace jepsen
