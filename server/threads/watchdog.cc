#include "server/threads/watchdog.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <thread>
#include <utility>

#include "base/clock.h"

namespace server {

void end_process(const std::string& text) {
  const std::string line = "holdfastd: " + text + "\n";
  // Standard error may be a file on a volume that hangs. Another thread then takes the signal.
  (void)std::signal(SIGALRM, [](int) { ::_exit(1); });
  ::alarm(1);
  pollfd waiting{STDERR_FILENO, POLLOUT, 0};
  if (::poll(&waiting, 1, 50) > 0) {
    [[maybe_unused]] const auto wrote = ::write(STDERR_FILENO, line.data(), line.size());
  }
  ::_exit(1);
}

Watchdog::Watchdog(WatchdogOptions options, const Activities& activities)
    : options_(std::move(options)), activities_(activities) {
  CHECK(options_.end != nullptr);
}

void Watchdog::fatal(const base::Status& status) {
  CHECK(!status.is_ok());
  std::lock_guard lock(mutex_);
  if (!reason_.is_ok()) return;
  reason_ = status;
  end_at_ms_.store(base::boot_ms() + options_.grace_ms, std::memory_order_release);
  woken_.notify_one();
}

void Watchdog::stop() {
  std::lock_guard lock(mutex_);
  stopped_ = true;
  woken_.notify_one();
}

bool Watchdog::wait() {
  std::unique_lock lock(mutex_);
  const std::uint64_t end_at = end_at_ms_.load(std::memory_order_acquire);
  const std::uint64_t left_ms =
      end_at == 0 ? UINT64_MAX : end_at - std::min(end_at, base::boot_ms());
  const std::chrono::milliseconds pause(std::min<std::uint64_t>(options_.check_ms, left_ms));
  if (!stopped_) woken_.wait_for(lock, pause);
  return !stopped_;
}

base::Status Watchdog::reason() const {
  std::lock_guard lock(mutex_);
  return reason_;
}

std::string Watchdog::verdict(std::uint64_t now_ms) const {
  const std::uint64_t end_at = end_at_ms_.load(std::memory_order_acquire);
  if (end_at != 0 && now_ms >= end_at) {
    return "this member ends: " + reason().to_string();
  }
  for (const auto& [name, stamp] :
       {std::pair{"loop", &activities_.loop}, std::pair{"door", &activities_.door}}) {
    const std::uint64_t at = stamp->at_ms.load(std::memory_order_relaxed);
    if (at != 0 && now_ms > at + options_.stuck_ms) {
      return std::string("the ") + name + " thread has not turned for " +
             std::to_string(now_ms - at) + " ms";
    }
  }
  return "";
}

void Watchdog::run() {
  std::uint64_t last_ms = base::boot_ms();
  while (wait()) {
    const std::uint64_t now = base::boot_ms();
    // If this thread did not run either, the whole process stood still (SIGSTOP, or the machine
    // slept). The other threads then get a second to leave new time stamps.
    const bool slept = now - last_ms > options_.stuck_ms / 2;
    if (slept) std::this_thread::sleep_for(std::chrono::seconds(1));
    last_ms = base::boot_ms();
    if (slept) continue;
    if (const std::string text = verdict(now); !text.empty()) return options_.end(text);
  }
}

}  // namespace server
