// What etcd's tools expect to read of a member, in etcd's terms. Any thread.
#pragma once

#include <cstdint>

#include "base/metrics.h"
#include "server/status/shared.h"

namespace server {

/// The size of the state. It is never 0, because `etcdctl endpoint status` divides by it.
std::uint64_t db_bytes(const Shared& shared);
/// The size of the state at which writes are refused: the quota, or else what the volume can hold.
std::uint64_t db_quota_bytes(const Shared& shared);
/// Those metrics of etcd on which its usual alerts rest.
void etcd_metrics(base::MetricsText& text, const Shared& shared, std::uint64_t watches);

}  // namespace server
