// Prints the verdict on a cluster (client/verdict/).
#pragma once

#include <string>
#include <vector>

#include "cli/diagnose/conditions.h"
#include "client/verdict/problems.h"

namespace client::ctl {

inline constexpr char kNoClientAddress[] = "its client address is not known";

/// A line each: "n1 and n2 cannot reach n3 at HOST:PORT: why".
std::string lines_of(const std::vector<Unreached>& all);

std::string json_of(const ClusterStatus& cluster);
/// The headline, and a line for each problem.
std::string verdict_lines(const ClusterStatus& cluster);
/// The same, a table of the members, and whether one member fewer would be enough for the load.
std::string simple_of(const ClusterStatus& cluster);

}  // namespace client::ctl
