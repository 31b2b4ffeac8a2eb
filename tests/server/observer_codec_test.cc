// The rows of observers as bytes.
#include "server/detector/observer.h"

#include <gtest/gtest.h>

#include "net/peer/links.h"
#include "tests/server/observers.h"

namespace server {
namespace {

using base::MemberId;

TEST(ObserverCodec, KeepsWhatItWasGiven) {
  SentRow sent;
  sent.row.observer = MemberId(7);
  sent.row.epoch = 3;
  sent.row.sequence = 9;
  sent.row.speed = health::SpeedClass::kDegraded;
  sent.row.score = 42;
  sent.row.sync_ms = 1.5;
  sent.row.leads = true;
  sent.row.conditions = {
      {health::ConditionKind::kStalled, MemberId(7), MemberId(), "log sync pending"},
      {health::ConditionKind::kSlow, MemberId(7), MemberId(), std::string(500, 'x')}};
  sent.row.moves_ms = {1, 2};
  sent.row.links = {{MemberId(8), 12, 3.4, 0.7, 5, 6000, {1, 2, 3}, {4, 5, 6}}};
  sent.row.delays = {{7, 8, 9}, {10, 11, 12}, {13, 14, 15}};
  sent.row.transfer = {11, health::Stage::kCpu, 12, 3};
  sent.row.cpu_wait = 0.37;
  sent.age_ms = 11;
  sent.sent_us = 123;
  sent.wall_us = 456;
  sent.row.scrub_index = 8;
  sent.row.scrub = {3, 4};
  sent.row.clock = health::ClockState::kFar;
  sent.row.clock_off_ms = -34;
  sent.echoes = {{MemberId(8), 77, 66}};
  const auto decoded = decode_rows(encode_rows({sent}));
  ASSERT_TRUE(decoded.is_ok());
  ASSERT_EQ(decoded->size(), 1u);
  const SentRow& row = decoded->front();
  EXPECT_EQ(row.row.observer, MemberId(7));
  EXPECT_EQ(row.row.sequence, 9u);
  EXPECT_EQ(row.row.speed, health::SpeedClass::kDegraded);
  EXPECT_DOUBLE_EQ(*row.row.sync_ms, 1.5);
  EXPECT_TRUE(row.row.leads && !row.row.starved);
  ASSERT_EQ(row.row.conditions.size(), 2u);
  EXPECT_TRUE(row.row.conditions[0].same_as(sent.row.conditions[0]));
  EXPECT_EQ(row.row.conditions[0].reason, "log sync pending");
  EXPECT_EQ(row.row.conditions[1].reason.size(), kMostReasonBytes);
  EXPECT_EQ(row.row.moves_ms, sent.row.moves_ms);
  ASSERT_EQ(row.row.links.size(), 1u);
  EXPECT_DOUBLE_EQ(row.row.links[0].phi, 3.4);
  EXPECT_DOUBLE_EQ(*row.row.links[0].round_trip_ms, 0.7);
  EXPECT_EQ(row.row.links[0].heard_for_ms, 6000u);
  EXPECT_EQ(row.row.links[0].trip, (health::Delay{1, 2, 3}));
  EXPECT_EQ(row.row.links[0].append, (health::Delay{4, 5, 6}));
  EXPECT_EQ(row.row.delays, sent.row.delays);
  EXPECT_EQ(row.row.transfer, sent.row.transfer);
  EXPECT_DOUBLE_EQ(row.row.cpu_wait, 0.37);
  ASSERT_EQ(row.echoes.size(), 1u);
  EXPECT_EQ(row.echoes[0].echo_us, 77u);
  EXPECT_EQ(row.sent_us, 123u);
  EXPECT_EQ(row.wall_us, 456u);
  EXPECT_EQ(row.row.scrub_index, 8u);
  EXPECT_EQ(row.row.scrub, sent.row.scrub);
  EXPECT_EQ(row.row.clock, health::ClockState::kFar);
  EXPECT_EQ(row.row.clock_off_ms, -34);
}

/// A row may hold only conditions that a member can find about itself. The receiver drops others,
/// for example kinds that only a newer version knows.
TEST(ObserverCodec, LeavesOutWhatNoMemberCanFindOfItself) {
  SentRow sent;
  sent.row.observer = MemberId(7);
  sent.row.conditions = {{health::ConditionKind::kDead, MemberId(7), MemberId(), "I am dead"}};
  const auto decoded = decode_rows(encode_rows({sent}));
  ASSERT_TRUE(decoded.is_ok());
  EXPECT_TRUE(decoded->front().row.conditions.empty());
}

/// The largest possible rows, with the longest texts, must fit into one message.
TEST(ObserverCodec, TheLargestMessageFits) {
  SentRow sent;
  for (std::size_t i = 0; i < kMostConditions; ++i) {
    sent.row.conditions.push_back(
        {health::ConditionKind::kNoAgreedTime, MemberId(7), MemberId(), std::string(500, 'x')});
  }
  sent.row.links.resize(kMostLinks);
  sent.row.moves_ms.resize(kMostLinks);
  sent.row.scrub.resize(kMostScrubRanges);
  const std::string bytes = encode_rows(std::vector<SentRow>(1 + kMostPassedOn, sent));
  EXPECT_LE(bytes.size(), net::peer::Links::kRowsBytes);
  EXPECT_TRUE(decode_rows(bytes).is_ok());
}

TEST(ObserverCodec, AnyAlteredBytesAreSafe) {
  SentRow sent;
  sent.row.observer = MemberId(7);
  sent.row.conditions = {{health::ConditionKind::kSlow, MemberId(7), MemberId(), "its disk"}};
  sent.row.links.resize(4);
  const std::string good = encode_rows({sent, sent});
  for (std::size_t at = 0; at < good.size(); ++at) {
    for (const int flip : {0x01, 0x80, 0xff}) {
      std::string bad = good;
      bad[at] = static_cast<char>(bad[at] ^ flip);
      (void)decode_rows(bad);
      (void)decode_rows(bad.substr(0, at));
    }
  }
}

}  // namespace
}  // namespace server
