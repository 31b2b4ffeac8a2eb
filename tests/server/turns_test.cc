#include "server/pipeline/turns.h"

#include <gtest/gtest.h>

namespace server {
namespace {

constexpr TurnLimits kLimits{.least_us = 100'000, .most_us = 1'600'000};

class TurnsTest : public ::testing::Test {
 protected:
  void add(int requests, std::uint64_t work_us = 25'000, int connection = 0) {
    for (int i = 0; i < requests; ++i)
      EXPECT_TRUE(turns_.add(++last_id_, work_us, 100, &connections_[connection]));
  }
  std::vector<std::uint64_t> ids() {
    return turns_.take([this](auto id) { return id != unwanted_; });
  }
  std::size_t take() { return ids().size(); }
  void pass(std::uint64_t ms, std::uint64_t waited_us) {
    for (const std::uint64_t end = now_ms_ + ms; now_ms_ < end; now_ms_ += 10) {
      turns_.tick(now_ms_, waited_us);
    }
  }

  Turns turns_{kLimits};
  int connections_[2] = {};
  std::uint64_t last_id_ = 0, unwanted_ = 0, now_ms_ = 1000;
};

TEST_F(TurnsTest, AFewAtATime) {
  add(1000);
  EXPECT_EQ(take(), 4u);
  EXPECT_EQ(take(), 0u);
  turns_.ended(25'000);
  EXPECT_EQ(take(), 1u);
}

TEST_F(TurnsTest, TheMoreWorkTheFewerAtATime) {
  add(10, 50'000);
  EXPECT_EQ(take(), 2u);
}

TEST_F(TurnsTest, WhatIsMoreThanTheLimitHasItsTurnAlone) {
  add(2, 500'000);
  EXPECT_EQ(take(), 1u);
  EXPECT_EQ(take(), 0u);
  turns_.ended(500'000);
  EXPECT_EQ(take(), 1u);
}

TEST_F(TurnsTest, ConnectionsTakeTurns) {
  add(1000);
  add(1, 25'000, 1);
  EXPECT_EQ(ids(), (std::vector<std::uint64_t>{1, 1001, 2, 3}));
}

TEST_F(TurnsTest, WhatNobodyWaitsForTakesNoTurn) {
  unwanted_ = 1;
  add(1);
  EXPECT_EQ(take(), 0u);
  add(4);
  EXPECT_EQ(take(), 4u);
}

TEST_F(TurnsTest, WhatWaitsHasABoundInBytes) {
  unwanted_ = 1;  // these requests have the id 0
  constexpr std::size_t kEach = Turns::kWaitingBytes / 10;
  int added = 0;
  while (added < 100 && turns_.add(0, 0, kEach, &connections_[0])) ++added;
  EXPECT_EQ(added, 5) << "one connection should leave room for others";
  EXPECT_TRUE(turns_.add(0, 0, kEach, &connections_[1]));
  EXPECT_FALSE(turns_.add(0, 0, kEach, &connections_[1]));
  EXPECT_EQ(take(), 6u);
  EXPECT_TRUE(turns_.add(0, 0, kEach, &connections_[0])) << "requests whose turn came do not wait";
}

TEST_F(TurnsTest, MoreWhileNobodyWaitsForThem) {
  for (int i = 0; i < 20; ++i) {
    add(1000);
    while (take() > 0) {
    }
    pass(100, 1'000);
  }
  EXPECT_EQ(turns_.limit_us(), kLimits.most_us);
  pass(1000, 200'000);
  EXPECT_EQ(turns_.limit_us(), kLimits.least_us);
  pass(1000, 0);
  EXPECT_EQ(turns_.limit_us(), kLimits.least_us) << "none had to wait, so nobody needs more";
}

/// After cheap calls may come expensive ones.
TEST_F(TurnsTest, AfterAPauseAFewAgain) {
  add(5);
  EXPECT_EQ(take(), 4u);
  pass(100, 0);
  EXPECT_GT(turns_.limit_us(), kLimits.least_us);
  EXPECT_EQ(take(), 1u);
  for (int i = 0; i < 5; ++i) turns_.ended(25'000);
  pass(200, 0);
  EXPECT_EQ(turns_.limit_us(), kLimits.least_us);
}

}  // namespace
}  // namespace server
