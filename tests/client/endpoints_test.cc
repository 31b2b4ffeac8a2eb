#include "client/endpoints.h"

#include <gtest/gtest.h>

namespace client {
namespace {

TEST(Endpoints, LearnsEachAddressOnce) {
  Endpoints endpoints({"a:1", "b:1"});
  endpoints.learn("b:1");
  endpoints.learn("c:1");
  endpoints.learn("");
  EXPECT_EQ(endpoints.addresses(), (std::vector<std::string>{"a:1", "b:1", "c:1"}));
}

TEST(Endpoints, ForgetsWhoWasReplacedAndDoesNotAnswer) {
  Endpoints endpoints({"a:1", "b:1"});
  for (const char* address : {"c:1", "d:1", "e:1"}) endpoints.learn(address);
  for (const char* address : {"b:1", "c:1", "d:1"}) endpoints.failed(address, "refused", 10);
  endpoints.forget_all_but({"a:1", "c:1"});
  EXPECT_EQ(endpoints.addresses(), (std::vector<std::string>{"a:1", "b:1", "c:1", "e:1"}))
      << "kept: b was configured, c is a member, and e has not failed";
}

TEST(Endpoints, BelievesWhoClaimsAndForgetsWhoDenies) {
  Endpoints endpoints({"a:1", "b:1"});
  EXPECT_FALSE(endpoints.leader().has_value());
  endpoints.claims("a:1", base::Term(3), 10);
  EXPECT_EQ(endpoints.leader(), "a:1");
  EXPECT_TRUE(endpoints.confirmed());
  endpoints.denies("b:1", "follower", 11);
  EXPECT_EQ(endpoints.leader(), "a:1");
  endpoints.denies("a:1", "follower", 12);
  EXPECT_FALSE(endpoints.leader().has_value());
}

TEST(Endpoints, HigherTermWinsAndAStaleLeaderDoesNot) {
  Endpoints endpoints({"a:1", "b:1"});
  endpoints.claims("a:1", base::Term(3), 10);
  endpoints.claims("b:1", base::Term(2), 11);
  EXPECT_EQ(endpoints.leader(), "a:1");
  endpoints.claims("b:1", base::Term(4), 12);
  EXPECT_EQ(endpoints.leader(), "b:1");
  endpoints.claims("a:1", base::Term(3), 13);
  EXPECT_EQ(endpoints.leader(), "b:1");
}

TEST(Endpoints, AHintIsBelievedUnconfirmedUntilItFails) {
  Endpoints endpoints({"a:1"});
  EXPECT_TRUE(endpoints.hint("b:1"));
  EXPECT_EQ(endpoints.leader(), "b:1");
  EXPECT_FALSE(endpoints.confirmed());
  EXPECT_FALSE(endpoints.hint("a:1")) << "a second hint must wait until the first one was tried";
  endpoints.failed("b:1", "refused", 100);
  EXPECT_FALSE(endpoints.leader().has_value());
  EXPECT_FALSE(endpoints.hint("b:1"))
      << "b:1 has just failed. Followers go on naming a dead leader for a while";
  endpoints.heard("b:1", 200);
  EXPECT_TRUE(endpoints.hint("b:1"));
}

TEST(Endpoints, AFailedLeaderIsPutAsideAndAskedAgainInBoundedTime) {
  Endpoints endpoints({"a:1"});
  endpoints.claims("a:1", base::Term(1), 0);
  std::uint64_t now = 1000;
  for (int i = 0; i < 20; ++i) {
    endpoints.failed("a:1", "silent", now);
    EXPECT_FALSE(endpoints.leader().has_value());
    EXPECT_TRUE(endpoints.due(now).empty());
    EXPECT_EQ(endpoints.due(now + Endpoints::kAsideMaxMs).size(), 1u);
    now += 10'000;
  }
}

TEST(Endpoints, ADeadMemberIsAskedSeldomWhileAnotherOneAnswers) {
  Endpoints endpoints({"a:1", "b:1"});
  endpoints.denies("b:1", "follower", 1000);
  for (int i = 0; i < 8; ++i) endpoints.failed("a:1", "refused", 1000);
  (void)endpoints.due(1000);
  EXPECT_EQ(endpoints.due(1000 + Endpoints::kAsideElsewhereMs / 2 - 1),
            std::vector<std::string>{"b:1"});
  EXPECT_EQ(endpoints.due(1000 + Endpoints::kAsideElsewhereMs).size(), 2u);
}

TEST(Endpoints, AsksEachAgainOnlyAfterAPause) {
  Endpoints endpoints({"a:1", "b:1"});
  EXPECT_EQ(endpoints.due(100).size(), 2u);
  EXPECT_TRUE(endpoints.due(100 + Endpoints::kAskAgainMs / 2 - 1).empty());
  EXPECT_EQ(endpoints.due(100 + Endpoints::kAskAgainMs).size(), 2u);
}

int questions(Endpoints& endpoints, std::uint64_t from_ms, std::uint64_t until_ms) {
  int asked = 0;
  for (std::uint64_t now = from_ms; now < until_ms; ++now)
    asked += static_cast<int>(endpoints.due(now).size());
  return asked;
}

TEST(Endpoints, AsksLessAndLessOftenUntilSomebodyLeads) {
  Endpoints endpoints({"a:1"});
  EXPECT_GE(questions(endpoints, 10'000, 10'300), 3);
  (void)questions(endpoints, 10'300, 12'000);
  EXPECT_LE(questions(endpoints, 12'000, 12'300), 2)
      << "thousands of clients may ask, and each question costs the member time";
  endpoints.claims("a:1", base::Term(1), 14'000);
  EXPECT_GE(questions(endpoints, 15'000, 15'300), 3) << "the next search should begin fast again";
}

TEST(Endpoints, TwoClientsDoNotAskInStep) {
  Endpoints one({"a:1"}, 1), other({"a:1"}, 2);
  int together = 0, asked = 0;
  for (std::uint64_t now = 1001; now < 9000; ++now) {
    const bool asks = !one.due(now).empty();
    asked += asks ? 1 : 0;
    if (!other.due(now).empty() && asks) ++together;
  }
  EXPECT_GT(asked, 10);
  EXPECT_LT(together, asked / 2);
}

TEST(Endpoints, PatienceGrowsWithFailuresUpToABound) {
  Endpoints endpoints({"a:1"});
  EXPECT_EQ(endpoints.patience("a:1"), 1u);
  endpoints.failed("a:1", "silent", 10);
  EXPECT_EQ(endpoints.patience("a:1"), 2u);
  for (int i = 0; i < 40; ++i) endpoints.failed("a:1", "silent", 20);
  EXPECT_EQ(endpoints.patience("a:1"), Endpoints::kMostPatience);
  endpoints.heard("a:1", 30);
  EXPECT_EQ(endpoints.patience("a:1"), 1u);
}

TEST(Endpoints, AnyIsOneThatAnsweredAndIsNotAside) {
  Endpoints endpoints({"a:1", "b:1"});
  EXPECT_FALSE(endpoints.any(0).has_value());
  endpoints.denies("b:1", "follower", 5);
  EXPECT_EQ(endpoints.any(6), "b:1");
  endpoints.claims("a:1", base::Term(1), 7);
  endpoints.denies("b:1", "follower", 8);
  EXPECT_EQ(endpoints.any(9), "a:1")
      << "the leader should be preferred, since it has the newest state";
  endpoints.failed("a:1", "silent", 10);
  EXPECT_EQ(endpoints.any(11), "b:1");
  endpoints.failed("b:1", "silent", 12);
  EXPECT_FALSE(endpoints.any(13).has_value());
}

TEST(Endpoints, GoesInTheOrderOfTheSeeds) {
  Endpoints endpoints({"a:1", "b:1", "c:1"});
  endpoints.go_in_order();
  endpoints.heard("b:1", 1000);
  endpoints.claims("c:1", base::Term(2), 1001);
  EXPECT_EQ(endpoints.any(1002), "b:1");
  endpoints.heard("a:1", 1003);
  EXPECT_EQ(endpoints.any(1004), "a:1");
  endpoints.failed("a:1", "silent", 1005);
  EXPECT_EQ(endpoints.any(1006), "b:1");
}

TEST(Endpoints, ReportsBreakersAndBudgets) {
  Endpoints endpoints({"a:1", "b:1"});
  endpoints.sent("a:1", 3);
  endpoints.answered("a:1");
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(endpoints.refused("a:1"));
  EXPECT_FALSE(endpoints.refused("a:1"));
  endpoints.failed("b:1", "silent", 1000);
  const auto open = endpoints.report(1001);
  EXPECT_EQ(open[0].breaker, Breaker::kClosed);
  EXPECT_EQ(open[0].sent, 3u);
  EXPECT_EQ(open[0].answered, 1u);
  EXPECT_EQ(open[0].refused, 101u);
  EXPECT_LT(open[0].retry_budget, 1);
  EXPECT_EQ(open[1].breaker, Breaker::kOpen);
  EXPECT_EQ(open[1].note, "silent");
  EXPECT_EQ(endpoints.report(2000)[1].breaker, Breaker::kHalfOpen);
  endpoints.heard("b:1", 2001);
  EXPECT_EQ(endpoints.report(2002)[1].breaker, Breaker::kClosed);
}

TEST(Endpoints, RemembersWhenALeaderWasSeen) {
  Endpoints endpoints({"a:1"});
  EXPECT_FALSE(endpoints.leader_seen_since(0));
  endpoints.claims("a:1", base::Term(1), 500);
  endpoints.failed("a:1", "silent", 600);
  EXPECT_TRUE(endpoints.leader_seen_since(500));
  EXPECT_FALSE(endpoints.leader_seen_since(501));
  EXPECT_TRUE(endpoints.heard_since(500));
  EXPECT_FALSE(endpoints.heard_since(501)) << "a failed call must not count as an answer";
}

TEST(Endpoints, KnowWhenItIsOfNoUseToAskAgain) {
  Endpoints endpoints({"a:1", "b:1"});
  EXPECT_FALSE(endpoints.refused_by_all());
  endpoints.failed("a:1", "speaks TLS", 10, true);
  EXPECT_FALSE(endpoints.refused_by_all()) << "b:1 has not been tried yet";
  endpoints.failed("b:1", "connection refused", 11);
  EXPECT_TRUE(endpoints.refused_by_all()) << "nobody else can be reached";
  endpoints.heard("b:1", 12);
  EXPECT_FALSE(endpoints.refused_by_all());
  endpoints.failed("b:1", "connection refused", 13);
  EXPECT_FALSE(endpoints.refused_by_all()) << "b:1 has answered before, and may come back";
  endpoints.failed("b:1", "revoked", 14, true);
  EXPECT_TRUE(endpoints.refused_by_all());
}

TEST(Endpoints, ARefusalIsForGoodOnlyIfNothingCanPassByItself) {
  Endpoints endpoints({"a:1", "b:1"});
  endpoints.failed("a:1", "speaks TLS", 10, true);
  endpoints.failed("b:1", "connection refused", 11);
  EXPECT_FALSE(endpoints.refused_for_good()) << "b:1 may start again, and accept this client";
  endpoints.failed("b:1", "speaks TLS", 12, true);
  EXPECT_TRUE(endpoints.refused_for_good());
  endpoints.heard("b:1", 13);
  endpoints.failed("b:1", "speaks TLS", 14, true);
  EXPECT_FALSE(endpoints.refused_for_good()) << "a running client may get a new certificate";
}

TEST(Endpoints, DescribesEachWithItsLastWord) {
  Endpoints endpoints({"a:1", "b:1"});
  endpoints.failed("a:1", "connection refused", 1);
  endpoints.denies("b:1", "candidate", 1);
  EXPECT_EQ(endpoints.describe(), "a:1: connection refused; b:1: candidate");
}

TEST(Endpoints, RelaysOnlyWhileTheLeaderIsOutOfReach) {
  Endpoints endpoints({"a:1", "b:1"});
  endpoints.follows("a:1", "b:1");
  EXPECT_EQ(endpoints.relay(), std::nullopt) << "the leader may still answer";
  endpoints.failed("b:1", "refused", 10);
  EXPECT_EQ(endpoints.relay(), "a:1");
  endpoints.denies("a:1", "candidate", 11);
  EXPECT_EQ(endpoints.relay(), std::nullopt);
  for (const char* leader : {"", "a:1"}) {
    endpoints.follows("a:1", leader);
    EXPECT_EQ(endpoints.relay(), "a:1") << leader;
  }
  endpoints.claims("b:1", base::Term(2), 12);
  EXPECT_EQ(endpoints.relay(), std::nullopt);
}

}  // namespace
}  // namespace client
