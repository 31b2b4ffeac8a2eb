// Whether a follower's log is so far behind that a commit would have to wait for it. Under load
// every follower lacks the newest entries, so what counts is their age. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "base/ids.h"

namespace health {

class LogLag {
 public:
  explicit LogLag(std::uint32_t time_scale) : max_ms_(2000 * std::uint64_t{time_scale}) {}

  /// Call it in each round, with the leader's commit index as far as it is known.
  void note_commit(std::uint64_t now_ms, base::Index commit);
  /// Why a log that ends at `last` is behind. Empty: it is not. One that `was_behind` must come
  /// twice as close.
  std::string why_behind(base::Index last, bool was_behind = false) const;

 private:
  const std::uint64_t max_ms_;
  std::deque<std::pair<std::uint64_t, base::Index>> commits_;  // of the last max_ms_, with times
  base::Index due_;                                            // every log should reach this
};

}  // namespace health
