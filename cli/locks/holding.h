// Holds a lock while a program runs, or until a signal comes. `lock`, `elect` and `fence` are made
// of this.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/command/global.h"
#include "cli/locks/fencing.h"

namespace client::ctl {

struct Holding {
  std::string verb;  // "lock", "elect" or "fence", for messages
  bool is_election = false;
  std::string name;
  std::string value;  // says who holds it; in an election in the leader's own words
  std::uint64_t ttl_ms = 10'000;
  std::uint64_t wait_ms = UINT64_MAX;  // for another holder
  int busy_exit_code = kExitNotFound;  // once that time is over
  std::string check;                 // a shell command: the lock is renewed only while it succeeds
  std::vector<std::string> program;  // empty: the lock is held until a signal comes
  /// If set, the program starts only once the machine that held the lock last has given it back or
  /// was turned off.
  std::optional<FencingOptions> fencing;
};

/// Adds --ttl, --wait, --busy-exit-code and --check.
void add_holding_flags(CLI::App& app, Holding& holding);

/// Takes the lock, holds it, and gives it back. Returns the exit code: that of the program; 1 if
/// the lock was lost, or if another machine may still use what it stands for.
int hold(const Global& global, const Holding& holding);

}  // namespace client::ctl
