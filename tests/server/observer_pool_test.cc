// The observers of clusters with more than nine members. There only the voters exchange rows, and
// SWIM finds out who is alive.
#include <gtest/gtest.h>

#include "server/detector/observer.h"
#include "tests/server/observers.h"

namespace server {
namespace {

using base::MemberId;
using health::Life;
using health::SwimMessage;

/// Three voters and nine learners.
class ManyObservers : public ::testing::Test, protected testing::ObservedMembers {
 protected:
  void SetUp() override {
    make(12, 3);
    run_ms(3000);
  }
  std::size_t who_finds(const std::string& condition) const {
    std::size_t count = 0;
    for (const auto& each : members_) count += each->standing.contains(condition) ? 1 : 0;
    return count;
  }
  /// Lets time pass until so many members find this, or a minute is over.
  bool found_by(std::size_t members, const std::string& condition) {
    for (int i = 0; i < 600 && who_finds(condition) != members; ++i) run_ms(100);
    return who_finds(condition) == members;
  }
};

TEST_F(ManyObservers, OnlyVotersExchangeRowsAndNobodyIsAccused) {
  run_ms(30'000);
  for (const auto& each : members_) {
    EXPECT_EQ(each->ever, std::set<std::string>{}) << "n" << each->self.value;
    const ObserverReport report = each->observer.report(now_us_);
    const bool votes = each->self <= MemberId(3);
    EXPECT_EQ(report.rows.size(), votes ? 3u : 1u);
    EXPECT_EQ(report.rows.front().row.links.size(), votes ? 2u : 0u);
    EXPECT_TRUE(report.conditions.empty());
    ASSERT_TRUE(report.swim.has_value());
    EXPECT_GE(report.swim->pings, 30u);
    EXPECT_EQ(report.swim->unanswered, 0u);
  }
  EXPECT_EQ(member(1).observer.report(now_us_).stops_to_outage, 2u);
}

TEST_F(ManyObservers, ADeadLearnerIsFoundByAllAndForgottenWhenItIsBack) {
  paused_ = {MemberId(12)};
  EXPECT_TRUE(found_by(11, "dead 12"));
  for (const auto& each : members_) {
    EXPECT_EQ(each->ever.contains("suspected 12"), each->self != MemberId(12));
  }
  paused_.clear();
  EXPECT_TRUE(found_by(0, "dead 12"));
}

TEST_F(ManyObservers, WhoIsSuspectedWronglyIsCleared) {
  paused_ = {MemberId(7)};
  for (int i = 0; i < 600 && who_finds("suspected 7") == 0; ++i) run_ms(100);
  ASSERT_GT(who_finds("suspected 7"), 0u);
  paused_.clear();
  ASSERT_TRUE(found_by(0, "suspected 7"));
  run_ms(30'000);
  for (const auto& each : members_) {
    EXPECT_TRUE(each->standing.empty());
    EXPECT_FALSE(each->ever.contains("dead 7"));
  }
  EXPECT_GT(member(7).observer.report(now_us_).swim->contradictions, 0u);
}

TEST_F(ManyObservers, VotersJudgeEachOtherByTheirRows) {
  paused_ = {MemberId(2)};
  run_ms(2000);
  EXPECT_TRUE(member(1).standing.contains("dead 2"));
  EXPECT_TRUE(member(3).standing.contains("dead 2"));
  EXPECT_FALSE(member(1).ever.contains("suspected 2"));
  EXPECT_TRUE(found_by(11, "dead 2")) << "learners should find it by SWIM";
}

class NineObservers : public ::testing::Test, protected testing::ObservedMembers {};

TEST_F(NineObservers, AllExchangeRowsAndSwimRests) {
  make(9, 3);
  run_ms(3000);
  for (const auto& each : members_) {
    const ObserverReport report = each->observer.report(now_us_);
    EXPECT_EQ(report.rows.size(), 9u);
    EXPECT_FALSE(report.swim.has_value());
    EXPECT_EQ(each->ever, std::set<std::string>{});
  }
}

// ---- Messages ----

SwimMessage a_message() {
  return {SwimMessage::Kind::kPingRequest,
          12,
          MemberId(3),
          {{MemberId(4), 5, Life::kSuspected, MemberId(6)}, {MemberId(7), 8, Life::kAlive, {}}}};
}

TEST(SwimCodec, EverythingArrives) {
  const auto decoded = decode_swim(encode_swim(a_message()));
  ASSERT_TRUE(decoded.has_value());
  EXPECT_EQ(decoded->kind, SwimMessage::Kind::kPingRequest);
  EXPECT_EQ(decoded->ping, 12u);
  EXPECT_EQ(decoded->target, MemberId(3));
  ASSERT_EQ(decoded->news.size(), 2u);
  EXPECT_EQ(decoded->news[0].member, MemberId(4));
  EXPECT_EQ(decoded->news[0].contradictions, 5u);
  EXPECT_EQ(decoded->news[0].life, Life::kSuspected);
  EXPECT_EQ(decoded->news[0].by, MemberId(6));
  EXPECT_EQ(decoded->news[1].life, Life::kAlive);
}

TEST(SwimCodec, WhatNoMemberCanHaveSentIsNotBelieved) {
  EXPECT_FALSE(decode_swim("abc").has_value());
  EXPECT_FALSE(decode_swim(encode_rows({})).has_value());
  SwimMessage unknown = a_message();
  unknown.kind = static_cast<SwimMessage::Kind>(9);
  EXPECT_FALSE(decode_swim(encode_swim(unknown)).has_value());
  SwimMessage long_one = a_message();
  long_one.news.resize(health::Swim::kMostNews + 1);
  EXPECT_FALSE(decode_swim(encode_swim(long_one)).has_value());

  SwimMessage damaged = a_message();
  damaged.news = {{MemberId(4), 1, static_cast<Life>(3), MemberId(6)},
                  {MemberId(4), 1, Life::kAlive, MemberId(4)}};
  const auto decoded = decode_swim(encode_swim(damaged));
  ASSERT_TRUE(decoded.has_value());
  ASSERT_EQ(decoded->news.size(), 1u);
  EXPECT_EQ(decoded->news.front().life, Life::kAlive);
}

}  // namespace
}  // namespace server
