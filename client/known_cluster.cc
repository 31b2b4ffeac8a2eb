#include "client/known_cluster.h"

namespace client {

std::shared_ptr<KnownCluster> KnownCluster::of(const Options& options) {
  if (options.known != nullptr && !options.pinned) return options.known;
  auto known = std::make_shared<KnownCluster>();
  known->is_pinned_ = options.pinned;
  if (options.pinned) known->members_.insert(options.endpoints.begin(), options.endpoints.end());
  return known;
}

bool KnownCluster::admit(const std::string& address, const MemberStatus& status,
                         std::uint64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (!id_) id_ = status.header.cluster;
  if (status.header.cluster != id_) {
    strangers_ms_[address] = now_ms;
    return false;
  }
  strangers_ms_.erase(address);
  if (status.leads()) leader_ = address;
  // A member without a leader may have an old list, or none.
  const bool is_current = status.leads() || status.leader;
  if (is_current) alive_until_ms_ = now_ms + kAliveMs;
  if (is_pinned_ || (!is_current && members_.size() > 1)) return true;
  members_ = {address};
  for (const PeerStatus& peer : status.peers) {
    if (peer.member != status.header.member && !peer.client_address.empty())
      members_.insert(peer.client_address);
  }
  return true;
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
  std::size_t count = 0;
  std::string addresses;
  for (const auto& [address, at_ms] : strangers_ms_) {
    if (members_.contains(address) && now_ms < at_ms + kRememberMs)
      addresses += (count++ == 0 ? "" : ", ") + address;
  }
  if (2 * count <= members_.size() || now_ms < alive_until_ms_) return base::Status::ok();
  return {base::Code::kOtherHistory, "another cluster than " + base::to_hex(id_.value) +
                                         " answers at " + addresses +
                                         ", as after a restore. A new client accepts it"};
}

}  // namespace client
