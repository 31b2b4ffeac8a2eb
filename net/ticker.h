// Runs a task at times that its owner chooses as it goes. So a loop can tick while it has work, and
// sleep while it has none. Runs on the thread of its loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "net/loop.h"

namespace net {

class Ticker {
 public:
  /// `task` calls wake_within() if it wants to run again.
  Ticker(Loop& loop, std::function<void()> task);
  ~Ticker();
  Ticker(const Ticker&) = delete;
  Ticker& operator=(const Ticker&) = delete;

  /// The task runs once, after `ms` at the latest. If it is due by then anyway, this costs no
  /// system call. Returns in how many microseconds it is due.
  std::uint64_t wake_within(std::uint32_t ms);
  /// Like wake_within(), and earlier requests no longer count. So work that has ended in time costs
  /// no wake-up. The task may still run sooner, where that is cheaper than moving the timer.
  std::uint64_t wake_after(std::uint32_t ms);

 private:
  std::uint64_t wake(std::uint32_t ms, bool replaces);

  struct State;
  /// A timer that has expired holds it, too, since that can no longer be cancelled.
  std::shared_ptr<State> state_;
};

}  // namespace net
