// Tells whether the members that answer hold one store or several, as after a restore, a recovery,
// or an `init` on volumes that were not mounted. Pure.
#pragma once

#include <string>
#include <vector>

#include "client/verdict/verdict.h"

namespace client {

/// One for each pair of cluster id and generation, in the order of the rows. A member without data
/// counts for none, and neither does one that a newer generation has fenced.
std::vector<Store> stores_of(const std::vector<MemberRow>& rows);

/// Why the one store that answers is not that of `pin`. Empty if it is, or if `pin` is zero.
std::string why_not_pinned(const ClusterStatus& cluster, base::ClusterId pin);

/// The first line of `status`, and what to do. Requires: cluster.is_split().
std::string headline_of_split(const ClusterStatus& cluster);
std::string advice_on_split(const ClusterStatus& cluster);

}  // namespace client
