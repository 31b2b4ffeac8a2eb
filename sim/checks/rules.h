// Checks that each member keeps the rules of the protocol, by the messages that it sends and the
// data that it writes. A member that breaks a rule is found at once, long before any data is lost
// by it. Part of Checks (checks.h). Runs on the thread of the simulation.
#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "raft/configuration.h"
#include "raft/core.h"
#include "sim/world/ids.h"
#include "sim/world/journal.h"

namespace sim {

/// Each of these is a violation when broken:
/// - A member gives one vote a term, to one candidate (Raft paper section 5.2). If the candidate
///   restarts, the vote does not count for its new process. A vote for a candidate that knows that
///   the voter has lost data is no vote.
/// - A member that leaves quarantine is in no earlier term than any in which it has voted, unless
///   the candidate has not won and no longer can: it has lost data, or is no voter of a committed
///   configuration.
/// - The voters change only through a joint configuration of the old and the new ones (Raft paper
///   section 6).
/// - A leader begins a change of the membership only when the one before is committed (thesis
///   section 4.1).
class Rules {
 public:
  Rules(Journal& journal, std::size_t nodes) : journal_(journal), members_(nodes), nodes_(nodes) {}

  /// A process started. `held`: the highest ordinal in its log, whatever the member tells others.
  void opened(std::size_t node, base::Ordinal held);
  void replaced(std::size_t node);
  /// Another node takes over this number. The old process goes on as a node with the next free
  /// number.
  void displaced(std::size_t node) { nodes_.push_back(nodes_[node]); }
  /// The others no longer remember what was durable at this node.
  void forget(std::size_t node);
  void lost_data(std::size_t node);
  void committed(const raft::Configuration& configuration);
  void sent(std::size_t node, const raft::Message& message);
  void heard(std::size_t node, const raft::Message& message);
  void persisted(std::size_t node, const raft::PersistRequest& request);
  /// Called at the end of each turn of the process.
  void observed(std::size_t node, const raft::CoreSummary& summary);
  /// The highest index that this process of `node` has acknowledged in `term`; zero if there is
  /// none, or if it has acknowledged something in a later term.
  base::Index acknowledged(std::size_t node, base::Term term) const {
    const Acknowledged& what = nodes_[node].acknowledged;
    return what.term == term ? what.index : base::Index();
  }
  /// Whether `node` knows that `peer` has lost data: an earlier process of `peer` told it that more
  /// was durable than the present one has.
  bool remembers_more(std::size_t node, std::size_t peer) const {
    return nodes_[node].remembers_more.contains(peer);
  }
  /// The highest ordinal that every other member knows to be durable at `node`. Members know it in
  /// memory only. Zero if one of them has heard nothing.
  base::Ordinal known_to_all(std::size_t node) const;

 private:
  struct Ballot {
    base::MemberId candidate;
    base::Opening opening;
    bool is_void = false;  // its candidate can no longer win with it
  };
  struct Acknowledged {
    base::Term term;
    base::Index index;
  };
  struct Node {
    base::MemberId id;  // as in its last message
    base::Incarnation incarnation;
    /// Of this process, in the newest term in which it acknowledged anything.
    Acknowledged acknowledged;
    std::map<base::Index, raft::Configuration> configurations;  // that this process appended
    raft::CoreSummary before;
    /// The highest ordinal that each peer said to be durable.
    std::map<std::size_t, base::Ordinal> durable;
    std::set<std::size_t> remembers_more;
  };
  void vote(std::size_t node, const raft::Message& message, const Ballot& ballot);
  void acknowledge(Node& node, base::Term term, base::Index index);
  void append(std::size_t node, const raft::Entry& entry);

  Journal& journal_;
  const std::size_t members_;
  std::vector<Node> nodes_;
  /// The votes that each directory has given, by term.
  std::map<std::pair<base::MemberId, base::Incarnation>, std::map<base::Term, Ballot>> votes_;
  std::set<base::Term> won_;  // the terms that have had a leader
};

}  // namespace sim
