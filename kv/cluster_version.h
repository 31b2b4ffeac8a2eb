// The cluster version says by which rules all members apply and store entries. It is part of the
// state, and rises with an Upgrade entry (types.h), so all members switch at the same index.
// docs/formats.md says what each version changes. Plain values: any thread.
#pragma once

#include <cstdint>

namespace kv {

using ClusterVersion = std::uint32_t;

/// That of release 0.1.0, and of a state that has applied no Upgrade.
inline constexpr ClusterVersion kFirstClusterVersion = 1;
/// The newest one that this program can apply. It knows all earlier ones, too.
inline constexpr ClusterVersion kMaxClusterVersion = 4;

// The version from which on each rule holds. Versions 1 to 3 are released: they get no new rule.
inline constexpr ClusterVersion kScrubSkipsTexts = 2;   // of refusals, in sessions
inline constexpr ClusterVersion kWritesCountBytes = 2;  // Limits::visited_bytes
inline constexpr ClusterVersion kLeaseCheckpoints = 2;
inline constexpr ClusterVersion kLogStoresClaims = 2;     // storage/log/log_rows.h
inline constexpr ClusterVersion kLargeDeletes = 3;        // limits_at()
inline constexpr ClusterVersion kWritesSkipVersions = 3;  // RangeScan::skip_other_versions()
inline constexpr ClusterVersion kValuesOnce = 3;          // encode_reference()
inline constexpr ClusterVersion kRandomIds = 4;           // server/replica/cluster_id.h
inline constexpr ClusterVersion kWrongTimes = 4;          // kv/wrong_times.h
inline constexpr ClusterVersion kDeleteCauses = 4;        // Event::cause
inline constexpr ClusterVersion kOwnerlessGrants = 4;     // GrantOperation::has_no_owner
inline constexpr ClusterVersion kSignedLeases = 4;        // Limits::leases_have_sign

}  // namespace kv
