// Whether a follower should pass reads to the leader, because its own state lags. That is judged by
// the effect, whatever the cause: a read waits much longer than the way to the leader takes. Pure.
#pragma once

#include <cstdint>

namespace server {

class ReadLag {
 public:
  /// So long after a read was last seen to wait, reads are tried here again.
  static constexpr std::uint64_t kRememberMs = 1000;

  /// How long a read may wait here. A read of a range waits longer, since it could cost the leader
  /// much.
  static std::uint64_t max_wait_ms(bool is_range, std::uint64_t round_trip_ms) {
    return (is_range ? 250 : 50) + 4 * round_trip_ms;
  }
  /// A read has waited for too long. `wait_ms`: so far, or until its late answer.
  void waited(std::uint64_t wait_ms, std::uint64_t now_ms) {
    wait_ms_ = wait_ms;
    until_ms_ = now_ms + kRememberMs;
  }
  bool lags(std::uint64_t max_wait_ms, std::uint64_t now_ms) const {
    return now_ms < until_ms_ && wait_ms_ >= max_wait_ms;
  }

 private:
  std::uint64_t wait_ms_ = 0;
  std::uint64_t until_ms_ = 0;
};

}  // namespace server
