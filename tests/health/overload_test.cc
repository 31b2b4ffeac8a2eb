#include "health/overload.h"

#include <gtest/gtest.h>

namespace health {
namespace {

TEST(OverloadMeter, NamesWhatLastsWhileCallsSucceed) {
  OverloadMeter meter;
  OverloadMeter::Reading reading;
  std::uint64_t now_ms = 1'000'000;
  const auto after = [&](int ms, bool holds_back, std::uint64_t calls) {
    reading.holds_back = holds_back;
    for (; ms > 0; ms -= 10) {
      reading.calls += calls;
      reading.bytes += calls * 5000;
      meter.tick(now_ms += 10, reading);
    }
    return meter.overload() ? describe(*meter.overload()) : "";
  };
  EXPECT_EQ(after(300, true, 1), "");
  EXPECT_EQ(after(1710, false, 1), "") << "a short burst";
  EXPECT_EQ(after(3000, true, 0), "") << "an outage";
  EXPECT_TRUE(after(2000, true, 1).starts_with("the bottleneck is not known"));
  reading.bottleneck = Stage::kDisk;
  EXPECT_EQ(after(2000, true, 1),
            "the bottleneck is the disk, at 100 calls and 500 kB of writes a second");
  EXPECT_NE(after(1000, false, 1), "");
  EXPECT_EQ(after(2000, false, 1), "");
}

}  // namespace
}  // namespace health
