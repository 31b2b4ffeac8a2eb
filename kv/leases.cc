#include "kv/leases.h"

#include <algorithm>
#include <utility>

#include "kv/row.h"

namespace kv {

using base::Code;
using base::Result;
using base::Status;

Result<std::optional<LeaseRow>> find_lease(LeaseId lease, RowReader& rows) {
  auto row = rows.get(Space::kLeases, lease_key(lease));
  if (!row.is_ok()) return row.status();
  if (!row.value()) return std::optional<LeaseRow>();
  Result<LeaseRow> found = decode_lease(lease, *row.value());
  if (!found.is_ok()) return found.status();
  return std::optional<LeaseRow>(std::move(found).value());
}

Result<std::optional<LeaseRow>> find_grant(const LeaseGrant& grant, RowReader& rows) {
  Result<std::optional<LeaseRow>> found = find_lease(grant.lease, rows);
  if (found.is_ok() && found.value() && found.value()->granted != grant.granted)
    return std::optional<LeaseRow>();
  return found;
}

/// Begins behind the row of the lease itself, whose key is the id alone. No id follows the highest
/// one, so its keys go on to the end of the space.
Status scan_attached(LeaseId lease, RowReader& rows,
                     const std::function<bool(std::string_view key)>& visit,
                     std::string_view from) {
  Status decoded;
  const std::string begin = from.empty() ? lease_key(lease) + '\0' : attachment_key(lease, from);
  const std::string end = lease.value == UINT64_MAX ? "" : lease_key(LeaseId(lease.value + 1));
  const Status scanned =
      rows.scan(Space::kLeases, begin, end, [&](std::string_view row_key, std::string_view) {
        const Result<LeaseRowKey> key = decode_lease_key(row_key);
        decoded = key.status();
        return key.is_ok() && visit(key->key);
      });
  return scanned.is_ok() ? decoded : scanned;
}

/// Scans anew for each lease: its keys lie between its row and the next lease's, and may be many.
Status scan_leases(LeaseId from, RowReader& rows,
                   const std::function<bool(const LeaseRow& lease)>& visit) {
  for (std::optional<LeaseId> next = from; next;) {
    const std::string begin = lease_key(*next);
    next.reset();
    Status decoded;
    bool go_on = false;
    const Status scanned =
        rows.scan(Space::kLeases, begin, "", [&](std::string_view row_key, std::string_view row) {
          const Result<LeaseRowKey> key = decode_lease_key(row_key);
          const Result<LeaseRow> lease =
              key.is_ok() ? decode_lease(key->lease, row) : Result<LeaseRow>(key.status());
          decoded = lease.status();
          if (!lease.is_ok()) return false;
          go_on = visit(lease.value());
          if (lease->id.value != UINT64_MAX) next = LeaseId(lease->id.value + 1);
          return false;
        });
    if (!scanned.is_ok()) return scanned;
    if (!decoded.is_ok()) return decoded;
    if (!go_on) next.reset();
  }
  return Status::ok();
}

Result<LeasesResult> list_leases(const LeasesOperation& operation, ReplyRoom& room,
                                 RowReader& rows) {
  LeasesResult result;
  if (operation.after.value == UINT64_MAX) return result;
  const bool one = operation.lease.value != 0;
  const LeaseId from = one ? operation.lease : LeaseId(operation.after.value + 1);
  const std::uint64_t limit =
      operation.limit == 0 ? kListedLeases : std::min(operation.limit, kListedLeases);
  Status listed;
  const Status scanned = scan_leases(from, rows, [&](const LeaseRow& lease) {
    if (one && lease.id != operation.lease) return false;
    if (result.leases.size() == limit || !room.take_bytes(kItemBytes)) {
      result.more = true;
      return false;
    }
    result.leases.push_back({lease.id, lease.ttl_ms, lease.attached, {}});
    if (operation.keys) {
      const auto add = [&](std::string_view key) {
        result.more = !room.take_bytes(key.size() + kItemBytes);
        if (!result.more) result.leases.back().keys.emplace_back(key);
        return !result.more;
      };
      const std::string& after = operation.keys_after;
      listed = scan_attached(lease.id, rows, add, after.empty() ? after : after + '\0');
    }
    return listed.is_ok() && !one && !result.more;
  });
  if (!scanned.is_ok()) return scanned;
  if (!listed.is_ok()) return listed;
  return result;
}

void put_lease(const LeaseRow& lease, Overlay& overlay) {
  overlay.put(Space::kLeases, lease_key(lease.id), encode_lease(lease));
}

void remove_lease(LeaseId lease, Overlay& overlay) {
  overlay.remove(Space::kLeases, lease_key(lease));
}

Status attach(LeaseId lease, const std::string& key, const Limits& limits, Overlay& overlay) {
  Result<std::optional<LeaseRow>> found = find_lease(lease, overlay);
  if (!found.is_ok()) return found.status();
  if (!found.value()) return Status(Code::kLeaseNotFound, "lease " + base::to_hex(lease.value));
  LeaseRow& row = *found.value();
  row.extra_weight += weight_of(key, limits) - 1;
  if (row.attached + row.extra_weight >= limits.lease_keys)
    return Status(Code::kTooLarge, "lease " + base::to_hex(lease.value) + " has " +
                                       std::to_string(row.attached) + " keys already" +
                                       (row.extra_weight > 0 ? how_long_keys_count(limits) : ""));
  ++row.attached;
  put_lease(row, overlay);
  overlay.put(Space::kLeases, attachment_key(lease, key), encode_attachment());
  return Status::ok();
}

Status detach(LeaseId lease, const std::string& key, const Limits& limits, Overlay& overlay) {
  Result<std::optional<LeaseRow>> found = find_lease(lease, overlay);
  if (!found.is_ok()) return found.status();
  if (!found.value() || found.value()->attached == 0)
    return Status(Code::kCorrupt, "a key is attached to a lease that does not have it");
  LeaseRow& row = *found.value();
  --row.attached;
  row.extra_weight -= std::min(row.extra_weight, weight_of(key, limits) - 1);
  put_lease(row, overlay);
  overlay.remove(Space::kLeases, attachment_key(lease, key));
  return Status::ok();
}

}  // namespace kv
