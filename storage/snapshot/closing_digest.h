// Checks a file that ends with the SHA-256 of all bytes before, as those of etcdctl do. One thread
// at a time.
#pragma once

#include <memory>
#include <string>
#include <string_view>

struct evp_md_ctx_st;

namespace storage {

class ClosingDigest {
 public:
  static constexpr std::size_t kBytes = 32;

  ClosingDigest();
  /// Takes the next bytes of the file.
  void add(std::string_view bytes);
  /// Call it once, after the last ones.
  bool matches();

 private:
  std::shared_ptr<evp_md_ctx_st> context_;
  std::string last_;  // up to kBytes, not hashed yet
};

}  // namespace storage
