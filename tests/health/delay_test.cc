// What a DelayMeter makes of work that ends, waits, or does not come.
#include "health/delay.h"

#include <gtest/gtest.h>

namespace health {
namespace {

class Delays : public ::testing::Test {
 protected:
  Delay round(std::optional<double> ms = std::nullopt) {
    if (ms) meter_.add(*ms);
    meter_.end_round(now_us_ += 100'000);
    return meter_.delay();
  }
  DelayMeter meter_;
  std::uint64_t now_us_ = 0;
};

TEST_F(Delays, PendingWorkCountsWithItsAge) {
  meter_.begin(1, 0, now_us_);
  EXPECT_EQ(round().now_ms, 100);
  meter_.begin(1, 0, now_us_);  // it is sent again
  EXPECT_EQ(round().now_ms, 200);
  meter_.end(1, now_us_ + 50'000);
  EXPECT_EQ(round().now_ms, 250);
  EXPECT_EQ(meter_.median_ms(), 250);
}

TEST_F(Delays, OneHiccupOfAnIdleMemberDoesNotLast) {
  for (const double ms : {1, 1, 500}) round(ms);
  EXPECT_EQ(round().now_ms, 1);
  for (const double ms : {400, 600}) round(ms);
  EXPECT_EQ(round().now_ms, 400) << "three in a row are no hiccup";
}

TEST_F(Delays, ThePeakIsWhatHasHappenedTwice) {
  for (const double ms : {1, 100, 200, 300, 90, 1, 1, 1, 1, 1}) round(ms);
  EXPECT_EQ(round(1), (Delay{1, 1, 1}));
  for (const double ms : {7, 7, 1}) round(ms);
  EXPECT_EQ(round(2), (Delay{2, 2, 7}));
  for (int i = 0; i < 30; ++i) round();
  EXPECT_EQ(meter_.delay().peak_ms, 7) << "a few seconds without work should not lower it";
  for (int i = 0; i < 20; ++i) round(1);
  EXPECT_EQ(meter_.delay().peak_ms, 1);
}

// All disks have just become slow. A member whose write takes two fsyncs is compared with this one.
TEST(LongDelay, IsThePeakUntilOtherWorkHasEnded) {
  for (const bool is_idle : {false, true}) {
    SCOPED_TRACE(is_idle ? "no work follows" : "the next fsync is pending");
    DelayMeter meter;
    std::uint64_t now_us = 0;
    const auto round = [&] {
      meter.end_round(now_us += 100'000);
      return meter.delay();
    };
    for (int i = 0; i < 20; ++i) {
      meter.add(0);
      round();
    }
    meter.begin(1, 0, now_us);
    for (int i = 0; i < 15; ++i) round();
    meter.end(1, now_us);
    if (!is_idle) meter.begin(2, 0, now_us);
    for (int i = 0; i < 14; ++i) EXPECT_EQ(round().peak_ms, 1500) << "round " << i;
  }
}

TEST_F(Delays, ALongHiccupIsNoPeakOnceQuickWorkHasEnded) {
  for (const double ms : {1, 1, 1, 1500}) round(ms);
  EXPECT_EQ(round(1).peak_ms, 1);
}

TEST_F(Delays, ManyBytesMayTakeTheirTime) {
  meter_.begin(1, 1'000'000, now_us_);
  meter_.begin(2, 1'000'000, now_us_);
  meter_.end(1, now_us_ + 40'000);
  meter_.end(2, now_us_ + 90'000);
  EXPECT_EQ(round().now_ms, 5) << "at 25 MB/s they take 40 and 80 ms";
}

TEST_F(Delays, AbandonedWorkDoesNotAge) {
  meter_.begin(1, 0, now_us_);
  meter_.abandon();
  EXPECT_EQ(round(), Delay());
}

TEST(RemoteDelay, CountsOnlyTheTimeOnTheLink) {
  DelayMeter meter(DelayMeter::Place::kRemote);
  meter.begin(1, 0, 0);
  meter.end_round(400'000);
  EXPECT_EQ(meter.delay().now_ms, 0) << "the peer may hold it";
  meter.acknowledged(1, 502'000, 500'000);
  meter.end_round(502'000);
  EXPECT_EQ(meter.delay().now_ms, 2);
  meter.begin(2, 0, 600'000);
  meter.missing_above(1, 650'000);
  meter.missing_above(2, 690'000);
  meter.acknowledged(2, 900'000, 0);
  meter.end_round(900'000);
  EXPECT_EQ(meter.delay().now_ms, 50) << "a peer of an earlier release does not say what it held";
}

TEST(RemoteDelay, OneLostPacketOfAnIdleLinkIsNotWhatIsUsual) {
  DelayMeter meter(DelayMeter::Place::kRemote);
  for (const double ms : {100, 200, 220, 1}) {
    meter.add(ms);
    meter.end_round(0);
  }
  EXPECT_EQ(meter.delay(), (Delay{1, 1, 1}));
}

TEST_F(Delays, ABacklogIsNoSlowDisk) {
  meter_.begin(1, 0, now_us_);
  meter_.begin(2, 0, now_us_);
  meter_.end(1, now_us_ += 5'000'000);
  round();
  meter_.end(2, now_us_);
  EXPECT_EQ(round().now_ms, 150);
}

TEST_F(Delays, TheAgesOfLongWorkDoNotLowerWhatIsUsual) {
  meter_.begin(1, 0, now_us_);
  for (int i = 0; i < 15; ++i) round();
  meter_.end(1, now_us_);
  round();
  EXPECT_EQ(round().usual_ms, 1500);
}

TEST(IdleDelay, OldFiguresExpire) {
  DelayMeter meter;
  for (std::uint64_t round = 0; round < 90; ++round) {
    if (round < 20 || round % 10 == 0) meter.add(round < 20 ? 50 : 1);
    meter.end_round(round * 100'000);
  }
  EXPECT_EQ(meter.delay(), (Delay{1, 1, 1}));
}

}  // namespace
}  // namespace health
