// The methods of the client port that go through the pipeline: Holdfast.submit and Holdfast.leases.
// Door thread.
#pragma once

#include "server/door/client_door.h"

namespace server {

// client.capnp promises these.
inline constexpr std::size_t kMaxCalls = 1024;   // in one submit
inline constexpr std::size_t kMaxLeases = 1000;  // in one question
/// For all results of one submit. A read whose result does not fit answers kTooLarge. A write keeps
/// its code, since it took effect, and its detail says that the result is missing.
inline constexpr std::size_t kMaxResultBytes = 3 << 20;

/// `client`: why this connection cannot be one of a client; ok if it is one.
kj::Promise<void> submit(
    const ClientDoor::Parts& parts,
    capnp::CallContext<schema::Holdfast::SubmitParams, schema::Holdfast::SubmitResults> context,
    const CallerPtr& caller, const base::Status& client);
kj::Promise<void> ask_for_leases(
    const ClientDoor::Parts& parts,
    capnp::CallContext<schema::Holdfast::LeasesParams, schema::Holdfast::LeasesResults> context,
    const CallerPtr& caller);

}  // namespace server
