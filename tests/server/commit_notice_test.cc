// A follower with waiters learns of a commit without any tick, and others cost no message.
#include <gtest/gtest.h>

#include "tests/server/members.h"

namespace server::testing {
namespace {

class CommitNotice : public ::testing::Test {
 protected:
  CommitNotice() {
    for (std::size_t i = 0; i < members_.size(); ++i) members_.at(i).is_watched = false;
    for (int i = 0; i < 10; ++i) members_.tick();
  }
  void write() {
    leader_.replica().write(++request_, "x");
    leader_.replica().pump();
    members_.settle();
  }
  bool is_current() { return follower_.status().core.commit == leader_.status().core.last; }

  Members members_{3};
  Member& leader_ = members_.elect();
  Member& follower_ = follower_of(members_, leader_);
  std::uint64_t request_ = 0;
};

TEST_F(CommitNotice, AlsoReachesTheFollowerThatAcknowledgesLast) {
  follower_.is_watched = true;
  for (const bool is_last : {false, true}) {
    follower_.log_hangs = is_last;
    write();
    follower_.log_hangs = false;
    members_.settle();
    EXPECT_TRUE(is_current()) << is_last;
  }
}

TEST_F(CommitNotice, IsNotSentUntilAWatchBegins) {
  write();
  EXPECT_FALSE(is_current());
  follower_.is_watched = true;
  follower_.replica().pump();
  members_.settle();
  EXPECT_TRUE(is_current());
}

TEST_F(CommitNotice, IsSentWhileAClientIsConnected) {
  for (const bool is_connected : {true, false}) {
    follower_.is_connected = is_connected;
    write();
    EXPECT_EQ(is_current(), is_connected);
  }
}

TEST_F(CommitNotice, EndsAReadThatCameBeforeTheAcknowledgement) {
  follower_.log_hangs = true;
  write();
  follower_.replica().read(99, {});
  follower_.replica().pump();
  members_.settle();
  follower_.log_hangs = false;
  members_.settle();
  EXPECT_TRUE(follower_.finished.contains(99));
}

TEST_F(CommitNotice, IsNotSentForAWriterThatNeverPausesUntilItDoes) {
  follower_.is_watched = true;
  for (int i = 0; i < 100; ++i) write();
  EXPECT_FALSE(is_current());
  for (int i = 0; i < 2; ++i) members_.tick();
  EXPECT_TRUE(is_current());
  write();
  EXPECT_TRUE(is_current());
}

TEST_F(CommitNotice, IsNotSentWhileMoreEntriesAreUnderWay) {
  follower_.is_watched = true;
  for (std::size_t i = 0; i < members_.size(); ++i)
    members_.at(i).log_hangs = &members_.at(i) != &follower_;
  write();
  follower_.log_hangs = true;
  write();
  leader_.log_hangs = false;
  members_.settle();
  EXPECT_TRUE(leader_.finished.contains(1));
  EXPECT_LT(follower_.status().core.commit, leader_.status().core.commit);
}

}  // namespace
}  // namespace server::testing
