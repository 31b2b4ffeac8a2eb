#include "jepsen/systems/lasting.h"

#include <algorithm>

namespace jepsen {

bool let_fault_last(Harness& harness, const Strike& strike, const Lasting& lasting) {
  constexpr std::uint64_t kLeastMs = 1000, kAfterFailoverMs = 2000, kLongMs = 15'000;
  const std::vector<std::uint64_t>& written_ns = harness.written_ns;
  if (written_ns.empty()) return harness.let_run(lasting.for_ms);
  const auto left_of = [&, began_ns = harness.recorder.now_ns()](std::uint64_t ms) {
    return ms -
           std::min(ms, (harness.recorder.now_ns() - began_ns) / kNsPerMs / harness.how.time_scale);
  };
  harness.leave_keys();
  (void)harness.let_run(std::max(kLeastMs + kAfterFailoverMs, lasting.for_ms) - kAfterFailoverMs);
  harness.leave_keys();
  std::uint64_t for_ms = lasting.for_ms;
  if (strike.failover_ms != 0) {
    const std::uint64_t since_ns = harness.recorder.now_ns();
    const auto has_written = [&] {
      return std::ranges::max(written_ns) >= since_ns || !harness.goes_on();
    };
    if (!harness.wait_until(has_written, kAfterFailoverMs)) harness.say("waiting for a failover");
    if (harness.wait_until(has_written, left_of(kStartsMs)))
      (void)harness.let_run(kAfterFailoverMs);
    // An old leader that goes on acknowledging hides that the failover is still to come.
    const bool may_lead = lasting.running && written_ns[*lasting.running] >= since_ns;
    if (lasting.number % 3 == 0 || (may_lead && lasting.number <= harness.how.nodes))
      for_ms = std::max(for_ms, kLongMs);
  }
  (void)harness.let_run(left_of(for_ms));
  harness.leave_keys();
  return harness.goes_on();
}

}  // namespace jepsen
