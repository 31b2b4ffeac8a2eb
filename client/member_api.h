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
kj::Promise<schema::Holdfast::Client> introduce(net::Loop& loop, schema::Holdfast::Client member,
                                                IdentityPtr identity);

}  // namespace client
