// A scenario file says what happens to a cluster, when it happens, and what must follow from it.
// The playground, the tests on real processes and the simulator play the same files. Pure.
//
//   # The disk of the leader's log hangs.       the first comment says what the scenario is about
//   nodes 3 5                                   sizes of cluster that it is meant for; default: any
//   500ms  hang-disk leader                     an order (act.h), 500 ms after the load began
//   2s     clients 256                          from now on so many clients write
//   2s     load --rate 30 --duration 3s         `holdfast playground load` begins (offer.h)
//   3.5s   heal
//   5s     end                                  not before the last step, or the end of a load
//   expect leader moves within 900ms            or: expect leader stays
//   expect stalled within 1s                    any condition
//   expect writes pause at most 1500ms
//   expect healthy within 8s                    counted from the last step
//   expect no write is lost
//   expect goodput at least 70% after 4s        of the puts that `load` offers from then on
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lab/act.h"

namespace lab {

struct Step {
  std::uint32_t at_ms = 0;
  Order order;
};

/// What must become of the leadership. The time for kMoves counts from the first fault.
enum class Leadership : std::uint8_t { kUnsaid, kMoves, kStays };

/// The seconds of open loads that begin at `after_ms` or later count.
struct Goodput {
  std::uint32_t percent = 0, after_ms = 0;
};

/// Invariants: there is at least one step; steps are in the order of their times; end_ms is not
/// before the last step, or the end of an open load.
struct Scenario {
  std::string about;
  std::vector<std::uint32_t> nodes;  // sizes of cluster that it is meant for; empty: any
  std::vector<Step> steps;
  std::uint32_t end_ms = 0;
  Leadership leadership = Leadership::kUnsaid;
  std::uint32_t within_ms = 0;                         // for kMoves
  std::map<std::string, std::uint32_t> conditions_ms;  // within which each must stand
  std::optional<std::uint32_t> pause_ms, healthy_ms;
  bool loses_nothing = false;
  std::vector<Goodput> goodput;

  /// When the first step is taken that does not only change the load; without one, the first step.
  std::uint32_t first_fault_ms() const;
  /// Until when a player has to watch: the end, or the last deadline of an expectation.
  std::uint64_t watched_ms() const;
  bool fits(std::size_t size) const;
  /// How long the trouble lasts: from the first step to the first `heal` after it, or else to the
  /// end.
  std::uint32_t lasts_ms() const;
};

/// Whether an event of this name, in a journal or a trace, says that a member noticed a fault.
bool tells_of_a_fault(std::string_view event);

/// Errors: kInvalidArgument, naming the line.
base::Result<Scenario> parse_scenario(const std::string& text);
/// Errors: kIo, and those of parse_scenario(), naming the file.
base::Result<Scenario> read_scenario(const std::string& path);

}  // namespace lab
