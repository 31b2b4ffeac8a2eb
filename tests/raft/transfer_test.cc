// A leadership transfer to a member behind a narrow link, while clients write.
#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

class LaggingSuccessor : public ::testing::Test {
 protected:
  /// The successor lacks so many entries, and has 10 s.
  void begin(int lag) {
    cluster_.keep_lines(false);
    cluster_.node(next_).hang_log = true;
    for (int i = 0; i < lag; ++i) write();
    cluster_.step(first_, TransferLeadership{900'000, MemberId(next_), "", 0, 1000});
  }
  base::Code write() {
    cluster_.propose(first_, std::string(1000, 'v'));
    const base::Code code = cluster_.node(first_).outcomes.back().code;
    cluster_.settle();
    return code;
  }
  /// Until the transfer has ended. The successor takes an entry in every second tick.
  void run(int ticks_per_write) {
    for (int tick = 0; tick < 1500 && cluster_.leader() == first_ && !is_aborted(); ++tick) {
      if (tick % ticks_per_write == 0) ticks_[write()] += ticks_per_write;
      if (tick % 2 == 0) cluster_.persist(next_, 1);
      cluster_.run(1);
    }
    cluster_.node(next_).hang_log = false;
    cluster_.run(10);
  }
  bool is_aborted() { return cluster_.has_traced(first_, TraceKind::kTransferAborted); }

  Cluster cluster_{3, 1, [](Options& options) { options.append_bytes = 1; }};
  const std::uint64_t first_ = cluster_.elect(), next_ = first_ % 3 + 1;
  std::map<base::Code, int> ticks_;  // in which writes got this answer
};

TEST_F(LaggingSuccessor, CatchesUpWhileWritesGoOn) {
  begin(200);
  run(6);
  EXPECT_EQ(cluster_.leader(), next_);
  EXPECT_GE(ticks_[base::Code::kOk], 400);
  EXPECT_LE(ticks_[base::Code::kNotLeader], 100);
  EXPECT_EQ(ticks_[base::Code::kOverloaded], 0);
}

TEST_F(LaggingSuccessor, ThrottlesWritesThatItCannotFollow) {
  begin(120);
  run(1);
  EXPECT_EQ(cluster_.leader(), next_);
  EXPECT_GT(ticks_[base::Code::kOverloaded], 0);
  EXPECT_LE(ticks_[base::Code::kNotLeader], 100);
}

TEST_F(LaggingSuccessor, ThatIsTooFarBehindCostsNoWrite) {
  begin(1000);
  run(2);
  EXPECT_EQ(cluster_.leader(), first_);
  EXPECT_EQ(ticks_[base::Code::kNotLeader] + ticks_[base::Code::kOverloaded], 0);
  const auto& trace = cluster_.node(first_).trace;
  const auto end = std::ranges::find(trace, TraceKind::kTransferAborted, &TraceEvent::kind);
  ASSERT_NE(end, trace.end());
  EXPECT_NE(end->detail.find("it lags by 1000 entries"), std::string::npos) << end->detail;
}

TEST_F(LaggingSuccessor, DoesNotHoldUpASlowLeader) {
  begin(200);
  cluster_.step(first_, TransferLeadership{900'001, MemberId(next_ % 3 + 1)});
  cluster_.run(2);
  EXPECT_EQ(cluster_.leader(), next_ % 3 + 1);
}

TEST_F(LaggingSuccessor, DoesNotHoldUpALeaderThatStops) {
  begin(200);
  cluster_.step(first_, StepDown{"it stops"});
  cluster_.run(2);
  EXPECT_EQ(cluster_.leader(), next_ % 3 + 1);
}

}  // namespace
}  // namespace raft::testing
