#include "client/known_cluster.h"

#include <algorithm>
#include <utility>

namespace client {
namespace {

/// A member without a leader may have an old list of the members, or none.
bool is_current(const MemberStatus& status) {
  return status.leads() || status.leader;
}

/// One address for each member that the one at `address` knows.
std::set<std::string> addresses_in(const MemberStatus& status, const std::string& address) {
  std::set<std::string> found{address};
  for (const PeerStatus& peer : status.peers) {
    if (peer.member != status.header.member && !peer.client_address.empty())
      found.insert(peer.client_address);
  }
  return found;
}

}  // namespace

std::shared_ptr<KnownCluster> KnownCluster::of(const Options& options) {
  if (options.known != nullptr && !options.pinned) return options.known;
  auto known = std::make_shared<KnownCluster>();
  known->is_pinned_ = options.pinned;
  known->demanded_ = options.cluster;
  known->is_final_ = bool(options.cluster);
  if (options.cluster) known->id_ = options.cluster;
  known->max_wait_ms_ = std::min<std::uint64_t>(kLeaderlessWaitMs, options.timeout_ms / 2);
  for (const std::string& each : options.endpoints) {
    if (!known->is_endpoint(each)) known->endpoints_.push_back(each);
  }
  if (options.pinned) known->members_.insert(options.endpoints.begin(), options.endpoints.end());
  return known;
}

bool KnownCluster::is_endpoint(const std::string& address) const {
  return std::ranges::count(endpoints_, address) > 0;
}

// ---- Which cluster ----

std::size_t KnownCluster::answers_of(base::ClusterId cluster) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      answers_, [&](const auto& each) { return cluster && each.second.cluster == cluster; }));
}

KnownCluster::Score KnownCluster::score(base::ClusterId cluster) const {
  Score found{answers_of(cluster)};
  std::set<std::string> listed;
  for (const auto& [address, answer] : answers_) {
    if (answer.cluster != cluster) continue;
    found.has_leader |= answer.has_leader;
    listed.insert(answer.listed.begin(), answer.listed.end());
  }
  for (const auto& [address, answer] : answers_) {
    if (!answer.cluster || listed.erase(address) == 0) continue;
    if (answer.cluster != cluster && answer.has_leader) return found;
  }
  for (const std::string& silent : listed) found.endpoints += is_endpoint(silent);
  return found;
}

/// Returns nothing while the other endpoints should be waited for. Only the first choice waits.
std::optional<base::ClusterId> KnownCluster::choose(std::uint64_t waited_ms) const {
  base::ClusterId best = id_.value_or(base::ClusterId());
  bool any_leader = false;
  for (const std::string& address : endpoints_) {
    const auto answer = answers_.find(address);
    if (answer == answers_.end() || !answer->second.cluster) continue;
    any_leader |= answer->second.has_leader;
    if (!best || score(answer->second.cluster) > score(best)) best = answer->second.cluster;
  }
  const Score won = score(best);
  const bool is_clear = 2 * (won.has_leader ? won.endpoints : answers_of(best)) > endpoints_.size();
  const std::uint64_t wait_ms = any_leader ? std::min(kSmallWaitMs, max_wait_ms_) : max_wait_ms_;
  if (id_ || is_clear || answers_.size() == endpoints_.size() || waited_ms >= wait_ms) return best;
  return std::nullopt;
}

KnownCluster::Verdict KnownCluster::admit(const std::string& address, const MemberStatus& status,
                                          std::uint64_t now_ms, std::uint64_t waited_ms) {
  const std::lock_guard lock(mutex_);
  if (!id_ && !is_endpoint(address)) endpoints_.push_back(address);
  if (!status.header.cluster) {
    if (!is_final_ && is_endpoint(address)) answers_[address] = {.at_ms = now_ms};
    strangers_ms_.erase(address);
    return Verdict::kEmpty;
  }
  // An address that a member has named has no say: that member may be the stranger.
  if (!is_final_ && is_endpoint(address)) {
    std::erase_if(answers_,
                  [&](const auto& each) { return now_ms >= each.second.at_ms + kRememberMs; });
    answers_[address] = {status.header.cluster, is_current(status), now_ms,
                         addresses_in(status, address)};
    const auto chosen = choose(waited_ms);
    if (!chosen) return Verdict::kUndecided;
    if (std::exchange(id_, chosen) != chosen) {
      if (!is_pinned_) members_.clear();
      strangers_ms_.clear();
    }
  }
  if (status.header.cluster != id_) {
    strangers_ms_[address] = now_ms;
    stranger_ = status.header.cluster;
    return Verdict::kStranger;
  }
  strangers_ms_.erase(address);
  if (status.leads()) leader_ = address;
  is_final_ |= is_current(status);
  if (is_current(status)) alive_until_ms_ = now_ms + kAliveMs;
  if (is_pinned_) return Verdict::kMember;
  if (is_current(status) || members_.size() <= 1) members_ = addresses_in(status, address);
  return Verdict::kMember;
}

void KnownCluster::unreachable(const std::string& address, std::uint64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (!is_final_ && is_endpoint(address)) answers_.insert({address, {.at_ms = now_ms}});
}

// ---- What is known ----

bool KnownCluster::served_by(base::ClusterId cluster) {
  const std::lock_guard lock(mutex_);
  is_final_ |= cluster == id_;
  return cluster == id_;
}

std::set<std::string> KnownCluster::members() const {
  const std::lock_guard lock(mutex_);
  return members_;
}

std::string KnownCluster::leader() const {
  const std::lock_guard lock(mutex_);
  return leader_;
}

base::Status KnownCluster::check_not_replaced(std::uint64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  const auto is_stranger = [&](const std::string& address) {
    const auto found = strangers_ms_.find(address);
    return found != strangers_ms_.end() && now_ms < found->second + kRememberMs;
  };
  if (demanded_ && members_.size() <= (is_pinned_ ? endpoints_.size() : 0) &&
      std::ranges::all_of(endpoints_, is_stranger))
    return {base::Code::kWrongCluster, "each endpoint " + why_stranger(stranger_)};
  if (!id_ || (!is_final_ && 2 * answers_of(*id_) <= endpoints_.size())) return base::Status::ok();
  std::size_t count = 0;
  std::string addresses;
  for (const std::string& address : members_) {
    if (is_stranger(address)) addresses += (count++ == 0 ? "" : ", ") + address;
  }
  if (2 * count <= members_.size() || now_ms < alive_until_ms_) return base::Status::ok();
  return {base::Code::kOtherHistory,
          "another cluster than " + base::to_hex(id_->value) + " answers at " + addresses + ": " +
              base::to_hex(stranger_.value) + ", from a restore or a new `holdfast init`. " +
              (is_final_ && !demanded_ ? "If that is meant, start this client anew"
                                       : "`holdfast status` shows each store that answers")};
}

std::string KnownCluster::why_stranger(base::ClusterId cluster) const {
  return "belongs to another cluster, " + base::to_hex(cluster.value) +
         (demanded_ ? ", and --cluster-id is " + base::to_hex(demanded_.value) : "");
}

}  // namespace client
