// Draws operations as bars, in one row for each process. The horizontal axis shows the order of
// events, so it needs no clock, and idle time takes no room. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jepsen/history/history.h"

namespace jepsen {

/// `marked` are those of the operations that stand out. `label` is for screen readers.
std::string draw_timeline(const History& history, const std::vector<std::uint32_t>& operations,
                          const std::vector<std::uint32_t>& marked, const std::string& label);

}  // namespace jepsen
