// Finds out what became of the writes whose outcome was unknown. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jepsen/history/history.h"

namespace jepsen {

struct Outcomes {
  std::uint64_t resolved = 0;  // the store told their outcome afterwards
  std::uint64_t seen = 0;      // somebody read their value
  std::uint64_t open = 0;      // nobody knows
};

/// Changes the end of each unknown write whose outcome can be found out. It becomes applied, with
/// its revision, if the store says so or if somebody read its value. It becomes failed if the store
/// says that it will never be applied. The others stay unknown. `initial` is what registers hold at
/// first.
Outcomes resolve_unknown(History& history, std::int64_t initial = kAbsent);

/// For each operation: whether it was acknowledged, or has an unknown outcome and writes a value
/// that somebody has read. Another write may have had the same value.
std::vector<bool> find_confirmed(const History& history, std::int64_t initial);

}  // namespace jepsen
