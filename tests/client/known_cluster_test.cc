// When a client takes its cluster for replaced, and when it must not.
#include "client/known_cluster.h"

#include <gtest/gtest.h>

namespace client {
namespace {

MemberStatus follower_of(std::uint64_t cluster, const std::vector<std::string>& peers = {}) {
  MemberStatus status;
  status.header.cluster = base::ClusterId(cluster);
  status.header.member = base::MemberId(1);
  status.leader = base::MemberId(2);
  for (const std::string& peer : peers) status.peers.emplace_back().client_address = peer;
  return status;
}

TEST(KnownCluster, IsReplacedOnlyWhileMostOfItsAddressesAnswerAsAnother) {
  KnownCluster known;
  EXPECT_TRUE(known.check_not_replaced(0).is_ok());
  EXPECT_TRUE(known.admit("a", follower_of(7, {"b", "c"}), 0));
  for (const char* address : {"a", "a", "no-member"})
    EXPECT_FALSE(known.admit(address, follower_of(8, {"x"}), 0));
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
