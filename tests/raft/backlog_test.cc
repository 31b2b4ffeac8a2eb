// A follower takes in no entries while too many committed ones wait to be applied. It used to drop
// them without an answer. Its leader took that for a broken link, and stepped down when a majority
// did it for 4T, although every member lived.
#include <gtest/gtest.h>

#include <algorithm>

#include "raft/progress.h"
#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

/// A leader whose two followers have a backlog, and new entries that neither of them takes.
class Backlog : public ::testing::Test {
 protected:
  static void tune(Options& options) {
    options.unapplied_bytes = 1000;
    options.stall_ticks = 100'000;  // the state machines are slow, but they do not hang
  }
  void SetUp() override {
    leader_ = cluster_.elect();
    cluster_.run(10);
    term_ = cluster_.status(leader_).term;
    apply_hangs(true);
    for (int i = 0; i < 20; ++i) {
      cluster_.propose(leader_, std::string(250, 'x'));
      cluster_.run(1);
    }
    for (const std::uint64_t id : {leader_ % 3 + 1, (leader_ + 1) % 3 + 1}) {
      ASSERT_LT(cluster_.status(id).last, cluster_.status(leader_).last) << "member " << id;
    }
  }
  void apply_hangs(bool hangs) {
    for (std::uint64_t id = 1; id <= 3; ++id) {
      if (id != leader_) cluster_.node(id).hang_apply = hangs;
    }
  }

  Cluster cluster_{3, 1, tune};
  std::uint64_t leader_ = 0;
  Term term_;
};

TEST_F(Backlog, OfAMajorityDoesNotDeposeTheLeader) {
  cluster_.run(600);
  EXPECT_EQ(cluster_.leader(), leader_);
  EXPECT_EQ(cluster_.status(leader_).term, term_);
  EXPECT_LT(cluster_.status(leader_).commit, cluster_.status(leader_).last);
  apply_hangs(false);
  cluster_.run(60);
  EXPECT_EQ(cluster_.status(leader_).term, term_);
  for (std::uint64_t id = 1; id <= 3; ++id) {
    EXPECT_EQ(cluster_.status(id).applied, cluster_.status(leader_).last) << "member " << id;
  }
}

TEST_F(Backlog, IsNotAddedToAtFullSpeed) {
  (void)cluster_.take_lines();
  cluster_.run(300);
  const std::vector<std::string> lines = cluster_.take_lines();
  const auto sent = std::count_if(lines.begin(), lines.end(), [](const std::string& line) {
    return line.find("send AppendEntries ") != std::string::npos;
  });
  // To each of two followers once in T/2, which is 15 ticks.
  EXPECT_LE(sent, 50);
  EXPECT_GE(sent, 20) << "the leader must find out when the backlog is gone";
}

TEST(ProgressOfABacklog, WaitsForTheWatchdogAndIsNotStuck) {
  Progress progress(Index(8));
  progress.sent(Index(7), 0);
  ASSERT_TRUE(progress.acknowledged(Index(7)));
  progress.sent(Index(9), 10);
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(progress.tick(true, false, 15));
  EXPECT_EQ(progress.stuck_ticks(), 10u);
  progress.postponed();
  EXPECT_EQ(progress.stuck_ticks(), 0u);
  EXPECT_EQ(progress.next(), Index(8)) << "what it did not take is sent again";
  EXPECT_FALSE(progress.may_send(3, 100));
  for (int i = 0; i < 14; ++i) EXPECT_FALSE(progress.tick(true, false, 15));
  EXPECT_TRUE(progress.tick(true, false, 15));
  progress.resend();
  EXPECT_TRUE(progress.may_send(3, 100));
}

}  // namespace
}  // namespace raft::testing
