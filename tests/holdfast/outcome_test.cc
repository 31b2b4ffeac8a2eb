// The three outcomes of a write (applied, not applied, unknown), as a program sees them when the
// leader fails at the worst moments.
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <thread>

#include <gtest/gtest.h>

#include "holdfast/client.h"
#include "tests/client/fake_cluster.h"

namespace holdfast {
namespace {

using client::FakeMember;
using client::FakeState;
using Submit = client::FakeMember::Submit;

/// A fake leader that misbehaves as a test tells it to. It has its own thread and event loop.
class FakeLeader {
 public:
  FakeLeader() {
    const auto started = std::make_shared<std::promise<void>>();
    thread_ = std::thread([this, started] {
      net::Loop loop;
      FakeMember member(loop, state_, 1);
      member.leads = true;
      loop_ = &loop;
      member_ = &member;
      address_ = member.address();
      started->set_value();
      loop.run();
    });
    started->get_future().wait();
  }
  ~FakeLeader() {
    loop_->stop();
    thread_.join();
  }

  const std::string& address() const { return address_; }
  void behave(Submit submit, std::uint32_t times = 0) {
    on_loop([=, this] {
      member_->submit = submit;
      member_->times = times;
    });
  }
  std::string value_of(const std::string& key) {
    std::string value;
    on_loop([&] { value = state_.values[key]; });
    return value;
  }

 private:
  void on_loop(const std::function<void()>& task) {
    const auto done = std::make_shared<std::promise<void>>();
    loop_->post([&task, done] {
      task();
      done->set_value();
    });
    done->get_future().wait();
  }

  FakeState state_;
  net::Loop* loop_ = nullptr;
  FakeMember* member_ = nullptr;
  std::string address_;
  std::thread thread_;
};

class Outcomes : public testing::Test {
 protected:
  /// Writes once, which opens the session. So in the tests only the write itself can fail.
  void SetUp() override {
    const auto written = store_->put("a", "1");
    ASSERT_EQ(written.outcome(), Outcome::kApplied) << written.error().message;
  }

  FakeLeader leader_;
  /// Its writes are to end without an answer, so it waits only for a short time.
  std::optional<Client> store_{
      Options{.endpoints = {leader_.address()}, .timeout = std::chrono::seconds(3)}};
  /// For calls that must succeed.
  Client patient_{Options{.endpoints = {leader_.address()}, .timeout = std::chrono::seconds(60)}};
};

TEST_F(Outcomes, AWriteWithoutTheResultsThatItAskedForInvitesNoRetry) {
  leader_.behave(Submit::kApplyOnly);
  Operation put = Operation::put("a", "2");
  EXPECT_EQ(patient_.write({.then = {put}}).outcome(), Outcome::kApplied);
  put.previous = true;
  const auto lost = patient_.write({.then = {put}});
  ASSERT_EQ(lost.outcome(), Outcome::kUnknown);
  EXPECT_TRUE(lost.error().message.starts_with("the write was applied at revision"))
      << lost.error().message;
}

TEST_F(Outcomes, AWriteIsUnknownIfTheLeaderIsLostBeforeItsAnswer) {
  leader_.behave(Submit::kApplyAndDrop);
  const auto lost = store_->put("b", "2");
  EXPECT_EQ(lost.outcome(), Outcome::kUnknown);
  EXPECT_EQ(lost.error().reason, Reason::kUnknownOutcome) << lost.error().message;
  EXPECT_EQ(leader_.value_of("b"), "2") << "the leader did apply the write";

  const auto still = store_->resolve(lost.id());
  EXPECT_EQ(still.outcome(), Outcome::kUnknown)
      << "without a leader the outcome should stay unknown";

  leader_.behave(Submit::kServe);
  const auto settled = patient_.resolve(lost.id());
  ASSERT_EQ(settled.outcome(), Outcome::kApplied) << settled.error().message;
  EXPECT_EQ(settled.value().revision, 2u);
}

TEST_F(Outcomes, AnUpdateWhoseTimeRunsOutSaysWhatIsKnown) {
  int calls = 0;
  const auto update = [&](Submit submit, std::uint32_t times) {
    return store_->update("b", [&](const auto&) {
      leader_.behave(submit, times);
      return std::to_string(++calls);
    });
  };
  EXPECT_EQ(update(Submit::kHold, 1).outcome(), Outcome::kNotApplied) << "it was resolved";
  const auto lost = update(Submit::kApplyAndDrop, 0);
  ASSERT_EQ(lost.outcome(), Outcome::kUnknown);
  EXPECT_EQ(calls, 2);
  leader_.behave(Submit::kServe);
  EXPECT_EQ(patient_.resolve(lost.id()).outcome(), Outcome::kApplied);
}

TEST_F(Outcomes, AWriteThatNeverArrivedIsSettledForGood) {
  leader_.behave(Submit::kHold);
  const auto lost = store_->put("b", "2");
  ASSERT_EQ(lost.outcome(), Outcome::kUnknown) << lost.error().message;
  leader_.behave(Submit::kServe);
  const auto settled = patient_.resolve(lost.id());
  EXPECT_EQ(settled.outcome(), Outcome::kNotApplied);
  EXPECT_EQ(leader_.value_of("b"), "");
}

TEST_F(Outcomes, ARefusedWriteIsSurelyNotApplied) {
  leader_.behave(Submit::kRefuse);
  auto refused = store_->put("b", "2");
  // Now and then the deadline comes while a retry is under way. Then the client cannot know.
  for (int i = 0; i < 10 && refused.outcome() == Outcome::kUnknown; ++i)
    refused = store_->put("b", "2");
  EXPECT_EQ(refused.outcome(), Outcome::kNotApplied);
  EXPECT_EQ(refused.error().reason, Reason::kUnavailable) << refused.error().message;
  EXPECT_EQ(leader_.value_of("b"), "");
}

TEST_F(Outcomes, AWriteWhoseClientIsGoneIsUnknown) {
  leader_.behave(Submit::kHold);
  auto write = store_->write_async({.then = {Operation::put("b", "2")}});
  auto read = store_->read_async({.then = {Operation::get("b")}});
  store_.reset();
  EXPECT_EQ(write.get().outcome(), Outcome::kUnknown);
  EXPECT_EQ(read.get().error().reason, Reason::kClosed);
}

}  // namespace
}  // namespace holdfast
