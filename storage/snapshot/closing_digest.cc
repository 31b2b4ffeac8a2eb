#include "storage/snapshot/closing_digest.h"

#include <openssl/evp.h>

#include "base/check.h"

namespace storage {

ClosingDigest::ClosingDigest() : context_(EVP_MD_CTX_new(), EVP_MD_CTX_free) {
  CHECK(context_ != nullptr && EVP_DigestInit(context_.get(), EVP_sha256()) == 1);
}

void ClosingDigest::add(std::string_view bytes) {
  last_ += bytes;
  if (last_.size() <= kBytes) return;
  CHECK(EVP_DigestUpdate(context_.get(), last_.data(), last_.size() - kBytes) == 1);
  last_.erase(0, last_.size() - kBytes);
}

bool ClosingDigest::matches() {
  std::string digest(kBytes, '\0');
  CHECK(EVP_DigestFinal(context_.get(), reinterpret_cast<unsigned char*>(digest.data()), nullptr) ==
        1);
  return digest == last_;
}

}  // namespace storage
