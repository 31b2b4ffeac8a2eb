// How much the tests of the simulator run: everything, or a tenth. The gate asks for a tenth by
// SIM_EFFORT=tenth. Sanitizers always get a tenth: they look for memory errors and undefined
// behaviour, and are ten to twenty times slower.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string_view>

namespace sim {

inline bool is_full_effort() {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  return false;
#else
  const char* asked = std::getenv("SIM_EFFORT");
  return asked == nullptr || std::string_view(asked) != "tenth";
#endif
}

inline std::uint64_t effort(std::uint64_t full) {
  return is_full_effort() ? full : (full + 9) / 10;
}

}  // namespace sim
