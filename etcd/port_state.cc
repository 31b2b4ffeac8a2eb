#include "etcd/port_state.h"

namespace etcd {
namespace {

kj::Promise<void> leader_lost(const PortState& state, int misses) {
  constexpr int kMaxMisses = 3;
  if (misses == kMaxMisses) return kj::READY_NOW;
  return state.timer.afterDelay(1 * kj::SECONDS).then([&state, misses] {
    return leader_lost(state, state.member().has_leader ? 0 : misses + 1);
  });
}

}  // namespace

kj::Promise<void> end_without_leader(const PortState& state, Reply& reply) {
  return leader_lost(state, 0)
      .then([&reply] { reply.finish(no_leader()); })
      .eagerlyEvaluate(nullptr);
}

}  // namespace etcd
