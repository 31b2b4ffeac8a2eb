// Passwords and tokens: what proves who somebody is, and what may be stored of that. Any thread.
#pragma once

#include <string>

#include "base/status.h"

namespace net {

/// What is stored of a password. It is slow on purpose (scrypt, with 16 MiB and some 50 ms), so
/// that whoever gets hold of it can try few passwords. So no event loop may call it.
/// Errors: kUnsupported: OpenSSL computes no scrypt.
base::Result<std::string> hash_password(const std::string& password);
/// Whether `hash` was made of this password. As slow as hash_password(), also if it was not.
/// Errors: the same.
base::Result<bool> is_password(const std::string& password, const std::string& hash);

/// Whether this is a hash as etcd makes them, and a check takes a second at most. Only
/// `snapshot from-etcd` brings such hashes, and server/door/bcrypt.h checks them.
bool is_bcrypt(const std::string& hash);

/// A new token: 128 random bits, as hex digits.
std::string draw_token();
/// What is stored of a token. Nobody can guess a token, so this need not be slow.
std::string hash_token(const std::string& token);

}  // namespace net
