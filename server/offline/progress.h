// How far a long command is.
#pragma once

#include <cstdint>
#include <functional>

namespace server {

/// Called very often. `done` and `all` have the same unit.
using Progress = std::function<void(const char* step, std::uint64_t done, std::uint64_t all)>;

}  // namespace server
