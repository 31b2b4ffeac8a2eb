// Offers open loads (lab/offer.h) to a simulated cluster. The puts go to the leader, as those of
// etcd's clients would, and are no part of the history. Runs on the thread of the simulation.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "lab/offer.h"
#include "server/pipeline/call.h"
#include "sim/simulation.h"

namespace sim {

class OfferedLoad {
 public:
  struct Second {
    Time began = 0;  // when its offer began
    lab::OfferSecond counts;
    bool is_last = false;
  };

  explicit OfferedLoad(Simulation& simulation) : simulation_(simulation) {}

  /// Errors: kInvalidArgument if the values would not fit into the memory.
  base::Status begin(const lab::Offer& offer);
  /// The seconds that have ended since the last call.
  std::vector<Second> take() { return std::exchange(ended_, {}); }

 private:
  struct Run {
    lab::Offer offer;
    Second second;
    bool has_ended = false;
  };
  /// To one process.
  struct Connections {
    std::shared_ptr<bool> alive;
    std::array<server::CallerPtr, lab::Offer::kConnections> callers;
  };

  void begin_second(const std::shared_ptr<Run>& run);
  void put(const std::shared_ptr<Run>& run, std::uint32_t attempt);

  Simulation& simulation_;
  std::map<std::size_t, Connections> connections_;  // by node
  std::uint64_t attempts_ = 0, planned_bytes_ = 0;
  std::vector<Second> ended_;
};

}  // namespace sim
