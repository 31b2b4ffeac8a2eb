// What clients and members tell each other besides keys and values: who the members are, how each
// of them does, and how far the history goes. These are plain structs, free of Cap'n Proto, which
// the server and the client library share. schema/members_codec.h puts them into messages. Any
// thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/hlc.h"
#include "base/ids.h"
#include "base/wire_names.h"
#include "kv/types.h"

namespace schema {

/// Which member answered, and how far its history goes. Every reply has one.
struct Header {
  base::ClusterId cluster;
  std::uint64_t generation = 0;  // raised by each restore, and by each recovery from a lost quorum
  base::MemberId member;
  base::Revision revision;
  base::Term term;
  base::HybridTime time;  // timestamp of the last applied entry
  base::Index applied;    // the last applied entry
  base::ChainHash hash;   // chain hash of the log up to there
  /// The member has restarted, and its log has writes that this state lacks.
  bool lacks_writes = false;
};

/// The newest entry that a client knows of, from the headers of earlier answers. If the client
/// knows of none, `applied` is zero.
struct Seen {
  std::uint64_t generation = 0;
  base::Index applied;
  base::ChainHash hash;  // chain hash of the log up to `applied`
  base::HybridTime time;
};

/// A member of the cluster, as clients are told. raft::Member is what the log stores of it.
struct Member {
  base::MemberId id;
  base::Incarnation incarnation;  // zero: the cluster has not heard from it yet
  std::string name;
  std::string peer_address;
  std::string client_address;
  bool voter = false;
  bool outgoing = false;  // votes until the membership change that removes it is done
  bool promote = false;   // a learner that becomes a voter once it has caught up
  bool replaced = false;  // its data directory has taken the place of another one
};

/// A change of the membership, or only a question about it.
struct MemberChange {
  /// These numbers are sent over the network: only append.
  enum class Kind : std::uint8_t {
    kList = 0,
    kAdd = 1,      // adds a learner, which becomes a voter by itself unless `learner` is set
    kPromote = 2,  // lets a learner become a voter once it has caught up
    kRemove = 3,
    kReplace = 4,   // expects a new data directory: the voter leaves, and comes back as a learner
    kUpdate = 5,    // changes its addresses
    kRevoke = 6,    // refuses a certificate, whose number is in `name`
    kFinalize = 7,  // raises the cluster version to the newest one
    kClaim = 8,     // a new data directory asks for its place: kAdd, kReplace or nothing
    kUnrevoke = 9,  // undoes kRevoke
    kFound = 10,    // founds a cluster, which must have those in `name`: NAME=ID,…
  };
  Kind kind = Kind::kList;
  std::string name;          // the member's name; its id in 16 hex digits will do, except for kAdd
  std::string peer_address;  // HOST:PORT; empty: unchanged
  std::string client_address;  // HOST:PORT; empty: unchanged
  bool learner = false;        // kAdd: the new member stays a learner
  /// kAdd, kClaim: the id of the new member. Clients do not send it: the member that takes the
  /// request derives it from the name.
  base::MemberId id;
  bool force = false;  // change even if the members that work are no majority afterwards
  base::Incarnation incarnation{};  // kClaim
  bool uncommitted = false;  // kList: the newest members in the log, and not the committed ones
};

/// How long a lease has left.
struct LeaseTime {
  base::LeaseId lease;
  std::uint64_t ttl_ms = 0;   // its full time, as granted; 0: there is no such lease
  std::uint64_t left_ms = 0;  // from when the leader answered; after the renewal, if one was asked
  bool operator==(const LeaseTime&) const = default;
};

/// A fault that can be injected at a member, and its present state. A fault of links has one state
/// for each link and direction that it was set for.
struct Fault {
  std::string name;
  bool on = false;
  std::uint64_t hits = 0;     // how many real calls it has affected since the process began
  std::string parameter;      // its strength, such as "delay=100ms"; empty if it has none
  std::uint64_t left_ms = 0;  // until it ends by itself; 0: it is off, or stays until cleared
  std::string what;           // what the fault does, in words
};

/// Another member, as the member that was asked sees it.
struct PeerStatus {
  base::MemberId member;
  std::string name;
  bool link_up = false;
  base::Index match;
  std::uint64_t silent_ms = 0;
  bool stalled = false;
  bool quarantined = false;
  std::string client_address;  // empty if unknown
  bool learner = false;
};

/// Something that is wrong with a member, or with the link between two members.
struct Condition {
  std::string kind;    // such as "stalled"; the names never change
  std::string member;  // whom it is about
  std::string other;   // the other end of a link; empty if it is about a member alone
  std::string reason;
  std::uint64_t for_ms = 0;     // for how long the member that was asked has known of it
  bool hinders_writes = false;  // while it lasts, `member` is no good for writes
  std::string stage = {};       // disk, network, apply or cpu; empty if the kind has none
};

/// The last scrub in which a member had the same state as others.
struct ScrubAgreement {
  std::vector<base::MemberId> with;  // empty: there was none yet
  std::uint64_t entries = 0;         // that its process had applied itself by then
};

/// Clients ask a member for more than the cluster gets done. That is no fault.
struct Overload {
  std::string bottleneck;              // disk, network, apply or cpu; empty: not known
  std::uint64_t calls_per_second = 0;  // that succeed
  std::uint64_t bytes_per_second = 0;  // of the writes among them
};

/// The first entry of a term that a member's log still has.
struct TermStart {
  base::Term term;
  base::Index first;
  bool operator==(const TermStart&) const = default;
};

/// What a member says about itself. It needs neither its disk nor a quorum for that.
struct MemberStatus {
  Header header;
  std::string name;
  std::string role;  // follower, learner, pre-candidate, candidate, leader; stuck: its loop hangs
  base::MemberId leader;
  std::string leader_name;
  base::Index first, last, durable, commit;
  bool ready = false;
  bool stalled = false;
  bool quarantined = false;
  std::string reason;  // why the member is not ready; empty if it is
  std::uint64_t unready_for_ms = 0;
  std::string step_down_reason;  // why it last gave up leadership
  std::uint64_t leader_changes = 0;
  std::uint64_t log_syncs = 0;  // since the process started
  std::uint64_t log_bytes = 0;
  std::uint64_t state_bytes = 0;  // on the disk
  std::uint64_t applied_entries = 0;
  std::uint64_t sessions = 0;
  std::uint64_t digest = 0;
  base::Revision compacted;  // the oldest revision that can be read
  kv::Retention retention;
  std::string version;
  std::string http_address;
  bool authentication = false;  // rights are checked
  std::string etcd_address;     // where it serves etcd's API; empty: nowhere
  std::vector<PeerStatus> peers;
  std::vector<Condition> conditions;  // what it finds of itself, and of the others
  /// How many members must stop, at worst, until nobody can write. Nothing if it cannot know that.
  std::optional<std::uint32_t> stops_to_outage;
  /// How busy the busiest thread of all members would be if one member stopped; 1: all the time.
  /// Nothing if that is not known.
  std::optional<double> load_after_a_stop;
  std::vector<Fault> faults;
  kv::ClusterVersion cluster_version = kv::kFirstClusterVersion;      // of its state
  kv::ClusterVersion max_cluster_version = kv::kFirstClusterVersion;  // that it can apply
  ScrubAgreement agreement{};
  /// Not empty: during an unfinished upgrade, this very program has made a state that differed
  /// from the majority's. The text says where.
  std::string diverged{};
  std::optional<Overload> overload{};
  std::vector<std::string>
      protections_off{};           // the names of --protections-off, and stall-reactions
  std::vector<TermStart> terms{};  // the newest few of its log, oldest first
  std::string voted_for{};         // in its present term; empty: nobody, or it does not tell
  /// For how long its log, or its state machine, has completed none of the work that waits. 0: for
  /// less than 16 election timeouts.
  std::uint64_t log_stands_ms = 0, apply_stands_ms = 0;
  std::uint64_t written_ms = 0;  // of the last write in its state or log; 0: none, or not known
  std::string cannot_found{};    // why this empty member takes part in no founding; empty: it would
  bool leads() const { return role == base::role::kLeader; }
};

}  // namespace schema
