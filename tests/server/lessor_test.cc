#include "server/replica/lessor.h"

#include <gtest/gtest.h>

#include "base/random.h"

namespace server {
namespace {

using base::LeaseId;
using base::SessionId;
using kv::LeaseChange;

base::Index granted_at(std::uint64_t id) {
  return base::Index(id + 100);
}
/// These leases in the form in which due() names the leases that have ended.
std::vector<kv::LeaseGrant> grants(std::initializer_list<std::uint64_t> ids) {
  std::vector<kv::LeaseGrant> all;
  for (const std::uint64_t id : ids) all.push_back({LeaseId(id), granted_at(id)});
  return all;
}
LeaseChange granted(std::uint64_t id, std::uint64_t ttl_ms, std::uint64_t session = 0) {
  return {LeaseChange::Kind::kGranted, LeaseId(id), ttl_ms, SessionId(session), granted_at(id)};
}
LeaseChange ended(std::uint64_t id) {
  return {LeaseChange::Kind::kEnded, LeaseId(id)};
}

TEST(Lessor, ALeaseThatNobodyRenewsEndsWithItsTime) {
  Lessor lessor;
  lessor.lead(0);
  lessor.change({granted(1, 1000), granted(2, 2000)}, 100);
  EXPECT_TRUE(lessor.due(1099).empty());
  EXPECT_EQ(lessor.due(1100), grants({1}));
  EXPECT_TRUE(lessor.due(1101).empty()) << "the end of a lease should be proposed only once";
  lessor.change({ended(1)}, 1110);
  EXPECT_EQ(lessor.expired(), 1u);
  EXPECT_EQ(lessor.ask(LeaseId(1), true, 1110), (LeaseTime{LeaseId(1), 0, 0}));
}

TEST(Lessor, ARenewalGivesTheWholeTimeAgain) {
  Lessor lessor;
  lessor.lead(0);
  lessor.change({granted(1, 1000)}, 0);
  EXPECT_EQ(lessor.ask(LeaseId(1), true, 900), (LeaseTime{LeaseId(1), 1000, 1000}));
  EXPECT_EQ(lessor.ask(LeaseId(1), false, 1000), (LeaseTime{LeaseId(1), 1000, 900}));
  EXPECT_TRUE(lessor.due(1899).empty());
  EXPECT_EQ(lessor.due(1900).size(), 1u);
}

TEST(Lessor, ShortTermsGetToAllOfManyLeases) {
  constexpr std::uint64_t kLeases = 4 * Lessor::kCheckpointsAtOnce;
  Lessor lessor;
  for (std::uint64_t id = 1; id <= kLeases; ++id) lessor.change({granted(id, 60'000)}, 0);
  std::set<LeaseId> checkpointed;
  for (std::uint64_t now_ms = 1000; now_ms < 60'000; now_ms += 1000) {
    lessor.lead(now_ms, 300);
    EXPECT_TRUE(lessor.due(now_ms + 200).empty());
    for (const auto& each : lessor.take_checkpoints(now_ms + 200))
      checkpointed.insert(each.grant.lease);
  }
  EXPECT_EQ(checkpointed.size(), kLeases);
}

/// The bound of docs/limits.md. The first leader has led for long, and is lost just before the end.
TEST(Lessor, AnUnrenewedLeaseEndsWithinFourTimesItsTimeWhateverTheTerms) {
  constexpr std::uint64_t kTtlMs = 30'000;
  base::Random random(1);
  for (int run = 0; run < 500; ++run) {
    Lessor lessor;
    lessor.change({granted(1, kTtlMs)}, 0);
    std::uint64_t began_ms = kTtlMs - 1, tenure_ms = UINT64_MAX, ends_ms = 0;
    for (std::uint64_t now_ms = began_ms; lessor.expired() == 0; now_ms += 50) {
      ASSERT_LT(now_ms, 4 * kTtlMs) << run;
      if (now_ms >= ends_ms) {
        if (lessor.leads()) tenure_ms = now_ms - std::exchange(began_ms, now_ms);
        lessor.lead(now_ms, tenure_ms);
        ends_ms = now_ms + random.between(300, kTtlMs >> random.between(0, 5));
      }
      if (!lessor.due(now_ms).empty()) lessor.change({ended(1)}, now_ms);
      for (const auto& [grant, left_ms] : lessor.take_checkpoints(now_ms))
        lessor.change(
            {{.kind = LeaseChange::Kind::kCheckpointed, .lease = grant.lease, .left_ms = left_ms}},
            now_ms);
      lessor.checkpointed(true);
    }
  }
}

TEST(Lessor, KnowsWhoHasGrantedALease) {
  Lessor lessor;
  LeaseChange alices = granted(1, 1000);
  alices.user = "alice";
  lessor.change({alices, granted(2, 1000)}, 0);
  EXPECT_TRUE(lessor.is_of_another(LeaseId(1), "bob"));
  EXPECT_FALSE(lessor.is_of_another(LeaseId(1), "alice"));
  EXPECT_FALSE(lessor.is_of_another(LeaseId(2), "bob")) << "nobody knows who has";
  EXPECT_FALSE(lessor.is_of_another(LeaseId(3), "bob"));
}

TEST(Lessor, NobodyIsToldThatALeaseLivesWhoseEndIsUnderWay) {
  Lessor lessor;
  lessor.lead(0);
  lessor.change({granted(1, 1000, 7)}, 0);
  EXPECT_EQ(lessor.due(1000).size(), 1u);
  EXPECT_EQ(lessor.ask(LeaseId(1), true, 1001), std::nullopt);
  lessor.renew(SessionId(7), 1002);
  EXPECT_EQ(lessor.ask(LeaseId(1), true, 1003), std::nullopt);
  // The first proposal may be lost. So after a while the lessor proposes the end again.
  EXPECT_TRUE(lessor.due(1499).empty());
  EXPECT_EQ(lessor.due(1500), grants({1}));
}

TEST(Lessor, WhoLeadsAnewGivesAllTheirWholeTime) {
  Lessor lessor;
  lessor.change({LeaseChange{}, granted(1, 1000), granted(2, 500)}, 0);
  lessor.lead(5000);
  EXPECT_TRUE(lessor.due(5499).empty());
  EXPECT_EQ(lessor.due(5500), grants({2}));
  lessor.follow();
  lessor.lead(6000);
  EXPECT_EQ(lessor.ask(LeaseId(2), false, 6000), (LeaseTime{LeaseId(2), 500, 500}));
}

TEST(Lessor, WhatASessionWritesRenewsItsLeasesOnly) {
  Lessor lessor;
  lessor.lead(0);
  lessor.change({granted(1, 1000, 7), granted(2, 1000, 8), granted(3, 1000)}, 0);
  lessor.renew(SessionId(7), 600);
  EXPECT_EQ(lessor.due(1000), grants({2, 3}));
  EXPECT_EQ(lessor.due(1600), grants({2, 3, 1}));
}

TEST(Lessor, AStateThatWasInstalledReplacesAll) {
  Lessor lessor;
  lessor.lead(0);
  lessor.change({granted(1, 1000)}, 0);
  lessor.change({LeaseChange{}, granted(2, 1000)}, 500);
  EXPECT_EQ(lessor.size(), 1u);
  EXPECT_EQ(lessor.due(1500), grants({2}));
}

TEST(Lessor, SoManyEndAtOnce) {
  Lessor lessor;
  lessor.lead(0);
  for (std::uint64_t id = 1; id <= 300; ++id) lessor.change({granted(id, 1000)}, 0);
  EXPECT_EQ(lessor.due(1000).size(), Lessor::kEndsAtOnce);
  EXPECT_EQ(lessor.due(1000).size(), Lessor::kEndsAtOnce);
  EXPECT_EQ(lessor.due(1000).size(), 300 - 2 * Lessor::kEndsAtOnce);
}

}  // namespace
}  // namespace server
