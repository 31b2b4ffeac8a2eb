// The state of the whole cluster: asks each member, puts the answers together, and says what is
// wrong. Loop thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/conditions.h"
#include "client/options.h"
#include "client/outcome.h"
#include "net/loop.h"

namespace client::ctl {

inline constexpr char kNoClientAddress[] = "its client address is not known";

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
/// A line each: "n1 and n2 cannot reach n3 at HOST:PORT: why".
std::string lines_of(const std::vector<Unreached>& all);

struct ClusterStatus {
  std::vector<MemberRow> members;  // in the order of their names
  std::string leader;              // by its own word or a follower's; empty if nobody leads
  std::size_t size = 0;            // how many members the cluster has, as far as that is known
  /// The smallest number of members that must stop until nobody can write. This comes from the
  /// leader, or else from the reachable member with the highest term. Nothing if it is not known.
  std::optional<std::uint32_t> stops_to_outage;
  /// How busy the busiest thread would be if one member stopped, by the same member's word.
  std::optional<double> load_after_a_stop;
  std::vector<FoundCondition> conditions;  // what is wrong with the members of the cluster
  /// Members without a row, because their client addresses are not known.
  std::vector<PeerStatus> unasked;
  std::vector<Unreached> unreached;  // combine() leaves it empty: see unreached_of() of answers.h

  /// Whether somebody leads, every member answers, and nothing is wrong with any of them.
  bool healthy() const;
  /// The condition `split-brain`, if this member takes writes as the leader of another cluster.
  std::optional<Condition> split_at(const MemberRow& row) const;
  bool is_split() const;
  /// How many more members may fail, whichever they are, while the cluster can still write. Nothing
  /// if it is not known.
  std::optional<std::uint32_t> tolerates() const;
};

using Answers = std::map<std::string, base::Result<MemberStatus>>;  // by endpoint

/// Why no member answers: all that can be reached refuse this client. ok: that is not so.
base::Status refusal_of(const Answers& answers);
/// Puts the answers of the members together. If several members claim to lead, the one with the
/// highest term counts.
ClusterStatus combine(const Answers& answers);

/// Why this endpoint did not answer. Leaves out the endpoint itself, which errors begin with: it
/// stands beside the reason wherever that is shown.
std::string why_silent(const std::string& endpoint, const base::Status& status);

/// Asks all endpoints at the same time, and then the members that their answers name. Each has
/// `timeout_ms` to answer.
Answers ask_members(net::Loop& loop, const std::vector<std::string>& endpoints,
                    std::uint32_t timeout_ms);
/// The same by the user's flags. One silent member must not hold up the answer, so it gets only
/// member_timeout_ms(). If all are silent, they get the rest of a --timeout that was given.
Answers ask_members(net::Loop& loop, const Options& options);
std::uint32_t member_timeout_ms(const Options& options);

std::string json_of(const ClusterStatus& cluster);
/// "healthy, tolerates 1 more failure, led by n2", or what is wrong, with which member and for how
/// long. A process that answers but is not a member does not make the cluster unhealthy, but is
/// named together with what to do about it.
std::string summary_of(const ClusterStatus& cluster);
/// The summary, a table of the members, and whether one member fewer would be enough for the load.
std::string simple_of(const ClusterStatus& cluster);

}  // namespace client::ctl
