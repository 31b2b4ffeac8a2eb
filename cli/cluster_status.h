// Asks each member for its status, and prints the verdict (client/verdict/). Loop thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/conditions.h"
#include "client/options.h"
#include "client/verdict/problems.h"
#include "net/loop.h"

namespace client::ctl {

inline constexpr char kNoClientAddress[] = "its client address is not known";

/// A line each: "n1 and n2 cannot reach n3 at HOST:PORT: why".
std::string lines_of(const std::vector<Unreached>& all);

/// Why no member answers: all that can be reached refuse this client. ok: that is not so.
base::Status refusal_of(const Answers& answers);

/// Asks all endpoints at the same time. Each has `timeout_ms` to answer.
Answers ask_endpoints(net::Loop& loop, const std::vector<std::string>& endpoints,
                      std::uint32_t timeout_ms);
/// The same, and then the members that their answers name.
Answers ask_members(net::Loop& loop, const std::vector<std::string>& endpoints,
                    std::uint32_t timeout_ms);
/// The same by the user's flags. One silent member must not hold up the answer, so it gets only
/// member_timeout_ms(). If all are silent, they get the rest of a --timeout that was given.
Answers ask_members(net::Loop& loop, const Options& options);
std::uint32_t member_timeout_ms(const Options& options);

std::string json_of(const ClusterStatus& cluster);
/// The headline, and a line for each problem.
std::string verdict_lines(const ClusterStatus& cluster);
/// The same, a table of the members, and whether one member fewer would be enough for the load.
std::string simple_of(const ClusterStatus& cluster);

}  // namespace client::ctl
