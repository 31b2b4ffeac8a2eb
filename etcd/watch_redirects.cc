#include "etcd/watch_redirects.h"

#include "etcd/require_leader.h"

namespace etcd {

GrpcStatus WatchRedirects::next(kj::TimePoint now) {
  constexpr int kMaxRounds = 4;
  if (has_forgotten(now)) rounds_ = 0;
  if (rounds_ == 0 || (rounds_ <= kMaxRounds && now - round_began_ >= round_)) {
    ++rounds_;
    round_began_ = now;
  }
  return rounds_ <= kMaxRounds ? leader_changed() : no_leader();
}

/// A round is about one late greeting. A client with other endpoints does not wait for several.
GrpcStatus HostRedirects::next(const std::string& address, kj::TimePoint now) {
  std::erase_if(by_host_, [now](const auto& each) { return each.second.has_forgotten(now); });
  const std::string host = address.substr(0, address.rfind(':'));
  return by_host_.try_emplace(host, 400 * kj::MILLISECONDS, 2 * kj::SECONDS)
      .first->second.next(now);
}

}  // namespace etcd
