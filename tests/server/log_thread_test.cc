// A member's log thread, with a scripted store behind it.
#include "server/threads/log_thread.h"

#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "tests/conformance/scratch.h"
#include "tests/server/thread_fixtures.h"

namespace server {
namespace {

using base::Code;
using base::Ordinal;
using base::Status;
using namespace std::chrono_literals;

raft::PersistRequest request(std::uint64_t counter) {
  raft::PersistRequest request;
  request.ordinal = {1, counter};
  return request;
}

struct LogFixture {
  ScriptedLog store;
  Posts posts;
  Activity activity;
  base::DurationHistogram times;
  ProcessFaults faults;
  conformance::ScratchDirectory scratch;
  SpaceProbe space{scratch.path(), faults};
  LogThread log{store, posts.post(), posts.fatal(), activity, times, faults, space};
  std::thread thread;

  void start() {
    thread = std::thread([this] { log.run(); });
  }
  ~LogFixture() {
    store.hold(false);
    log.stop();
    if (thread.joinable()) thread.join();
  }
};

TEST(LogThread, WhatQueuesUpDuringASyncSharesTheNextOne) {
  LogFixture fixture;
  fixture.store.hold(true);
  fixture.log.append(request(1));
  fixture.start();
  ASSERT_TRUE(fixture.store.wait_for_appends(1));
  for (std::uint64_t counter = 2; counter <= 6; ++counter) fixture.log.append(request(counter));
  EXPECT_TRUE(fixture.posts.events().empty())
      << "the thread reported entries as durable before their sync";
  EXPECT_NE(fixture.activity.at_ms.load(), 0u);
  fixture.store.hold(false);
  ASSERT_TRUE(fixture.posts.wait_for(2));
  ASSERT_EQ(fixture.store.appends.size(), 2u);
  EXPECT_EQ(fixture.store.appends[1], (std::vector<std::uint64_t>{2, 3, 4, 5, 6}));
  EXPECT_EQ(std::get<raft::Persisted>(fixture.posts.events()[0]).ordinal, (Ordinal{1, 1}));
  EXPECT_EQ(std::get<raft::Persisted>(fixture.posts.events()[1]).ordinal, (Ordinal{1, 6}));
  EXPECT_EQ(fixture.times.read().count, 2u);
}

/// The disk thread also measures the room, but it may be busy while fast clients use it up.
TEST(LogThread, AFullDiskIsNoticedBeforeALargeWriteIsAnswered) {
  LogFixture fixture;
  fixture.start();
  fixture.log.append(request(1));
  ASSERT_TRUE(fixture.posts.wait_for(1));
  EXPECT_FALSE(fixture.space.full());
  fixture.faults.fill_disk.set(0, base::FaultSwitch::kForever);
  raft::PersistRequest large = request(2);
  auto entry = std::make_shared<raft::Entry>();
  entry->payload = std::string(64 << 10, 'v');
  large.entries.push_back(entry);
  fixture.log.append(std::move(large));
  ASSERT_TRUE(fixture.posts.wait_for(2));
  EXPECT_TRUE(fixture.space.full());
}

TEST(LogThread, AnErrorIsFinal) {
  LogFixture fixture;
  fixture.store.append_status = {Code::kIo, "broken"};
  fixture.log.append(request(1));
  fixture.start();
  ASSERT_TRUE(fixture.posts.wait_for_fatal());
  fixture.log.append(request(2));
  fixture.thread.join();  // the thread must end by itself
  EXPECT_EQ(fixture.store.appends.size(), 1u) << "the thread wrote again after an error";
  ASSERT_EQ(fixture.posts.events().size(), 1u);
  EXPECT_EQ(std::get<LogFailed>(fixture.posts.events()[0]).status.code(), Code::kIo);
}

TEST(LogThread, StopsOnlyOnceTheQueueIsWritten) {
  LogFixture fixture;
  for (std::uint64_t counter = 1; counter <= 3; ++counter) fixture.log.append(request(counter));
  fixture.log.stop();
  fixture.start();
  fixture.thread.join();
  ASSERT_EQ(fixture.posts.events().size(), 1u);
  EXPECT_EQ(std::get<raft::Persisted>(fixture.posts.events()[0]).ordinal, (Ordinal{1, 3}));
}

/// The mark of a quarantine (the file QUARANTINE) must be written in order with the log. If it came
/// after the write that ends its own quarantine, the next start would be in quarantine for nothing.
/// If it came before the write that ends an earlier quarantine, that write would remove it.
TEST(LogThread, MarksOfAQuarantineKeepTheirPlaceAmongTheWrites) {
  const auto end_of_quarantine = [](std::uint64_t counter) {
    raft::PersistRequest ends = request(counter);
    ends.end_quarantine = true;
    return ends;
  };
  {
    LogFixture fixture;
    fixture.log.quarantine("a loss");
    fixture.log.append(end_of_quarantine(1));
    fixture.log.stop();
    fixture.start();
    fixture.thread.join();
    EXPECT_EQ(fixture.store.quarantined, "a loss");
    EXPECT_FALSE(fixture.store.marked) << "the next start would begin in quarantine for nothing";
  }
  LogFixture fixture;
  fixture.log.append(end_of_quarantine(1));
  fixture.log.quarantine("another loss");
  fixture.log.append(request(2));
  fixture.log.stop();
  fixture.start();
  fixture.thread.join();
  EXPECT_EQ(fixture.store.quarantined, "another loss");
  EXPECT_TRUE(fixture.store.marked) << "the next start would not know of the second loss";
  EXPECT_EQ(fixture.store.appends, (std::vector<std::vector<std::uint64_t>>{{1}, {2}}));
}

}  // namespace
}  // namespace server
