// Raft where every disk is slow, or links are long or narrow: it must elect a leader and keep it.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

/// A cluster in which each fsync and each message takes some ticks.
class SlowWorld {
 public:
  explicit SlowWorld(std::uint64_t seed) : cluster(3, seed) {
    cluster.keep_lines(false);
    cluster.elect();
    for (std::uint64_t id = 1; id <= 3; ++id) cluster.node(id).hang_log = true;
  }

  /// The leader gets a proposal every 100 ticks, as from a member's own probe.
  void run(std::uint32_t ticks) {
    for (std::uint32_t i = 0; i < ticks; ++i, ++now_) {
      if (now_ % 100 == 0 && cluster.leader() != 0) cluster.propose(cluster.leader(), "value");
      for (std::uint64_t id = 1; id <= 3; ++id)
        if (cluster.node(id).core != nullptr) tick(id);
      for (Message& message : std::exchange(cluster.network(), {})) send(std::move(message));
      while (!under_way_.empty() && under_way_.begin()->first <= now_)
        cluster.inject(under_way_.extract(under_way_.begin()).mapped());
    }
  }
  bool commits_within(std::uint32_t ticks) {
    for (std::uint32_t i = 0; i < ticks; ++i) {
      if (cluster.leader() != 0 && cluster.status(cluster.leader()).can_read) return true;
      run(1);
    }
    return false;
  }

  Cluster cluster;
  std::map<std::uint64_t, std::uint32_t> fsync_ticks;  // by member
  std::uint32_t one_way_ticks = 0;
  std::uint32_t chunk_ticks = 0;  // for which a chunk of a snapshot fills its link
  std::vector<std::uint64_t> sent_chunks;

 private:
  struct Batch {
    std::size_t writes = 0;
    std::uint32_t done = 0;
  };

  /// As the log thread does: one fsync for all that waits, and a second one for term and vote.
  void tick(std::uint64_t id) {
    cluster.tick(id);
    Batch& batch = batches_[id];
    if (batch.writes > 0 && batch.done <= now_) cluster.persist(id, std::exchange(batch.writes, 0));
    const auto& writes = cluster.node(id).writes;
    if (batch.writes == 0) {
      const bool votes = std::any_of(writes.begin(), writes.end(),
                                     [](const auto& each) { return each.hard_state.has_value(); });
      batch = {writes.size(), now_ + fsync_ticks[id] * (votes ? 2 : 1)};
    }
    cluster.apply(id);
    cluster.serve_loads(id);
    cluster.serve_snapshots(id);
  }
  void send(Message message) {
    if (cluster.node(message.to.value).core == nullptr) return;
    std::uint32_t leaves = now_;
    if (const auto* snapshot = std::get_if<InstallSnapshot>(&message.body)) {
      sent_chunks.push_back(snapshot->chunk);
      leaves = link_free_ = std::max(link_free_, now_) + chunk_ticks;
    }
    under_way_.emplace(leaves + one_way_ticks, std::move(message));
  }

  std::uint32_t now_ = 0, link_free_ = 0;
  std::map<std::uint64_t, Batch> batches_;
  std::multimap<std::uint32_t, Message> under_way_;
};

TEST(SlowWorlds, WhereAllDisksAreSlowALeaderStaysAndIsReplacedAfterItsDeath) {
  for (const std::uint32_t fsync : {5u, 20u, 45u, 70u, 150u, 250u}) {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
      SCOPED_TRACE("fsync " + std::to_string(fsync) + ", seed " + std::to_string(seed));
      SlowWorld world(seed);
      world.one_way_ticks = seed % 2 == 0 ? 20 : 0;
      world.fsync_ticks = {{1, fsync}, {2, fsync}, {3, fsync}};
      const std::uint32_t bound = 600 + 40 * fsync;
      world.run(bound);
      const std::uint64_t leader = world.cluster.leader();
      ASSERT_NE(leader, 0u);
      const CoreStatus before = world.cluster.status(leader);
      world.run(2000);
      EXPECT_EQ(world.cluster.status(leader).role, Role::kLeader);
      EXPECT_EQ(world.cluster.status(leader).term, before.term);
      EXPECT_GE(world.cluster.status(leader).commit, before.commit + 15);
      world.cluster.crash(leader);
      EXPECT_TRUE(world.commits_within(bound));
    }
  }
}

