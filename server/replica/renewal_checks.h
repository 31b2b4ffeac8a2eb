// A lease has no owner if it came from etcd, or was granted before authentication was on. As in
// etcd, a user may then renew it who may write all its keys. Only the apply thread knows those
// keys, and renewals should not wait behind it. So a user who has passed one check goes by that
// until the next has ended. Pure. Loop thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "kv/types.h"

namespace server {

/// Invariant: at most one check is under way for a lease and a user.
class RenewalChecks {
 public:
  /// Begins a read. Each gets one checked(), in their order.
  using Read = std::function<void(kv::Transaction)>;
  explicit RenewalChecks(Read read) : read_(std::move(read)) {}

  /// Whether a renewal that came at `came_ms` can be answered. It begins a check, unless one has
  /// ended since.
  bool is_decided(base::LeaseId lease, const std::string& user, std::uint64_t came_ms);
  bool denies(base::LeaseId lease, const std::string& user) const;
  /// Whether any check has ended with a verdict. Requires: is_decided() was called.
  bool was_checked(base::LeaseId lease, const std::string& user) const {
    return verdicts_.at(lease).at(user).stale_ms != 0;
  }
  void checked(base::Code code, std::uint64_t now_ms);
  bool is_idle() const { return under_way_.empty(); }
  /// Forgets the leases that have ended.
  void change(const std::vector<kv::LeaseChange>& changes);

 private:
  struct Verdict {
    bool allows = false;
    bool is_under_way = false;
    std::uint64_t stale_ms = 0;  // a renewal that comes from then on needs another check
  };

  const Read read_;
  std::map<base::LeaseId, std::map<std::string, Verdict>> verdicts_;
  std::deque<std::pair<base::LeaseId, std::string>> under_way_;
};

}  // namespace server
