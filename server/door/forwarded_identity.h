// Whose call a leader is to take a forwarded one for. Door thread.
#pragma once

#include <string>

#include "client/identity.h"
#include "server/pipeline/call.h"

namespace server {

/// Calls with the same name have the same identity. Empty: the call is nobody's.
std::string identity_name_of(const Call& call);
/// What the leader is told of it. Null: nothing.
client::IdentityPtr identity_of(const Call& call);

}  // namespace server
