// Writes of one client when its session's window is full.
#include "tests/client/client_fixture.h"

namespace client {
namespace {

using base::Code;
using Submit = FakeMember::Submit;

/// The members refuse some writes, which are to be repeated. Until then they fill the window, and
/// the writes behind them get no number. If the repeated ones stood behind those, nobody would
/// move.
TEST_F(ClientTest, ARepeatedWriteDoesNotWaitForThoseThatWaitForIt) {
  make_three();
  open();
  ASSERT_TRUE(put("first", "1").status.is_ok());
  member(0).submit = Submit::kRefuse;
  member(0).code = Code::kOverloaded;
  member(0).times = 1;
  constexpr std::uint32_t kWrites = 6000;  // the window has room for 4,096
  auto promises = kj::heapArrayBuilder<kj::Promise<void>>(kWrites);
  std::uint32_t done = 0;
  for (std::uint32_t i = 0; i < kWrites; ++i) {
    auto put = client_->put("k" + std::to_string(i), "v");
    promises.add(put.then([&done](Outcome&& outcome) { done += outcome.status.is_ok() ? 1 : 0; }));
  }
  ASSERT_TRUE(run(kj::joinPromises(promises.finish()), 2000));
  EXPECT_EQ(done, kWrites);
  expect_one_identity_a_key();
}

/// The member lets in a few writes at a time, and needs more than a second for them. A write that
/// is sent with less time left would be carried out for nobody.
TEST_F(ClientTest, AWriteIsNotSentIfItsAnswerWouldComeTooLate) {
  make_three();
  open(timeout(5000));
  member(0).calls_let_in = 8;
  ASSERT_TRUE(put("first", "1").status.is_ok());
  member(0).before_outcomes = [this] { return time_->afterDelay(1100 * kj::MILLISECONDS); };
  member(0).writes.clear();
  constexpr std::uint32_t kWrites = 200;
  auto promises = kj::heapArrayBuilder<kj::Promise<void>>(kWrites);
  std::map<Code, std::size_t> ended;
  for (std::uint32_t i = 0; i < kWrites; ++i) {
    auto put = client_->put("k" + std::to_string(i), "v");
    promises.add(put.then([&ended](Outcome&& outcome) { ++ended[outcome.status.code()]; }));
  }
  ASSERT_TRUE(run(kj::joinPromises(promises.finish()), 6000));
  EXPECT_GE(ended[Code::kOk], 24u);
  EXPECT_EQ(ended[Code::kOk], member(0).writes.size());
  EXPECT_EQ(ended[Code::kOk] + ended[Code::kOverloaded], kWrites);
}

/// Thousands of clients ask one leader at once, and it answers late. If each of them gave up and
/// asked everybody who leads, the leader would only have more to do.
TEST_F(ClientTest, ALateLeaderIsNoLostOne) {
  make_three();
  Options options;
  options.leaderless_ms = 700;  // a call without a leader ends earlier than this one answers
  open(options);
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).before_outcomes = [this] { return time_->afterDelay(1200 * kj::MILLISECONDS); };
  member(0).before_status = member(0).before_outcomes;
  const std::size_t before = member(0).writes.size();
  const Outcome outcome = put("b", "2");
  EXPECT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
  EXPECT_EQ(member(0).writes.size(), before + 1) << "the write was repeated";
  member(0).before_outcomes = member(0).before_status = nullptr;
  ASSERT_TRUE(run(time_->afterDelay(1300 * kj::MILLISECONDS), 2000));  // the last late answer
}

}  // namespace
}  // namespace client
