// For how long writes failed around each fault. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jepsen/check/finding.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// One fault of a run, from the notes that the nemesis wrote about it. All have the same `number`:
///   begin  {fault number targets bound_ms}   bound_ms: how long writes may fail; 0: any time.
///                                            recovery_bound_ms: likewise, after its end
///                                            failover_ms: writes that begin so long after it show
///                                            a failover; 0: none is looked for
///   proof  {number text}                     seen at the victim: the fault took effect
///   end    {number}
///   skipped {number fault text}              the fault could not be injected
struct Episode {
  std::string fault, targets;
  std::uint64_t begin_ns = 0, end_ns = 0;
  bool ended = false;     // whether the fault was ended; false: the run died before that
  bool skipped = false;   // whether the fault could not be injected after all
  bool overlaps = false;  // it began while another one lasted
  std::uint64_t bound_ms = 0, recovery_bound_ms = 0, failover_ms = 0;
  bool is_bound_assumed = false;  // nobody has promised recovery_bound_ms
  std::uint32_t end_place = 0;    // among the events
  std::vector<std::string> proofs;
  std::uint64_t writes = 0;  // how many succeeded while it lasted
  /// The longest time without a successful write, from the beginning of this fault to that of the
  /// next one.
  std::uint64_t longest_ms = 0;
  std::uint64_t longest_from_ns = 0;  // when that time began
  std::uint64_t recovery_ms = 0;      // from the end of the fault to the next successful write
};

/// Requires: resolve_unknown() has not changed the history yet. A write that timed out was no
/// success for its client, even if the store says later that it was applied.
std::vector<Episode> episodes_of(const History& history);
/// The faults in a history of another program, whose nemesis says `start…` and `stop…`, `kill` and
/// `start`, `pause` and `resume`, or the like. Only their names, targets and times are known.
std::vector<Episode> foreign_episodes_of(const History& history);
/// That the run itself lacked the CPU between these times, and what helps. Empty: it did not. A
/// stall counts if it is `late_ms` long. Each note `cpu` is about the `span_ms` before it: the
/// run's thread had `ran_ms` of CPU time, `waited_ms` on a run queue, and its timer was
/// `stalled_ms` late.
std::string why_starved(const History& history, std::uint64_t from_ns, std::uint64_t until_ns,
                        std::uint64_t late_ms);
/// Checks that every fault was proven, and that writes did not fail for longer than its bounds
/// allow. kUnknown: the run died before a fault had ended, or lacked the CPU during one that
/// fails. kEmpty: there was no fault, or nobody wrote. `scale` multiplies the bounds.
Findings check_availability(const History& history, const std::vector<Episode>& episodes,
                            std::uint32_t scale);

}  // namespace jepsen
