// Draws SVG diagrams of a run over its time: rates, latencies, who led, and which faults there
// were. Any thread.
#pragma once

#include <string>
#include <vector>

#include "jepsen/check/availability.h"
#include "jepsen/history/history.h"
#include "jepsen/report/reigns.h"

namespace jepsen {

/// How many calls ended in each quarter of a second, by the way they ended.
std::string draw_rate(const History& history, const std::vector<Episode>& episodes,
                      const Findings& findings);
/// How long each call took, on a logarithmic scale. Of the successful calls it shows at most some
/// thousand, evenly chosen.
std::string draw_latency(const History& history, const std::vector<Episode>& episodes,
                         const Findings& findings);
/// Who led in which term.
std::string draw_leaders(const History& history, const std::vector<Episode>& episodes,
                         const std::vector<Reign>& reigns);

}  // namespace jepsen
