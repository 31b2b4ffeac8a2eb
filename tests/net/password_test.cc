#include "net/password.h"

#include <gtest/gtest.h>
#include <openssl/evp.h>

namespace net {
namespace {

TEST(Password, WithoutScryptItIsNeitherRightNorWrong) {
  const std::string hash = hash_password("right").value();
  ASSERT_EQ(EVP_default_properties_enable_fips(nullptr, 1), 1);
  EXPECT_EQ(is_password("right", hash).status().code(), base::Code::kUnsupported);
  ASSERT_EQ(EVP_default_properties_enable_fips(nullptr, 0), 1);
  EXPECT_TRUE(is_password("right", hash).value());
  EXPECT_FALSE(is_password("wrong", hash).value());
}

}  // namespace
}  // namespace net
