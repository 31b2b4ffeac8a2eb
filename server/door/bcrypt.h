// Checks the passwords of users that have come from etcd. Any thread.
#pragma once

#include <string>

namespace server {

/// Slow on purpose. Requires: net::is_bcrypt(hash).
bool is_bcrypt_password(const std::string& password, const std::string& hash);

}  // namespace server
