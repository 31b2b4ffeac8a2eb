// A round of ReadIndex was closed only by an answer. If a removal left the leader as the only
// voter, no answer came, and all later reads waited behind that round.
#include <gtest/gtest.h>

#include <vector>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

/// Reads arrive at each step of a removal from two voters to one, and the follower's answers to
/// heartbeats are lost.
TEST(ReadAcrossARemoval, IsAnsweredByTheOnlyVoter) {
  for (int steps_before = 0; steps_before < 6; ++steps_before) {
    SCOPED_TRACE(steps_before);
    Cluster cluster(2);
    const std::uint64_t leader = cluster.elect();
    cluster.run(10);
    Configuration next = cluster.status(leader).configuration;
    std::erase_if(next.voters, [&](const Member& voter) { return voter.id.value != leader; });
    cluster.change(leader, next);
    std::vector<std::uint64_t> reads;
    for (int step = 0; step < 6; ++step) {
      if (step >= steps_before) reads.push_back(cluster.read(leader));
      std::erase_if(cluster.network(), [](const Message& each) {
        return std::holds_alternative<HeartbeatReply>(each.body);
      });
      cluster.deliver();
      for (const std::uint64_t id : {1, 2}) cluster.persist(id);
    }
    ASSERT_EQ(cluster.status(leader).configuration, next);
    for (const std::uint64_t read : reads) {
      ASSERT_TRUE(cluster.node(leader).reads.contains(read));
      EXPECT_EQ(cluster.node(leader).reads.at(read).code, base::Code::kOk);
    }
  }
}

}  // namespace
}  // namespace raft::testing
