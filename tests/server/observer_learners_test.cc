// What the observers find of learners, and learners of others.
#include "server/detector/observer.h"

#include <gtest/gtest.h>

#include "tests/server/observers.h"

namespace server {
namespace {

using base::MemberId;

/// Three voters, and the learner n4.
class ALearner : public ::testing::Test, protected testing::ObservedMembers {
 protected:
  void SetUp() override {
    make(4, 3);
    run_ms(3000);
  }
  /// These members find the condition, and the others do not.
  void expect_found(const std::string& condition, const std::set<std::uint64_t>& by) {
    for (std::uint64_t id = 1; id <= 4; ++id) {
      EXPECT_EQ(member(id).standing.contains(condition), by.contains(id))
          << condition << ", " << id;
    }
  }
};

TEST_F(ALearner, ThatIsWellIsNotAccusedAndAccusesNobody) {
  leads(1);
  run_ms(5000);
  for (auto& each : members_) EXPECT_EQ(each->ever, std::set<std::string>{}) << each->self.value;
}

TEST_F(ALearner, ThatIsDeadIsFound) {
  paused_ = {MemberId(4)};
  run_ms(2000);
  expect_found("dead 4", {1, 2, 3});
  EXPECT_EQ(member(1).observer.report(now_us_).stops_to_outage, 2u);
}

TEST_F(ALearner, ThatHearsNobodyBlamesItself) {
  for (const std::uint64_t voter : {1, 2, 3}) cut(4, voter);
  run_ms(2000);
  expect_found("dead 4", {1, 2, 3});
  EXPECT_EQ(member(4).ever, std::set<std::string>{"isolated 4"});
}

TEST_F(ALearner, ThatTakesInNothingIsGray) {
  leads(1);
  raft::PeerStatus& learner = member(1).core.peers.back();
  ASSERT_EQ(learner.id, MemberId(4));
  learner.stuck_ticks = 500;
  run_ms(1000);
  expect_found("gray 4", {1, 2, 3, 4});
}

TEST_F(ALearner, WithADamagedStateIsToldSo) {
  std::vector<std::uint64_t> digests(20, 7);
  member(1).observer.scrubbed(base::Index(100), digests);
  member(2).observer.scrubbed(base::Index(100), digests);
  digests[6] = 8;
  member(4).observer.scrubbed(base::Index(100), digests);
  run_ms(1000);
  expect_found("diverged 4", {1, 2, 3, 4});
  EXPECT_EQ(member(4).divergence,
            "its state after entry 100 is not that of 2 of 3 voters: keys 60..6f");
  EXPECT_EQ(member(1).divergence + member(2).divergence + member(3).divergence, "");
}

/// Two voters differ, and the learner has the state of one of them. Only voters count.
TEST_F(ALearner, DoesNotDecideWhoseStateIsRight) {
  std::vector<std::uint64_t> digests(20, 7);
  member(1).observer.scrubbed(base::Index(100), digests);
  member(4).observer.scrubbed(base::Index(100), digests);
  digests[6] = 8;
  member(2).observer.scrubbed(base::Index(100), digests);
  run_ms(1000);
  expect_found("states-differ 1", {1, 2, 3, 4});
  for (auto& each : members_) EXPECT_EQ(each->divergence, "") << each->self.value;
}

/// Three voters, and a learner that has sent no row yet.
class ANewLearner : public ::testing::Test, protected testing::ObservedMembers {
 protected:
  void SetUp() override {
    make(4, 3);
    paused_ = {MemberId(4)};
  }
  std::size_t accusers() const {
    std::size_t count = 0;
    for (const auto& each : members_) count += each->ever.contains("dead 4") ? 1 : 0;
    return count;
  }
};

/// It gets a large snapshot, and does not know the configuration before that ends.
TEST_F(ANewLearner, IsNotDeadWhileItIsConnected) {
  run_ms(5000);
  EXPECT_EQ(accusers(), 0u);
  for (const std::uint64_t id : {1, 2, 3}) member(id).core.peers.back().link_up = false;
  run_ms(1000);
  EXPECT_EQ(accusers(), 3u);
}

TEST_F(ANewLearner, IsNotDeadBeforeSomebodyStartsIt) {
  for (const std::uint64_t id : {1, 2, 3}) {
    member(id).core.peers.back().link_up = false;
    member(id).core.configuration.learners.front().incarnation = {};
  }
  run_ms(5000);
  EXPECT_EQ(accusers(), 0u);
}

}  // namespace
}  // namespace server
