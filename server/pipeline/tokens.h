// Tokens: what a client gets for its password, and shows from then on. Door thread.
//
// A token is random, and the state holds its hash. A signing key would be a secret in the log. A
// token names the entry that made it, so a member that lags can wait for that entry. It expires by
// the log's timestamps. While it is in use, the leader repeats the entry twice a day, so all
// members judge it alike.
#pragma once

#include <optional>
#include <string>

#include "base/status.h"
#include "kv/types.h"
#include "server/pipeline/ports.h"

namespace server {

/// Whose login the token stands for. Errors: kUnauthenticated. nullopt: the token says that it was
/// given out by an entry which this member has not applied.
std::optional<base::Result<kv::Author>> find_login(const PipelinePorts& ports,
                                                   const std::string& token);
/// Whether a token that this member has given to the user is still valid. It asks the rights alone:
/// they have a login before its answer leaves, and the position may follow later.
bool is_still_valid(const PipelinePorts& ports, const std::string& user, const std::string& token);
/// What the state knows of a token.
std::string token_hash(const SecretsPort& secrets, const std::string& token);
/// The entry that gives a token in use another day: the same login once more. nullopt: it has more
/// than half a day left, has expired, or has made room for newer ones.
std::optional<kv::LogIn> login_renewal(const PipelinePorts& ports, const kv::Author& author,
                                       const std::string& hash);

}  // namespace server
