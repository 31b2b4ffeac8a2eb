// Catches SIGINT, SIGTERM and SIGHUP for commands that run until they are told to end. Loop thread.
#pragma once

#include <functional>

#include <asio/signal_set.hpp>

#include "net/loop.h"

namespace client::ctl {

/// As SIGHUP is under `nohup`. Programs that this one starts inherit that, unless it is caught
/// here.
bool is_ignored(int signal);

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

/// Calls `gone` once nobody reads standard output any more, as in `holdfast watch KEY | head -1`.
/// The next write would tell, but may never come.
void when_reader_is_gone(net::Loop& loop, std::function<void()> gone);

/// Puts the same signals off, for a command that must tidy up first. They end no wait. The first
/// one ends the process with this object, and a second one of its kind at once.
class DeferredSignals {
 public:
  DeferredSignals();
  ~DeferredSignals();
  DeferredSignals(const DeferredSignals&) = delete;
  DeferredSignals& operator=(const DeferredSignals&) = delete;
  static bool came();
};

}  // namespace client::ctl
