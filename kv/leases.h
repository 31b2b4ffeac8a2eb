// Stores leases and the keys attached to them, as rows of kLeases. It does not know when a lease
// ends: the leader measures the time in server/replica/lessor.h. The apply thread runs it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "kv/overlay.h"
#include "kv/reading.h"
#include "kv/row.h"
#include "kv/types.h"

namespace kv {

/// One LeasesResult holds at most so many leases.
inline constexpr std::uint64_t kListedLeases = 1000;

// All functions that return a Result or Status may fail with kIo, kCorrupt and kNewerFormat. These
// concern only this member. Errors that are the same on every member are named at the function.

/// nullopt: there is no such lease.
base::Result<std::optional<LeaseRow>> find_lease(LeaseId lease, RowReader& rows);
/// Visits the keys attached to `lease`, from the key `from` on, in order, until `visit` returns
/// false.
base::Status scan_attached(LeaseId lease, RowReader& rows,
                           const std::function<bool(std::string_view key)>& visit,
                           std::string_view from = "");
/// Visits all leases from the id `from` on, in order, until `visit` returns false.
base::Status scan_leases(LeaseId from, RowReader& rows,
                         const std::function<bool(const LeaseRow& lease)>& visit);
/// Runs a LeasesOperation. Requires: its transaction passed validate().
base::Result<LeasesResult> list_leases(const LeasesOperation& operation, ReplyRoom& room,
                                       RowReader& rows);

/// The lease, if it is still this grant of it. nullopt: it has ended, and another may have been
/// granted under its id.
base::Result<std::optional<LeaseRow>> find_grant(const LeaseGrant& grant, RowReader& rows);

void put_lease(const LeaseRow& lease, Overlay& overlay);
/// Requires: no key is attached to it any more.
void remove_lease(LeaseId lease, Overlay& overlay);
/// Requires: `key` is attached to no lease. Errors on every member: kLeaseNotFound; kTooLarge: the
/// lease would have more than Limits::lease_keys.
base::Status attach(LeaseId lease, const std::string& key, const Limits& limits, Overlay& overlay);
/// Requires: `key` is attached to `lease`. If the lease does not know of any key, the rows
/// contradict each other, and the result is kCorrupt.
base::Status detach(LeaseId lease, const std::string& key, const Limits& limits, Overlay& overlay);

}  // namespace kv
