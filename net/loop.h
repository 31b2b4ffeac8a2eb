// The event loop of a thread. It runs KJ's promises and Asio's sockets and timers together, on one
// epoll. Other threads reach it through post().
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include <kj/async.h>
#include <kj/timer.h>
#include <type_traits>
#include <utility>

namespace asio {
class io_context;
}

namespace net {

class Credentials;
class Names;
class SecuredSockets;

/// Owns an io_context, a KJ EventLoop and its WaitScope. Made and run on one thread.
/// Invariants:
/// - After at most 4096 KJ events, sockets and timers get their turn.
/// - Nothing here waits inside a handler.
class Loop {
 public:
  Loop();
  ~Loop();
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  asio::io_context& io();
  kj::Timer& timer();
  /// The addresses that host names last had.
  Names& names();
  /// The certificates with which this loop connects and listens; null: nothing is encrypted. A new
  /// loop has those of the process (net/tls.h).
  std::shared_ptr<Credentials> credentials() const;
  void set_credentials(std::shared_ptr<Credentials> credentials);
  /// The encrypted connections of this loop.
  SecuredSockets& secured();

  /// Runs `task` on the loop's thread, soon. Any thread may call this while the loop exists. If the
  /// loop is destroyed before the task has run, the task is dropped.
  void post(std::function<void()> task);
  /// Runs `task` about every `period_ms` while the loop runs. `task` must not throw.
  void every(std::uint32_t period_ms, std::function<void()> task);
  /// Runs the loop until stop(). If stop() was called before, this returns at once.
  void run();
  /// Ends the run() or wait() that is under way, or else the next run(). After a wait() that ended
  /// like this, each further wait() returns at once, until run() was called. Any thread.
  void stop();
  /// Runs the loop until the promise is done, for at most `timeout_ms`. This is for start-up, tools
  /// and tests, and must not be called inside a handler. Returns false after a time-out or stop().
  /// Throws what the promise failed with.
  bool wait(kj::Promise<void> promise, std::uint64_t timeout_ms);
  /// The same for a promise of a value. Returns that, or `otherwise` where wait() returns false.
  template <class T>
  T wait_for(kj::Promise<T> promise, std::uint64_t timeout_ms, std::type_identity_t<T> otherwise) {
    T value = std::move(otherwise);
    (void)wait(promise.then([&value](T&& told) { value = std::move(told); }), timeout_ms);
    return value;
  }
  /// Runs the loop for this long, or until stop(). Not inside a handler.
  void sleep(std::uint64_t ms) {
    (void)wait(timer().afterDelay(static_cast<std::int64_t>(ms) * kj::MILLISECONDS), 2 * ms + 1000);
  }

  class Impl;

 private:
  std::unique_ptr<Impl> impl_;
};

}  // namespace net
