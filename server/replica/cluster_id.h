// The id by which members and clients tell one cluster from another. People reuse tokens: a test
// cluster is emptied, or a backup is restored twice. So from cluster version 4 on, each founding
// and each restore draws an id, which then stands in every configuration. A recovery and a finalize
// keep it. A cluster that began at an older version has the hash of its token instead. Pure.
#pragma once

#include "base/ids.h"
#include "kv/cluster_version.h"
#include "raft/configuration.h"

namespace server {

/// The first configuration of a cluster that begins at `version`. `random`: any number.
raft::Configuration with_new_id(raft::Configuration first, kv::ClusterVersion version,
                                std::uint64_t random);

/// `of_token`: the hash of the cluster token.
base::ClusterId cluster_id_in(const raft::Configuration& configuration, base::ClusterId of_token);

/// The same for a member. Zero while it has no configuration from a log or a state: it then belongs
/// to no cluster yet, or cannot tell. `applied`: of its state.
base::ClusterId own_cluster_id(const raft::Configuration& configuration, base::Index applied,
                               base::ClusterId of_token);

}  // namespace server
