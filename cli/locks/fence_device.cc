#include "cli/locks/fence_device.h"

#include <csignal>
#include <cstdio>

#include "base/clock.h"
#include "base/duration.h"
#include "cli/command/child.h"
#include "cli/command/report.h"

namespace client::ctl {

void note_fencing(const std::string& text) {
  note("fence: " + text);
}

bool FenceDevice::call(const std::string& action, const FenceTarget& target,
                       const GoesOn& goes_on) {
  constexpr std::uint32_t kLookEveryMs = 20;
  const std::string what = "device " + action + " " + target.machine + ": ";
  const std::uint64_t began_ms = base::boot_ms();
  Child child;
  // What the device prints is no output of the program that needs the resource.
  const base::Status started =
      child.start({"/bin/sh", "-c", "exec >&2; " + command_ + " " + action},
                  {{"HOLDFAST_FENCE_TARGET", target.machine},
                   {"HOLDFAST_FENCE_INCARNATION", std::to_string(target.incarnation)},
                   {"HOLDFAST_FENCE_REVISION", std::to_string(target.revision)}},
                  Child::Group::kOwn);
  if (!started.is_ok()) {
    note_fencing(what + "it cannot be started: " + started.detail());
    return false;
  }
  int code = -1;
  while ((code = child.poll()) < 0) {
    const bool is_late = base::boot_ms() - began_ms >= timeout_ms_;
    if (is_late || !goes_on()) {
      child.signal(SIGKILL);
      (void)child.wait();
      note_fencing(what + "killed, since " +
                   (is_late ? "it did not end within " + base::format_duration(timeout_ms_)
                            : "it is no longer our turn") +
                   "; nobody knows what it has done");
      return false;
    }
    client_.sleep_ms(kLookEveryMs);
  }
  note_fencing(what + (code == 0 ? "yes" : "no, exit code " + std::to_string(code)) + ", after " +
               base::format_duration(base::boot_ms() - began_ms));
  return code == 0;
}

}  // namespace client::ctl
