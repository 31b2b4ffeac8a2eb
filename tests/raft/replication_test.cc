// Replication of the log: how entries are sent, acknowledged and committed (sections 5.3 and 5.4 of
// the Raft paper), and that all of it rests on synced data.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

struct Fixture : ::testing::Test {
  void start(std::uint64_t size = 3, void (*tune)(Options& options) = nullptr) {
    cluster = std::make_unique<Cluster>(size, 1, tune);
    leader = cluster->elect();
    cluster->run(10);
    one = leader % size + 1;
    other = one % size + 1;
    cluster->network().clear();
  }
  /// All AppendEntries to `to` that are in the network.
  std::vector<AppendEntries> appends(std::uint64_t to) {
    std::vector<AppendEntries> found;
    for (const Message& message : cluster->network()) {
      if (message.to != MemberId(to)) continue;
      if (const auto* body = std::get_if<AppendEntries>(&message.body)) found.push_back(*body);
    }
    return found;
  }
  Message last_to(std::uint64_t to) {
    for (auto at = cluster->network().rbegin(); at != cluster->network().rend(); ++at) {
      if (at->to == MemberId(to)) return *at;
    }
    ADD_FAILURE() << "nothing was sent to " << to;
    return Message();
  }
  /// Ends the member `one`. Its log then begins at 5, and its state ends at 2.
  void lose_entries_between_state_and_log() {
    cluster->crash(one);
    Disk& disk = cluster->node(one).disk;
    disk.previous_term = disk.entries[3]->term;
    disk.previous_hash = disk.entries[3]->hash;
    disk.entries.erase(disk.entries.begin(), disk.entries.begin() + 4);
    disk.first = Index(5);
    disk.applied = Index(2);
  }

  std::unique_ptr<Cluster> cluster;
  std::uint64_t leader = 0, one = 0, other = 0;
};
using Replication = Fixture;

TEST_F(Replication, TheLeaderSendsBeforeItsOwnSyncAndCountsItsDiskLikeAnyOther) {
  start();
  cluster->propose(leader, "value");
  EXPECT_EQ(appends(one).size(), 1u);
  EXPECT_EQ(appends(other).size(), 1u);
  const Index index = cluster->status(leader).last;
  cluster->deliver();
  cluster->persist(one);
  cluster->deliver();
  EXPECT_LT(cluster->status(leader).commit, index)
      << "one follower alone is no majority, since the leader's disk is not done";
  cluster->persist(leader);
  EXPECT_EQ(cluster->status(leader).commit, index);
}

TEST_F(Replication, FollowersAcknowledgeOnlyWhatIsDurable) {
  start();
  cluster->propose(leader, "value");
  const Message append = last_to(one);
  Output output = cluster->step(one, Receive{append});
  EXPECT_TRUE(output.send.empty());
  ASSERT_EQ(output.send_once_persisted.size(), 1u);
  EXPECT_EQ(output.send_once_persisted[0].after, output.persist[0].ordinal);
  // The same message comes again while the write is pending. Nothing more is written, and the
  // answer still waits for the sync.
  output = cluster->step(one, Receive{append});
  EXPECT_TRUE(output.persist.empty());
  EXPECT_TRUE(output.send.empty());
  ASSERT_EQ(output.send_once_persisted.size(), 1u);
  cluster->persist(one);
  output = cluster->step(one, Receive{append});
  EXPECT_EQ(output.send.size(), 1u);
}

TEST_F(Replication, TheWindowInMessagesIsKept) {
  start(3, [](Options& options) {
    options.window_messages = 4;
    options.append_bytes = 1;
  });
  for (int i = 0; i < 20; ++i) cluster->propose(leader, "value");
  EXPECT_EQ(appends(one).size(), 4u);
  for (const AppendEntries& each : appends(one)) EXPECT_EQ(each.entries.size(), 1u);
  cluster->settle();
  EXPECT_EQ(cluster->status(one).last, cluster->status(leader).last);
}

TEST_F(Replication, TheWindowInBytesIsKept) {
  start(3, [](Options& options) {
    options.window_bytes = 1000;
    options.append_bytes = 300;
  });
  for (int i = 0; i < 20; ++i) cluster->propose(leader, std::string(252, 'x'));
  EXPECT_EQ(appends(one).size(), 4u);
  cluster->settle();
  EXPECT_EQ(cluster->status(one).last, cluster->status(leader).last);
}

