// Runs many seeds, several at a time, for the command `holdfast-sim`. Prints the progress and, for
// each failure, the command that replays it. Can resume after a break. Starts threads of its own;
// each seed runs on one of them.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "sim/world/options.h"

namespace sim {

struct CampaignOptions {
  std::uint64_t first = 1;  // seeds, both included
  std::uint64_t last = 200;
  std::size_t nodes = 0;  // 0: drawn from the seed, 5 for a quarter of them and 3 for the others
  Length length = Length::kWhole;
  Worlds worlds = Worlds::kFast;
  unsigned jobs = 1;
  bool coverage = false;   // at the end, prints how often each thing happened
  bool trace = false;      // prints every event; for a single seed
  bool each = false;       // prints a line for each seed, with the hash of its trace
  bool shrinks = true;     // for a seed that fails, looks for few faults that are enough
  bool fail_fast = false;  // stops at the first failure
  std::string resume;      // path of a file that keeps the progress; empty: none
  /// Of the planned faults only these happen, by their numbers. Not set: all.
  std::optional<std::set<std::uint64_t>> only_faults;
};

/// The command that replays the seed.
std::string command_of(const CampaignOptions& options, std::uint64_t seed);

/// Runs all seeds. Returns the exit code: 0 if none failed, 1 if some did, 2 if the file to resume
/// from belongs to other seeds or cannot be read or written.
int run_campaign(const CampaignOptions& options);

/// What to print if a CHECK ends the process: the command that replays the seed of this thread and
/// shrinks its failure.
const char* last_words();

/// Looks for few faults with which this seed still fails. Each run has a process of its own, so
/// that a CHECK that ends it counts as a failure. Requires: no other thread runs, since this forks.
/// Returns the exit code: 0 if the seed does not fail at all, otherwise 1.
int shrink_seed(const CampaignOptions& options, std::uint64_t seed);

}  // namespace sim
