#include "server/door/bcrypt.h"

#include <crypt.h>
#include <openssl/crypto.h>

#include <cstring>
#include <memory>

namespace server {

bool is_bcrypt_password(const std::string& password, const std::string& hash) {
  // bcrypt reads no more, and crypt_r() refuses much longer ones.
  constexpr std::size_t kReadBytes = 72;
  // etcd writes 2a, by the rules that crypt_r() has for 2b. For 2a it alters some with a byte 0xff.
  const std::string wanted = "$2b" + hash.substr(3);
  const auto room = std::make_unique<crypt_data>();
  const char* made = ::crypt_r(password.substr(0, kReadBytes).c_str(), wanted.c_str(), room.get());
  // crypt_r() stops at a zero byte, and would take anything behind it.
  return made != nullptr && password.find('\0') == std::string::npos &&
         std::strlen(made) == wanted.size() &&
         CRYPTO_memcmp(made, wanted.data(), wanted.size()) == 0;
}

}  // namespace server
