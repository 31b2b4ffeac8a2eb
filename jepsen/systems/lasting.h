// Decides how long a fault of the user's store lasts. Main thread.
#pragma once

#include <cstdint>
#include <optional>

#include "jepsen/harness.h"
#include "jepsen/nemesis.h"

namespace jepsen {

struct Lasting {
  std::uint64_t number = 0;  // of the fault, from 1
  std::uint64_t for_ms = 0;  // what is left of the planned time
  /// The victim, if it may still run, and so may go on as a leader.
  std::optional<std::size_t> running{};
};

/// Waits while the fault is in force. With --client, one that leaves a majority lasts until the
/// store has failed over, and the workload leaves some keys as they are. Returns
/// Harness::goes_on().
bool let_fault_last(Harness& harness, const Strike& strike, const Lasting& lasting);

}  // namespace jepsen
