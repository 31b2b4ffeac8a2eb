// Twelve real members, of which three vote. They are too many to exchange rows, so SWIM finds out
// who is alive (health/swim.h), and `holdfast` says what it found.
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>

#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

constexpr std::size_t kVoters = 3, kMembers = 12;

class ManyMembers : public testing::Test {
 protected:
  ManyMembers() : nodes_(kVoters) {}
  void SetUp() override {
    ASSERT_TRUE(nodes_.wait_ready());
    while (nodes_.size() < kMembers) {
      const std::size_t i = nodes_.join();
      const Ended added =
          nodes_.holdfast({"member", "add", nodes_.name(i), "--learner", "--peer-address",
                           nodes_.peer_address(i), "--client-address", nodes_.client_address(i)});
      ASSERT_EQ(added.exit_code, 0) << added.err;
    }
    for (std::size_t i = kVoters; i < kMembers; ++i) {
      ASSERT_TRUE(wait_until([&] { return is_well(i); })) << summary();
    }
  }
  /// What `holdfast status` says above its table.
  std::string summary() {
    const std::string text = nodes_.holdfast({"status"}).out;
    return text.substr(0, text.find("\nNAME "));
  }
  /// Whether this member lists the condition about the other one.
  bool lists(std::size_t by, const std::string& kind, std::size_t about) {
    const auto status = nodes_.status(by);
    return status && std::any_of(status->conditions.begin(), status->conditions.end(),
                                 [&](const client::Condition& each) {
                                   return each.kind == kind && each.member == nodes_.name(about);
                                 });
  }
  /// Whether the member answers, and neither a voter nor a learner accuses it. The machine may be
  /// busy, so something else may be wrong with the cluster.
  bool is_well(std::size_t i) {
    for (const std::size_t by : {kVoter, kLearner}) {
      if (lists(by, "suspected", i) || lists(by, "dead", i)) return false;
    }
    const auto status = nodes_.status(i);
    return status && status->peers.size() == kMembers - 1 && status->role == "learner" &&
           summary().find(nodes_.name(i) + " unreachable") == std::string::npos;
  }

  static constexpr std::size_t kVoter = 0, kLearner = 8;
  Nodes nodes_;
};

TEST_F(ManyMembers, ADeadOneIsFoundAndAFalselySuspectedOneIsCleared) {
  const std::size_t paused = 6, dead = 11;
  nodes_.signal(paused, SIGSTOP);
  EXPECT_TRUE(wait_until([&] { return lists(kVoter, "suspected", paused); }));
  const std::string suspicion = summary();
  nodes_.signal(paused, SIGCONT);
  EXPECT_NE(suspicion.find(nodes_.name(paused) + " unreachable"), std::string::npos) << suspicion;
  EXPECT_TRUE(wait_until([&] { return is_well(paused); })) << summary();
  // The suspicion has ended when the last of those who shared it has heard better.
  std::string story;
  EXPECT_TRUE(wait_until([&] {
    story = nodes_.holdfast({"why"}).out;
    return story.find("; lasted") != std::string::npos;
  })) << story;
  EXPECT_NE(story.find(nodes_.name(paused) + "  suspected: it answered no ping"), std::string::npos)
      << story;
  // On a slow machine learners wait for a while until they are added. That has ended, too.
  for (auto at = story.find("no-member: "); at != std::string::npos;
       at = story.find("no-member: ", at + 1)) {
    const std::string line = story.substr(at, story.find('\n', at) - at);
    EXPECT_EQ(line.find("ongoing"), std::string::npos) << line;
  }

  nodes_.kill(dead);
  EXPECT_TRUE(
      wait_until([&] { return lists(kVoter, "dead", dead) && lists(kLearner, "dead", dead); }));
  const std::string death = summary();
  EXPECT_TRUE(death.starts_with("degraded")) << death;
  EXPECT_NE(death.find(nodes_.name(dead) + " unreachable"), std::string::npos) << death;
  EXPECT_NE(death.find(", dead"), std::string::npos) << death;
  const std::string matrix = nodes_.holdfast({"matrix"}).out;
  EXPECT_NE(matrix.find("\n" + nodes_.name(dead) + "      dead "), std::string::npos) << matrix;
  EXPECT_NE(matrix.find("\n" + nodes_.name(kLearner) + "       alive "), std::string::npos)
      << matrix;

  nodes_.start(dead);
  EXPECT_TRUE(wait_until([&] { return is_well(dead); })) << summary();
}

}  // namespace
}  // namespace cluster