TEST_F(Replication, LostMessagesAreSentAgain) {
  start();
  for (int i = 0; i < 10; ++i) {
    cluster->propose(leader, "value");
    if (i % 3 != 2) cluster->network().clear();
    cluster->settle();
  }
  cluster->network().clear();
  cluster->run(20);
  EXPECT_EQ(cluster->status(one).commit, cluster->status(leader).last);
  EXPECT_EQ(cluster->status(other).commit, cluster->status(leader).last);
}

TEST_F(Replication, BacktrackingTakesAMessageATermAndNotAMessageAnEntry) {
  start();
  // The old leader gets many entries that nobody else has.
  cluster->isolate(leader);
  for (int i = 0; i < 200; ++i) cluster->propose(leader, "lost");
  cluster->settle();
  const std::uint64_t deposed = leader;
  cluster->run(70);
  leader = cluster->leader();
  ASSERT_NE(leader, deposed);
  for (int i = 0; i < 300; ++i) cluster->propose(leader, "kept");
  cluster->settle();
  cluster->heal();
  cluster->run(1);
  int rounds = 0;
  while (cluster->status(deposed).last != cluster->status(leader).last && rounds < 40) {
    cluster->run(1);
    ++rounds;
  }
  EXPECT_LT(rounds, 20) << "going back must take a message for each term, not for each entry";
  EXPECT_EQ(cluster->status(deposed).last_hash, cluster->status(leader).last_hash);
  EXPECT_EQ(cluster->node(deposed).outcomes.back().code, base::Code::kLeadershipLost);
}

TEST_F(Replication, WhatIsNotInMemoryIsLoadedOnceAtATime) {
  start(3, [](Options& options) {
    options.cache_bytes = 0;
    options.append_bytes = 300;
  });
  cluster->isolate(one);
  for (int i = 0; i < 50; ++i) {
    cluster->propose(leader, std::string(100, 'x'));
    cluster->settle();
  }
  cluster->run(20);
  cluster->heal();
  cluster->node(leader).hang_loads = true;
  cluster->run(40);
  EXPECT_EQ(cluster->node(leader).loads.size(), 1u);
  EXPECT_EQ(cluster->node(leader).loads.front().peer, MemberId(one));
  cluster->node(leader).hang_loads = false;
  cluster->run(20);
  EXPECT_EQ(cluster->status(one).commit, cluster->status(leader).last);
  EXPECT_GT(cluster->node(leader).loads_asked, 5u);
}

TEST_F(Replication, ALeaderKeepsEightMiBOfEntriesInMemory) {
  start();
  const auto loads_after_missing = [&](int size_mib) {
    cluster->isolate(one);
    for (int i = 0; i < size_mib; ++i) {
      cluster->propose(leader, std::string(1 << 20, 'x'));
      cluster->settle();
    }
    cluster->heal();
    cluster->run(100);
    EXPECT_EQ(cluster->status(one).commit, cluster->status(leader).last);
    return cluster->node(leader).loads_asked;
  };
  EXPECT_EQ(loads_after_missing(7), 0u);
  EXPECT_GT(loads_after_missing(9), 0u);
}

TEST_F(Replication, AFailedLoadIsAskedForAgain) {
  start(3, [](Options& options) { options.cache_bytes = 0; });
  cluster->isolate(one);
  cluster->propose(leader, "value");
  cluster->run(20);
  cluster->heal();
  cluster->node(leader).hang_loads = true;
  cluster->run(20);
  ASSERT_EQ(cluster->node(leader).loads.size(), 1u);
  const LoadRequest load = cluster->node(leader).loads.front();
  cluster->node(leader).loads.clear();
  cluster->step(leader, Loaded{load.peer, load.from, {}});
  EXPECT_TRUE(cluster->node(leader).loads.empty()) << "after a failed load the leader must pause";
  cluster->node(leader).hang_loads = false;
  cluster->run(20);
  EXPECT_EQ(cluster->status(one).commit, cluster->status(leader).last);
}

