// What a program has learnt of its cluster: its id, and where its members are. Calls, watches,
// leases and locks have connections of their own. They share this, so that a new one need not begin
// at an endpoint that has died, or take a restored cluster for the old one. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "client/options.h"
#include "client/outcome.h"

namespace client {

class KnownCluster {
 public:
  /// An address may return to its member, so an answer of another cluster counts only this long.
  static constexpr std::uint64_t kRememberMs = 10'000;
  /// A cluster that has had a leader so recently was not replaced, whoever has its other addresses.
  static constexpr std::uint64_t kAliveMs = 1000;

  /// Options::known, or else a new one. A pinned caller always gets a new one, whose members are
  /// its endpoints.
  static std::shared_ptr<KnownCluster> of(const Options& options);

  /// Notes who answers at `address`. Returns false for a member of another cluster. The first
  /// answer says which cluster is meant. Times are those of base::boot_ms().
  bool admit(const std::string& address, const MemberStatus& status, std::uint64_t now_ms);
  /// One address for each member.
  std::set<std::string> members() const;
  /// The address that last answered as the leader. Empty: none has.
  std::string leader() const;
  /// kOtherHistory if most of these answer as another cluster, as they do after a restore.
  base::Status check_not_replaced(std::uint64_t now_ms) const;

 private:
  mutable std::mutex mutex_;
  bool is_pinned_ = false;
  base::ClusterId id_;
  std::set<std::string> members_;
  std::string leader_;
  std::uint64_t alive_until_ms_ = 0;
  std::map<std::string, std::uint64_t> strangers_ms_;  // when another cluster last answered there
};

}  // namespace client
