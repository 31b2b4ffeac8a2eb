// The closing of a session that nobody awaits costs its client no commit, and the next one no sync.
#include <gtest/gtest.h>

#include "tests/server/members.h"

namespace server::testing {
namespace {

TEST(LaterWrites, ShareTheNextSyncOrGoAloneAfterAWhile) {
  Members members(3);
  Member& leader = members.elect();
  members.tick();
  EXPECT_FALSE(follower_of(members, leader).replica().write_later(1, "x"));
  ASSERT_TRUE(leader.replica().write_later(1, "x"));
  leader.replica().pump();
  EXPECT_EQ(code_of(leader, 1), base::Code::kOk);
  EXPECT_TRUE(leader.persists.empty());
  leader.replica().write(2, "y");
  leader.replica().pump();
  ASSERT_EQ(leader.persists.size(), 1u);
  EXPECT_EQ(leader.persists[0].entries.size(), 2u);

  const base::Index last = leader.status().core.last;
  ASSERT_TRUE(leader.replica().write_later(3, "z"));
  for (int i = 0; i < 20; ++i) members.tick();
  leader.replica().pump();
  members.settle();
  EXPECT_EQ(leader.status().core.applied, last.next());
}

}  // namespace
}  // namespace server::testing
