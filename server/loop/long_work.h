// LongWork: tells a thread that works on something long from one that hangs. An entry of the log
// may delete 500,000 keys. That takes longer than a leader may go without
// completing anything. But a thread that works uses processor time, and one that waits for a disk
// or a lock hardly any. Pure. Loop thread.
#pragma once

#include <cstdint>
#include <utility>

namespace server {

class LongWork {
 public:
  /// A thread that works gets at least so much of a processor, on any machine that is fit to run a
  /// member.
  static constexpr std::uint64_t kLeastPercent = 5;
  /// Whoever uses so much processor time and completes nothing counts as hung. A busy machine
  /// stretches the time on the clock, but not this.
  static constexpr std::uint64_t kMostMs = 30'000;
  /// Work is long once it has used so much processor time.
  static constexpr std::uint64_t kLongMs = 500;

  /// Whether the thread has worked since the last call. Call it about ten times a second.
  /// `since_ms`: when it began what it does now. `used_us`: how much processor time it has used.
  bool goes_on(std::uint64_t now_ms, std::uint64_t since_ms, std::uint64_t used_us) {
    const std::uint64_t passed_ms = now_ms - looked_ms_;
    const std::uint64_t worked_us = used_us - used_us_;
    if (std::exchange(since_ms_, since_ms) != since_ms) began_us_ = used_us;
    looked_ms_ = now_ms;
    used_us_ = used_us;
    const bool works =
        worked_us * 100 >= passed_ms * 1000 * kLeastPercent && used_us - began_us_ < kMostMs * 1000;
    if (works && used_us - began_us_ >= kLongMs * 1000) long_until_ms_ = now_ms;
    return works;
  }
  /// Whether a call that began at `began_ms` may have waited for long work. Every member applies
  /// the same entry, so such a call says nothing against this one.
  bool explains(std::uint64_t began_ms) const { return began_ms < long_until_ms_; }

 private:
  std::uint64_t looked_ms_ = 0;
  std::uint64_t used_us_ = 0;
  std::uint64_t since_ms_ = 0;
  std::uint64_t began_us_ = 0;  // used_us at the first look after since_ms_
  std::uint64_t long_until_ms_ = 0;
};

}  // namespace server
