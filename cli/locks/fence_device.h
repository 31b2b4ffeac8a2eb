// The command that turns machines off, such as a script that talks to their power supplies.
// `holdfast fence` calls it as `COMMAND ACTION`. Loop thread; a call runs the loop.
//
//   on      A new life of the machine begins. From now on, a device that has a memory refuses every
//           `off` with another HOLDFAST_FENCE_INCARNATION. Other devices do nothing.
//   off     Turn the machine off, and do not start it again.
//   is-off  Exit code 0 if the machine is off, or at least this life of it has ended.
//
// Any other exit code, a signal, or no end in time means: it is not known to be done.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "cli/command/blocking_client.h"

namespace client::ctl {

/// What the command finds in its environment. All of it stands for one life of one machine.
struct FenceTarget {
  std::string machine;            // HOLDFAST_FENCE_TARGET
  std::uint64_t incarnation = 0;  // HOLDFAST_FENCE_INCARNATION
  std::uint64_t revision = 0;     // HOLDFAST_FENCE_REVISION: of the intent; 0: there is none
};

class FenceDevice {
 public:
  using GoesOn = std::function<bool()>;

  /// `command` is for a shell. It is killed after `timeout_ms`.
  FenceDevice(BlockingClient& client, std::string command, std::uint32_t timeout_ms)
      : client_(client), command_(std::move(command)), timeout_ms_(timeout_ms) {}

  /// Returns whether the command ended in time with exit code 0. Prints how it ended. The command
  /// is also killed when `goes_on` turns false.
  bool call(const std::string& action, const FenceTarget& target, const GoesOn& goes_on);

 private:
  BlockingClient& client_;
  const std::string command_;
  const std::uint32_t timeout_ms_;
};

/// Prints one step of the fencing to stderr.
void note_fencing(const std::string& text);

}  // namespace client::ctl
