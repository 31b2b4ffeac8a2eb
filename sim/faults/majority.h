// Tells whether a majority of the voters still has its data. Without one Holdfast stays safe, but
// promises no progress ("A majority of the voters must keep its data" in docs/limits.md). Losses
// and the Operator ask before they act, and the Simulation asks when the cluster stands still. Runs
// on the thread of the simulation.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "sim/member/cluster.h"

namespace sim {

/// A voter is sound if it has its log, its state, and the directory that the configuration names.
class SoundMajority {
 public:
  SoundMajority(const Cluster& cluster, const Checks& checks)
      : cluster_(cluster), checks_(checks) {}

  /// Whether every member is sound, learners included.
  bool all_are_sound() const;
  /// Whether sound voters other than `node` are a majority now, and will be when the leader has
  /// promoted the learners that are to vote.
  bool holds_without(std::size_t node) const;
  /// Something happens from which Holdfast cannot protect the majority: data is lost at too many
  /// voters, during a change of the members or unnoticed, or an operator forces a change after a
  /// loss. The risk ends once all is repaired, and no change is open.
  void put_at_risk() { is_at_risk_ = true; }
  void end_risk() { is_at_risk_ = false; }
  /// Whether a cluster that stands still is excused. It is not if the majority was not at risk,
  /// because the server must then have refused the change that took it away.
  bool is_lost() const;
  /// The role and the configuration of each node, for the text of a violation.
  std::string describe() const;

 private:
  /// The committed configuration, and each later one that a running node uses.
  std::vector<raft::Configuration> configurations() const;
  bool has_log(const raft::Member& member) const;
  bool can_elect(const raft::Configuration& configuration) const;
  bool is_sound(const raft::Member& member) const;
  bool holds_in(const raft::Configuration& configuration, std::optional<std::size_t> away) const;

  const Cluster& cluster_;
  const Checks& checks_;
  bool is_at_risk_ = false;
};

}  // namespace sim
