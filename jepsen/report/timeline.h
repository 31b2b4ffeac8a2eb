// Draws operations as bars, in one row for each process. The horizontal axis shows the order of
// events, so it needs no clock, and idle time takes no room. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "jepsen/history/history.h"

namespace jepsen {

/// `marked` are those of the operations that stand out.
std::string draw_timeline(const History& history, const std::vector<std::uint32_t>& operations,
                          const std::vector<std::uint32_t>& marked);

/// The SVG of one call, at the position and size in the attributes `box`. Its text begins with
/// `before`.
std::string draw_bar(const History& history, const Operation& operation, const std::string& box,
                     bool is_marked, const std::string& before = "");
std::string legend_of_bars(bool has_marks);
/// Numbers the places at which these operations begin and end.
std::map<std::uint32_t, std::size_t> columns_of(const History& history,
                                                const std::vector<std::uint32_t>& operations);

}  // namespace jepsen