/// Two entries with the same index and term, but another hash: one of the logs is damaged, and
/// nobody knows which. So the follower keeps its entry and acknowledges nothing.
TEST_F(Replication, EqualTermAndUnequalHashIsNeitherTruncatedNorAcknowledged) {
  start();
  cluster->propose(leader, "value");
  Message append = last_to(one);
  cluster->settle();
  cluster->run(10);
  auto& body = std::get<AppendEntries>(append.body);
  auto forged = std::make_shared<Entry>(*body.entries[0]);
  forged->payload = "other";
  forged->hash = chain_hash(body.previous_hash, *forged);
  body.entries = {forged};
  const Index last = cluster->status(one).last;
  const Output output = cluster->step(one, Receive{append});
  EXPECT_EQ(cluster->status(one).last, last);
  EXPECT_TRUE(output.persist.empty());
  ASSERT_EQ(output.send.size(), 1u);
  const auto reply = std::get<AppendEntriesReply>(output.send[0].body);
  EXPECT_FALSE(reply.success);
  EXPECT_TRUE(reply.diverged);
  EXPECT_TRUE(cluster->has_traced(one, TraceKind::kDiverged));
  // The same holds for the entry before the new ones.
  body.entries.clear();
  body.previous_index = last;
  body.previous_hash = ChainHash{1};
  const Output again = cluster->step(one, Receive{append});
  EXPECT_TRUE(std::get<AppendEntriesReply>(again.send[0].body).diverged);
}

TEST_F(Replication, EntriesThatBreakTheChainAreIgnored) {
  start();
  cluster->propose(leader, "value");
  Message append = last_to(one);
  auto& body = std::get<AppendEntries>(append.body);
  auto broken = std::make_shared<Entry>(*body.entries[0]);
  broken->payload = "altered on the way";
  body.entries = {broken};
  const Output output = cluster->step(one, Receive{append});
  EXPECT_TRUE(output.persist.empty() && output.send.empty() && output.send_once_persisted.empty());
  EXPECT_TRUE(cluster->has_traced(one, TraceKind::kDiverged));
}

TEST_F(Replication, NoReadBeforeAnEntryOfTheOwnTermIsCommitted) {
  start();
  cluster->step(leader, StepDown{"test"});
  while (cluster->leader() == 0) {
    cluster->deliver();
    for (std::uint64_t id = 1; id <= 3; ++id) cluster->persist(id);
  }
  leader = cluster->leader();
  EXPECT_FALSE(cluster->status(leader).can_read);
  const std::uint64_t read = cluster->read(leader);
  EXPECT_FALSE(cluster->node(leader).reads.contains(read));
  cluster->settle();
  ASSERT_TRUE(cluster->node(leader).reads.contains(read));
  EXPECT_EQ(cluster->node(leader).reads[read].code, base::Code::kOk);
  EXPECT_EQ(cluster->node(leader).reads[read].index, cluster->status(leader).last);
}

TEST_F(Replication, AReadAsksOnlyTheFollowerThatConfirmedTheLastOne) {
  start();
  cluster->cut(leader, one);
  cluster->read(leader);
  cluster->settle();
  cluster->heal();
  const std::uint64_t read = cluster->read(leader);
  ASSERT_EQ(cluster->network().size(), 1u);
  EXPECT_NE(cluster->network().front().to, MemberId(one));
  cluster->settle();
  EXPECT_TRUE(cluster->node(leader).reads.contains(read));
}

TEST_F(Replication, AReadWaitsOneTickIfTheFollowerThatWasAskedHasFailed) {
  start();
  cluster->cut(leader, other);
  cluster->read(leader);
  cluster->settle();
  cluster->heal();
  cluster->isolate(one);
  const std::uint64_t read = cluster->read(leader);
  cluster->settle();
  EXPECT_FALSE(cluster->node(leader).reads.contains(read));
  cluster->tick(leader);
  cluster->settle();
  EXPECT_TRUE(cluster->node(leader).reads.contains(read));
  const std::uint64_t next = cluster->read(leader);
  cluster->settle();
  EXPECT_TRUE(cluster->node(leader).reads.contains(next));
}

TEST_F(Replication, AFollowerThatForwardsAReadLearnsTheCommitIndexAtOnce) {
  start();
  cluster->cut(leader, one);
  cluster->read(leader);
  cluster->settle();
  cluster->heal();
  cluster->propose(leader, "value");
  cluster->settle();
  ASSERT_LT(cluster->status(one).commit, cluster->status(leader).commit);
  cluster->read(one);
  cluster->settle();
  EXPECT_EQ(cluster->status(one).commit, cluster->status(leader).commit);
}

