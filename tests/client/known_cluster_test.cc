// Which cluster a client chooses, when it takes its cluster for replaced, and when it must not.
#include "client/known_cluster.h"

#include <gtest/gtest.h>

#include <algorithm>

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

/// Up to five endpoints. Each is a letter: a member (m), a member that is down (d), a stranger (s),
/// or an address at which nobody ever was (x). The members list each other.
struct World {
  std::string kinds;
  bool members_lead = false, strangers_lead = false;
  /// The strangers are left from before a restore, and list the members' addresses as their own.
  bool was_restored = false;

  static std::string address(std::size_t i) { return std::to_string(i); }
  std::size_t count(std::string_view letters) const {
    return std::ranges::count_if(kinds,
                                 [&](char each) { return letters.find(each) != letters.npos; });
  }
  bool answers(std::size_t i) const { return kinds[i] == 'm' || kinds[i] == 's'; }
  MemberStatus status(std::size_t at) const {
    const bool is_member = kinds[at] == 'm';
    const std::string_view listed = is_member ? "md" : was_restored ? "smd" : "s";
    std::vector<std::string> peers;
    for (std::size_t i = 0; i < kinds.size(); ++i) {
      if (i != at && listed.find(kinds[i]) != listed.npos) peers.push_back(address(i));
    }
    const bool leads = is_member ? members_lead : strangers_lead;
    return (leads ? follower_of : leaderless)(is_member ? 7 : 8, peers);
  }
  /// The letter of the cluster that a client must take. 0: either will do.
  char winner() const {
    if (count("m") == 0 || count("s") == 0) return count("m") == 0 ? 's' : 'm';
    const std::pair members(count("md"), members_lead);
    const std::pair strangers(count(was_restored && !members_lead ? "sd" : "s"), strangers_lead);
    return members == strangers ? 0 : members > strangers ? 'm' : 's';
  }
};

std::vector<World> small_worlds() {
  std::vector<std::string> all{""};
  for (std::size_t i = 0; all[i].size() < 5; ++i) {
    for (const char kind : {'m', 'd', 's', 'x'}) all.push_back(all[i] + kind);
  }
  std::vector<World> worlds;
  for (const std::string& kinds : all) {
    if (kinds.find_first_of("ms") == kinds.npos) continue;
    for (const bool members_lead : {false, true}) {
      worlds.push_back({kinds, members_lead, false, false});
      worlds.push_back({kinds, members_lead, true, false});
      worlds.push_back({kinds, members_lead, false, true});
    }
  }
  return worlds;
}

/// The answers come in this order, all within the time of waiting. Returns the letter of the
/// cluster that is taken.
char choice_in(const World& world, const std::vector<std::size_t>& order, bool is_refused_at_once) {
  Options options;
  for (std::size_t i = 0; i < world.kinds.size(); ++i)
    options.endpoints.push_back(World::address(i));
  const auto known = KnownCluster::of(options);
  for (std::size_t i = 0; i < world.kinds.size(); ++i) {
    if (is_refused_at_once && !world.answers(i)) known->unreachable(World::address(i), 0);
  }
  for (const std::size_t i : order) {
    // A client would send its call at once.
    if (known->admit(World::address(i), world.status(i), 0) == kMember) return world.kinds[i];
  }
  for (const std::size_t i : order) {
    const auto verdict =
        known->admit(World::address(i), world.status(i), 0, KnownCluster::kLeaderlessWaitMs);
    EXPECT_NE(verdict, kUndecided);
    if (verdict == kMember) return world.kinds[i];
  }
  return '?';
}

TEST(KnownCluster, TakesTheClusterOfMostEndpointsInEachSmallWorldAndOrder) {
  for (const World& world : small_worlds()) {
    std::vector<std::size_t> order;
    for (std::size_t i = 0; i < world.kinds.size(); ++i) {
      if (world.answers(i)) order.push_back(i);
    }
    do {
      for (const bool is_refused_at_once : {false, true}) {
        const char choice = choice_in(world, order, is_refused_at_once);
        ASSERT_TRUE(world.winner() == 0 ? choice != '?' : choice == world.winner())
            << choice << " in " << world.kinds << world.members_lead << world.strangers_lead
            << world.was_restored << ", order " << ::testing::PrintToString(order);
      }
    } while (std::ranges::next_permutation(order).found);
  }
}

TEST(KnownCluster, WaitsOnlyInDoubtAndOnlyBriefly) {
  const auto wait_ms = [](std::vector<std::string> endpoints, const MemberStatus& first,
                          std::uint32_t timeout_ms = 5000) {
    const auto known =
        KnownCluster::of({.endpoints = std::move(endpoints), .timeout_ms = timeout_ms});
    std::uint64_t ms = 0;
    while (known->admit("a", first, ms, ms) == kUndecided) ++ms;
    return ms;
  };
  EXPECT_EQ(wait_ms({"a"}, leaderless(7)), 0u);
  EXPECT_EQ(wait_ms({"a", "a"}, leaderless(7)), 0u);
  EXPECT_EQ(wait_ms({"a", "b", "c"}, follower_of(7, {"b"})), 0u);
  EXPECT_EQ(wait_ms({"a", "b", "c"}, follower_of(7, {"x", "y"})), 50u);
  EXPECT_EQ(wait_ms({"a", "b", "c"}, leaderless(7, {"b", "c"})), 300u);
  EXPECT_EQ(wait_ms({"a", "b", "c"}, leaderless(7, {"b", "c"}), 200), 100u);
  EXPECT_EQ(wait_ms({"a", "b", "c"}, follower_of(7), 40), 20u);
}

TEST(KnownCluster, AnAddressThatWasOnlyLearntHasNoSay) {
  const auto known = KnownCluster::of({.endpoints = {"a", "b", "c"}});
  ASSERT_EQ(known->admit("a", leaderless(8, {"x", "y"}), 0, KnownCluster::kLeaderlessWaitMs),
            kMember);
  EXPECT_EQ(known->admit("x", follower_of(9, {"y", "b", "c"}), 0), kStranger);
  EXPECT_EQ(known->admit("b", follower_of(7, {"c"}), 0), kMember);
}

TEST(KnownCluster, CountsAnEmptyMemberForNoCluster) {
  const auto known = KnownCluster::of({.endpoints = {"a", "b", "c"}});
  for (const char* empty : {"a", "b"}) EXPECT_EQ(known->admit(empty, follower_of(0), 0), kEmpty);
  EXPECT_EQ(known->admit("c", follower_of(7, {"a", "b"}), 0), kMember);
  for (const char* empty : {"a", "b"}) known->admit(empty, follower_of(0), 5000);
  EXPECT_TRUE(known->check_not_replaced(5000).is_ok());
  EXPECT_EQ(known->admit("a", follower_of(7), 5000), kMember);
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
