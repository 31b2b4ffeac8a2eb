// An acknowledgement named the ordinal that was durable when it was made, and not the one that it
// waited for. So the leader committed by a write of which it had not heard, and did not notice if a
// disk that ignores fsync lost exactly that write.
#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

TEST(AcknowledgedOrdinal, LetsTheLeaderNoticeTheLossOfTheWriteThatItHasCounted) {
  Cluster cluster(3, 3);
  const std::uint64_t leader = cluster.elect();
  cluster.run(10);
  const std::uint64_t follower = leader % 3 + 1;
  cluster.isolate(follower % 3 + 1);
  const Disk before = cluster.node(follower).disk;
  cluster.propose(leader, "acknowledged");
  cluster.settle();
  ASSERT_EQ(cluster.status(leader).commit, cluster.status(leader).last);

  cluster.crash(follower);
  cluster.node(follower).disk = before;
  cluster.restart(follower);
  cluster.run(20);
  EXPECT_FALSE(cluster.node(follower).quarantines.empty());
}

}  // namespace
}  // namespace raft::testing
