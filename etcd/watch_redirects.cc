#include "etcd/watch_redirects.h"

#include <algorithm>
#include <utility>

#include "etcd/require_leader.h"

namespace etcd {
namespace {

std::string without_port(const std::string& address) {
  return address.substr(0, address.rfind(':'));
}

}  // namespace

/// A connection may have many calls. Those that end close together count as one round.
GrpcStatus WatchRedirects::next(kj::TimePoint now) {
  constexpr int kMaxRounds = 4;
  constexpr kj::Duration kRound = 100 * kj::MILLISECONDS, kForgetAfter = 5 * kj::SECONDS;
  if (now - round_began_ > kForgetAfter) rounds_ = 0;
  if (rounds_ == 0 || (rounds_ <= kMaxRounds && now - round_began_ >= kRound)) {
    ++rounds_;
    round_began_ = now;
  }
  return rounds_ <= kMaxRounds ? leader_changed() : no_leader();
}

void KeptRedirects::keep(const std::string& address, std::shared_ptr<WatchRedirects> redirects,
                         kj::TimePoint now) {
  kept_.push_back({without_port(address), std::move(redirects), now + 2 * kj::SECONDS});
}

std::shared_ptr<WatchRedirects> KeptRedirects::take(const std::string& address, kj::TimePoint now) {
  while (!kept_.empty() && kept_.front().until < now) kept_.pop_front();
  const auto found = std::ranges::find(kept_, without_port(address), &Kept::host);
  if (found == kept_.end()) return std::make_shared<WatchRedirects>();
  auto redirects = std::move(found->redirects);
  kept_.erase(found);
  return redirects;
}

}  // namespace etcd
