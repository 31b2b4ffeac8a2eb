// A member's apply thread, with a state in memory behind it.
#include "server/threads/apply_thread.h"

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <thread>

#include "schema/stored.capnp.h"
#include "server/replica/applied_entry.h"
#include "tests/server/thread_fixtures.h"

namespace server {
namespace {

using base::Code;
using base::Index;
using namespace std::chrono_literals;

TEST(ApplyThread, ServesEntriesAndReadsInTheirOrder) {
  ApplyFixture fixture;
  fixture.apply.apply({fixture.open_session(), fixture.put(1, "old")}, {1, 1});
  fixture.apply.read(7, get_k());
  fixture.apply.apply({fixture.put(2, "new")}, {1, 2});
  fixture.apply.read(8, get_k());
  fixture.start();
  ASSERT_TRUE(fixture.posts.wait_for(4));
  const auto& events = fixture.posts.events();
  const auto& first = std::get<EntriesApplied>(events[0]);
  EXPECT_EQ(first.entries.size(), 2u);
  EXPECT_EQ(first.replies.at(0).session, base::SessionId(1));
  EXPECT_EQ(first.position.applied, Index(2));
  EXPECT_EQ(value_of(events[1]), "old");
  EXPECT_EQ(std::get<ReadDone>(events[1]).request, 7u);
  EXPECT_EQ(std::get<ReadDone>(events[1]).position.applied, Index(2));
  EXPECT_EQ(value_of(events[3]), "new");
  EXPECT_EQ(fixture.apply.sessions(), 1u);
}

TEST(ApplyThread, EntriesThatHaveQueuedUpAreOneBatch) {
  ApplyFixture fixture;
  fixture.apply.apply({fixture.open_session()}, {1, 1});
  fixture.apply.apply({fixture.put(1, "old")}, {1, 2});
  fixture.apply.apply({fixture.put(2, "new")}, {1, 3});
  fixture.start();
  ASSERT_TRUE(fixture.posts.wait_for(1));
  EXPECT_EQ(std::get<EntriesApplied>(fixture.posts.events()[0]).entries.size(), 3u);
}

TEST(ApplyThread, AnEntryThatIsNoCommandStopsTheNode) {
  ApplyFixture fixture;
  fixture.apply.apply({fixture.open_session()}, {1, 1});
  fixture.apply.flush();  // or both would be one batch
  fixture.apply.apply({fixture.entry("not a command")}, {1, 1});
  fixture.apply.read(1, get_k());
  fixture.start();
  ASSERT_TRUE(fixture.posts.wait_for_fatal());
  fixture.thread.join();
  EXPECT_EQ(fixture.posts.fatal_status().code(), Code::kCorrupt);
  ASSERT_EQ(fixture.posts.events().size(), 1u) << "the thread went on after the unreadable entry";
  EXPECT_TRUE(std::holds_alternative<EntriesApplied>(fixture.posts.events()[0]));
}

/// The member ends and asks for an upgrade. Its state stays as it was before the entry, so that a
/// newer version can go on with exactly this entry.
TEST(ApplyThread, ACommandOfANewerVersionAsksForAnUpgradeAndHarmsNothing) {
  ApplyFixture fixture;
  capnp::MallocMessageBuilder message;
  auto command = message.initRoot<schema::Command>();
  command.setVersion(2);
  command.setTick();
  const auto words = capnp::messageToFlatArray(message);
  const auto newer = words.asChars();
  const std::vector<raft::EntryPtr> known = {fixture.open_session(), fixture.put(1, "old")};
  fixture.apply.apply(known, {1, 1});
  fixture.apply.apply({fixture.entry(std::string(newer.begin(), newer.size()))}, {1, 1});
  fixture.start();
  ASSERT_TRUE(fixture.posts.wait_for_fatal());
  fixture.thread.join();
  const base::Status status = fixture.posts.fatal_status();
  EXPECT_EQ(status.code(), Code::kNewerFormat);
  EXPECT_NE(status.to_string().find("written by a newer version: upgrade this member"),
            std::string::npos)
      << status.to_string();
  EXPECT_NE(status.detail().find("committed entry 3"), std::string::npos) << status.detail();

  auto upgraded =
      kv::StateMachine::open(std::make_unique<storage::MemoryEngine>(fixture.disk)).value();
  ASSERT_EQ(upgraded->position().applied, Index())
      << "nothing was flushed, so the new version should read all entries from the log";
  std::vector<kv::AppliedEntry> log = {to_applied(*known[0]).value(),
                                       to_applied(*known[1]).value()};
  log.push_back(log.back());
  log.back().index = Index(3);
  log.back().command = kv::Tick{};
  const auto replies = upgraded->apply(log, {1, 1});
  ASSERT_TRUE(replies.is_ok()) << replies.status().to_string();
  EXPECT_EQ(replies.value()[1].code, Code::kOk);
}

TEST(ApplyThread, LargeBatchesCompleteSliceBySlice) {
  ApplyFixture fixture;
  std::vector<raft::EntryPtr> entries = {fixture.open_session()};
  for (std::uint64_t i = 1; i <= 6; ++i)
    entries.push_back(fixture.put(i, std::string(600'000, 'v')));
  fixture.apply.apply(std::move(entries), {1, 1});
  fixture.start();
  // How many slices there are depends on how long each of them takes.
  ASSERT_TRUE(fixture.posts.wait([&] {
    const auto& events = fixture.posts.events();
    return !events.empty() && std::get<EntriesApplied>(events.back()).position.applied == Index(7);
  }));
  Index last;
  for (const auto& event : fixture.posts.events()) {
    const auto& applied = std::get<EntriesApplied>(event);
    EXPECT_EQ(applied.entries.front()->index, last.next());
    last = applied.entries.back()->index;
    EXPECT_EQ(applied.position.applied, last);
  }
  EXPECT_EQ(last, Index(7));
}

/// Patroni reads the newest state, and begins a watch at its revision. It would never learn that
/// this watch was refused.
TEST(ApplyThread, TheNewestChangesStayAfterTheirCompaction) {
  std::promise<PulledChanges> pulled;  // outlives the thread that keeps it
  ApplyFixture fixture;
  const base::Revision newest(kv::kFirstRevision.value + 2);
  kv::Write compact{.session = base::SessionId(1), .sequence = 3};
  compact.transaction.then.push_back(kv::CompactOperation{newest});
  fixture.apply.apply({fixture.open_session(), fixture.put(1, "v"), fixture.put(2, "w"),
                       fixture.entry(storage::encode(compact))},
                      {1, 1});
  fixture.start();
  ASSERT_TRUE(fixture.posts.wait_for(1));
  std::this_thread::sleep_for(100ms);  // the thread has nothing else to do than to sweep
  fixture.apply.pull({.id = 1, .after = kv::kFirstRevision.next(), .bytes = 1 << 20},
                     [&](PulledChanges changes) { pulled.set_value(std::move(changes)); });
  auto result = pulled.get_future();
  ASSERT_EQ(result.wait_for(std::chrono::minutes(1)), std::future_status::ready);
  const PulledChanges changes = result.get();
  EXPECT_EQ(changes.position.compacted, newest);
  ASSERT_TRUE(changes.changes.is_ok()) << changes.changes.status().to_string();
  EXPECT_EQ(changes.changes->changes.size(), 1u);
}

/// A pull that would only wait does not wake the thread. It may come just before, while or after
/// the next entry is applied.
TEST(ApplyThread, EachPullGetsTheNextChangeWhenEverItComes) {
  std::promise<base::Revision> pulled;  // outlives the thread that keeps it
  ApplyFixture fixture;
  fixture.apply.apply({fixture.open_session()}, {1, 1});
  fixture.start();
  base::Revision seen = kv::kFirstRevision;
  for (std::uint64_t i = 1; i <= 500; ++i) {
    auto result = (pulled = {}).get_future();
    const auto pull = [&] {
      fixture.apply.pull({.id = i, .after = seen, .bytes = 1 << 20}, [&](PulledChanges got) {
        std::exchange(pulled, {}).set_value(got.changes->through);
      });
    };
    if (i % 2 == 0) pull();
    fixture.apply.apply({fixture.put(i, "v")}, {1, 1});
    for (std::uint64_t turn = 0; turn < i % 50; ++turn) std::this_thread::yield();
    if (i % 2 != 0) pull();
    ASSERT_EQ(result.wait_for(std::chrono::minutes(1)), std::future_status::ready);
    seen = seen.next();
    ASSERT_EQ(result.get(), seen);
  }
}

/// The watch waits for the next change when the change and its compaction come together. In etcd it
/// gets this change.
TEST(ApplyThread, ACompactionOvertakesNoWatch) {
  std::promise<PulledChanges> pulled;  // outlives the thread that keeps it
  ApplyFixture fixture;
  fixture.apply.pull({.id = 1, .after = kv::kFirstRevision, .bytes = 1 << 20},
                     [&](PulledChanges changes) { pulled.set_value(std::move(changes)); });
  const auto compact = [&](std::uint64_t sequence, std::uint64_t revision) {
    kv::Write write{.session = base::SessionId(1), .sequence = sequence};
    write.transaction.then.push_back(kv::CompactOperation{base::Revision(revision)});
    return fixture.entry(storage::encode(write));
  };
  fixture.apply.apply({fixture.open_session(), fixture.put(1, "v"), fixture.put(2, "w"),
                       compact(3, kv::kFirstRevision.value + 2)},
                      {1, 1});
  fixture.start();
  auto result = pulled.get_future();
  ASSERT_EQ(result.wait_for(std::chrono::minutes(1)), std::future_status::ready);
  const PulledChanges changes = result.get();
  EXPECT_EQ(changes.position.compacted, base::Revision(kv::kFirstRevision.value + 2));
  ASSERT_TRUE(changes.changes.is_ok()) << changes.changes.status().to_string();
  EXPECT_EQ(changes.changes->changes.size(), 2u);
}

TEST(ApplyThread, OtherEntriesMoveThePositionOnly) {
  ApplyFixture fixture;
  raft::Configuration configuration{{{base::MemberId(1), base::Incarnation(2)}}};
  fixture.apply.apply({fixture.entry("", raft::EntryKind::kEmpty),
                       fixture.entry(encode(configuration), raft::EntryKind::kConfiguration)},
                      {1, 1});
  fixture.start();
  ASSERT_TRUE(fixture.posts.wait_for(1));
  const auto& applied = std::get<EntriesApplied>(fixture.posts.events()[0]);
  EXPECT_EQ(applied.position.applied, Index(2));
  EXPECT_EQ(applied.position.configuration, encode(configuration));
  EXPECT_EQ(applied.position.revision, kv::kFirstRevision);
}

TEST(ApplyThread, FlushesAtTheEnd) {
  ApplyFixture fixture;
  fixture.apply.apply({fixture.open_session(), fixture.put(1, "v")}, {1, 1});
  fixture.apply.stop();
  fixture.start();
  fixture.thread.join();
  EXPECT_EQ(fixture.apply.durable_applied(), Index(2));
  EXPECT_EQ(fixture.disk->unflushed(), 0u);
}

TEST(ApplyThread, FlushesAChangeOfTheRights) {
  ApplyFixture fixture;
  kv::Write write{.session = base::SessionId(1), .sequence = 1};
  write.transaction.then.push_back(
      kv::RightsOperation{.kind = kv::RightsOperation::Kind::kAddRole, .role = "app"});
  fixture.apply.apply({fixture.open_session(), fixture.entry(storage::encode(write))}, {1, 1});
  fixture.start();
  for (int i = 0; i < 500 && fixture.apply.durable_applied() < Index(2); ++i)
    std::this_thread::sleep_for(20ms);
  EXPECT_EQ(fixture.apply.durable_applied(), Index(2));
}

TEST(ApplyThread, FlushesOnceARestartWouldRepeatTooMuchWork) {
  ApplyFixture fixture;
  fixture.apply.flush_after(0);
  fixture.apply.apply({fixture.open_session(), fixture.put(1, "v")}, {1, 1});
  fixture.start();
  // The thread looks every second how far the state is durable.
  const auto is_flushed = [&] {
    return fixture.apply.durable_applied() >= Index(2) && fixture.apply.unflushed_us() == 0;
  };
  for (int i = 0; i < 3000 && !is_flushed(); ++i)
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  EXPECT_EQ(fixture.apply.durable_applied(), Index(2));
  EXPECT_EQ(fixture.apply.unflushed_us(), 0u);
}

TEST(ApplyThread, FlushesOnceWritesHaveStopped) {
  ApplyFixture fixture;
  fixture.apply.apply({fixture.open_session(), fixture.put(1, "v")}, {1, 1});
  fixture.start();
  for (int i = 0; i < 3000 && fixture.apply.durable_applied() < Index(2); ++i)
    std::this_thread::sleep_for(20ms);
  EXPECT_EQ(fixture.apply.durable_applied(), Index(2));
}

}  // namespace
}  // namespace server
