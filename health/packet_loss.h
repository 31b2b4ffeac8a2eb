// What lost packets add to a write. Times show a lossy link late: it is fast, except that it stands
// still now and then, as a busy machine does. TCP's own count of lost segments has no such noise.
// Pure.
#pragma once

#include <cstdint>
#include <deque>

namespace health {

class LossMeter {
 public:
  /// Takes the totals of a connection, once a round. Those of a new one begin at zero.
  void end_round(std::uint64_t sent, std::uint64_t lost);
  /// By the last twenty rounds. Zero unless at least three of them lost something: one burst is no
  /// lossy link.
  double cost_ms() const;
  /// What they would add with less luck. One lost segment is enough for this figure.
  double possible_cost_ms() const;

 private:
  struct Totals {
    std::uint64_t sent = 0, lost = 0;
  };
  double cost_with(std::uint64_t more_lost) const;

  std::deque<Totals> rounds_;  // the oldest first
};

}  // namespace health
