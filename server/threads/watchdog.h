// The watchdog thread. It ends the process when the loop or the door thread is stuck, or when
// another thread has reported that the member cannot go on. It only reads the time stamps that
// those threads leave. It does no I/O but one last line to stderr, so that a hanging disk cannot
// stop it, too.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>

#include "base/status.h"
#include "server/status/activity.h"

namespace server {

struct WatchdogOptions {
  std::uint64_t stuck_ms = 30'000;  // for how long a loop may stand still
  std::uint64_t grace_ms = 300;     // from fatal() to the end, for last messages and log lines
  std::uint32_t check_ms = 1000;
  /// Writes the text and ends the process. Tests pass a function that returns.
  std::function<void(const std::string& text)> end;
};

/// What holdfastd uses as WatchdogOptions::end. It writes to stderr if that can take the text
/// within 50 ms. Then it calls _exit(1), which waits for no thread.
void end_process(const std::string& text);

/// Invariant: `end` is called at most once.
class Watchdog {
 public:
  Watchdog(WatchdogOptions options, const Activities& activities);

  /// Ends the process after `grace_ms`. Only the first reason counts. Any thread.
  void fatal(const base::Status& status);
  /// The first reason given to fatal(); ok if none was. Any thread.
  base::Status reason() const;
  /// Runs the thread until stop(), or until `end` was called.
  void run();
  /// Any thread.
  void stop();

 private:
  /// Waits for the next check, the end of the grace, fatal() or stop(). Returns false after stop().
  bool wait();
  /// Why the process must end now. Empty: it may go on.
  std::string verdict(std::uint64_t now_ms) const;

  const WatchdogOptions options_;
  const Activities& activities_;
  std::atomic<std::uint64_t> end_at_ms_{0};  // zero: nobody called fatal()
  mutable std::mutex mutex_;
  std::condition_variable woken_;
  bool stopped_ = false;  // guarded by mutex_
  base::Status reason_;   // guarded by mutex_
};

}  // namespace server
