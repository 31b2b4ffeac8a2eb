// Rules of the MemberLoop whose effect no check of a random seed sees.
#include <gtest/gtest.h>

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

}  // namespace
}  // namespace sim
