// Two of three nodes are down: what the third one and the client report.
#include <gtest/gtest.h>

#include "tests/cluster/lateness.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

/// A cluster in which key "k" has the value "old". The tests then kill all nodes but one.
class Minority : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(nodes_.wait_ready());
    ASSERT_EQ(nodes_.holdfast({"put", "k", "old"}).exit_code, 0);
    ASSERT_TRUE(nodes_.wait_caught_up());
    const auto leader = nodes_.leader();
    ASSERT_TRUE(leader.has_value());
    leader_ = *leader;
  }
  void leave_only(std::size_t alone) {
    for (std::size_t i = 0; i < nodes_.size(); ++i)
      if (i != alone) nodes_.kill(i);
  }
  Ended in_vain(std::vector<std::string> arguments) {
    return nodes_.holdfast_in_vain(std::move(arguments));
  }
  Nodes nodes_{3};
  std::size_t leader_ = 0;
};

/// Without --timeout, the call must end before its deadline of 5 s.
void expect_early(const Ended& ended) {
  EXPECT_LT(ended.took_ms, 5000U) << kLate << "the call should not wait for its deadline";
}

TEST_F(Minority, WithoutALeaderReadsAndWritesAreRefusedEarly) {
  const std::size_t alone = (leader_ + 1) % nodes_.size();
  leave_only(alone);
  for (int i = 0; i < 2; ++i) {
    const Ended got = in_vain({"get", "k"});
    EXPECT_EQ(got.exit_code, 4) << got.err;
    EXPECT_EQ(got.out, "") << "a linearizable read must not return a stale value";
    expect_early(got);
    const Ended put = in_vain({"put", "k", "new"});
    EXPECT_EQ(put.exit_code, 4) << put.err;
    expect_early(put);
  }
  EXPECT_EQ(nodes_.holdfast({"status"}).exit_code, 4);
  // The remaining member answers only a client that asks for its own state (--consistency s).
  const Ended stale = nodes_.holdfast_in_vain({"get", "k", "--consistency", "s"});
  EXPECT_TRUE(stale.exit_code == 4 || stale.out == "old\n") << stale.err;
  const auto bounded = [&](const char* bound) {
    return nodes_.holdfast_in_vain({"get", "k", "--consistency", "s", "--max-staleness", bound});
  };
  const Ended young = bounded("1h");
  EXPECT_TRUE(young.exit_code == 4 || young.out == "old\n") << young.err;
  EXPECT_EQ(young.exit_code, stale.exit_code)
      << "the state is younger than an hour, so the bound should make no difference";
  const Ended old = bounded("100ms");
  EXPECT_EQ(old.exit_code, 4)
      << "without a leader, the member cannot know that its state is younger than 100 ms";
  EXPECT_EQ(old.out, "");
}

TEST_F(Minority, ALeaderAloneLeavesAWriteThatWasSentOpen) {
  leave_only(leader_);
  // The leader does not know yet that it is alone. It takes the write, and steps down before a
  // majority has stored it. So the outcome is unknown.
  const Ended put = in_vain({"put", "k", "new"});
  EXPECT_TRUE(put.exit_code == 5 || put.exit_code == 4) << put.exit_code << " " << put.err;
  expect_early(put);
  // After the leader has stepped down, the client sends no more writes, so they are surely not
  // applied.
  const auto gave_up = [&] {
    const auto status = nodes_.status(leader_);
    return status.has_value() && !status->leads();
  };
  ASSERT_TRUE(wait_until(gave_up));
  EXPECT_EQ(in_vain({"put", "k", "newer"}).exit_code, 4);
  const Ended got = in_vain({"get", "k"});
  EXPECT_EQ(got.exit_code, 4);
  EXPECT_EQ(got.out, "");
}

TEST_F(Minority, TheThirdLivesAndSaysWhyItIsNotReady) {
  const std::size_t alone = (leader_ + 1) % nodes_.size();
  const std::uint16_t http = nodes_.http_port(alone);
  EXPECT_TRUE(wait_until([&] { return http_get(http, "/readyz").code == 200; }));
  leave_only(alone);
  // The member may notice the missing leader or the missing majority first.
  const auto misses_both = [&] {
    const std::string body = http_get(http, "/readyz").body;
    return body.find("no-quorum: ") != std::string::npos &&
           body.find("no-leader: ") != std::string::npos;
  };
  EXPECT_TRUE(wait_until(misses_both));
  const Page ready = http_get(http, "/readyz");
  EXPECT_EQ(ready.code, 503);
  EXPECT_NE(ready.body.find("1 of 3"), std::string::npos) << ready.body;
  EXPECT_NE(ready.body.find("no-leader: "), std::string::npos) << ready.body;
  const Page live = http_get(http, "/livez");
  EXPECT_EQ(live.code, 200) << live.body;
  EXPECT_EQ(http_get(http, "/metrics").code, 200);
  EXPECT_EQ(http_get(http, "/version").code, 200);
  EXPECT_EQ(http_get(http, "/nothing").code, 404);
}

TEST_F(Minority, AMajorityThatComesBackGoesOn) {
  leave_only(leader_);
  EXPECT_NE(in_vain({"put", "k", "new"}).exit_code, 0);
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    if (!nodes_.runs(i)) nodes_.start(i);
  ASSERT_TRUE(nodes_.wait_ready());
  const Ended got = nodes_.holdfast({"get", "k"});
  EXPECT_EQ(got.exit_code, 0) << got.err;
  EXPECT_TRUE(got.out == "old\n" || got.out == "new\n")
      << "the write with the unknown outcome should have happened once or not at all";
  EXPECT_EQ(nodes_.holdfast({"put", "k", "newest"}).exit_code, 0);
  EXPECT_EQ(nodes_.holdfast({"get", "k"}).out, "newest\n");
}

}  // namespace
}  // namespace cluster
