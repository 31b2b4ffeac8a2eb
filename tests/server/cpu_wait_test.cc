#include "server/loop/cpu_wait.h"

#include <gtest/gtest.h>

namespace server {
namespace {

struct Thread {
  CpuWait wait;
  base::SchedulerTimes times;

  /// Runs 5 ms in each 100 ms, and waits `rivals` times as long.
  std::uint32_t run(int seconds, std::uint64_t rivals) {
    std::uint32_t expected_ms = 0;
    for (int i = 0; i < 10 * seconds; ++i) {
      times.now_ms += 100;
      times.ran_ns += 5'000'000;
      times.waited_ns += 5'000'000 * rivals;
      expected_ms = wait.add(times);
    }
    return expected_ms;
  }
};

TEST(CpuWait, GrowsWithTheRivalsAndEndsWithThem) {
  Thread thread;
  EXPECT_EQ(thread.run(11, 0), 0u);
  EXPECT_EQ(thread.run(11, 5), 0u);
  EXPECT_EQ(thread.run(11, 11), 1200u);
  EXPECT_EQ(thread.run(11, 1000), 6000u);
  EXPECT_EQ(thread.run(11, 1), 0u);
}

TEST(CpuWait, TheKernelTellsTheTimesOfThisThread) {
  const auto before = base::read_scheduler_times();
  ASSERT_TRUE(before);
  auto now = before;
  while (now && now->now_ms < before->now_ms + 5000 && now->ran_ns == before->ran_ns)
    now = base::read_scheduler_times();
  ASSERT_TRUE(now);
  EXPECT_GT(now->ran_ns, before->ran_ns);
}

}  // namespace
}  // namespace server
