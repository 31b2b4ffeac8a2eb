// What a leader does with the claim of a new data directory, as --auto-join sends it.
#include <gtest/gtest.h>

#include "sim/simulation.h"

namespace sim {
namespace {

class Claims : public testing::Test {
 protected:
  static constexpr base::Incarnation kNew{77};

  static Options with_claims() {
    Options options;
    options.claims = true;
    return options;
  }
  void SetUp() override {
    simulation_.start();
    run(2 * kSecond);
    leader_ = cluster_.leader().value();
    follower_ = (leader_ + 1) % 3;
  }
  void TearDown() override { EXPECT_EQ(simulation_.journal().violation(), std::nullopt); }
  void run(Time time) { simulation_.run_until(simulation_.now() + time); }
  /// The directory that votes for the node, as `asked` knows it; zero: none does.
  base::Incarnation voter(std::size_t node, std::size_t asked) {
    const auto configuration = cluster_.node(asked).status().core.configuration;
    const raft::Member* member = configuration.find_voter(first_id_of(node));
    return member == nullptr ? base::Incarnation() : member->incarnation;
  }

  Simulation simulation_{1, with_claims()};
  Cluster& cluster_ = simulation_.cluster();
  std::size_t leader_ = 0, follower_ = 0;
};

TEST_F(Claims, ATwinTakesOverOnlyOnceTheMemberHasEnded) {
  Node& member = cluster_.displace(follower_, kNew, 0);
  run(10 * kSecond);
  EXPECT_EQ(voter(follower_, leader_), member.incarnation());
  EXPECT_GT(simulation_.journal().counts().at("claim of a lost directory refused"), 10u);
  member.crash(Crash::kKill);
  run(10 * kSecond);
  EXPECT_EQ(voter(follower_, leader_), kNew);
}

TEST_F(Claims, ALeaderIsNotPushedOut) {
  Node& leader = cluster_.node(leader_);
  leader.claim(leader.id(), kNew);
  run(5 * kSecond);
  EXPECT_EQ(voter(leader_, follower_), leader.incarnation());
}

TEST_F(Claims, AMemberThatPausesForAMomentKeepsItsPlace) {
  Node& member = cluster_.node(follower_);
  member.pause();
  cluster_.node(leader_).claim(member.id(), kNew);
  run(kSecond);
  member.resume();
  run(5 * kSecond);
  EXPECT_EQ(voter(follower_, leader_), member.incarnation());
}

TEST_F(Claims, ALeaderWithoutAQuorumChangesNothing) {
  Node& leader = cluster_.node(leader_);
  const auto before = leader.status().core.configuration;
  for (std::size_t i = 0; i < 3; ++i)
    if (i != leader_) cluster_.node(i).pause();
  leader.claim(first_id_of(follower_), kNew);
  leader.claim(next_id_after(first_id_of(follower_)), kNew);
  run(5 * kSecond);
  EXPECT_EQ(leader.status().core.configuration, before);
}

}  // namespace
}  // namespace sim