TEST(SlowWorlds, ALeaderStaysWhenAllDisksBecomeSlowAtOnce) {
  for (const std::uint32_t fsync : {70u, 150u, 400u}) {
    for (const std::uint32_t one_way : {0u, 14u}) {
      SCOPED_TRACE("fsync " + std::to_string(fsync) + ", one way " + std::to_string(one_way));
      SlowWorld world(1);
      world.one_way_ticks = one_way;
      world.run(300);
      const std::uint64_t leader = world.cluster.leader();
      const CoreStatus before = world.cluster.status(leader);
      world.fsync_ticks = {{1, fsync}, {2, fsync * 4 / 5}, {3, fsync * 9 / 10}};
      world.run(2000);
      EXPECT_EQ(world.cluster.status(leader).term, before.term);
      EXPECT_GE(world.cluster.status(leader).commit, before.commit + 12);
      for (std::uint64_t id = 1; id <= 3; ++id) {
        EXPECT_FALSE(world.cluster.has_traced(id, TraceKind::kStalled)) << id;
        EXPECT_FALSE(world.cluster.has_traced(id, TraceKind::kSupportWithdrawn)) << id;
      }
    }
  }
}

TEST(SlowWorlds, ALeaderStaysWhileAllApplySlowlyButNotWhenAllHang) {
  Cluster cluster(3);
  const std::uint64_t leader = cluster.elect();
  for (std::uint64_t id = 1; id <= 3; ++id) cluster.node(id).hang_apply = true;
  for (int i = 0; i < 5; ++i) {
    cluster.propose(leader, "value");
    cluster.run(150);
    for (std::uint64_t id = 1; id <= 3; ++id) cluster.apply(id);
  }
  EXPECT_FALSE(cluster.has_traced(leader, TraceKind::kSteppedDown));
  cluster.propose(leader, "value");
  cluster.run(610);
  EXPECT_EQ(cluster.leader(), 0u);
}

/// Two fsyncs at the candidate, two at the voter, and one for the first entry.
TEST(SlowWorlds, TheFirstSlowWritesAreThoseOfAnElectionAndItSucceeds) {
  for (const std::uint32_t fsync : {20u, 70u, 150u, 250u}) {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
      SlowWorld world(seed);
      world.run(50);
      world.fsync_ticks = {{1, fsync}, {2, fsync}, {3, fsync}};
      world.cluster.crash(world.cluster.leader());
      EXPECT_TRUE(world.commits_within(70 + 5 * fsync)) << "fsync " << fsync << ", seed " << seed;
    }
  }
}

TEST(SlowWorlds, AForwardedReadWaitsAsLongAsAnswersTake) {
  for (const std::uint32_t one_way : {8u, 20u, 28u}) {
    SlowWorld world(1);
    const std::uint64_t follower = world.cluster.leader() % 3 + 1;
    const auto read = [&](std::uint32_t ticks) {
      const std::uint64_t id = world.cluster.read(follower);
      world.run(ticks);
      const auto& reads = world.cluster.node(follower).reads;
      return reads.contains(id) ? std::optional(reads.at(id).code) : std::nullopt;
    };
    world.one_way_ticks = one_way / 2;
    world.run(100);
    world.one_way_ticks = one_way;
    read(200);
    EXPECT_EQ(read(200), base::Code::kOk) << one_way;
    // Once answers are prompt again, a lost question is noticed after T.
    world.one_way_ticks = 0;
    world.run(100);
    EXPECT_EQ(read(10), base::Code::kOk) << one_way;
    world.one_way_ticks = 1000;
    EXPECT_EQ(read(30), base::Code::kNoLeader) << one_way;
  }
}

