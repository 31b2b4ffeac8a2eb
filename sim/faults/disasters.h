// Faults that a member cannot repair alone: its state is unreadable and must come from another
// member, or the member is gone and another one takes its place. The Nemesis (nemesis.h) injects
// them. Runs on the thread of the simulation.
#pragma once

#include <cstddef>

#include "base/random.h"
#include "sim/faults/losses.h"
#include "sim/member/cluster.h"

namespace sim {

/// Each fault does nothing unless Losses::admit() allows it.
class Disasters {
 public:
  Disasters(Journal& journal, Cluster& cluster, Losses& losses)
      : journal_(journal), cluster_(cluster), losses_(losses) {}

  /// The state cannot be read any more. Half of the time the process goes on and notices it sooner
  /// or later. Otherwise it ends at once, and its next start notices.
  void spoil_state(std::size_t target, base::Random& random);
  /// The machine is gone with its directory. A new machine takes its place with a member id that
  /// was never used. An operator must add the new member and remove the old one.
  void replace_for_good(std::size_t target, base::Random& random);

 private:
  Journal& journal_;
  Cluster& cluster_;
  Losses& losses_;
};

}  // namespace sim
