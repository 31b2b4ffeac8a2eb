// Why a seed whose cluster stands still may pass (docs/limits.md). Such a seed skips the checks at
// its end, so a campaign bounds how many there are.
#pragma once

#include <array>
#include <cstdint>

namespace sim {

struct Excuse {
  const char* name;  // as the journal counts it
  std::uint64_t most_percent;

  /// A small campaign may meet a few more by chance.
  constexpr std::uint64_t most_of(std::uint64_t seeds) const {
    return seeds * most_percent / 100 + 5;
  }
};

inline constexpr Excuse kMajorityLost{"majority lost", 10};
inline constexpr Excuse kFastDiskAmongSlow{"known miss of a fast disk among slow ones", 1};
inline constexpr std::array kExcuses = {kMajorityLost, kFastDiskAmongSlow};

}  // namespace sim
