#include "etcd/transport/request_head.h"

#include <gtest/gtest.h>

namespace etcd {
namespace {

TEST(RequestHead, ReadsTheTimeoutInEachUnitAndIgnoresAMalformedOne) {
  const std::pair<const char*, std::uint64_t> kCases[] = {{"99999999H", 359'999'996'400'000},
                                                          {"2M", 120'000},
                                                          {"5S", 5000},
                                                          {"1500m", 1500},
                                                          {"1999999u", 1999},
                                                          {"50000000n", 50},
                                                          {"0n", 1},
                                                          {"", 0},
                                                          {"S", 0},
                                                          {"5", 0},
                                                          {"5s", 0},
                                                          {"-5S", 0},
                                                          {"1.5S", 0},
                                                          {"99999999999999999999S", 0}};
  for (const auto& [text, ms] : kCases) {
    RequestHead head;
    head.add("grpc-timeout", text);
    EXPECT_EQ(head.timeout_ms, ms) << text;
  }
}

}  // namespace
}  // namespace etcd
