// The client API of one member, as a capability. Runs on the thread of a net::Loop.
#pragma once

#include "client/identity.h"
#include "schema/client.capnp.h"

namespace client {

/// A header can declare this name, and so do without the generated code.
struct MemberApi {
  schema::Holdfast::Client calls;
};

/// Tells the member at the other end of a new connection who we are. If it does not believe that,
/// the calls on this connection fail with kUnauthenticated. `identity` may be null.
/// `identify_ms`: for each answer of this member, which may have to wait until it knows of a token.
/// A login has a timeout of its own.
kj::Promise<schema::Holdfast::Client> introduce(net::Loop& loop, schema::Holdfast::Client member,
                                                IdentityPtr identity,
                                                std::uint64_t identify_ms = 6000);

}  // namespace client
