// --auto-join under load: every member has one command line for a first start, a restart, a lost
// volume and growth.
#include <gtest/gtest.h>

#include <filesystem>

#include "tests/cluster/nodes.h"
#include "tests/cluster/writers.h"

namespace cluster {
namespace {

class AutoJoin : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(nodes_.wait_ready());
    writers_ = std::make_unique<Writers>(WritersOptions{.endpoints = nodes_.endpoints(),
                                                        .in_flight = 1,
                                                        .timeout_ms = 30'000,
                                                        .leaderless_ms = 30'000});
    ASSERT_TRUE(wait_until([&] { return writers_->acknowledged() > 50; }));
  }
  void TearDown() override {
    if (writers_ == nullptr) return;
    writers_->stop();
    for (const auto& wrong : compare_with_cluster(writers_->history(), "w/", nodes_.endpoints()))
      ADD_FAILURE() << wrong;
  }
  void lose_volume(std::size_t i) {
    if (nodes_.runs(i)) nodes_.kill(i);
    std::filesystem::remove_all(nodes_.data_dir(i));
  }
  bool votes(std::size_t i) {
    return http_get(nodes_.http_port(i), "/readyz?for=vote").code == 200;
  }
  bool becomes_healthy() {
    return wait_until([&] {
      for (std::size_t i = 0; i < nodes_.size(); ++i)
        if (!votes(i)) return false;
      return nodes_.holdfast({"status"}).out.starts_with("healthy");
    });
  }
  bool why_tells(const std::string& text) {
    return wait_until([&] { return nodes_.holdfast({"why"}).out.find(text) != std::string::npos; });
  }
  Ended stale_get(std::size_t i) {
    return nodes_.holdfast({"--endpoints", nodes_.client_address(i), "get", "k", "--consistency",
                            "s", "--timeout", "1s"});
  }

  Nodes nodes_{3, {"--auto-join"}};
  std::unique_ptr<Writers> writers_;
};

TEST_F(AutoJoin, ARestartChangesNothingAndALostVolumeIsReplaced) {
  nodes_.kill(0);
  nodes_.start(0);
  ASSERT_TRUE(becomes_healthy());
  EXPECT_EQ(nodes_.holdfast({"why"}).out.find("--auto-join"), std::string::npos);
  const std::size_t lost = nodes_.await_leader();
  lose_volume(lost);
  nodes_.start(lost);
  // The process ends while the leader holds its claim, and goes on with the same directory.
  ASSERT_TRUE(
      wait_until([&] { return nodes_.log(lost).find("for its place") != std::string::npos; }));
  nodes_.kill(lost);
  nodes_.start(lost);
  ASSERT_TRUE(becomes_healthy()) << nodes_.last_words();
  lose_volume(lost);
  nodes_.start(lost);
  ASSERT_TRUE(becomes_healthy()) << nodes_.last_words();
  EXPECT_TRUE(why_tells(nodes_.name(lost) + " took the place of its lost data directory"));
}

TEST_F(AutoJoin, ThreeGrowToFiveAtOnceAndSurviveTwoLostVolumes) {
  for (std::size_t i = 3; i < 5; ++i) {
    ASSERT_TRUE(nodes_.members().add_node().is_ok());
    nodes_.members().let_join(i, false);
  }
  for (const std::size_t i : {3, 4}) nodes_.start(i);
  ASSERT_TRUE(becomes_healthy()) << nodes_.last_words();
  for (const std::size_t i : {3, 4}) {
    EXPECT_TRUE(why_tells(nodes_.name(i) + " was added to the cluster"));
    EXPECT_EQ(nodes_.log(i).find("was removed"), std::string::npos);
  }
  for (const std::size_t i : {0, 3}) lose_volume(i);
  for (const std::size_t i : {0, 3}) nodes_.start(i);
  EXPECT_TRUE(becomes_healthy()) << nodes_.last_words();
}

TEST_F(AutoJoin, ARemovedMemberDoesNotAddItselfAgain) {
  ASSERT_EQ(nodes_.holdfast({"member", "remove", nodes_.name(2)}).exit_code, 0);
  lose_volume(2);
  nodes_.start(2);
  EXPECT_TRUE(
      wait_until([&] { return nodes_.log(2).find("comes back only by") != std::string::npos; }));
  EXPECT_EQ(nodes_.holdfast({"member", "list"}).out.find(nodes_.peer_address(2)),
            std::string::npos);
  EXPECT_FALSE(votes(2));
}

TEST_F(AutoJoin, AfterTheLossOfAMajorityNobodyServesAnEmptyStore) {
  ASSERT_EQ(nodes_.holdfast({"put", "k", "there"}).exit_code, 0);
  writers_ = nullptr;
  ASSERT_TRUE(wait_until([&] { return stale_get(0).exit_code == 0; }));
  for (const std::size_t i : {1, 2}) lose_volume(i);
  for (const std::size_t i : {1, 2}) nodes_.start(i);
  EXPECT_EQ(nodes_.holdfast({"get", "k", "--timeout", "5s"}).exit_code, 4);
  for (const std::size_t i : {1, 2}) {
    EXPECT_NE(stale_get(i).exit_code, 3) << "no such key";
    EXPECT_EQ(http_get(nodes_.http_port(i), "/readyz?for=stale").code, 503);
    EXPECT_FALSE(votes(i));
  }
  EXPECT_TRUE(wait_until([&] { return stale_get(0).out.find("there") != std::string::npos; }));
}

TEST_F(AutoJoin, ALearnerIsReadyButNotForVotes) {
  const std::size_t learner = nodes_.members().add_node().value();
  ASSERT_EQ(nodes_
                .holdfast({"member", "add", nodes_.name(learner), "--learner", "--peer-address",
                           nodes_.peer_address(learner), "--client-address",
                           nodes_.client_address(learner)})
                .exit_code,
            0);
  nodes_.start(learner);
  ASSERT_TRUE(
      wait_until([&] { return http_get(nodes_.http_port(learner), "/readyz").code == 200; }));
  EXPECT_FALSE(votes(learner));
}

}  // namespace
}  // namespace cluster