TEST_F(Replication, ReadsDoNotDelayTheHeartbeatsOfAFollowerThatIsNotAsked) {
  start();
  cluster->read(leader);
  cluster->settle();
  const std::uint32_t heartbeat_ticks = cluster->node(leader).options.heartbeat_ticks;
  std::size_t heartbeats = 0;
  for (std::uint32_t tick = 0; tick < 10 * heartbeat_ticks; ++tick) {
    cluster->read(leader);
    ASSERT_EQ(cluster->network().size(), 1u);
    cluster->settle();
    cluster->tick(leader);
    heartbeats += cluster->network().size();
    cluster->settle();
  }
  EXPECT_EQ(heartbeats, 2 * 10u);
}

TEST_F(Replication, HeartbeatsCommitOnlyWhatThisOpeningIsKnownToMatch) {
  start();
  cluster->propose(leader, "value");
  cluster->deliver();
  cluster->network().clear();
  const Index before = cluster->status(one).commit;
  ASSERT_GT(cluster->status(one).last, before);
  cluster->tick(leader, 5);
  Message heartbeat = last_to(one);
  ASSERT_EQ(heartbeat.to_opening, cluster->node(one).options.opening);
  EXPECT_EQ(std::get<Heartbeat>(heartbeat.body).commit, before);
  // This heartbeat was meant for an earlier opening of the follower. Since then it may have lost
  // entries, so the commit index does not count.
  std::get<Heartbeat>(heartbeat.body).commit = before.next();
  heartbeat.to_opening = Opening{7, 7};
  cluster->step(one, Receive{heartbeat});
  EXPECT_EQ(cluster->status(one).commit, before);
  heartbeat.to_opening = cluster->node(one).options.opening;
  cluster->step(one, Receive{heartbeat});
  EXPECT_EQ(cluster->status(one).commit, before.next());
}

/// Figure 2 of the paper: a follower commits no further than what this message has compared.
TEST_F(Replication, AppendEntriesCommitsOnlyWhatItMatches) {
  start();
  const Index before = cluster->status(one).commit;
  cluster->propose(leader, "value");
  Message append = last_to(one);
  cluster->inject(append);
  auto& body = std::get<AppendEntries>(append.body);
  body.entries.clear();
  body.commit = before.next();
  cluster->step(one, Receive{append});
  EXPECT_EQ(cluster->status(one).commit, before);
}

TEST_F(Replication, ProposalsAboveTheBoundAreRefused) {
  start(3, [](Options& options) { options.uncommitted_bytes = 1000; });
  cluster->isolate(leader);
  for (int i = 0; i < 10; ++i) cluster->propose(leader, std::string(200, 'x'));
  const auto& outcomes = cluster->node(leader).outcomes;
  EXPECT_EQ(outcomes.front().code, base::Code::kOk);
  EXPECT_EQ(outcomes.back().code, base::Code::kOverloaded);
  const auto accepted = std::count_if(outcomes.begin(), outcomes.end(), [](const auto& each) {
    return each.code == base::Code::kOk;
  });
  EXPECT_EQ(accepted, 5);
  cluster->heal();
  cluster->run(20);
  cluster->propose(leader, "again");
  EXPECT_EQ(cluster->node(leader).outcomes.back().code, base::Code::kOk);
}

TEST_F(Replication, AFollowerThatCannotApplyIgnoresEntriesForAWhile) {
  start(3, [](Options& options) {
    options.unapplied_bytes = 1000;
    options.stall_ticks = 100000;
  });
  cluster->node(one).hang_apply = true;
  for (int i = 0; i < 30; ++i) {
    cluster->propose(leader, std::string(200, 'x'));
    cluster->run(5);
  }
  EXPECT_LT(cluster->status(one).last, cluster->status(leader).last);
  EXPECT_GT(cluster->status(one).last, Index(4));
  EXPECT_EQ(cluster->leader(), leader);
  cluster->node(one).hang_apply = false;
  cluster->run(40);
  EXPECT_EQ(cluster->status(one).applied, cluster->status(leader).last);
}

