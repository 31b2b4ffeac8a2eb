// How fast the disks and links of a run are while nothing is broken. Faults come on top. A seed
// draws several worlds, which follow one another. Plain data, and integers only, so that all
// platforms draw the same.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"
#include "sim/world/event_queue.h"

namespace sim {

/// The speeds of one member. A link is as long and as narrow as the worse of its ends.
struct Speeds {
  Time round_trip = 0;
  Time fsync = 0;
  std::uint64_t bytes_per_second = 0;  // 0: no limit

  /// For how long so many bytes fill a link.
  Time transmission(std::uint64_t bytes) const {
    return bytes_per_second == 0 ? 0 : bytes * kSecond / bytes_per_second;
  }
};
/// The worse of each speed.
Speeds slower(const Speeds& a, const Speeds& b);

/// The speeds of each node, by its number.
using World = std::vector<Speeds>;

/// Round trips of 0.1 to 400 ms, fsyncs of 0.1 ms to 1.5 s, and links of 1 Mbit/s to 10 Gbit/s.
/// Each of the three is equal for all members, or differs at one, or at each. A world has one or
/// more of them drawn anew from the one before.
std::vector<World> draw_worlds(base::Random& random, std::size_t nodes, std::size_t count);
Speeds slowest(const World& world);
std::string to_string(const World& world);

}  // namespace sim
