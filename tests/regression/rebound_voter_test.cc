// A joint configuration could name one voter with two data directories. The acknowledgements of the
// new directory then counted for the old one, too, so a commit needed no majority of the old
// voters.
#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

TEST(ReboundVoter, IsRefused) {
  Cluster cluster(3);
  const std::uint64_t leader = cluster.elect();
  cluster.run(10);
  const CoreStatus before = cluster.status(leader);
  for (std::size_t voter = 0; voter < 3; ++voter) {
    Configuration next = before.configuration;
    next.voters[voter].incarnation = Incarnation(999);
    cluster.change(leader, next);
    EXPECT_EQ(cluster.node(leader).outcomes.back().code, base::Code::kInvalidArgument);
    EXPECT_EQ(cluster.status(leader).last, before.last);
  }
}

}  // namespace
}  // namespace raft::testing
