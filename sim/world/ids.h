// Translates between member ids and the numbers of nodes. A node keeps its number, but after its
// machine was replaced it may be another member, with an id that was never used before.
#pragma once

#include <cstddef>
#include <string>

#include "base/ids.h"

namespace sim {

/// The ids that one node has after each other differ by this much. No run has so many nodes.
inline constexpr std::uint64_t kIdStep = 16;

/// The member id that the node has at the beginning.
constexpr base::MemberId first_id_of(std::size_t number) {
  return base::MemberId(number + 1);
}
/// The id of the member that takes the place of `before` for good.
constexpr base::MemberId next_id_after(base::MemberId before) {
  return base::MemberId(before.value + kIdStep);
}
/// The number of the node to which this id belongs or once belonged.
constexpr std::size_t number_of(base::MemberId id) {
  return (id.value - 1) % kIdStep;
}

/// As a playground names its members, from n1 on. The trace counts from n0. Empty for id zero.
inline std::string member_name(base::MemberId id) {
  return id ? "n" + std::to_string(number_of(id) + 1) : "";
}

}  // namespace sim
