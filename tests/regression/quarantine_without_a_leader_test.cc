// A member that had lost its whole log ended its quarantine when empty directories told it their
// term 0. No leader had repaired it, and it could then vote a second time in term 1.
#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

TEST(QuarantineWithoutALeader, DoesNotEndInTermZero) {
  Cluster cluster(3);
  cluster.crash(1);
  cluster.node(1).disk.quarantined = true;
  cluster.restart(1);
  for (int i = 0; i < 10; ++i) {
    cluster.tick(1);
    cluster.settle();
  }
  EXPECT_TRUE(cluster.status(1).quarantined);
}

}  // namespace
}  // namespace raft::testing