TEST_F(Replication, TheCutFloorIsWhatEveryMemberHasDurable) {
  start();
  cluster->propose(leader, "value");
  cluster->run(10);
  const Index all = cluster->status(leader).last;
  EXPECT_EQ(cluster->status(leader).cut_floor, all);
  EXPECT_EQ(cluster->status(other).cut_floor, all);
  cluster->isolate(one);
  cluster->propose(leader, "value");
  cluster->run(10);
  EXPECT_EQ(cluster->status(leader).cut_floor, all);
  EXPECT_EQ(cluster->status(other).cut_floor, all);
  cluster->cut_log(leader, all);
  cluster->cut_log(other, all);
  EXPECT_EQ(cluster->status(leader).first, all.next());
  cluster->heal();
  cluster->run(30);
  EXPECT_EQ(cluster->status(one).commit, all.next());
  // The shortened logs are still enough to restart and to elect a leader.
  cluster->restart(leader);
  cluster->restart(other);
  EXPECT_NE(cluster->elect(), 0u);
}

/// The newest configuration in the log is in force, committed or not. If its entry is replaced, the
/// configuration before it is in force again.
TEST_F(Replication, AConfigurationIsRemovedWithItsEntry) {
  cluster = std::make_unique<Cluster>(3);
  Configuration bound = cluster->status(2).configuration;
  for (Member& voter : bound.voters) voter.incarnation = Incarnation(100 + voter.id.value);
  Message message;
  message.from = MemberId(1);
  message.to = MemberId(2);
  message.incarnation = Incarnation(101);
  message.opening = Opening{1, 1001};
  const auto deliver = [&](std::uint64_t term, EntryKind kind, std::string payload) {
    auto entry = std::make_shared<Entry>();
    entry->term = message.term = Term(term);
    entry->index = Index(1);
    entry->kind = kind;
    entry->payload = std::move(payload);
    entry->hash = chain_hash(ChainHash(), *entry);
    message.body = AppendEntries{{}, {}, {}, {entry}, {}, {}};
    cluster->step(2, Receive{message});
  };
  deliver(1, EntryKind::kConfiguration, encode(bound));
  EXPECT_FALSE(cluster->status(2).configuration.unbound())
      << "a configuration counts as soon as it is in the log";
  deliver(2, EntryKind::kEmpty, "");
  EXPECT_TRUE(cluster->has_traced(2, TraceKind::kTruncated));
  EXPECT_TRUE(cluster->status(2).configuration.unbound());
  deliver(2, EntryKind::kConfiguration, "not a configuration");
  EXPECT_TRUE(cluster->has_traced(2, TraceKind::kDiverged));
}

TEST_F(Replication, StampsGrowAlongTheLogWhateverTheClockSays) {
  start();
  cluster->step(leader, Propose{{Proposal{901, HybridTime(500, 0), "late"}}});
  cluster->step(leader, Propose{{Proposal{902, HybridTime(400, 0), "early"}}});
  cluster->settle();
  const auto& applied = cluster->node(leader).applied_entries;
  EXPECT_EQ(applied[applied.size() - 2]->time, HybridTime(500, 0));
  EXPECT_EQ(applied.back()->time, HybridTime(500, 1));
  // This also holds after a restart, when no entry is in memory.
  for (std::uint64_t id = 1; id <= 3; ++id) cluster->restart(id);
  const std::uint64_t again = cluster->elect();
  EXPECT_GT(cluster->node(again).applied_entries.back()->time, HybridTime(500, 1));
}

/// The log begins above the state, so the state has lost data. Such a member still votes and
/// acknowledges entries, but it applies nothing and does not lead until it gets a snapshot.
TEST_F(Replication, ALogThatBeginsAboveTheStateIsNeitherAppliedNorLed) {
  start();
  for (int i = 0; i < 5; ++i) cluster->propose(leader, "value");
  cluster->run(10);
  lose_entries_between_state_and_log();
  cluster->node(leader).hang_snapshots = cluster->node(other).hang_snapshots = true;
  cluster->restart(one);
  cluster->propose(leader, "more");
  cluster->run(20);
  EXPECT_EQ(cluster->status(one).durable, cluster->status(leader).last);
  EXPECT_EQ(cluster->status(one).applied, Index(2));
  // Its acknowledgements and its vote count, but it does not lead.
  cluster->crash(other);
  cluster->propose(leader, "with its help");
  cluster->run(10);
  EXPECT_EQ(cluster->status(leader).commit, cluster->status(leader).last);
  cluster->restart(other);
  cluster->run(30);
  cluster->crash(leader);
  EXPECT_EQ(cluster->elect(), other);
  // After a snapshot it is a member like any other.
  cluster->node(other).hang_snapshots = false;
  cluster->run(2 * 600);
  EXPECT_FALSE(cluster->status(one).needs_snapshot);
  EXPECT_EQ(cluster->status(one).applied, cluster->status(other).last);
  EXPECT_EQ(cluster->status(one).first, Index(5))
      << "the snapshot must not replace the log, which was whole";
}

