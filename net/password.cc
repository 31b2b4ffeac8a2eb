#include "net/password.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <cstdint>
#include <string_view>

#include "base/check.h"

namespace net {
namespace {

// The form is "$scrypt$14$SALT$HASH", with the exponent of the cost and hex digits.
constexpr std::string_view kForm = "$scrypt$14$";
constexpr std::uint64_t kCost = 1 << 14;
constexpr std::uint64_t kBlock = 8, kLanes = 1, kMemoryBytes = 64 << 20;
constexpr std::size_t kSaltDigits = 32, kHashBytes = 32;

std::string to_hex(const unsigned char* bytes, std::size_t size) {
  constexpr char kDigits[] = "0123456789abcdef";
  std::string text;
  for (std::size_t i = 0; i < size; ++i) text += {kDigits[bytes[i] >> 4], kDigits[bytes[i] & 15]};
  return text;
}

base::Result<std::string> hash_with(const std::string& password, const std::string& salt) {
  unsigned char hash[kHashBytes];
  const int made = EVP_PBE_scrypt(password.data(), password.size(),
                                  reinterpret_cast<const unsigned char*>(salt.data()), salt.size(),
                                  kCost, kBlock, kLanes, kMemoryBytes, hash, sizeof hash);
  if (made != 1) {
    return base::Status(base::Code::kUnsupported,
                        "passwords need scrypt, which the OpenSSL of this member does not compute, "
                        "as in FIPS mode: identify users by their certificates");
  }
  return std::string(kForm) + salt + "$" + to_hex(hash, sizeof hash);
}

}  // namespace

base::Result<std::string> hash_password(const std::string& password) {
  return hash_with(password, draw_token());
}

base::Result<bool> is_password(const std::string& password, const std::string& hash) {
  const bool known = hash.starts_with(kForm) && hash.size() > kForm.size() + kSaltDigits;
  const std::string salt =
      known ? hash.substr(kForm.size(), kSaltDigits) : std::string(kSaltDigits, '0');
  const auto made = hash_with(password, salt);
  if (!made) return made.status();
  return made->size() == hash.size() && CRYPTO_memcmp(made->data(), hash.data(), made->size()) == 0;
}

bool is_bcrypt(const std::string& hash) {
  constexpr std::size_t kBcryptBytes = 60;
  if (hash.size() != kBcryptBytes || !(hash.starts_with("$2a$") || hash.starts_with("$2b$")))
    return false;
  const std::string cost = hash.substr(4, 3);
  return (cost >= "04$" && cost <= "09$") || (cost >= "10$" && cost <= "14$");
}

std::string draw_token() {
  unsigned char bytes[kSaltDigits / 2];
  CHECK(RAND_bytes(bytes, sizeof bytes) == 1, "the system gives random bytes");
  return to_hex(bytes, sizeof bytes);
}

std::string hash_token(const std::string& token) {
  unsigned char hash[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  CHECK(EVP_Digest(token.data(), token.size(), hash, &size, EVP_sha256(), nullptr) == 1);
  return to_hex(hash, size);
}

}  // namespace net