TEST(SlowWorlds, AFastCandidateWaitsForTheOnlyOtherVoter) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    SlowWorld world(seed);
    const std::uint64_t leader = world.cluster.leader();
    world.fsync_ticks[leader % 3 + 1] = 150;
    world.run(1000);
    world.cluster.crash(leader);
    EXPECT_TRUE(world.commits_within(6000)) << "seed " << seed;
  }
}

TEST(SlowWorlds, ASlowDiskThatHangsStillCostsTheLeadership) {
  SlowWorld world(1);
  world.fsync_ticks = {{1, 70}, {2, 70}, {3, 70}};
  world.run(3000);
  const std::uint64_t leader = world.cluster.leader();
  ASSERT_NE(leader, 0u);
  world.fsync_ticks[leader] = 1'000'000;
  world.run(200 + 3 * 70);
  EXPECT_NE(world.cluster.status(leader).role, Role::kLeader);
  EXPECT_TRUE(world.commits_within(1000));
}

TEST(SlowWorlds, ChunksAreNotSentAgainWhileANarrowLinkCarriesThem) {
  for (const std::uint32_t chunk_ticks : {40u, 84u, 150u}) {
    SlowWorld world(1);
    Cluster& cluster = world.cluster;
    const std::uint64_t leader = cluster.leader(), behind = leader % 3 + 1;
    cluster.crash(behind);
    for (int i = 0; i < 60; ++i) cluster.propose(leader, "value");
    world.run(20);
    cluster.cut_log(leader, cluster.status(leader).applied);
    world.chunk_ticks = chunk_ticks;
    cluster.restart(behind);
    world.run(10'000);
    ASSERT_TRUE(cluster.has_traced(behind, TraceKind::kSnapshotInstalled)) << chunk_ticks;
    const std::set<std::uint64_t> chunks(world.sent_chunks.begin(), world.sent_chunks.end());
    ASSERT_GE(chunks.size(), 10u);
    EXPECT_LE(world.sent_chunks.size() * 10, chunks.size() * 13) << chunk_ticks;
  }
}

/// The first chunk makes a database, which takes about 50 fsyncs.
TEST(SlowWorlds, AChunkMayTakeMinutesToStoreUnlessTheDiskHangs) {
  struct Row {
    std::uint32_t seconds;
    bool fit, is_dropped;
  };
  for (const Row row :
       {Row{75, true, false}, Row{200, true, false}, Row{90, false, true}, Row{340, true, true}}) {
    SCOPED_TRACE(row.seconds);
    Cluster cluster(3, 1);
    cluster.keep_lines(false);
    cluster.elect();
    const std::uint64_t leader = cluster.leader(), behind = leader % 3 + 1;
    cluster.crash(behind);
    for (int i = 0; i < 60; ++i) cluster.propose(leader, "value");
    cluster.run(20);
    cluster.cut_log(leader, cluster.status(leader).applied);
    cluster.restart(behind);
    cluster.node(behind).hang_snapshots = true;
    cluster.run(200);
    ASSERT_TRUE(cluster.has_traced(behind, TraceKind::kSnapshotReceiving));
    SelfAssessment assessment;
    assessment.fit = row.fit;
    cluster.step(behind, assessment);
    // The leader's disk is as slow, so it is late with each copy of the chunk.
    for (std::uint32_t second = 0; second < row.seconds; ++second) {
      cluster.node(leader).hang_snapshots = second % 8 != 0;
      cluster.run(100);
    }
    EXPECT_EQ(cluster.has_traced(leader, TraceKind::kSnapshotDropped), row.is_dropped);
  }
}

}  // namespace
}  // namespace raft::testing
