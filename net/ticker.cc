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
};

Ticker::Ticker(Loop& loop, std::function<void()> task)
    : state_(std::make_shared<State>(State{asio::steady_timer(loop.io()), std::move(task)})) {}

Ticker::~Ticker() {
  state_->is_armed = false;
  state_->timer.cancel();
}

std::uint64_t Ticker::wake_within(std::uint32_t ms) {
  using std::chrono::microseconds;
  const auto now = std::chrono::steady_clock::now();
  const auto latest = now + std::chrono::milliseconds(ms);
  if (!std::exchange(state_->is_armed, true) || latest < state_->timer.expiry()) {
    state_->timer.expires_at(latest);
    state_->timer.async_wait([state = state_](const asio::error_code& error) {
      if (!error && std::exchange(state->is_armed, false)) state->task();
    });
  }
  const auto left = std::chrono::duration_cast<microseconds>(state_->timer.expiry() - now);
  return static_cast<std::uint64_t>(std::max(left, microseconds(0)).count());
}

}  // namespace net
