#include "base/variables.h"

#include <gtest/gtest.h>

namespace base {
namespace {

TEST(Variables, OnlyThoseThatNothingReadsAreNamed) {
  const std::vector<const char*> environment = {"PATH=/bin",
                                                "HOLDFAST_QUOTA_BYTES=1",
                                                "HOLDFAST_QUOTA_BYTE=1",
                                                "HOLDFAST_ENDPOINTS=a:1",
                                                "HOLDFAST_SERVICE_HOST=a",
                                                "HOLDFAST_PORT_7400_TCP=a",
                                                "HOLDFAST_COLOUR=red",
                                                nullptr};
  const auto unknown = unknown_variables(environment.data(), {"HOLDFAST_QUOTA_BYTES"});
  ASSERT_EQ(unknown.size(), 2U);
  EXPECT_EQ(unknown[0].name, "HOLDFAST_QUOTA_BYTE");
  EXPECT_EQ(unknown[0].meant, "HOLDFAST_QUOTA_BYTES");
  EXPECT_EQ(unknown[1].name, "HOLDFAST_COLOUR");
  EXPECT_EQ(unknown[1].meant, "");
}

}  // namespace
}  // namespace base
