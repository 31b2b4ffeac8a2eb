// Catches SIGINT, SIGTERM and SIGHUP for commands that run until they are told to end. Loop thread.
#pragma once

#include <functional>

#include <asio/signal_set.hpp>

#include "net/loop.h"

namespace client::ctl {

/// While this object exists, the signals do not end the process. They only end the loop's wait, and
/// are remembered. Under `nohup`, SIGHUP stays ignored.
class Signals {
 public:
  /// `on_signal`, if given, is called for each signal.
  explicit Signals(net::Loop& loop, std::function<void(int signal)> on_signal = nullptr);
  /// The first signal that came; 0 if none has come.
  int caught() const { return caught_; }

  /// From now on no signal ends a wait, not even one that has come and was not handled yet.
  void ignore() { is_ignoring_ = true; }

 private:
  void wait();

  net::Loop& loop_;
  const std::function<void(int)> on_signal_;
  asio::signal_set set_;
  int caught_ = 0;
  bool is_ignoring_ = false;
};

}  // namespace client::ctl
