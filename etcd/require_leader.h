// What a client hears that requires a leader (the header `hasleader`). Go's client takes "no
// leader" for final, and gives up its watches. Runs on the thread of the port.
#pragma once

#include "etcd/port_state.h"

namespace etcd {

inline GrpcStatus no_leader() {
  return grpc_status_of({base::Code::kNoLeader, ""});
}
/// After this, a client starts its watches anew at its next endpoint.
inline GrpcStatus leader_changed() {
  return {kUnavailable, "etcdserver: leader changed"};
}

/// Resolves once the member is leaderless, and no other member serves the call.
kj::Promise<void> when_leaderless(const PortState& state, const Call& call);

}  // namespace etcd
