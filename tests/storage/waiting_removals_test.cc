// The removals of old events on a busy member (storage/state/waiting_removals.h): when they are
// written, into which tables, and what a crash leaves.
#include <gtest/gtest.h>

#include <set>
#include <thread>

#include "base/random.h"
#include "kv/row.h"
#include "kv/state_machine.h"
#include "storage/state/rocks_engine.h"
#include "tests/conformance/scratch.h"
#include "tests/storage/child.h"

namespace storage_test {
namespace {

using kv::Space;

std::string event_key(std::uint64_t revision) {
  return kv::history_key(base::Revision(revision), 0);
}

constexpr storage::MemoryBudget kLittleMemory{.bytes = 4 << 20};

/// Bytes that no table can compress.
std::string noise(std::size_t size, base::Random& random) {
  std::string bytes(size, '\0');
  for (char& each : bytes) each = static_cast<char>(random.below(256));
  return bytes;
}

/// The events 1 to 200 are in a table, and 201 to 250 in the memtable.
class BusyEngine : public testing::Test {
 protected:
  BusyEngine() {
    add_events(1, 200);
    EXPECT_TRUE(engine_->flush().is_ok());
    add_events(201, 250);
    engine_->reclaim(false);
  }
  void add_events(std::uint64_t first, std::uint64_t last) {
    kv::EngineBatch batch;
    for (std::uint64_t i = first; i <= last; ++i)
      batch.put(Space::kHistory, event_key(i), noise(2500, random_));
    EXPECT_TRUE(engine_->commit(batch).is_ok());
  }
  void remove_events(std::uint64_t first, std::uint64_t last) {
    std::vector<std::string> keys;
    for (std::uint64_t i = last; i >= first; --i) keys.push_back(event_key(i));
    EXPECT_TRUE(engine_->remove_events(keys, {Space::kMeta, "note", "done"}).is_ok());
  }
  bool has(std::uint64_t revision) {
    return engine_->get(Space::kHistory, event_key(revision))->has_value();
  }
  /// The first key of each table of the history, once the removals are durable.
  std::set<std::string> flushed_tables() {
    while (!engine_->durable_meta("note")) std::this_thread::yield();
    engine_ = nullptr;
    const auto instance = storage::RocksInstance::open(scratch_.path(), nullptr, {}).value();
    std::vector<rocksdb::LiveFileMetaData> tables;
    instance->db->GetLiveFilesMetaData(&tables);
    std::set<std::string> firsts;
    for (const auto& each : tables)
      if (each.column_family_name == "history") firsts.insert(each.smallestkey);
    return firsts;
  }

