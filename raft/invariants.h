// The invariants of the protocol, checked after each step of the core, also in release builds. A
// member that breaks one ends at once, before the result of that step can leave it. Pure.
#pragma once

#include "raft/core.h"

namespace raft {

/// The numbers that the invariants compare before and after a step. Cheap to copy.
struct Counters {
  HardState hard_state;
  Index first, last, commit, apply_asked, applied;
  Ordinal durable, asked;
  bool term_durable = false;
  bool log_reaches_state =
      true;  // false: the log begins above the state, so nothing can be applied
};

/// CHECKs that `after` may follow `before`, that `output` truncates no committed entry, and that
/// only refusals leave while the term is not durable.
void check_step(const Counters& before, const Counters& after, const Output& output);

}  // namespace raft