/// Such a member may wait for long, and what it takes in meanwhile must not pile up in its memory.
TEST_F(Replication, WhatFollowsOnASnapshotWaitsOnTheDisk) {
  start(3, [](Options& options) {
    options.cache_bytes = 0;
    options.append_bytes = 300;
  });
  for (int i = 0; i < 5; ++i) cluster->propose(leader, "value");
  cluster->run(10);
  lose_entries_between_state_and_log();
  cluster->node(one).hang_install = true;
  cluster->restart(one);
  cluster->run(100);
  for (int i = 0; i < 50; ++i) {
    cluster->propose(leader, std::string(100, 'x'));
    cluster->settle();
  }
  ASSERT_EQ(cluster->status(one).durable, cluster->status(leader).last);
  ASSERT_EQ(cluster->status(one).applied, Index(2));
  EXPECT_EQ(cluster->node(one).loads_asked, 0u);
  cluster->node(one).hang_install = false;
  // The entries come from the disk while a new term is still being written. In a term that is not
  // durable, nothing may be applied.
  cluster->node(one).hang_loads = true;
  cluster->run(20);
  ASSERT_FALSE(cluster->node(one).loads.empty());
  Message beat;
  beat.from = MemberId(leader);
  beat.to = MemberId(one);
  beat.incarnation = Incarnation(100 + leader);
  beat.opening = cluster->node(leader).options.opening;
  beat.to_opening = cluster->node(one).options.opening;
  beat.term = cluster->status(one).term.next();
  beat.body = Heartbeat();
  cluster->inject(beat);
  cluster->serve_loads(one);
  cluster->node(one).hang_loads = false;
  cluster->run(100);
  EXPECT_EQ(cluster->status(one).applied, cluster->status(leader).last);
  EXPECT_GT(cluster->node(one).loads_asked, 5u) << "the entries were kept in memory";
  const auto& applied = cluster->node(one).applied_entries;
  const auto is_written = [](const EntryPtr& each) {
    return each->payload == std::string(100, 'x');
  };
  EXPECT_EQ(std::count_if(applied.begin(), applied.end(), is_written), 50);
}

TEST_F(Replication, AfterAFailedWriteNothingIsSentOrAccepted) {
  start();
  const std::uint64_t proposal = cluster->propose(leader, "value");
  cluster->network().clear();
  cluster->step(leader, PersistFailed{});
  EXPECT_TRUE(cluster->status(leader).failed);
  EXPECT_EQ(cluster->node(leader).outcomes.back().id, proposal);
  EXPECT_EQ(cluster->node(leader).outcomes.back().code, base::Code::kLeadershipLost);
  cluster->tick(leader, 200);
  cluster->tick(one, 5);
  EXPECT_TRUE(cluster->network().empty());
  cluster->propose(leader, "value");
  EXPECT_EQ(cluster->node(leader).outcomes.back().code, base::Code::kUnavailable);
  const std::uint64_t read = cluster->read(leader);
  EXPECT_EQ(cluster->node(leader).reads[read].code, base::Code::kUnavailable);
}

TEST(KnownCommits, CountOnlyForTheSameEntry) {
  Cluster cluster(3);
  const std::uint64_t leader = cluster.elect(), follower = leader % 3 + 1;
  cluster.run(10);
  cluster.propose(leader, "x");
  cluster.settle();
  const CoreStatus told = cluster.status(leader);
  ASSERT_EQ(told.commit, told.last);
  cluster.isolate(follower);
  cluster.run(200);
  cluster.step(follower, KnownCommit{told.last.next(), told.last_hash});
  cluster.step(follower, KnownCommit{told.last, ChainHash{told.last_hash.value + 1}});
  EXPECT_LT(cluster.status(follower).commit, told.last);
  cluster.step(follower, KnownCommit{told.last, told.last_hash});
  cluster.settle();
  EXPECT_EQ(cluster.status(follower).applied, told.last);
}

}  // namespace
}  // namespace raft::testing
