// How long an entry waits for its commit at the leader. One entry is timed at a time. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/ids.h"

namespace server {

class CommitDelay {
 public:
  /// Call it in each turn. Returns the wait of the last entry that was timed, or that of the
  /// present one so far if it is longer. 0: nothing waits.
  std::uint64_t measure_ms(base::Index last, base::Index commit, std::uint64_t now_ms) {
    if (commit >= last) {
      *this = {};
      return 0;
    }
    if (commit >= timed_) {
      last_ms_ = timed_ ? now_ms - since_ms_ : 0;
      timed_ = last;
      since_ms_ = now_ms;
    }
    return std::max(last_ms_, now_ms - since_ms_);
  }

 private:
  base::Index timed_;  // zero: none
  std::uint64_t since_ms_ = 0, last_ms_ = 0;
};

}  // namespace server
