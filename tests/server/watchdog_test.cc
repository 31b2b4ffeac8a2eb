#include "server/threads/watchdog.h"

#include <gtest/gtest.h>
#include <poll.h>
#include <pthread.h>

#include <atomic>
#include <csignal>
#include <thread>

#include "base/clock.h"

namespace server {
namespace {

struct Watched {
  Activities activities;
  std::atomic<int> ends{0};
  std::string text;
  WatchdogOptions options;

  Watched() {
    options.stuck_ms = 200;
    options.grace_ms = 50;
    options.check_ms = 5;
    options.end = [this](const std::string& why) {
      text = why;
      ++ends;
    };
  }
};

TEST(Watchdog, EndsTheProcessWhenALoopStaysStuck) {
  Watched watched;
  const std::uint64_t start = base::boot_ms();
  watched.activities.loop.at_ms = start;
  Watchdog watchdog(watched.options, watched.activities);
  watchdog.run();  // returns after it has called `end`
  EXPECT_EQ(watched.ends, 1);
  EXPECT_GE(base::boot_ms() - start, 200u);
  EXPECT_NE(watched.text.find("loop thread"), std::string::npos) << watched.text;
}

TEST(Watchdog, StillJudgesAfterTheProcessHasStoodStill) {
  Watched watched;
  watched.activities.loop.at_ms = base::boot_ms();
  Watchdog watchdog(watched.options, watched.activities);
  std::thread thread([&] { watchdog.run(); });
  const auto handler = std::signal(SIGUSR1, [](int) { ::poll(nullptr, 0, 150); });
  ::poll(nullptr, 0, 20);
  ::pthread_kill(thread.native_handle(), SIGUSR1);
  for (int i = 0; i < 2000 && watched.ends == 0; ++i) ::poll(nullptr, 0, 10);
  watchdog.stop();
  thread.join();
  std::signal(SIGUSR1, handler);
  EXPECT_EQ(watched.ends, 1);
}

TEST(Watchdog, SeesTheDoorToo) {
  Watched watched;
  watched.activities.door.at_ms = base::boot_ms();
  Watchdog watchdog(watched.options, watched.activities);
  watchdog.run();
  EXPECT_NE(watched.text.find("door thread"), std::string::npos) << watched.text;
}

TEST(Watchdog, LetsTurningLoopsAndBusyDisksBe) {
  Watched watched;
  watched.activities.log.at_ms = 1;  // a hung sync: the Raft core reacts to it, not the watchdog
  watched.options.stuck_ms = 1000;   // this thread may get no processor for a moment
  Watchdog watchdog(watched.options, watched.activities);
  std::thread thread([&] { watchdog.run(); });
  for (const std::uint64_t start = base::boot_ms(); base::boot_ms() - start < 1500;) {
    watched.activities.loop.at_ms = base::boot_ms();
    watched.activities.door.at_ms = base::boot_ms();
    std::this_thread::yield();
  }
  watchdog.stop();
  thread.join();
  EXPECT_EQ(watched.ends, 0) << watched.text;
}

TEST(Watchdog, AFatalErrorEndsTheProcessAfterItsGraceWithTheFirstReason) {
  Watched watched;
  Watchdog watchdog(watched.options, watched.activities);
  EXPECT_TRUE(watchdog.reason().is_ok());
  const std::uint64_t start = base::boot_ms();
  watchdog.fatal({base::Code::kIo, "first"});
  watchdog.fatal({base::Code::kIo, "second"});
  watchdog.run();
  EXPECT_GE(base::boot_ms() - start, 50u);
  EXPECT_EQ(watched.ends, 1);
  EXPECT_NE(watched.text.find("first"), std::string::npos) << watched.text;
}

TEST(Watchdog, NeitherAFatalErrorNorAStopWaitsForTheNextCheck) {
  for (const bool is_fatal : {true, false}) {
    Watched watched;
    watched.options.stuck_ms = watched.options.check_ms = UINT32_MAX;
    Watchdog watchdog(watched.options, watched.activities);
    std::thread thread([&] { watchdog.run(); });
    ::poll(nullptr, 0, 20);  // mostly it sleeps by then; the verdict is the same if not
    is_fatal ? watchdog.fatal({base::Code::kIo, "failed"}) : watchdog.stop();
    thread.join();
    EXPECT_EQ(watched.ends, is_fatal ? 1 : 0);
  }
}

}  // namespace
}  // namespace server
