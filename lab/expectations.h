// Judges the `expect` lines of a scenario by what a player has seen. The playground and the
// simulator share it. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lab/offer.h"
#include "lab/scenario.h"

namespace lab {

/// Times are milliseconds on the clock of the steps.
struct Observed {
  struct LeaderChange {
    std::uint64_t at_ms = 0;
    std::string leader;  // empty: nobody leads
  };
  std::string leader;                 // at the first fault
  std::vector<LeaderChange> changes;  // since then, the oldest first
  std::uint64_t pause_ms =
      0;             // the longest time without an acknowledged write, since the first fault
  std::string lost;  // why it is not sure that all acknowledged writes are there
  std::map<std::string, std::uint64_t>
      found_ms;  // when each condition first stood, since the first fault
  /// Conditions that arose before the first fault, with the members or links that they are about.
  std::map<std::string, std::set<std::string>> found_too_early;
  std::optional<std::uint64_t> healthy_ms;  // since when, at the deadline of `expect healthy`
  /// The seconds of the open loads, by when the scenario has them begin.
  std::multimap<std::uint64_t, OfferSecond> offered;

  /// `step_ms`: the time of its `load` in the scenario.
  void note_offered(std::uint64_t step_ms, const OfferSecond& second) {
    offered.emplace(step_ms + (second.number - 1) * std::uint64_t{1000}, second);
  }
  /// To be called again and again, up to Scenario::watched_ms().
  void note_health(const Scenario& scenario, std::uint64_t at_ms, bool healthy);
  /// Likewise. `at_ms`: when the answer arrived that has them.
  void note_conditions(const Scenario& scenario, std::uint64_t at_ms,
                       const std::vector<client::Condition>& conditions);
};

struct Expectation {
  std::string expected;  // "leader stays"
  bool met = false;
  std::string seen;       // "n2 led after 640 ms"
  bool is_timed = false;  // a slower machine alone can fail it
};

/// One for each expectation. The steps must have the times at which they were really taken.
std::vector<Expectation> judge(const Scenario& scenario, const Observed& observed);

}  // namespace lab
