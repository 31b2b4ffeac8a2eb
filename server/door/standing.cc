#include "server/door/standing.h"

#include <algorithm>
#include <cerrno>
#include <system_error>

namespace server {
namespace {

bool refuses_connections(const net::peer::Reach& reach) {
  static const std::string kRefused = std::system_category().message(ECONNREFUSED);
  const auto is_refusal = [](const auto& each) { return each.reason.ends_with(kRefused); };
  return !reach.failures.empty() && std::ranges::all_of(reach.failures, is_refusal);
}

/// Whether the peers for whose entry in NodeStatus::reach `holds` is true are a majority.
template <class Predicate>
bool most_peers(const NodeStatus& status, Predicate holds) {
  const raft::Configuration& configuration = status.replica.core.configuration;
  return !configuration.voters.empty() && configuration.decides([&](const raft::Member& voter) {
    const auto found = status.reach.find(voter.id);
    return found != status.reach.end() && holds(*found);
  });
}

}  // namespace

bool is_left_out(const NodeStatus& status) {
  const raft::CoreStatus& core = status.replica.core;
  if (status.is_copy || !status.replica.fenced.empty()) return true;
  if (core.role == raft::Role::kLeader) return false;  // a removed one leads until it hands over
  const auto is_foreign = [&](const auto& peer) {
    return peer.second.cluster && peer.second.cluster != status.replica.cluster;
  };
  if (!core.leader && most_peers(status, is_foreign)) return true;
  // A new member replays the configurations from before it was added.
  const bool is_removed = core.removed && !(core.leader && core.awaits_data);
  if (!is_removed && !core.unknown_directory && !core.configuration.voters.empty()) return false;
  return status.replica.cluster || core.leader || std::ranges::any_of(status.reach, is_foreign);
}

bool others_may_serve(const NodeStatus& status, const std::set<base::MemberId>& leaderless) {
  return most_peers(status, [&](const auto& peer) {
    return !refuses_connections(peer.second) && !leaderless.contains(peer.first);
  });
}

}  // namespace server
