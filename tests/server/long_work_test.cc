#include "server/loop/long_work.h"

#include <gtest/gtest.h>

namespace server {
namespace {

TEST(LongWork, UsesTheProcessorAndAHungThreadDoesNot) {
  LongWork work;
  (void)work.goes_on(1000, 1000, 500'000);
  EXPECT_TRUE(work.goes_on(1100, 1000, 510'000)) << "on a busy machine it gets a tenth";
  EXPECT_FALSE(work.goes_on(1200, 1000, 511'000)) << "a thread that waits wakes up now and then";
  EXPECT_TRUE(work.goes_on(1300, 1000, 611'000));
}

TEST(LongWork, EndsSomeDay) {
  LongWork work;
  std::uint64_t now_ms = 1000, used_us = 0;
  while (work.goes_on(now_ms, 1000, used_us) || now_ms == 1000) {
    ASSERT_LT(now_ms, 100'000u) << "a thread that turns in circles uses the processor, too";
    now_ms += 100;
    used_us += 100'000;
  }
  EXPECT_EQ(now_ms, 1000 + LongWork::kMostMs);
}

TEST(LongWork, ExplainsTheProbesThatWaitedForIt) {
  LongWork work;
  for (std::uint64_t ms = 1000; ms <= 3000; ms += 100) (void)work.goes_on(ms, ms, ms * 1000);
  EXPECT_FALSE(work.explains(1000)) << "many short entries";
  for (std::uint64_t ms = 3100; ms <= 5000; ms += 100) (void)work.goes_on(ms, 3000, ms * 1000);
  EXPECT_TRUE(work.explains(4000));
  for (std::uint64_t ms = 5100; ms <= 9000; ms += 100) (void)work.goes_on(ms, 3000, 5'000'000);
  EXPECT_FALSE(work.explains(6000)) << "it hangs by now";
}

TEST(LongWork, MayTakeLongerOnABusyMachine) {
  LongWork work;
  (void)work.goes_on(1000, 1000, 0);
  for (std::uint64_t ms = 100; ms <= 2 * LongWork::kMostMs; ms += 100)
    ASSERT_TRUE(work.goes_on(1000 + ms, 1000, ms * 100)) << "with a tenth of a processor: " << ms;
}

}  // namespace
}  // namespace server
