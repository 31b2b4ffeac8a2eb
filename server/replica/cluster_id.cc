#include "server/replica/cluster_id.h"

#include <algorithm>

#include "net/revocations.h"

namespace server {

raft::Configuration with_new_id(raft::Configuration first, kv::ClusterVersion version,
                                std::uint64_t random) {
  net::Revocations words(first.revoked);
  words.set_cluster(
      base::ClusterId(version >= kv::kRandomIds ? std::max<std::uint64_t>(random, 1) : 0));
  first.revoked = words.text();
  return first;
}

base::ClusterId cluster_id_in(const raft::Configuration& configuration, base::ClusterId of_token) {
  const base::ClusterId drawn = net::Revocations(configuration.revoked).cluster();
  return drawn ? drawn : of_token;
}

base::ClusterId own_cluster_id(const raft::Configuration& configuration, base::Index applied,
                               base::ClusterId of_token) {
  const bool is_from_flags = configuration.unbound() && !applied;
  if (configuration.voters.empty() || is_from_flags) return {};
  return cluster_id_in(configuration, of_token);
}

}  // namespace server
