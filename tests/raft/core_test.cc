// A cluster without faults that elects a leader, replicates entries and answers reads.
#include "raft/core.h"

#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

TEST(Core, ElectsReplicatesAndReads) {
  for (const std::uint64_t size : {1u, 3u, 5u}) {
    Cluster cluster(size);
    const std::uint64_t leader = cluster.elect();
    ASSERT_NE(leader, 0u);
    EXPECT_FALSE(cluster.status(leader).configuration.unbound());
    for (int i = 0; i < 20; ++i) cluster.propose(leader, "write " + std::to_string(i));
    cluster.run(10);
    const std::uint64_t read = cluster.read(leader);
    cluster.settle();
    ASSERT_TRUE(cluster.node(leader).reads.contains(read));
    EXPECT_EQ(cluster.node(leader).reads[read].code, base::Code::kOk);
    EXPECT_EQ(cluster.node(leader).reads[read].index, Index(21));
    for (std::uint64_t id = 1; id <= size; ++id) {
      ASSERT_EQ(cluster.node(id).applied_entries.size(), 21u) << "member " << id << " of " << size;
      EXPECT_EQ(cluster.node(id).applied_entries[20]->payload, "write 19");
      EXPECT_EQ(cluster.status(id).leader, MemberId(leader));
      EXPECT_EQ(cluster.status(id).cut_floor, Index(21));
    }
  }
}

TEST(Core, AHundredProposalsAreOneWriteAndOneMessageAFollower) {
  Cluster cluster(3);
  const std::uint64_t leader = cluster.elect();
  cluster.run(5);
  Propose propose;
  for (std::uint64_t i = 0; i < 100; ++i) propose.proposals.push_back({1000 + i, {}, "value"});
  const Output output = cluster.step(leader, propose);
  ASSERT_EQ(output.persist.size(), 1u);
  EXPECT_EQ(output.persist[0].entries.size(), 100u);
  EXPECT_EQ(output.send.size(), 2u);
  EXPECT_EQ(output.outcomes.size(), 100u);
}

TEST(Core, NothingIsDueBeforeTheIdleTicksAreOver) {
  Cluster cluster(3);
  const std::uint64_t leader = cluster.elect(), follower = leader % 3 + 1;
  cluster.run(20);
  std::uint32_t longest = 0;
  for (int i = 0; i < 10; ++i) {
    const std::uint32_t idle = cluster.core(leader).idle_ticks();
    longest = std::max(longest, idle);
    for (std::uint32_t tick = 1; tick < idle; ++tick)
      EXPECT_TRUE(cluster.step(leader, Tick{1}).send.empty());
    EXPECT_FALSE(cluster.step(leader, Tick{1}).send.empty());
    cluster.settle();
  }
  EXPECT_EQ(longest, Options().heartbeat_ticks);
  EXPECT_GT(cluster.core(follower).idle_ticks(), Options().heartbeat_ticks);

  cluster.propose(leader, "under way");
  EXPECT_GT(cluster.core(leader).idle_ticks(), 1u);
  cluster.step(leader, Tick{Options().heartbeat_ticks});
  EXPECT_EQ(cluster.core(leader).idle_ticks(), 1u) << "it takes long";
  cluster.run(20);
  cluster.isolate(follower);
  cluster.run(3 * Options().heartbeat_ticks);
  EXPECT_EQ(cluster.core(leader).idle_ticks(), 1u);
  EXPECT_EQ(cluster.core(follower).idle_ticks(), 1u);
}

TEST(Core, SurvivesTheCrashOfEveryMember) {
  Cluster cluster(3);
  std::uint64_t leader = cluster.elect();
  cluster.propose(leader, "kept");
  cluster.settle();
  for (std::uint64_t id = 1; id <= 3; ++id) cluster.restart(id);
  leader = cluster.elect();
  cluster.run(10);
  for (std::uint64_t id = 1; id <= 3; ++id) {
    ASSERT_GE(cluster.node(id).applied_entries.size(), 3u);
    EXPECT_EQ(cluster.node(id).applied_entries[1]->payload, "kept");
  }
}

}  // namespace
}  // namespace raft::testing
