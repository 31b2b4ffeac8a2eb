// A rate limit that allows bursts. One thread.
#pragma once

#include <algorithm>

#include <kj/timer.h>

namespace etcd {

class TokenBucket {
 public:
  TokenBucket(const kj::Timer& timer, double burst, double per_second)
      : timer_(timer), burst_(burst), per_second_(per_second), tokens_(burst), at_(timer.now()) {}

  /// May take more than there is. The bucket is empty until that debt is paid.
  void take(std::size_t tokens) {
    refill();
    tokens_ -= static_cast<double>(tokens);
  }
  bool is_empty() {
    refill();
    return tokens_ < 0;
  }

 private:
  void refill() {
    const kj::TimePoint now = timer_.now();
    const double seconds = static_cast<double>((now - at_) / kj::NANOSECONDS) / 1e9;
    tokens_ = std::min(burst_, tokens_ + seconds * per_second_);
    at_ = now;
  }

  const kj::Timer& timer_;
  const double burst_, per_second_;
  double tokens_;
  kj::TimePoint at_;
};

}  // namespace etcd
