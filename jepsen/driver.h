// Who calls the system in a run (drivers/). Main thread.
#pragma once

#include <memory>

#include "jepsen/harness.h"
#include "jepsen/system.h"

namespace jepsen {

/// It calls from its construction on.
class Driver {
 public:
  virtual ~Driver() = default;
  /// Waits until faults would meet its calls.
  virtual void await_calls() {}
  /// Waits until the store takes writes, if the system cannot tell.
  virtual void await_recovery() {}
  /// After the system has recovered. Ends the calls, lets the system settle, and completes the
  /// history.
  virtual void end() = 0;
};

/// The clients, watches and other actors of a workload.
std::unique_ptr<Driver> drive_workload(Harness& harness, System& system);
/// A workload whose calls the user's client makes.
std::unique_ptr<Driver> drive_client(Harness& harness, System& system);
/// The user's command, which should call for `duration_ms`.
std::unique_ptr<Driver> drive_command(Harness& harness, System& system, std::uint64_t duration_ms);

/// Calls go on for so long after the last fault. They show whether the cluster is right then.
inline constexpr std::uint64_t kAfterFaultsMs = 1500;
/// The user's command gets longer, since client libraries back off before they reconnect.
inline constexpr std::uint64_t kCommandAfterFaultsMs = 10'000;

}  // namespace jepsen
