#include "cli/backup/imported_leases.h"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/system_random.h"
#include "cli/command/print.h"

namespace client::ctl {
namespace {

std::string the_lease(base::LeaseId id) {
  return "the lease " + base::to_hex(id.value);
}

}  // namespace

base::Result<bool> ImportedLeases::is_alive(base::LeaseId id) {
  if (!leases_.contains(id)) {
    const base::Result<Lease> lease = look_up(id);
    if (!lease) return lease.status();
    leases_[id] = lease.value();
    if (base::Status renewed = renew_due(); !renewed.is_ok()) return renewed;
  }
  return leases_[id].ttl_ms > 0;
}

base::Result<ImportedLeases::Lease> ImportedLeases::look_up(base::LeaseId id) {
  const base::Result<std::uint64_t> ttl_ms = from_.granted_ttl_ms(id);
  if (!ttl_ms) return ttl_ms.status();
  Lease lease;
  lease.ttl_ms = ttl_ms.value();
  if (lease.ttl_ms == 0) return lease;
  const Outcome outcome =
      to_.read({.then = {kv::LeasesOperation{.lease = id}}}, Consistency::kLinearizable);
  if (!outcome.status.is_ok()) return outcome.status;
  const auto* ours = only<kv::LeasesResult>(outcome);
  if (ours == nullptr || ours->leases.empty()) return lease;
  if (ours->leases.front().ttl_ms != lease.ttl_ms) {
    return base::Status(base::Code::kLeaseExists,
                        the_lease(id) + " has another time to live in Holdfast than in " +
                            from_.name() +
                            "; revoke the one in Holdfast, or leave out --with-leases");
  }
  lease.keys = ours->leases.front().attached;
  // An earlier import has granted this lease, which may be about to end.
  lease.due_ms = base::boot_ms();
  return lease;
}

/// A lease that belonged to the importing user could not be renewed by its holder.
base::Status ImportedLeases::check_grants() {
  if (!to_.has_name()) return {};
  const base::Result<kv::ClusterVersion> version = to_.cluster_version();
  if (!version) return version.status();
  if (version.value() < kv::kOwnerlessGrants) {
    return {base::Code::kUnsupported,
            "at this cluster version the leases would belong to you, and their holders could not "
            "renew them; run `holdfast upgrade finalize`, or leave out --with-leases"};
  }
  // The import must not find this out when it has written other keys.
  const base::LeaseId probe = base::random_lease_id();
  base::Status status =
      to_.write(
             {.then = {kv::GrantOperation{.lease = probe, .ttl_ms = 60'000, .has_no_owner = true},
                       kv::RevokeOperation{probe}}})
          .status;
  if (status.code() != base::Code::kPermissionDenied) return status;
  return {status.code(), status.detail() + "; import as that user, or leave out --with-leases"};
}

base::Status ImportedLeases::plan_move(const std::string& key, base::LeaseId from,
                                       base::LeaseId to) {
  constexpr kv::Limits kLimits{};
  const auto weight = static_cast<std::int64_t>(kv::weight_of(key, kLimits));
  if (from) gains_[from] = {gains_[from].keys - 1, gains_[from].weight - weight};
  if (!to) return {};
  if (!std::exchange(has_checked_grants_, true)) {
    if (base::Status status = check_grants(); !status.is_ok()) return status;
  }
  const Gain gain = gains_[to] = {gains_[to].keys + 1, gains_[to].weight + weight};
  const auto held = static_cast<std::int64_t>(leases_[to].keys);
  if (held + gain.keys <= static_cast<std::int64_t>(kLimits.v2_lease_keys)) return {};
  if (!version_) {
    const base::Result<kv::ClusterVersion> version = to_.cluster_version();
    if (!version) return version.status();
    version_ = version.value();
  }
  const bool is_old = *version_ < kv::kLargeDeletes;
  if (!is_old && held + gain.weight <= static_cast<std::int64_t>(kLimits.lease_keys)) return {};
  std::string detail =
      the_lease(to) + " would have more than " +
      std::to_string(kv::limits_at(kLimits, *version_).lease_keys) +
      " keys, which Holdfast does not allow" +
      (is_old ? " at cluster version " + std::to_string(*version_) +
                    "; run `holdfast upgrade finalize`, or"
              : (gain.weight > gain.keys ? kv::how_long_keys_count(kLimits) : "") + ";") +
      " leave out --with-leases";
  if (held > 0) {
    detail += ". The lease already has " + std::to_string(held) +
              " keys in Holdfast. Deleting such a key makes room, unless this import would attach "
              "the key to the lease again";
  }
  return {base::Code::kTooLarge, detail};
}

base::Status ImportedLeases::grant(base::LeaseId id) {
  Lease& lease = leases_[id];
  if (lease.due_ms) return {};
  const Outcome outcome = to_.write(
      {.then = {kv::GrantOperation{.lease = id, .ttl_ms = lease.ttl_ms, .has_no_owner = true}}});
  if (!outcome.status.is_ok()) return outcome.status;
  lease.due_ms = base::boot_ms() + lease.ttl_ms / 4;
  ++granted_;
  return renew_due();
}

base::Status ImportedLeases::renew_due() {
  constexpr std::uint64_t kLookEveryMs = 100;
  if (base::boot_ms() < looked_ms_ + kLookEveryMs) return {};
  looked_ms_ = base::boot_ms();
  return renew_those_due_by(looked_ms_);
}

base::Status ImportedLeases::renew_all() {
  return renew_those_due_by(std::numeric_limits<std::uint64_t>::max());
}

base::Status ImportedLeases::renew_those_due_by(std::uint64_t time_ms) {
  std::vector<base::LeaseId> due;
  for (auto& [id, lease] : leases_) {
    if (!lease.due_ms || *lease.due_ms > time_ms) continue;
    due.push_back(id);
    lease.due_ms = base::boot_ms() + lease.ttl_ms / 4;
  }
  for (auto next = due.begin(); next != due.end();) {
    const auto first = next;
    next += std::min<std::ptrdiff_t>(LeaseCaller::kMaxLeases, due.end() - next);
    const auto renewed = to_.lease_times({first, next}, true);
    if (!renewed) return renewed.status();
    for (const LeaseTime& each : renewed.value()) {
      if (each.ttl_ms > 0) continue;
      return {base::Code::kLeaseNotFound,
              the_lease(each.lease) + " has ended in Holdfast before the import could renew it, " +
                  "and its keys are gone there; run the import again"};
    }
  }
  return {};
}

}  // namespace client::ctl
