// The configuration is part of the state. A member that had lost its state therefore knew no
// members, and ignored their requests for entries. It refused its vote to a shorter log, and could
// not lead itself. So nobody was elected for as long as the third member was away.
#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

class PullWithoutAState : public ::testing::Test {
 protected:
  /// The old leader has one entry that nobody else has, and a log that was cut.
  void SetUp() override {
    stateless_ = cluster_.elect();
    whole_ = stateless_ % 3 + 1;
    away_ = whole_ % 3 + 1;
    for (int i = 0; i < 5; ++i) cluster_.propose(stateless_, "committed");
    cluster_.run(10);
    committed_ = cluster_.status(stateless_).commit;
    cluster_.cut_log(stateless_, committed_.previous());
    cluster_.isolate(stateless_);
    cluster_.propose(stateless_, "open");
    cluster_.settle();
    cluster_.crash(away_);
  }
  void lose_state() {
    cluster_.crash(stateless_);
    cluster_.node(stateless_).disk.applied = Index();
    cluster_.node(stateless_).disk.first_configuration = {};
    cluster_.restart(stateless_);
    ASSERT_TRUE(cluster_.status(stateless_).needs_snapshot);
    ASSERT_TRUE(cluster_.status(stateless_).configuration.voters.empty());
  }

  Cluster cluster_{3};
  std::uint64_t stateless_ = 0, whole_ = 0, away_ = 0;
  Index committed_;
};

TEST_F(PullWithoutAState, LetsTheMemberWithAStateLead) {
  lose_state();
  cluster_.heal();
  cluster_.run(300);
  EXPECT_TRUE(cluster_.has_traced(whole_, TraceKind::kPulled));
  ASSERT_EQ(cluster_.leader(), whole_);
  EXPECT_GT(cluster_.status(whole_).commit, committed_);
  EXPECT_FALSE(cluster_.status(stateless_).needs_snapshot);
}

TEST_F(PullWithoutAState, AMemberThatKnowsTheOthersGivesAStrangerNothing) {
  Message pull;
  pull.from = MemberId(9);
  pull.to = MemberId(whole_);
  pull.incarnation = Incarnation(9);
  pull.opening = {1, 9};
  pull.term = cluster_.status(whole_).term;
  pull.body = Pull{};
  cluster_.network().clear();
  cluster_.inject(pull);
  EXPECT_TRUE(cluster_.network().empty());
}

}  // namespace
}  // namespace raft::testing
