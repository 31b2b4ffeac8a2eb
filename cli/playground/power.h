// The power supply of a playground: the device that `holdfast fence` needs (cli/
// fence_device.h). It really kills the process of a member, and refuses outdated intents. Its
// memory is in the supervisor, which starts and kills the members on the same thread. So nothing
// can happen to a member between the check of an intent and the kill. Loop thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "lab/cluster.h"
#include "lab/troubles.h"

namespace client::ctl::playground {

/// Requests to the supervisor that begin with this word are for the power supply.
inline constexpr char kPowerWord[] = "power ";

class Power {
 public:
  /// It turns members off by the order `kill`. So the page shows who is off, and why.
  Power(lab::Cluster& cluster, lab::Troubles& troubles) : cluster_(cluster), troubles_(troubles) {}

  /// `line` is "power ACTION NODE INCARNATION REVISION". Returns what was done, in words. Errors:
  /// kFenced: the intent is outdated, so the member lives; kUnavailable: for `is-off`, it runs;
  /// kInvalidArgument.
  base::Result<std::string> carry_out(const std::string& line);

 private:
  /// What the member was when its machine last said that it is on.
  struct Life {
    std::uint64_t incarnation = 0;
    lab::ProcessId process;
  };
  base::Result<std::string> turn_off(std::size_t i, const Life& life, std::uint64_t incarnation,
                                     std::uint64_t revision);

  lab::Cluster& cluster_;
  lab::Troubles& troubles_;
  std::map<std::size_t, Life> lives_;
};

}  // namespace client::ctl::playground
