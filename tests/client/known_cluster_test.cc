// Which cluster a client chooses, when it takes its cluster for replaced, and when it must not.
#include "client/known_cluster.h"

#include <gtest/gtest.h>

namespace client {
namespace {

using enum KnownCluster::Verdict;

MemberStatus follower_of(std::uint64_t cluster, const std::vector<std::string>& peers = {}) {
  MemberStatus status;
  status.header.cluster = base::ClusterId(cluster);
  status.header.member = base::MemberId(1);
  status.leader = base::MemberId(2);
  for (const std::string& peer : peers) status.peers.emplace_back().client_address = peer;
  return status;
}

MemberStatus leaderless(std::uint64_t cluster, const std::vector<std::string>& peers = {}) {
  MemberStatus status = follower_of(cluster, peers);
  status.leader = {};
  return status;
}

TEST(KnownCluster, ChoosesByTheMajorityThenByTheLeaderAndThenByTheAnswers) {
  struct Step {
    std::string address;
    std::optional<MemberStatus> status;  // nothing: it cannot be reached
    KnownCluster::Verdict verdict = kUndecided;
    std::uint64_t waited_ms = 0;
  };
  const MemberStatus led = follower_of(7, {"x", "y"}), lone = follower_of(8);
  const MemberStatus electing = leaderless(7), stranger = leaderless(8, {"x", "y"});
  const std::uint64_t wait_ms = KnownCluster::kLeaderlessWaitMs;
  const std::map<std::string, std::vector<Step>> rows = {
      {"healthy", {{"a", led, kMember}, {"b", lone, kStranger}, {"c", lone, kStranger}}},
      {"the stranger is first", {{"a", stranger}, {"b", led, kMember}, {"a", stranger, kStranger}}},
      {"it leads alone", {{"a", lone}, {"b", led, kMember}, {"a", lone, kStranger}}},
      {"it leads alone in an election",
       {{"a", lone}, {"b", electing}, {"c", electing, kMember}, {"a", lone, kStranger}}},
      {"the others are down", {{"a", lone}, {"b", {}}, {"c", {}}, {"a", lone, kMember}}},
      {"the others are silent", {{"a", lone, kMember, KnownCluster::kSmallWaitMs}}},
      {"no leader anywhere", {{"a", stranger}, {"b", {}}, {"c", electing, kMember}}},
      {"one without a leader, until a leader answers",
       {{"a", stranger, kUndecided, wait_ms - 1},
        {"a", stranger, kMember, wait_ms},
        {"a", stranger, kMember},
        {"x", follower_of(9, {"y", "z"}), kStranger},
        {"b", led, kMember},
        {"a", stranger, kStranger}}},
  };
  for (const auto& [name, steps] : rows) {
    const auto known = KnownCluster::of({.endpoints = {"a", "b", "c"}});
    for (const Step& step : steps) {
      if (!step.status) {
        known->unreachable(step.address, 0);
        continue;
      }
      EXPECT_EQ(known->admit(step.address, *step.status, 0, step.waited_ms), step.verdict)
          << name << ", step " << &step - steps.data();
    }
  }
}

TEST(KnownCluster, ChangesItsChoiceOnlyUntilSomethingIsServed) {
  for (const bool is_served : {false, true}) {
    const auto known = KnownCluster::of({.endpoints = {"a", "b", "c"}});
    known->admit("a", leaderless(8, {"x", "y"}), 0, KnownCluster::kLeaderlessWaitMs);
    if (is_served) known->served_by(base::ClusterId(8));
    known->admit("b", leaderless(7, {"c"}), 0);
    EXPECT_EQ(known->admit("c", leaderless(7, {"b"}), 0), is_served ? kStranger : kMember);
    EXPECT_EQ(known->members().contains("x"), is_served);
    EXPECT_EQ(known->served_by(base::ClusterId(8)), is_served);
  }
}

TEST(KnownCluster, IsReplacedOnlyWhileMostOfItsAddressesAnswerAsAnother) {
  KnownCluster known;
  EXPECT_TRUE(known.check_not_replaced(0).is_ok());
  EXPECT_EQ(known.admit("a", follower_of(7, {"b", "c"}), 0), kMember);
  for (const char* address : {"a", "a", "no-member"})
    EXPECT_EQ(known.admit(address, follower_of(8, {"x"}), 0), kStranger);
  EXPECT_TRUE(known.check_not_replaced(5000).is_ok());
  known.admit("b", follower_of(8), 1);
  EXPECT_TRUE(known.check_not_replaced(1).is_ok()) << "it has just had a leader";
  EXPECT_EQ(known.check_not_replaced(5000).code(), base::Code::kOtherHistory);
  EXPECT_TRUE(known.check_not_replaced(KnownCluster::kRememberMs).is_ok()) << "a may be back";
  known.admit("b", follower_of(7, {"a", "c"}), 2);
  EXPECT_TRUE(known.check_not_replaced(5000).is_ok());
}

TEST(KnownCluster, ForgetsMembersOnlyOnTheWordOfOneThatHasALeader) {
  KnownCluster known;
  known.admit("a", follower_of(7, {"b", "c"}), 0);
  MemberStatus empty = follower_of(7);
  empty.leader = {};
  known.admit("c", empty, 0);
  EXPECT_EQ(known.members().size(), 3u);
  known.admit("b", follower_of(7, {"d"}), 0);
  EXPECT_EQ(known.members(), (std::set<std::string>{"b", "d"}));
}

TEST(KnownCluster, APinnedCallerStaysApart) {
  Options options{.endpoints = {"a"}};
  options.known = KnownCluster::of(options);
  EXPECT_EQ(KnownCluster::of(options), options.known);
  options.pinned = true;
  const auto pinned = KnownCluster::of(options);
  pinned->admit("a", follower_of(7, {"b", "c"}), 0);
  EXPECT_EQ(pinned->members(), std::set<std::string>{"a"});
  EXPECT_TRUE(options.known->members().empty());
}

}  // namespace
}  // namespace client
