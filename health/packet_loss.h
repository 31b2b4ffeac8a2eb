// What lost packets add to a write. Latency reveals a lossy link only late: most messages are fast,
// and the rare stalls look like those of a busy machine. So this uses TCP's own count of lost
// segments. Pure.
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
  /// The cost if the link had by chance lost a few more segments. One lost segment is enough for
  /// this figure.
  double possible_cost_ms() const;

 private:
  struct Totals {
    std::uint64_t sent = 0, lost = 0;
  };
  double cost_with(std::uint64_t more_lost) const;

  std::deque<Totals> rounds_;  // the oldest first
};

}  // namespace health
