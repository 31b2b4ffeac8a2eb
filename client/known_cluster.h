// What a program has learnt of its cluster: its id, and where its members are. Calls, watches,
// leases and locks have connections of their own. They share this, so that a new one need not begin
// at an endpoint that has died, or take a restored cluster for the old one. Any thread.
//
// An endpoint may be of another cluster, as an old machine is after a restore. So a new client
// takes the cluster to which most of its endpoints belong, even if that one cannot serve it:
// - An endpoint belongs to the cluster that answers there.
// - One that does not answer counts for a cluster that lists it, unless another cluster has a
// leader
//   at an address in that list. After a restore, an old machine lists all the right addresses.
// - In a tie, a cluster with a leader wins.
// The choice is final once that cluster has a leader, or has served something.
//
// With Options::cluster there is no choice.
//
// A member without data has no cluster id, and counts for no cluster.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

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
  /// How long a new client waits for more answers while no cluster has a leader, and if one has a
  /// leader but too few of the endpoints. Half of the timeout of a call bounds both.
  static constexpr std::uint64_t kLeaderlessWaitMs = 300, kSmallWaitMs = 50;
  /// How often admit() should be called again while it is undecided.
  static constexpr std::uint32_t kAskAgainMs = 5;

  /// kEmpty: the member has no data yet. Ask it again later.
  enum class Verdict : std::uint8_t { kMember, kStranger, kUndecided, kEmpty };

  /// Options::known, or else a new one. A pinned caller always gets a new one, whose members are
  /// its endpoints.
  static std::shared_ptr<KnownCluster> of(const Options& options);

  /// Notes who answers at `address`. `waited_ms`: since this answer came. Other times are those of
  /// base::boot_ms().
  Verdict admit(const std::string& address, const MemberStatus& status, std::uint64_t now_ms,
                std::uint64_t waited_ms = 0);
  /// Nothing waits for an answer from this address any more.
  void unreachable(const std::string& address, std::uint64_t now_ms);
  /// A member of `cluster` has served something. Returns false if another cluster was chosen
  /// meanwhile: then its answer must be dropped.
  bool served_by(base::ClusterId cluster);
  /// One address for each member.
  std::set<std::string> members() const;
  /// The address that last answered as the leader. Empty: none has.
  std::string leader() const;
  /// kOtherHistory if most of these answer as another cluster, as they do after a restore.
  /// kWrongCluster if Options::cluster is set, and all endpoints do.
  base::Status check_not_replaced(std::uint64_t now_ms) const;
  /// Why a member of that cluster is not used, for people.
  std::string why_stranger(base::ClusterId cluster) const;

 private:
  struct Answer {
    base::ClusterId cluster{};  // zero: the endpoint cannot be reached, or is empty
    bool has_leader = false;
    std::uint64_t at_ms = 0;
    std::set<std::string> listed{};  // the addresses of its members
  };
  /// What speaks for a cluster. The greatest wins.
  struct Score {
    std::size_t endpoints = 0;
    bool has_leader = false;
    auto operator<=>(const Score&) const = default;
  };
  bool is_endpoint(const std::string& address) const;
  std::size_t answers_of(base::ClusterId cluster) const;
  Score score(base::ClusterId cluster) const;
  std::optional<base::ClusterId> choose(std::uint64_t waited_ms) const;

  mutable std::mutex mutex_;
  bool is_pinned_ = false;
  std::uint64_t max_wait_ms_ = kLeaderlessWaitMs;
  std::vector<std::string> endpoints_;     // each once
  std::map<std::string, Answer> answers_;  // of endpoints_, until the choice is final
  std::optional<base::ClusterId> id_;
  bool is_final_ = false;
  base::ClusterId demanded_;  // Options::cluster
  base::ClusterId stranger_;  // the other cluster that has answered last
  std::set<std::string> members_;
  std::string leader_;
  std::uint64_t alive_until_ms_ = 0;
  std::map<std::string, std::uint64_t> strangers_ms_;  // when another cluster last answered there
};

}  // namespace client
