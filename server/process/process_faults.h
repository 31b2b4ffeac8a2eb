// The faults of the process itself that can be injected: threads that stand still, log lines that
// nobody reads, a wrong wall clock, a name server that fails, and a full disk. Any thread.
#pragma once

#include <cstdint>

#include "base/fault_switch.h"
#include "net/name_faults.h"

namespace server {

/// All off unless the server was started with --allow-faults. FaultPlane gives each switch its name
/// and its bounds.
struct ProcessFaults {
  base::FaultSwitch stall_loop;   // the loop thread stands still while it is on
  base::FaultSwitch stall_log;    // the log thread likewise
  base::FaultSwitch stall_apply;  // the apply thread likewise
  /// Each piece of the apply thread's work takes so many milliseconds longer.
  base::FaultSwitch slow_apply;
  base::FaultSwitch block_lines;   // log lines wait, as if nobody read stderr
  base::FaultSwitch clock_ahead;   // the wall clock is so many milliseconds ahead
  base::FaultSwitch clock_behind;  // the wall clock is so many milliseconds behind
  base::FaultSwitch clock_fast;    // the wall clock gains so many percent
  base::FaultSwitch fill_disk;     // the disk seems to have only so many free bytes
  /// So many percent of the TLS handshakes at the ports of this member fail.
  base::FaultSwitch fail_handshakes;
  net::NameFaults names;
};

/// Returns `wall_ms`, in milliseconds since 1970, as clock_ahead and clock_behind change it. Any
/// thread.
std::uint64_t skewed_ms(std::uint64_t wall_ms, ProcessFaults& faults);

/// The wall clock, changed by the faults that are on. One thread.
class FaultyClock {
 public:
  explicit FaultyClock(ProcessFaults* faults) : faults_(faults) {}
  /// Returns `wall_ms`, in milliseconds since 1970, as the faults change it. `boot_ms` is the
  /// boot-time clock. Without `faults`, it returns `wall_ms`.
  std::uint64_t read(std::uint64_t wall_ms, std::uint64_t boot_ms);

 private:
  ProcessFaults* const faults_;
  std::uint64_t fast_since_ms_ = 0;  // when clock_fast began, on the boot-time clock; 0: it is off
};

}  // namespace server
