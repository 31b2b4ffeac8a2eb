// Tells people how the data of a member arrives: from whom, how much, and whether the copy stands
// still. Pure. Loop thread.
#pragma once

#include <cstdint>
#include <string>

#include "raft/core.h"

namespace server {

class CopyProgress {
 public:
  explicit CopyProgress(std::uint32_t time_scale) : still_ms_(std::uint64_t{5000} * time_scale) {}

  /// Call it in each round. Returns a sentence, or nothing if no data is on its way.
  std::string follow(std::uint64_t now_ms, const raft::CoreStatus& core, const std::string& leader);

 private:
  const std::uint64_t still_ms_;  // a copy that has not moved for so long stands still
  std::uint64_t mark_ = 0;        // changes whenever something arrives
  std::uint64_t moved_ms_ = 0;    // zero: no data is on its way
};

}  // namespace server
