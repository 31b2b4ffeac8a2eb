// A member joined the cluster later, and leads now. A follower then loses the part of its log in
// which that member was added. The leader tells the follower of the loss. The bug: the follower
// followed this leader, but ignored its refusals, because its configuration did not name the
// leader. So the follower was never put into quarantine, and never repaired.
//
// Found by simulator seed 42110 (3 nodes).
#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

TEST(RefusalOfANewLeader, IsHeardByAFollowerWhoseConfigurationLacksTheLeader) {
  Cluster cluster(3);
  const std::uint64_t first_leader = cluster.elect();
  const std::uint64_t follower = first_leader % 3 + 1;
  constexpr std::uint64_t kJoined = 4;
  cluster.run(10);
  const Disk before_the_change = cluster.node(follower).disk;
  cluster.join(kJoined);
  Configuration next = cluster.status(first_leader).configuration;
  next.learners = {{MemberId(kJoined), {}, "", "", "", true}};
  cluster.change(first_leader, next);
  cluster.run(100);
  cluster.step(first_leader, TransferLeadership{1, MemberId(kJoined)});
  cluster.run(20);
  ASSERT_EQ(cluster.status(kJoined).role, Role::kLeader);

  cluster.roll_back(follower, before_the_change, 1);
  cluster.restart(follower);  // with a new epoch, as after a disk that ignored flushes
  cluster.run(200);
  EXPECT_EQ(cluster.status(follower).last, cluster.status(kJoined).last);
  EXPECT_FALSE(cluster.status(follower).quarantined);
}

}  // namespace
}  // namespace raft::testing
