// The lease of `put --ttl`. A new one for each refresh of a key would fill the cluster's limit, and
// to revoke the old one would delete keys that somebody has just attached to it. So a refresh
// renews it. The upper 24 bits of its id are a hash of the TTL and of the other bits, which tells
// it from the leases of others. Every user can list the ids, so they do not depend on the key.
#pragma once

#include <cstdint>
#include <string>

#include "cli/command/blocking_client.h"

namespace client::ctl {

/// Whether a lease that is renewed before a write is still there after it. Shorter ones are not
/// reused: they expire too soon to pile up.
bool outlasts_a_write(std::uint64_t ttl_ms, std::uint64_t timeout_ms);

/// The id for a new lease. Errors: as base::system_random().
base::Result<base::LeaseId> draw_ttl_lease(std::uint64_t ttl_ms);
/// The same for one that no later put renews.
base::Result<base::LeaseId> draw_private_lease();

/// Renews and returns the lease of the key, if it has such an id and no other key. Zero: the put
/// needs a new one. Renews nothing unless the compares and fences of `put` hold.
/// Errors: the cluster does not answer.
base::Result<base::LeaseId> renew_ttl_lease(BlockingClient& client, const std::string& key,
                                            std::uint64_t ttl_ms, const kv::Transaction& put);

}  // namespace client::ctl
