// A member that has lost its whole log does not know which data directories the voters have. It
// took the term of an empty directory for that of the voter under whose name it ran.
#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

TEST(TermOfAnotherDirectory, DoesNotEndAQuarantine) {
  Cluster cluster(3, 3);
  const std::uint64_t leader = cluster.elect();
  cluster.run(10);
  const std::uint64_t lost = leader % 3 + 1, voter = lost % 3 + 1;
  const Disk voters_disk = cluster.node(voter).disk;
  const Incarnation voters_directory = cluster.node(voter).options.incarnation;
  cluster.wipe(voter);
  cluster.restart(voter);
  cluster.crash(lost);
  Disk& disk = cluster.node(lost).disk;
  disk.entries.clear();
  disk.applied = Index();
  disk.hard_state = {};
  disk.quarantined = true;
  cluster.restart(lost);

  cluster.isolate(leader);
  cluster.run(6);  // the empty directory answers
  cluster.crash(voter);
  cluster.heal();
  cluster.step(leader, LinkUp{MemberId(lost)});
  cluster.run(25);
  ASSERT_EQ(cluster.status(leader).role, Role::kLeader);
  ASSERT_EQ(cluster.status(lost).last, cluster.status(leader).last);
  EXPECT_TRUE(cluster.status(lost).quarantined) << "the voter itself has not told its term";

  cluster.node(voter).options.incarnation = voters_directory;
  cluster.node(voter).applied_entries = cluster.node(leader).applied_entries;
  cluster.roll_back(voter, voters_disk, 1);
  cluster.restart(voter);
  cluster.run(20);
  EXPECT_FALSE(cluster.status(lost).quarantined);
}

}  // namespace
}  // namespace raft::testing
