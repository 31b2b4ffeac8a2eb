// Rules of the MemberLoop whose effect no check of a random seed sees.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "sim/simulation.h"

namespace sim {
namespace {

/// Whether a leader still leads in its term after its apply thread has completed nothing for 3 s.
bool keeps_its_term(std::uint64_t seed, bool works_meanwhile) {
  Simulation simulation(seed, Options());
  simulation.start();
  simulation.run_until(2 * kSecond);
  Node& leader = simulation.cluster().node(simulation.cluster().leader().value());
  const base::Term term = leader.summary().term;
  leader.engine().hangs = true;
  leader.engine().works_meanwhile = works_meanwhile;
  simulation.run_until(5 * kSecond);
  EXPECT_EQ(simulation.journal().violation(), std::nullopt);
  return leader.leads() && leader.summary().term == term;
}

TEST(MemberLoop, ALongEntryCostsNoLeaderItsPlaceButAHungApplyThreadDoes) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    EXPECT_TRUE(keeps_its_term(seed, true)) << seed;
    EXPECT_FALSE(keeps_its_term(seed, false)) << seed;
  }
}

class FullFollowers : public testing::Test {
 protected:
  void SetUp() override {
    simulation_.journal().send_events_to([this](const client::JournalEvent& event) {
      if (event.condition.kind != "full" || event.by != event.condition.member ||
          event.by != member_name(first_id_of(leader_)))
        return;
      const bool is_for_others = event.reason.find("no majority") != std::string::npos;
      causes_ +=
          std::string(event.what == "condition" ? "+" : "-") + (is_for_others ? "others " : "own ");
    });
    simulation_.start();
    simulation_.run_until(2 * kSecond);
    leader_ = simulation_.cluster().leader().value();
    set_free_bytes({1, 2}, 0);
  }
  void TearDown() override { EXPECT_EQ(simulation_.journal().violation(), std::nullopt); }
  /// Member 0 is the leader. Then two seconds pass.
  void set_free_bytes(const std::vector<std::size_t>& members, std::uint64_t bytes) {
    for (const std::size_t each : members)
      simulation_.cluster().node((leader_ + each) % 3).set_free_bytes(bytes);
    simulation_.run_until(simulation_.now() + 2 * kSecond);
  }
  std::uint64_t refusals() {
    return simulation_.journal().counts().at("write refused for the room of others");
  }

  std::size_t leader_ = 0;
  std::string causes_;  // of the leader's condition `full`, as its journal has them
  Simulation simulation_{1, Options()};
};

TEST_F(FullFollowers, ALeaderRefusesPutsOnlyUntilAMajorityHasRoom) {
  EXPECT_GT(refusals(), 0u);
  set_free_bytes({1}, UINT64_MAX);
  const std::uint64_t before = refusals();
  simulation_.run_until(simulation_.now() + 2 * kSecond);
  EXPECT_EQ(refusals(), before);
}

TEST_F(FullFollowers, TheJournalHasOneCauseAtATime) {
  set_free_bytes({0}, 0);
  set_free_bytes({0}, UINT64_MAX);
  set_free_bytes({1, 2}, UINT64_MAX);
  EXPECT_EQ(causes_, "+others -others +own -own +others -others ");
}

}  // namespace
}  // namespace sim
