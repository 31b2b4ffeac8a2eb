#include "client/known_cluster.h"

#include <algorithm>
#include <utility>

namespace client {

std::shared_ptr<KnownCluster> KnownCluster::of(const Options& options) {
  if (options.known != nullptr && !options.pinned) return options.known;
  auto known = std::make_shared<KnownCluster>();
  known->is_pinned_ = options.pinned;
  known->endpoints_.insert(options.endpoints.begin(), options.endpoints.end());
  if (options.pinned) known->members_ = known->endpoints_;
  return known;
}

std::size_t KnownCluster::answers_of(base::ClusterId cluster) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      answers_, [&](const auto& each) { return cluster && each.second.cluster == cluster; }));
}

/// Returns nothing while the other endpoints should be waited for.
std::optional<base::ClusterId> KnownCluster::choose(const MemberStatus& status,
                                                    std::uint64_t waited_ms) const {
  const base::ClusterId its = status.header.cluster;
  base::ClusterId most = id_.value_or(its), led;
  for (const auto& [address, answer] : answers_) {
    if (answers_of(answer.cluster) > answers_of(most)) most = answer.cluster;
    if (answer.has_leader) led = answer.cluster;
  }
  if (2 * answers_of(most) > endpoints_.size()) return most;
  const bool waits = answers_.size() < endpoints_.size();
  if (status.leads() || status.leader) {
    const bool is_small = 2 * (status.peers.size() + 1) < endpoints_.size();
    return is_small && waits && waited_ms < kSmallWaitMs ? std::nullopt : std::optional(its);
  }
  if (waits && waited_ms < kLeaderlessWaitMs && (id_ != its || led)) return std::nullopt;
  return led ? led : most;
}

KnownCluster::Verdict KnownCluster::admit(const std::string& address, const MemberStatus& status,
                                          std::uint64_t now_ms, std::uint64_t waited_ms) {
  const std::lock_guard lock(mutex_);
  // A member without a leader may have an old list, or none.
  const bool is_current = status.leads() || status.leader;
  if (!id_) endpoints_.insert(address);
  // An address that a member has named has no say: that member may be the stranger.
  if (!is_final_ && endpoints_.contains(address)) {
    std::erase_if(answers_,
                  [&](const auto& each) { return now_ms >= each.second.at_ms + kRememberMs; });
    answers_[address] = {status.header.cluster, is_current, now_ms};
    const auto chosen = choose(status, waited_ms);
    if (!chosen) return Verdict::kUndecided;
    if (std::exchange(id_, chosen) != chosen) {
      if (!is_pinned_) members_.clear();
      strangers_ms_.clear();
    }
  }
  if (status.header.cluster != id_) {
    strangers_ms_[address] = now_ms;
    return Verdict::kStranger;
  }
  strangers_ms_.erase(address);
  if (status.leads()) leader_ = address;
  is_final_ |= is_current;
  if (is_current) alive_until_ms_ = now_ms + kAliveMs;
  if (is_pinned_ || (!is_current && members_.size() > 1)) return Verdict::kMember;
  members_ = {address};
  for (const PeerStatus& peer : status.peers) {
    if (peer.member != status.header.member && !peer.client_address.empty())
      members_.insert(peer.client_address);
  }
  return Verdict::kMember;
}

void KnownCluster::unreachable(const std::string& address, std::uint64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (!is_final_ && endpoints_.contains(address)) answers_.insert({address, {.at_ms = now_ms}});
}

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
  if (!id_ || (!is_final_ && 2 * answers_of(*id_) <= endpoints_.size())) return base::Status::ok();
  std::size_t count = 0;
  std::string addresses;
  for (const auto& [address, at_ms] : strangers_ms_) {
    if (members_.contains(address) && now_ms < at_ms + kRememberMs)
      addresses += (count++ == 0 ? "" : ", ") + address;
  }
  if (2 * count <= members_.size() || now_ms < alive_until_ms_) return base::Status::ok();
  return {base::Code::kOtherHistory,
          "another cluster than " + base::to_hex(id_->value) + " answers at " + addresses +
              ", as after a restore. " +
              (is_final_ ? "A new client accepts it" : "To use it, give those as endpoints")};
}

}  // namespace client
