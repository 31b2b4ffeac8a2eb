// What must hold after every event, whatever faults are active. Nodes report here what they do, and
// the first broken invariant ends the run. Two helpers have a part each: Ledger (ledger.h) compares
// committed entries and replies with a plain model, and Rules (rules.h) compares each member's
// messages and writes with the protocol. Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raft/core.h"
#include "sim/checks/ledger.h"
#include "sim/checks/rules.h"
#include "sim/world/event_queue.h"
#include "sim/world/journal.h"

namespace sim {

/// Whether a member that lost synced data must notice it by itself when it opens its directory.
/// kPerhaps: it may depend on its peers to tell it. kIfOrdinalFell: it must notice if its log now
/// ends at a lower ordinal than was synced. kSurely: it must notice.
enum class Notice : std::uint8_t { kPerhaps, kIfOrdinalFell, kSurely };

/// Each of these is a violation when broken, besides those of Ledger and Rules:
/// - A term has one leader, whose log holds everything that was committed in earlier terms (leader
///   completeness).
/// - A deposed leader that still runs steps down soon after another one was elected.
/// - While a process runs, its term, commit index and applied index never fall. The term does not
///   fall over a restart either.
/// - A leader moves its commit index only to an entry of its own term.
/// - When a leader commits an entry, a majority of the voters has synced the entry. In a joint
///   configuration a majority of each set has. A voter that lost data counts with what it had
///   synced before the loss. What it synced later counts only if the leader could not know of the
///   loss. For the joint entry itself, the outgoing voters are counted only at its first apply.
/// - A member whose synced log lacks a committed entry could not win an election, given the synced
///   logs of the others.
/// - A member that leaves quarantine holds every committed entry that it held before the loss. Its
///   log equals its leader's, up to where that leader said that its log goes.
/// - What a member acknowledged in a term stays in its log while the member stays in that term
///   (figure 2 of the Raft paper).
/// - A member that installed a snapshot uses the configuration of the snapshot.
/// - A member that holds entries hears only members of the same generation.
/// - The reply to a write is what the model said when that write was committed.
/// - The answer to a read is what the model holds at the index that the answer names.
/// - A linearizable read sees everything that was committed when the client asked (thesis section
///   6.4).
/// - A member whose synced data was lost on purpose opens in quarantine, and no other member does.
class Checks {
 public:
  /// `look_into_disks`: if false, the checks know only what an observer from outside could: what
  /// was committed, and what clients were told. Tests use this to show that some mistakes are found
  /// from outside, too.
  Checks(Journal& journal, std::size_t nodes, bool look_into_disks = true,
         const kv::Limits& limits = {})
      : journal_(journal),
        ledger_(journal, limits),
        rules_(journal, nodes),
        look_into_disks_(look_into_disks),
        members_(nodes),
        nodes_(nodes) {}

  /// Answers to a deposed leader may be under way for so long, also without a fault.
  void allow_for(Time round_trip) { round_trip_ = round_trip; }

  // A node calls these when something happens to it.
  /// A process started. `held`: the highest ordinal that is in the log on its disk.
  void opened(std::size_t node, const raft::Recovered& recovered, base::Ordinal held);
  void ended(std::size_t node);
  void data_lost(std::size_t node, Notice notice);
  /// From now on the node has an empty directory, with this member id and incarnation.
  void replaced(std::size_t node, base::MemberId id, base::Incarnation incarnation);
  /// Another directory takes over this node's number, while the old process goes on with its own
  /// directory. Returns the number under which the old process reports from now on.
  std::size_t displaced(std::size_t node, base::Incarnation incarnation);
  void traced(std::size_t node, const raft::TraceEvent& event);
  void sent(std::size_t node, const raft::Message& message);
  /// Called before the member acts on the message.
  void heard(std::size_t node, const raft::Message& message);
  /// Called at the end of each turn of the process.
  void observed(std::size_t node, const raft::CoreSummary& summary, Time now);
  void synced(std::size_t node, const std::vector<raft::PersistRequest>& requests);
  void cut(std::size_t node, base::Index through);
  /// The highest commit index that any node has reached.
  base::Index highest_commit() const { return highest_commit_; }
  /// The node is the first one whose commit index has reached `index`, so it leads in `term`.
  /// `configuration`: the one in force there. Requires: index > highest_commit().
  void decided(std::size_t leader, base::Term term, base::Index index,
               raft::Configuration configuration);
  /// The node hands these entries to apply. A follower may do so before its leader does.
  void committed(std::size_t node, const std::vector<raft::EntryPtr>& entries);
  void applied(std::size_t node, const kv::Position& position);
  /// The node installed a snapshot that ends at `index`, in the turn that has just ended.
  void installed(std::size_t node, base::Index index, const raft::CoreStatus& core);
  /// A node answered a linearizable read from its state at the index `applied`. `committed`:
  /// ledger().last() when the client asked.
  void read(std::size_t node, base::Index applied, base::Index committed);
  /// A fault has falsified a digest of this member's state in the scrub at this index.
  void gave_wrong_digest(base::MemberId member, base::Index scrub) {
    wrong_digests_.emplace(member, scrub);
  }
  /// Whether such a fault has hit a majority in this scrub. No two wrong digests are equal, so only
  /// a single voter can be one.
  bool may_be_wrong(const std::vector<raft::Member>& voters, base::Index scrub) const {
    return voters.size() == 1 && wrong_digests_.contains({voters[0].id, scrub});
  }

