#include "etcd/require_leader.h"

namespace etcd {

kj::Promise<void> when_leaderless(const PortState& state, const Call& call) {
  return state.timer.afterDelay(1 * kj::SECONDS).then([&state, &call]() -> kj::Promise<void> {
    if (state.member().leaderless && !call.is_served_elsewhere()) return kj::READY_NOW;
    return when_leaderless(state, call);
  });
}

}  // namespace etcd
