// A member that has withdrawn its support campaigns, and still takes the leader's entries. If one
// of them made it a learner, it went on campaigning, won, and failed a CHECK.
#include <gtest/gtest.h>

#include <vector>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

TEST(DemotedPreCandidate, EndsItsCampaign) {
  Cluster cluster(3, 1, [](Options& options) { options.step_down_on_stall = false; });
  const std::uint64_t leader = cluster.elect();
  cluster.run(10);
  const std::uint64_t demoted = leader % 3 + 1, other = demoted % 3 + 1;
  cluster.step(leader, SelfAssessment{false, "it is stuck"});
  cluster.cut(demoted, other);
  cluster.cut(other, demoted);
  while (cluster.status(demoted).role == Role::kFollower) {
    cluster.tick(leader);
    cluster.tick(demoted);
    cluster.settle();
  }
  ASSERT_EQ(cluster.status(demoted).role, Role::kPreCandidate);

  Configuration next = cluster.status(leader).configuration;
  next.learners.push_back(*next.find(MemberId(demoted)));
  std::erase_if(next.voters, [&](const Member& voter) { return voter.id.value == demoted; });
  cluster.change(leader, next);
  cluster.settle();
  ASSERT_EQ(cluster.status(demoted).configuration, next);
  EXPECT_EQ(cluster.status(demoted).role, Role::kFollower);

  cluster.heal();
  cluster.restart(leader);
  cluster.run(200);
  EXPECT_FALSE(cluster.has_traced(demoted, TraceKind::kBecameCandidate));
  EXPECT_NE(cluster.leader(), 0u);
}

}  // namespace
}  // namespace raft::testing
