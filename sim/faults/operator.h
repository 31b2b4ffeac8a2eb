// Plays the person who adds, removes and replaces members. It sends a request to the leader and
// does not wait for the answer, but looks later and asks again. The Nemesis (nemesis.h) and Losses
// (losses.h) use it. Runs on the thread of the simulation.
#pragma once

#include <cstddef>
#include <optional>

#include "base/random.h"
#include "sim/faults/majority.h"
#include "sim/member/cluster.h"

namespace sim {

class Operator {
 public:
  Operator(Journal& journal, Cluster& cluster, const Checks& checks, SoundMajority& majority)
      : journal_(journal), cluster_(cluster), checks_(checks), majority_(majority) {}

  /// Whether the committed configuration has every node as a voter, with the directory that the
  /// node has now, and no change is under way. False if no leader knows it.
  bool everybody_votes() const;
  /// Whether no node works on a request for a change.
  bool is_idle() const;
  /// Whether no node has an uncommitted configuration in its log, or works on a request for one.
  bool nothing_changes() const;
  /// The newest configuration, if it is certain which voters the next leader will need: the leader
  /// has it, it is committed, and no node has a newer one in its log. Otherwise nullopt.
  std::optional<raft::Configuration> settled() const;

  // These are faults. They do not wait for a change that is under way.
  /// Asks for a change that is drawn at random. Most remove a member, or bring one back.
  void change_members(base::Random& random);
  /// Asks the leader to replace the directory of this member, whatever the member does at the time.
  void replace_member(std::size_t node);
  void move_leader(base::Random& random);
  void move_leader(std::size_t to);

  // These are repairs. They follow the runbook, and wait for the answer to the request before.
  /// Asks for one step towards a membership in which every node votes. Returns true if there is
  /// nothing left to do.
  bool restore_members();
  /// For each node that has a new directory: asks the leader to accept it in place of the old one.
  void replace_members();
  /// Some members are gone for good and others came in their place. Asks for one step towards
  /// adding the new ones and removing the old ones; whether the new one is added first depends on
  /// the node. Returns true if there is nothing left to do.
  bool seat_newcomers();

 private:
  using Kind = server::MemberChange::Kind;

  /// The configuration of the leader; nullopt: nobody leads.
  std::optional<raft::Configuration> members() const;
  /// A member of `now` whose node has another member id by now; zero: there is none.
  base::MemberId gone(const raft::Configuration& now) const;
  /// The request that brings node `i` nearer to a vote; nullopt: none is needed.
  std::optional<Kind> step_for(const raft::Configuration& now, std::size_t i) const;
  /// Requires: somebody leads.
  void ask(Kind kind, base::MemberId id, bool as_learner = false);
  void send(server::MemberChange change, bool takes_a_vote);

  Journal& journal_;
  Cluster& cluster_;
  const Checks& checks_;
  SoundMajority& majority_;
  std::uint32_t waits_ = 0;  // for how many calls restore_members() has met an open change
};

}  // namespace sim
