// The verdict on a cluster, from the answers of its members: who leads, whether it is healthy, and
// what is wrong. `status`, `health`, `matrix`, `why`, scenarios, the page and the simulator all use
// it, so the simulator's seeds check what an operator reads. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/outcome.h"

namespace client {

/// What is known of one member. Invariant: if `reachable`, then `status` is its answer; otherwise
/// `error` says why there is none.
struct MemberRow {
  std::string name;  // from other members if it did not answer; empty if nobody knows it
  std::string endpoint;
  bool reachable = false;
  std::string error;
  MemberStatus status;
  std::string reason;  // what is wrong with it, as it says itself or others say; empty: nothing
  bool leader = false;
  bool belongs = true;  // false: it is not a member of the cluster, perhaps not any more
};

/// Why some members have no connection to another one.
struct Unreached {
  std::string member;
  std::string address;  // that they have tried
  std::string reason;
  std::vector<std::string> found_by;
};

/// A condition is listed once, however many members have found it.
struct FoundCondition {
  Condition condition;  // as its subject reports it, or else the first member that does
  std::vector<std::string> found_by;
};

/// One line of what an operator reads.
struct Problem {
  std::string text;
  std::vector<Condition> conditions = {};  // that the text names
};

/// The members that hold the same data.
struct Store {
  base::ClusterId cluster;
  std::uint64_t generation = 0;
  std::vector<std::string> members = {}, endpoints = {};
  base::Revision revision = {};  // of the one with the newest write
  std::uint64_t written_ms = 0;  // as in MemberStatus
  bool lacks_writes = false;     // after a crash: later writes than `revision` are only in a log
};

enum class Writes : std::uint8_t { kUnknown, kGoOn, kStopped };

struct ClusterStatus {
  std::vector<MemberRow> members;  // in the order of their names
  std::string leader;              // by its own word or a follower's; empty if nobody leads
  std::size_t size = 0;            // how many members the cluster has, as far as that is known
  /// The smallest number of members that must stop until nobody can write. Nothing if it is not
  /// known. The leader estimates it, or else the reachable member with the highest term. That
  /// estimate follows a failure only after a second, so the other answers can lower it.
  std::optional<std::uint32_t> stops_to_outage;
  std::vector<std::string> out;  // the voters that those answers show not to work
  Writes writes = Writes::kUnknown;
  /// If writes have stopped, healing fewer members cannot help. More faults may show only then.
  std::uint32_t to_heal = 0;
  /// Nobody needs healing: writes begin once so many more voters have received their first data.
  std::uint32_t to_fill = 0;
  /// How busy the busiest thread would be if one member stopped, by the same member's word.
  std::optional<double> load_after_a_stop;
  std::vector<FoundCondition> conditions;  // what is wrong with the members of the cluster
  /// Members without a row, because their client addresses are not known.
  std::vector<PeerStatus> unasked;
  std::vector<Unreached> unreached;  // combine() leaves it empty: only /health has the reasons
  /// The members that answer, by the sides of a partition. Empty: there is none.
  std::vector<std::vector<std::string>> sides;
  std::vector<Store> stores;
  std::vector<Problem> problems;  // the acute ones first

  /// Whether somebody leads, every member answers, and nothing is wrong with any of them.
  bool healthy() const;
  /// The condition `split-brain`, if this member takes writes as the leader of another cluster.
  std::optional<Condition> split_at(const MemberRow& row) const;
  /// Whether several stores answer, or several leaders that do not know each other.
  bool is_split() const;
  /// That of the leader, or else of the follower that serves most. It is no problem of the cluster.
  std::optional<schema::Overload> overload() const;
  /// How many more members may fail, whichever they are, while the cluster can still write. Nothing
  /// if it is not known.
  std::optional<std::uint32_t> tolerates() const;
};

using Answers = std::map<std::string, base::Result<MemberStatus>>;  // by endpoint

/// If several members claim to lead, the one with the highest term counts.
ClusterStatus combine(const Answers& answers);

/// All conditions, for people: also those of processes that are no members. A member that answers
/// is `unheard` here, and not `dead`.
std::vector<FoundCondition> shown_conditions(const ClusterStatus& cluster);
/// What the members find, and what only a client finds: `unreachable`, `unheard` and `split-brain`.
std::vector<Condition> all_conditions(const ClusterStatus& cluster);

/// Whether `header` is of data that a recovery has left behind, as `by` shows.
bool is_superseded(const Header& header, const Header& by);

/// The name of each client address, as the members that answer know it.
std::map<std::string, std::string> names_of(const Answers& answers);
/// Why this endpoint did not answer, without the endpoint, with which errors begin.
std::string why_silent(const std::string& endpoint, const base::Status& status);

}  // namespace client
