// How busy threads are, by their processor time.
#include "server/status/load_meter.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <thread>

#include "base/clock.h"
#include "server/process/machine_limits.h"

namespace server {
namespace {

constexpr std::uint64_t kSecond = 1'000'000;

/// On a machine with two processors, `idle` of which were not used.
ProcessorTimes after(std::uint64_t seconds, double loop, double apply, double door, double idle) {
  const auto us = [&](double share) {
    return static_cast<std::uint64_t>(share * static_cast<double>(seconds * kSecond));
  };
  return {1000 * kSecond + seconds * kSecond, us(loop), us(0.1), us(apply), us(door), us(idle), 2};
}

TEST(LoadMeter, TellsTheBusiestThreadOfTheLastMinute) {
  LoadMeter meter;
  meter.add(after(0, 0, 0, 0, 0));
  EXPECT_FALSE(meter.read(1'000'000)) << "one measurement tells nothing";
  meter.add(after(10, 0.2, 0.4, 0.3, 1.2));
  const auto load = meter.read(1'010'000);
  ASSERT_TRUE(load.has_value());
  EXPECT_NEAR(load->work, 0.4, 1e-6);
  EXPECT_NEAR(load->door, 0.3, 1e-6);
  EXPECT_FALSE(meter.read(1'010'000 + LoadMeter::kWindowMs + 1)) << "the disk thread hangs";
}

TEST(LoadMeter, OnABusyMachineNothingIsKnown) {
  LoadMeter meter;
  meter.add(after(0, 0, 0, 0, 0));
  meter.add(after(10, 0.2, 0.4, 0.3, 0.1));
  EXPECT_FALSE(meter.read(1'010'000))
      << "threads that wait for a processor would use more if they got it";
  meter.add(after(60, 0.2, 0.4, 0.3, 1.0));
  EXPECT_TRUE(meter.read(1'060'000));
}

TEST(LoadMeter, ReadsTheClocksOfThreads) {
  Activities activities;
  EXPECT_FALSE(read_processor_times(activities)) << "no thread runs yet";
  std::thread([&] {
    const OnThread loop(activities.loop), door(activities.door), log(activities.log),
        apply(activities.apply);
    const auto before = read_processor_times(activities);
    ASSERT_TRUE(before.has_value());
    timespec used{};
    do {
      ASSERT_EQ(::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used), 0);
    } while (used.tv_sec == 0 && used.tv_nsec < 50'000'000);
    const auto now = read_processor_times(activities);
    ASSERT_TRUE(now.has_value());
    EXPECT_GE(now->loop_us, 50'000u);
    EXPECT_GT(now->loop_us, before->loop_us);
    EXPECT_GE(now->processors, 1u);
  }).join();
  EXPECT_FALSE(read_processor_times(activities)) << "the thread has ended";
}

TEST(LoadMeter, AllThreadsShareTheLowestQuotaOfTheirCgroups) {
  const std::string root = ::testing::TempDir() + "cgroups-" + std::to_string(base::boot_us());
  std::filesystem::create_directories(root + "/pod/member");
  std::ofstream(root + "/pod/cpu.max") << "50000 100000\n";
  std::ofstream(root + "/pod/member/cpu.max") << "max 100000\n";
  std::istringstream inside("0::/pod/member\n"), outside("3:cpuset:/pod\n0::/\n");
  ProcessorTimes times = after(10, 0.1, 0.1, 0.15, 1.5);
  times.quota = cpu_quota(root, inside);
  EXPECT_EQ(cpu_quota(root, outside), std::nullopt);
  std::filesystem::remove_all(root);
  LoadMeter meter;
  meter.add(after(0, 0, 0, 0, 0));
  meter.add(times);
  EXPECT_NEAR(meter.read(1'010'000).value_or(health::ThreadLoad()).work, 0.9, 1e-3);
}

}  // namespace
}  // namespace server
