#include "net/ticker.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <asio/steady_timer.hpp>

namespace net {

struct Ticker::State {
  asio::steady_timer timer;
  std::function<void()> task;
  bool is_armed = false;
  std::chrono::steady_clock::time_point postponed{};
};

Ticker::Ticker(Loop& loop, std::function<void()> task)
    : state_(std::make_shared<State>(State{asio::steady_timer(loop.io()), std::move(task)})) {}

Ticker::~Ticker() {
  state_->is_armed = false;
  state_->timer.cancel();
}

std::uint64_t Ticker::wake_within(std::uint32_t ms) {
  return wake(ms, false);
}

std::uint64_t Ticker::wake_after(std::uint32_t ms) {
  return wake(ms, true);
}

std::uint64_t Ticker::wake(std::uint32_t ms, bool replaces) {
  using std::chrono::microseconds;
  // Moving the timer is a system call. It pays only for a good distance, and not for each of many
  // calls in a row.
  constexpr std::chrono::milliseconds kMinDistance(15), kMinPause(5);
  const auto now = std::chrono::steady_clock::now();
  const auto latest = now + std::chrono::milliseconds(ms);
  const bool postpones = replaces && state_->is_armed && now >= state_->postponed + kMinPause &&
                         latest > state_->timer.expiry() + kMinDistance;
  if (postpones) state_->postponed = now;
  if (!std::exchange(state_->is_armed, true) || latest < state_->timer.expiry() || postpones) {
    state_->timer.expires_at(latest);
    state_->timer.async_wait([state = state_](const asio::error_code& error) {
      if (!error && std::exchange(state->is_armed, false)) state->task();
    });
  }
  const auto left = std::chrono::duration_cast<microseconds>(state_->timer.expiry() - now);
  return static_cast<std::uint64_t>(std::max(left, microseconds(0)).count());
}

}  // namespace net
