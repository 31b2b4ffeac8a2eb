// Ticker: a task that runs when its owner asks for it.
#include "net/ticker.h"

#include <gtest/gtest.h>

namespace net {
namespace {

TEST(Ticker, RunsOnceAtTheEarliestTimeThatWasAskedFor) {
  Loop loop;
  int runs = 0;
  auto ran = kj::newPromiseAndFulfiller<void>();
  Ticker ticker(loop, [&] {
    ++runs;
    ran.fulfiller->fulfill();
  });
  EXPECT_GT(ticker.wake_within(600'000), 500'000'000u);
  EXPECT_LE(ticker.wake_within(5), 5000u);
  EXPECT_LE(ticker.wake_within(600'000), 5000u);
  ASSERT_TRUE(loop.wait(kj::mv(ran.promise), 10'000));
  (void)loop.wait(kj::NEVER_DONE, 30);
  EXPECT_EQ(runs, 1);
}

TEST(Ticker, IsPostponedOnlyByWakeAfter) {
  Loop loop;
  Ticker ticker(loop, [] {});
  ticker.wake_within(10);
  EXPECT_LE(ticker.wake_within(60'000), 10'000u);
  EXPECT_GT(ticker.wake_after(60'000), 30'000'000u);
  EXPECT_LE(ticker.wake_after(10), 10'000u);
}

TEST(Ticker, DoesNotRunOnceItIsGone) {
  Loop loop;
  int runs = 0;
  Ticker(loop, [&] { ++runs; }).wake_within(0);
  (void)loop.wait(kj::NEVER_DONE, 20);
  EXPECT_EQ(runs, 0);
}

}  // namespace
}  // namespace net
