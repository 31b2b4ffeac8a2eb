#include "server/loop/intake.h"

#include <gtest/gtest.h>

namespace server {
namespace {

constexpr std::uint64_t kReserve = 200 << 20, kMessage = 1 << 20;

/// How many of the messages are taken in that come during so many seconds, one each millisecond.
int taken(std::uint64_t free_bytes, int seconds) {
  Intake intake;
  int taken = 0;
  for (int ms = 1; ms <= seconds * 1000; ++ms)
    taken += intake.takes(kMessage, free_bytes, kReserve, 100'000 + ms) ? 1 : 0;
  return taken;
}

TEST(Intake, TakesEverythingWhileThereIsRoom) {
  EXPECT_EQ(taken(kReserve, 1), 1000);
  EXPECT_EQ(taken(2 * kReserve, 1), 1000);
}

TEST(Intake, TakesLessAndLessOfTheReserve) {
  // A 200th of the reserve a second is one message.
  EXPECT_GE(taken(kReserve - 1, 60), 50);
  EXPECT_LE(taken(kReserve - 1, 60), 62);
  EXPECT_LE(taken(kReserve / 10, 60), 8);
}

/// Without any room, a new leader must still be able to commit its first entry, and clients to
/// delete. In tests the fault fill-disk makes all members look like this.
TEST(Intake, SmallEntriesPassEvenWithoutRoom) {
  Intake intake;
  for (int ms = 0; ms < 1000; ++ms) EXPECT_TRUE(intake.takes(10, 0, kReserve, 100'000 + ms));
}

TEST(Intake, MessagesWithoutEntriesAlwaysPass) {
  Intake intake;
  for (int ms = 0; ms < 100; ++ms) EXPECT_TRUE(intake.takes(0, 0, kReserve, 1000 + ms));
}

}  // namespace
}  // namespace server
