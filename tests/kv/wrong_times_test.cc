#include "kv/wrong_times.h"

#include <gtest/gtest.h>

#include "kv/row.h"
#include "tests/kv/machine_fixture.h"

namespace kv {
namespace {

class WrongClocks : public MachineFixture {
 protected:
  static constexpr std::uint64_t kHourMs = 3'600'000, kMonthMs = 720 * kHourMs;
  using Kind = Distrust::Kind;

  void begin(ClusterVersion version = kWrongTimes) {
    open({});
    apply(Upgrade{version});
    write({RetainOperation{{.age_ms = 7 * 24 * kHourMs}}});
    for (int i = 0; i < 3; ++i) put_after(1000);
  }
  static HybridTime at(std::uint64_t ms) { return {ms, 0}; }
  void pass(std::uint64_t ms) {
    const AppliedEntry entry{position().applied.next(), Term(1), at(now_ms_ += ms), {}, Tick{}, {}};
    ASSERT_TRUE(machine_->apply({&entry, 1}, {}).is_ok());
  }
  void put_after(std::uint64_t ms) {
    pass(ms);
    write({PutOperation{"k", "v"}});
  }
  /// The same inside a transaction that writes, and outside.
  bool is_readable(std::uint64_t ms) {
    const RangeOperation read{.range = {"k", ""}, .time = at(ms)};
    const base::Code code = machine_->read({.then = {read}}).status().code();
    EXPECT_EQ(write({read, PutOperation{"other", ""}}).code, code);
    return code == base::Code::kOk;
  }
  const Position& position() const { return machine_->position(); }

  std::uint64_t now_ms_ = 100 * kMonthMs;
};

TEST_F(WrongClocks, CompactionByAgeBelievesAJumpOnlyAnHourLaterHoweverManyEntriesCome) {
  begin();
  put_after(kMonthMs);
  for (int i = 0; i < 3599; ++i) put_after(1000);
  EXPECT_EQ(position().compacted, kFirstRevision);
  put_after(kMonthMs);
  put_after(kHourMs - 1);
  EXPECT_EQ(position().compacted, kFirstRevision) << "a second jump begins the hour anew";
  EXPECT_EQ(decode_position(encode_position(position())).value(), position());
  put_after(1);
  EXPECT_GT(position().compacted, Revision(4));
}

TEST_F(WrongClocks, TheSameJumpAgainDoesNotMakeTheFirstOneBelieved) {
  begin();
  put_after(kMonthMs);
  apply(Distrust{Kind::kAhead, {at(now_ms_ - kMonthMs), at(now_ms_)}});
  put_after(kHourMs + kHourMs / 2);
  EXPECT_EQ(decode_position(encode_position(position())).value(), position());
  EXPECT_EQ(position().compacted, kFirstRevision);
  for (int i = 0; i < 12; ++i) pass(Leap::kSteadyMs / 2);
  EXPECT_GE(position().compacted, Revision(4));
}

TEST_F(WrongClocks, AGuessThatWasWronglyTakenBackIsMadeAgain) {
  begin();
  const std::uint64_t right_ms = now_ms_ + 5000;
  put_after(kMonthMs);
  apply(Distrust{Kind::kGuess, {{}, at(right_ms)}});
  pass(3000);
  apply(Distrust{Kind::kBehind, {at(now_ms_ - 3000), at(now_ms_)}});
  apply(Distrust{Kind::kGuess, {{}, at(right_ms + 4000)}});
  EXPECT_FALSE(is_readable(right_ms));
}

TEST_F(WrongClocks, AnOlderClusterVersionKeepsItsRules) {
  begin(kWrongTimes - 1);
  apply(Distrust{Kind::kAhead, {at(0), at(now_ms_)}});
  EXPECT_TRUE(is_readable(now_ms_));
  put_after(kMonthMs);
  EXPECT_GE(position().compacted, Revision(4));
}

TEST_F(WrongClocks, ASpanIsRefusedForGoodAndEndsAtTheTimeOfTheState) {
  begin();
  const std::uint64_t jumped_ms = now_ms_ + 500;
  put_after(20'000);
  const std::uint64_t ahead_ms = now_ms_;
  apply(Distrust{Kind::kAhead, {at(jumped_ms), at(now_ms_ + kMonthMs)}});
  put_after(5000);
  EXPECT_TRUE(is_readable(jumped_ms));
  EXPECT_FALSE(is_readable(jumped_ms + 1));
  EXPECT_FALSE(is_readable(ahead_ms));
  EXPECT_TRUE(is_readable(ahead_ms + 1));
  EXPECT_EQ(decode_position(encode_position(position())).value(), position());
}

TEST_F(WrongClocks, ASpanGrowsWhileTimestampsOnlyCountUp) {
  begin();
  put_after(20'000);
  apply(Distrust{Kind::kAhead, {at(now_ms_ - 20'000), at(now_ms_)}});
  for (int i = 0; i < 3 << 16; ++i) {
    const HybridTime next(position().time.value + 1);
    const AppliedEntry entry{position().applied.next(), Term(1), next, {}, Tick{}, {}};
    ASSERT_TRUE(machine_->apply({&entry, 1}, {}).is_ok());
  }
  put_after(1000);
  EXPECT_FALSE(is_readable(now_ms_ - 997));
  EXPECT_TRUE(is_readable(now_ms_ - 996));
}

TEST_F(WrongClocks, AGuessBeginsAtTheLastRevisionOfThePastAndCanBeTakenBack) {
  begin();
  const std::uint64_t last_ms = now_ms_;
  put_after(20'000);
  apply(Distrust{Kind::kGuess, {{}, at(last_ms + 3000)}});
  EXPECT_TRUE(is_readable(last_ms));
  EXPECT_FALSE(is_readable(last_ms + 1));
  EXPECT_EQ(decode_position(encode_position(position())).value(), position());
  pass(2000);
  apply(Distrust{Kind::kBehind, {at(now_ms_ - 2000), at(now_ms_)}});
  EXPECT_TRUE(is_readable(last_ms + 1));
  EXPECT_TRUE(is_readable(now_ms_ - 1)) << "nothing was written while the clocks were behind";
  pass(2000);
  apply(Distrust{Kind::kBehind, {at(now_ms_ - 2001), at(now_ms_)}});
  EXPECT_FALSE(is_readable(now_ms_ - 1));
}

TEST(WrongTimes, ManySpansStayRefusedInBoundedRoom) {
  WrongTimes times;
  for (std::uint64_t i = 0; i < 200; ++i)
    times.add({}, {HybridTime(10 * i), HybridTime(10 * i + 5)}, {});
  EXPECT_EQ(times.spans.size(), WrongTimes::kMaxSpans);
  for (std::uint64_t i = 0; i < 200; ++i) EXPECT_TRUE(times.find(HybridTime(10 * i + 1))) << i;
  EXPECT_FALSE(times.find(HybridTime(1987)));
}

}  // namespace
}  // namespace kv