  conformance::ScratchDirectory scratch_;
  std::unique_ptr<storage::RocksEngine> engine_ =
      storage::RocksEngine::open(scratch_.path(), nullptr, kLittleMemory).value();
  base::Random random_{1};
};

TEST_F(BusyEngine, RemovalsOfFlushedEventsShareNoTableWithNewOnes) {
  remove_events(1, 50);
  EXPECT_TRUE(has(1));
  EXPECT_EQ(engine_->get(Space::kMeta, "note").value(), std::nullopt);
  for (std::size_t i = 0; i < storage::WaitingRemovals::kMost / 50; ++i) remove_events(1, 50);
  ASSERT_FALSE(has(1));
  EXPECT_TRUE(flushed_tables().contains(event_key(201)));
}

TEST_F(BusyEngine, RemovalsOfNewEventsDoNotWait) {
  remove_events(190, 210);
  EXPECT_FALSE(has(190));
}

TEST_F(BusyEngine, AFewRemovalsFollowAFlushOnceMuchWasWritten) {
  remove_events(1, 50);
  std::uint64_t next = 251;
  for (; has(1) && next < 50'000; next += 10) add_events(next, next + 9);
  EXPECT_FALSE(has(1));
  EXPECT_GT(next, 250 + kLittleMemory.memtables_bytes() / 2500);
}

TEST_F(BusyEngine, NothingWaitsOnAFullDisk) {
  remove_events(1, 50);
  add_events(251, 300);
  engine_->reclaim(true);
  EXPECT_FALSE(has(1));
  remove_events(51, 60);
  EXPECT_FALSE(has(51));
}

TEST_F(BusyEngine, NothingWaitsOnceTheWritesHaveEnded) {
  remove_events(1, 50);
  engine_->reclaim(false);
  EXPECT_FALSE(has(1));
}

/// Puts and deletes keys for ever, and removes old history. Reports each 1,000 revisions.
void write_and_sweep_for_ever() {
  const auto machine =
      kv::StateMachine::open(
          storage::RocksEngine::open(child_directory(), nullptr, kLittleMemory).value())
          .value();
  base::Random random(machine->position().applied.value);
  const auto apply = [&](kv::Command command) {
    const base::Index index = machine->position().applied.next();
    const kv::AppliedEntry entry{index, base::Term(1), base::HybridTime(index.value),
                                 {},    command,       {}};
    const kv::Reply reply = machine->apply({&entry, 1}, {}).value().at(0);
    CHECK(reply.code == base::Code::kOk, reply.detail);
    return reply.session;
  };
  const base::SessionId session = apply(kv::OpenSession{});
  for (std::uint64_t sequence = 1;; ++sequence) {
    const std::string key = std::to_string(random.below(1000));
    kv::Operation operation = kv::PutOperation{key, noise(random.below(600), random)};
    if (random.chance(5)) operation = kv::DeleteOperation{{key, ""}};
    if (sequence == 1) operation = kv::RetainOperation{{4000, 0}};
    apply(kv::Write{session, sequence, sequence, {.then = {operation}}});
    if (sequence % 50 == 0) CHECK(machine->sweep(random.below(64 << 10)).is_ok());
    if (sequence % 1000 != 0) continue;
    machine->reclaim(false);
    report("more");
  }
}

const auto* const kSweepRole =
    testing::AddGlobalTestEnvironment(new ChildRole("sweep", write_and_sweep_for_ever));

/// The keys of all events, and of those to which a row in kVersions refers.
struct Events {
  explicit Events(kv::RowReader& rows) {
    EXPECT_TRUE(rows.scan(Space::kHistory, "", "",
                          [&](std::string_view key, std::string_view) {
                            stored.emplace(key);
                            return true;
                          })
                    .is_ok());
    EXPECT_TRUE(rows.scan(Space::kVersions, "", "",
                          [&](std::string_view key, std::string_view row) {
                            needed.insert(event_key(kv::decode_version(key, row)->revision.value));
                            return true;
                          })
                    .is_ok());
  }
  std::set<std::string> stored, needed;
};

TEST(Crash, TheHistoryHasNoHoleAndTheNextSweepLeavesNothingBehind) {
  base::Random random(20270109);
  for (int round = 0; round < 6; ++round) {
    const conformance::ScratchDirectory scratch;
    for (int run = 0; run < 2; ++run) {
      Child child("sweep", scratch.path());
      for (std::uint64_t left = random.between(6, 12); left > 0; --left)
        ASSERT_EQ(child.next_line(), "more");
    }
    const auto machine =
        kv::StateMachine::open(storage::RocksEngine::open(scratch.path()).value()).value();
    const kv::StateSnapshot crashed = machine->snapshot().value();
    const Events found(*crashed.rows);
    ASSERT_TRUE(std::ranges::includes(found.stored, found.needed));
    const auto note = crashed.rows->get(Space::kMeta, kv::kSweptKey).value();
    const std::string place = note ? kv::decode_swept(*note).value() : "";
    ASSERT_LE(place, event_key(crashed.position.compacted.value + 1));
    for (std::uint64_t i = crashed.position.revision.value; i > 1 && event_key(i) >= place; --i)
      ASSERT_TRUE(found.stored.contains(event_key(i))) << i;
    while (machine->sweep(1 << 20)->more) continue;
    const Events left(*machine->snapshot()->rows);
    EXPECT_TRUE(left.stored == left.needed);
  }
}

}  // namespace
}  // namespace storage_test
