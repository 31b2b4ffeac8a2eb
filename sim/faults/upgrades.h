// Plays an operator who upgrades without a plan: it gives nodes the new program or the old one, and
// asks the leader to finalize, all at random. Part of the Nemesis (nemesis.h). Runs on the thread
// of the simulation.
#pragma once

#include <cstdint>

#include "base/random.h"
#include "sim/faults/losses.h"
#include "sim/member/cluster.h"

namespace sim {

/// It is a violation if an upgrade is finalized beside a member that has never run the new program.
class Upgrades {
 public:
  Upgrades(EventQueue& queue, Journal& journal, Cluster& cluster, Losses& losses,
           std::uint64_t seed)
      : queue_(queue), journal_(journal), cluster_(cluster), losses_(losses), random_(seed) {}

  /// Does something now and then, until `end`.
  void go_on(Time end);

 private:
  void swap(std::size_t number, kv::ClusterVersion max);
  void finalize();

  EventQueue& queue_;
  Journal& journal_;
  Cluster& cluster_;
  Losses& losses_;
  base::Random random_;
  bool finalized_ = false;
};

}  // namespace sim
