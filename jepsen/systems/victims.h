// Draws victims in a store that does not tell who leads. Each node is hit once before any is hit
// again, so that even a short run meets the leader. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include "base/random.h"

namespace jepsen {

class Victims {
 public:
  Victims(std::size_t nodes, std::uint64_t seed) : nodes_(nodes), random_(seed) {}

  /// Requires: there is a node besides `spared`.
  std::size_t draw(std::optional<std::size_t> spared) {
    if (std::ranges::count(left_, spared) == std::ssize(left_))
      for (std::size_t i = 0; i < nodes_; ++i) left_.push_back(i);
    for (;;) {
      const auto at = left_.begin() + static_cast<std::ptrdiff_t>(random_.below(left_.size()));
      const std::size_t victim = *at;
      if (victim == spared) continue;
      left_.erase(at);
      return victim;
    }
  }

 private:
  const std::size_t nodes_;
  base::Random random_;
  std::vector<std::size_t> left_;
};

}  // namespace jepsen
