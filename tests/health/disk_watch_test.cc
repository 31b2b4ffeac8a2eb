// A disk that hangs or reads slowly is named, and one that is only busy is not.
#include "health/disk_watch.h"

#include <gtest/gtest.h>

namespace health {
namespace {

class WatchedDisk : public ::testing::Test {
 protected:
  using Call = base::DiskCall::Kind;

  WatchedDisk() { pass(100); }
  void pass(std::uint64_t ms) {
    for (; ms > 0; ms -= 100) disk_.round(calls_, now_us_ += 100'000, 600);
  }
  void read(std::uint64_t all, std::uint64_t slow) {
    calls_.reads.all += all;
    calls_.reads.slow += slow;
    calls_.reads.slow_us += slow * 50'000;
    pass(100);
  }

  std::uint64_t now_us_ = 1'000'000;
  base::DiskCalls calls_;
  DiskWatch disk_;
};

TEST_F(WatchedDisk, AReadForAClientHangsSoon) {
  calls_.pending = {{Call::kRead, true, now_us_}};
  pass(1100);
  EXPECT_EQ(disk_.hung_call(), "");
  EXPECT_NE(disk_.late_call(), "");
  pass(100);
  EXPECT_EQ(disk_.hung_call(), "the disk has not answered a read for 1200 ms");
  calls_.pending.clear();
  read(1, 1);
  EXPECT_EQ(disk_.hung_call() + disk_.late_call(), "");
  EXPECT_EQ(disk_.slow_read_ms(), 0);
}

TEST_F(WatchedDisk, ACompactionOrABackupMayTakeSeconds) {
  calls_.pending = {{Call::kSync, false, now_us_}, {Call::kRead, false, now_us_}};
  pass(5900);
  EXPECT_EQ(disk_.hung_call() + disk_.late_call(), "");
  pass(100);
  EXPECT_EQ(disk_.hung_call(), "the disk has not answered a sync for 6000 ms");
}

TEST_F(WatchedDisk, APauseOfTheProcessIsNoHang) {
  calls_.pending = {{Call::kRead, true, now_us_}};
  now_us_ += 60'000'000;
  pass(200);
  EXPECT_EQ(disk_.hung_call() + disk_.late_call(), "");
}

TEST_F(WatchedDisk, SlowReadsCountUnlessTheyAreRare) {
  read(1000, 2);
  EXPECT_EQ(disk_.slow_read_ms(), 0);
  read(20, 2);
  pass(200);
  EXPECT_EQ(disk_.slow_read_ms(), 50);
  pass(100);
  EXPECT_EQ(disk_.slow_read_ms(), 0);
}

}  // namespace
}  // namespace health
