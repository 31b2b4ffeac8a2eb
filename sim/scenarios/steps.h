// Carries out the steps of a scenario file (lab/scenario.h) on a simulated cluster. Runs on the
// thread of the simulation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "lab/act.h"
#include "sim/scenarios/offered_load.h"
#include "sim/simulation.h"

namespace sim {

/// What of the order the simulator cannot do: an act or a fault. Empty: it can do all of it, or a
/// real member could not either.
std::string not_simulated(const lab::Order& order);

class Steps {
 public:
  explicit Steps(Simulation& simulation);

  /// Requires: not_simulated(order) is empty. Errors: those of lab::aim(), base::parse_fault() and
  /// OfferedLoad::begin(); nothing is done then.
  base::Status take(const lab::Order& order);
  void heal_all();
  /// The seconds of open loads that have ended since the last call.
  std::vector<OfferedLoad::Second> take_offered() { return offered_.take(); }

 private:
  Cluster& cluster() { return simulation_.cluster(); }
  base::Status inject(const std::vector<lab::Injection>& injections);
  void at_node(Node& node, std::string_view fault, std::uint64_t strength);
  void at_link(std::size_t from, std::size_t to, std::string_view fault, std::uint64_t strength);
  void act(const lab::Order& order, std::size_t i);
  void note(const lab::Order& order, const std::vector<std::size_t>& victims);
  void starve(std::size_t i);

  Simulation& simulation_;
  OfferedLoad offered_{simulation_};
  std::vector<std::string> names_;
  std::vector<std::string> broken_;  // the nodes to which something was done, the first one first
  std::map<std::size_t, std::uint64_t> starved_;             // nodes, and their share in percent
  std::vector<std::pair<lab::Order, lab::Aim>> partitions_;  // that stand
};

}  // namespace sim