  /// A member answered a write with this reply.
  void replied(const kv::Write& write, kv::Reply reply);
  /// A member answered a read from its state at the index `applied`.
  void replied(const kv::Transaction& read, base::Index applied,
               const kv::TransactionResult& result);

  const Ledger& ledger() const { return ledger_; }
  Ledger& ledger() { return ledger_; }
  bool lost_data(std::size_t node) const { return nodes_[node].lost_data; }
  /// Whether it was added again after a loss that nobody had noticed, and a peer has now told it.
  bool noticed_loss_late(std::size_t node) const {
    return nodes_[node].is_forgiven && nodes_[node].lost_data;
  }
  base::Ordinal known_to_all(std::size_t node) const { return rules_.known_to_all(node); }
  /// The highest committed index that the node has synced.
  base::Index committed_and_synced(std::size_t node) const;
  /// Whether the synced log of some member holds a configuration that is not committed.
  bool has_uncommitted_configuration() const;

 private:
  /// The synced log of a node: for each entry its term and hash.
  struct Synced {
    struct Entry {
      base::Term term;
      base::ChainHash hash;
    };
    /// The index before the first entry. Up to there the log was cut, so it was committed.
    base::Index before;
    base::Term before_term;
    std::deque<Entry> entries;
    /// The indexes of configuration entries, except those applied before the process started.
    std::set<base::Index> configurations;
    void truncate_from(base::Index index);
    /// Term and index of the last entry, by which votes are granted (Raft paper section 5.4.1).
    std::pair<base::Term, base::Index> last() const {
      return {entries.empty() ? before_term : entries.back().term, before + entries.size()};
    }
    bool holds(base::Index index, base::ChainHash hash) const;
    bool holds(base::Index index, base::Term term) const;
    /// Returns nullopt if the entry was cut, or never there.
    std::optional<base::ChainHash> hash_at(base::Index index) const;
  };
  struct Node {
    std::size_t member = 0;  // its number; for a displaced process the number that it had before
    base::MemberId id;       // its member id since its directory was replaced; zero: it never was
    base::Incarnation incarnation;  // of its directory; zero: it still has its first one
    /// The logs in its earlier directories. The first of these has the incarnation zero here.
    std::map<base::Incarnation, std::vector<Synced>> replaced;
    bool lost_data = false;
    bool was_out = false;      // of the committed configuration, at some time since it lost data
    bool is_forgiven = false;  // it came back with a loss of which a peer may still tell it
    Notice notice = Notice::kPerhaps;
    bool quarantined = false;
    base::Ordinal ordinal;  // the highest that it has synced
    base::Term term;        // the highest durable term that any of its processes showed
    /// The epoch in which it lost data. Peers may remember more of that epoch than it does.
    std::uint64_t lost_epoch = 0;
    base::Term leads_term;     // in which it leads now; zero: it does not lead
    base::Term repaired_term;  // in which its last quarantine ended
    base::Index commit, applied;
    Synced synced;
    Synced before_loss;        // its log when it lost data: it may have acknowledged all of it
    Synced before_quarantine;  // its log when a peer told it that it had lost data
  };

  /// Whether the node is a member, with a known directory.
  bool binds(const raft::Configuration& members, std::size_t number) const;
  void members_committed(base::Index index);
  void check_matched(std::size_t number, const raft::TraceEvent& event) const;
  void check_repaired(std::size_t number) const;
  void check_opening(std::size_t number, const raft::Recovered& recovered);
  /// Tells whether a log holds the entry in question.
  using Holds = std::function<bool(const Synced&)>;
  bool majority_synced(std::size_t leader, const Holds& holds,
                       const raft::Configuration& configuration) const;
  void check_majority(std::size_t leader, const raft::Entry& entry,
                      const raft::Configuration& configuration);
  void check_elections(const raft::Entry& entry, const raft::Configuration& configuration);
  const Node& node_of(const raft::Member& voter) const;
  bool takes_part(const raft::Member& voter) const;
  bool was_replaced(const raft::Member& voter) const;
  void check_stale_leader(std::size_t number, base::Term term, Time now);
  void check_leader(std::size_t number, const raft::TraceEvent& event);
  bool was_synced(const raft::Member& voter, const Holds& holds, std::size_t leader) const;

  Journal& journal_;
  Ledger ledger_;
  Rules rules_;
  const bool look_into_disks_;
  const std::size_t members_;  // this number and higher ones are displaced processes
  std::vector<Node> nodes_;
  struct Leader {
    std::size_t node;
    base::Index committed;  // the last committed index when it began to lead
  };
  std::map<base::Term, Leader> leaders_;
  struct Decision {
    std::size_t leader;
    raft::Configuration configuration;
  };
  /// By commit index. Each is kept until the ledger has its entries.
  std::map<base::Index, Decision> decisions_;
  std::set<std::pair<base::MemberId, base::Index>> wrong_digests_;
  base::Index highest_commit_;
  base::Term newest_term_;  // the highest term in which a node was seen to lead
  Time newest_since_ = 0;
  Time round_trip_ = 0;
};

}  // namespace sim
