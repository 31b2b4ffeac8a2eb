// Disputes: two members have different entries under the same index and term (raft/disputes.cc,
// docs/rationale.md). `liar_` is the follower with the false entry. Each
// test runs twice: with the entries in memory, and with members that must load them from the disk.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

enum class EntriesAre { kInMemory, kOnDisk };

class Disputes : public ::testing::TestWithParam<EntriesAre> {
 protected:
  Disputes() {
    leader_ = cluster_.elect();
    cluster_.run(10);
    liar_ = leader_ % 3 + 1;
    third_ = liar_ % 3 + 1;
  }

  Index last(std::uint64_t id) { return cluster_.status(id).last; }
  bool quarantined(std::uint64_t id) { return cluster_.status(id).quarantined; }
  ChainHash hash(std::uint64_t id, Index index) { return cluster_.core(id).meta_at(index)->hash; }
  int told_of(std::uint64_t id, TraceKind kind) {
    const auto& trace = cluster_.node(id).trace;
    return static_cast<int>(std::count_if(trace.begin(), trace.end(),
                                          [&](const auto& event) { return event.kind == kind; }));
  }

  /// The leader appends one entry. The liar gets another entry with the same index and term, as if
  /// the leader had sent it. With `committed` it also learns that this entry is committed, and
  /// applies it. Returns the index.
  Index forge(bool committed) {
    cluster_.isolate(liar_);
    cluster_.isolate(third_);
    cluster_.propose(leader_, "true");
    cluster_.settle();
    const Index index = last(leader_);
    const auto before = cluster_.core(leader_).meta_at(index.previous());
    auto entry = std::make_shared<Entry>(*cluster_.node(leader_).disk.entries.back());
    entry->payload = "false";
    entry->hash = chain_hash(before->hash, *entry);
    const AppendEntries body{
        index.previous(), before->term, before->hash, {entry}, committed ? index : index.previous(),
        Index()};
    Message message;
    message.from = MemberId(leader_);
    message.to = MemberId(liar_);
    message.incarnation = Incarnation(100 + leader_);
    message.opening = cluster_.node(leader_).options.opening;
    message.term = cluster_.status(leader_).term;
    message.body = body;
    cluster_.inject(message);
    cluster_.settle();
    EXPECT_EQ(last(liar_), index);
    EXPECT_NE(hash(liar_, index), hash(leader_, index));
    return index;
  }
  void heal_only(std::uint64_t id) {
    cluster_.heal();
    cluster_.isolate(id == liar_ ? third_ : liar_);
  }

  static void keep_nothing_in_memory(Options& options) { options.cache_bytes = 0; }

  Cluster cluster_{3, 5, GetParam() == EntriesAre::kOnDisk ? keep_nothing_in_memory : nullptr};
  std::uint64_t leader_ = 0, liar_ = 0, third_ = 0;
};

/// Until a majority holds the leader's entry, the follower's entry might be the committed one.
TEST_P(Disputes, NothingIsRemovedBeforeAMajorityHoldsTheLeadersEntry) {
  const Index index = forge(false);
  const ChainHash forged = hash(liar_, index);
  heal_only(liar_);
  cluster_.run(50);
  EXPECT_TRUE(quarantined(liar_)) << "neither log is damaged, so the follower must step aside";
  EXPECT_EQ(hash(liar_, index), forged)
      << "the disputed entry must stay until a majority has decided";
  EXPECT_LT(cluster_.status(leader_).commit, index);
  EXPECT_EQ(told_of(liar_, TraceKind::kDiverged), 1) << "a dispute must be traced only once";

  cluster_.heal();
  cluster_.elect();
  cluster_.run(100);
  EXPECT_FALSE(quarantined(liar_));
  EXPECT_EQ(hash(liar_, index), hash(leader_, index));
  EXPECT_EQ(last(liar_), last(leader_));
  EXPECT_TRUE(cluster_.node(liar_).reopenings.empty())
      << "the entry was never applied, so no restart is needed";
}

TEST_P(Disputes, AStateThatMayHoldTheFalseEntryIsDiscardedWithTheLog) {
  const Index index = forge(true);
  ASSERT_EQ(cluster_.status(liar_).applied, index);
  heal_only(liar_);
  cluster_.run(50);
  EXPECT_TRUE(quarantined(liar_));
  EXPECT_TRUE(cluster_.node(liar_).reopenings.empty());
  cluster_.heal();
  cluster_.elect();
  cluster_.run(50);
  ASSERT_FALSE(cluster_.node(liar_).reopenings.empty());
  EXPECT_TRUE(cluster_.node(liar_).reopenings.front().discards);

  // The next start of the process discards log and state.
  cluster_.crash(liar_);
  Node& node = cluster_.node(liar_);
  node.disk.entries.clear();
  node.disk.applied = Index();
  node.applied_entries.clear();
  cluster_.restart(liar_);
  cluster_.run(100);
  EXPECT_FALSE(quarantined(liar_));
  EXPECT_EQ(hash(liar_, index), hash(leader_, index));
}

TEST_P(Disputes, AFollowerWithADamagedLogRestarts) {
  for (int i = 0; i < 5; ++i) cluster_.propose(leader_, "value");
  cluster_.run(10);
  forge(false);
  EntryPtr& rotten = cluster_.node(liar_).disk.entries[2];
  auto altered = std::make_shared<Entry>(*rotten);
  altered->payload = "rotten";
  rotten = altered;
  heal_only(liar_);
  cluster_.run(30);
  EXPECT_TRUE(quarantined(liar_));
  ASSERT_FALSE(cluster_.node(liar_).reopenings.empty());
  EXPECT_FALSE(cluster_.node(liar_).reopenings.front().discards)
      << "the next start keeps the undamaged part of the log";
}

TEST_P(Disputes, ALeaderWithADamagedLogStepsDown) {
  for (int i = 0; i < 5; ++i) cluster_.propose(leader_, "value");
  cluster_.run(10);
  forge(false);
  EntryPtr& rotten = cluster_.node(leader_).disk.entries[2];
  auto altered = std::make_shared<Entry>(*rotten);
  altered->payload = "rotten";
  rotten = altered;
  heal_only(liar_);
  cluster_.run(30);
  EXPECT_TRUE(quarantined(leader_));
  EXPECT_FALSE(quarantined(liar_)) << "the leader's log was damaged, not this one";
}

/// A single message with a false hash is no dispute, since the next message has the right one.
TEST_P(Disputes, OneFalseHashChangesNothing) {
  cluster_.propose(leader_, "value");
  cluster_.tick(leader_, 5);
  for (Message& message : cluster_.network()) {
    if (auto* append = std::get_if<AppendEntries>(&message.body)) append->previous_hash.value ^= 1;
  }
  cluster_.run(50);
  for (std::uint64_t id = 1; id <= 3; ++id) {
    EXPECT_FALSE(quarantined(id));
    EXPECT_EQ(cluster_.status(id).commit, last(leader_));
  }
}

INSTANTIATE_TEST_SUITE_P(Both, Disputes,
                         ::testing::Values(EntriesAre::kInMemory, EntriesAre::kOnDisk),
                         [](const auto& each) {
                           return each.param == EntriesAre::kInMemory ? "InMemory" : "OnDisk";
                         });

}  // namespace
}  // namespace raft::testing
