#include "etcd/require_leader.h"

namespace etcd {

kj::Promise<void> when_leaderless(const PortState& state, const Call& call) {
  return state.timer.afterDelay(1 * kj::SECONDS).then([&state, &call]() -> kj::Promise<void> {
    if (state.member().leaderless && !call.is_served_elsewhere()) return kj::READY_NOW;
    return when_leaderless(state, call);
  });
}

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

}  // namespace etcd
