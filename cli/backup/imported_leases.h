// The leases of `holdfast import --with-leases`. Each lease keeps its id and its time to live,
// so that its holder can go on renewing it in Holdfast. During the import the holders still renew
// their leases in etcd. So this class renews them in Holdfast, or their keys would be gone before
// the import ends.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cli/backup/import_source.h"
#include "cli/command/blocking_client.h"

namespace client::ctl {

class ImportedLeases {
 public:
  ImportedLeases(ImportSource& from, BlockingClient& to) : from_(from), to_(to) {}

  /// Whether the lease still exists in the source. That is asked once for each lease, so the answer
  /// stays the same during the import. Errors: also if Holdfast has another lease with this id.
  base::Result<bool> is_alive(base::LeaseId id);
  /// Notes that the import will take `key` from one lease, and give it to another; 0 is no
  /// lease. Call it in the order of the writes. Requires: `to` is 0, or is_alive(to) was true.
  /// Errors: kTooLarge, if Holdfast would refuse that write because `to` is full.
  base::Status plan_move(const std::string& key, base::LeaseId from, base::LeaseId to);
  /// Grants the lease, unless Holdfast has it. Requires: is_alive() was true.
  base::Status grant(base::LeaseId id);
  /// Renews the leases that have used up a quarter of their time. It is cheap to call often.
  /// Errors: also if a lease has ended in Holdfast.
  base::Status renew_due();
  /// The same for all leases, so that each has its whole time when the import ends.
  base::Status renew_all();

  std::uint64_t granted() const { return granted_; }

 private:
  struct Lease {
    std::uint64_t ttl_ms = 0;  // 0: it has ended in the source
    std::uint64_t keys = 0;    // in Holdfast, before the import
    /// When to renew it, by base::boot_ms(). Nothing: Holdfast does not have it.
    std::optional<std::uint64_t> due_ms;
  };
  base::Result<Lease> look_up(base::LeaseId id);
  base::Status check_grants();
  base::Status renew_those_due_by(std::uint64_t time_ms);

  ImportSource& from_;
  BlockingClient& to_;
  std::map<base::LeaseId, Lease> leases_;
  /// What a lease gains by the moves that are planned so far.
  struct Gain {
    std::int64_t keys = 0;
    std::int64_t weight = 0;  // kv::weight_of()
  };
  std::map<base::LeaseId, Gain> gains_;
  std::optional<kv::ClusterVersion> version_;  // asked for once it matters
  std::uint64_t granted_ = 0;
  std::uint64_t looked_ms_ = 0;  // when renew_due() last went through all leases
  bool has_checked_grants_ = false;
};

}  // namespace client::ctl
