// The client's questions about leases, and their renewal, against members that misbehave. These
// tests run in real time, so they check the results and not how long they took.
#include "client/leases.h"

#include <gtest/gtest.h>

#include <memory>

#include "base/clock.h"
#include "tests/client/fake_cluster.h"

namespace client {
namespace {

using base::Applied;
using base::Code;
using base::LeaseId;
using Answer = base::Result<std::vector<LeaseTime>>;

class LeasesTest : public testing::Test {
 protected:
  LeasesTest() {
    for (std::uint64_t id = 1; id <= 3; ++id)
      members_.push_back(std::make_unique<FakeMember>(loop_, state_, id));
    members_[0]->leads = true;
  }
  FakeMember& member(std::size_t i) { return *members_[i]; }
  Options options(std::size_t endpoints = 3) {
    Options options;
    for (std::size_t i = 0; i < endpoints; ++i) options.endpoints.push_back(member(i).address());
    return options;
  }
  Answer ask(LeaseCaller& caller, bool renew, std::uint32_t timeout_ms) {
    auto answer = std::make_shared<Answer>(base::Status(Code::kInternal, "never resolved"));
    EXPECT_TRUE(loop_.wait(
        caller.ask({LeaseId(1), LeaseId(2)}, renew, timeout_ms).then([answer](Answer&& told) {
          *answer = std::move(told);
        }),
        timeout_ms + 10'000));
    return *answer;
  }
  bool run_until(const std::function<bool()>& condition) {
    for (int i = 0; i < 3000 && !condition(); ++i) (void)loop_.wait(kj::NEVER_DONE, 10);
    return condition();
  }

  net::Loop loop_;
  FakeState state_;
  std::vector<std::unique_ptr<FakeMember>> members_;
};

constexpr std::uint32_t kLongMs = 20'000;
constexpr std::uint32_t kShortMs = 1500;

TEST_F(LeasesTest, TheLeaderTellsThemInTheirOrder) {
  LeaseCaller caller(loop_, options());
  const Answer answer = ask(caller, true, kLongMs);
  ASSERT_TRUE(answer.is_ok()) << answer.status().to_string();
  ASSERT_EQ(answer.value().size(), 2u);
  EXPECT_EQ(answer.value()[1].lease, LeaseId(2));
  EXPECT_EQ(answer.value()[1].ttl_ms, 10'000u);
}

TEST_F(LeasesTest, AreKeptAtALeaderThatTakesLongerThanASecond) {
  member(0).leases_after_ms = 1200;
  LeaseKeeper keeper(loop_, options(1), [](LeaseId, const base::Status&) {});
  keeper.keep(LeaseId(1), 40'000, base::boot_ms() - 10'000);
  EXPECT_TRUE(run_until([&] { return keeper.renewals() > 0; }));
}

/// The leader may have renewed the leases although its answer is missing, so the outcome is
/// unknown. It was once reported as "not applied".
TEST_F(LeasesTest, ARenewalWithoutAnAnswerMayHaveHappened) {
  member(0).submit = FakeMember::Submit::kHold;
  LeaseCaller caller(loop_, options(1));
  const base::Status status = ask(caller, true, kShortMs).status();
  EXPECT_GE(member(0).lease_questions, 1u);
  EXPECT_EQ(status.code(), Code::kTimeout) << status.to_string();
  EXPECT_EQ(status.applied(), Applied::kUnknown);
}

TEST_F(LeasesTest, AQuestionWithoutAnAnswerHasDoneNothing) {
  member(0).submit = FakeMember::Submit::kHold;
  LeaseCaller caller(loop_, options(1));
  EXPECT_EQ(ask(caller, false, kShortMs).status().applied(), Applied::kNo);
}

TEST_F(LeasesTest, ARenewalThatNobodyTookHasNotHappened) {
  member(0).leads = false;
  LeaseCaller caller(loop_, options());
  // If the deadline falls into an attempt, the outcome is rightly unknown.
  const auto renew_between_attempts = [&] {
    base::Status status = ask(caller, true, kShortMs).status();
    for (int tries = 1; tries < 10 && status.applied() != Applied::kNo; ++tries)
      status = ask(caller, true, kShortMs).status();
    return status;
  };
  base::Status status = renew_between_attempts();
  EXPECT_EQ(status.applied(), Applied::kNo) << status.to_string();
  for (const auto& each : members_) each->stop();
  status = renew_between_attempts();
  EXPECT_EQ(status.applied(), Applied::kNo) << status.to_string();
}

/// The other members are asked meanwhile. But only the leader can renew leases, so its answer
/// counts, however late it comes.
TEST_F(LeasesTest, ABusyLeaderMayAnswerLate) {
  member(0).leases_after_ms = 1000;
  LeaseCaller caller(loop_, options());
  const Answer answer = ask(caller, true, kLongMs);
  EXPECT_TRUE(answer.is_ok()) << answer.status().to_string();
}

TEST_F(LeasesTest, ADamagedAnswerIsAskedForAgain) {
  LeaseCaller caller(loop_, options());
  ASSERT_TRUE(ask(caller, true, kLongMs).is_ok());
  member(0).damaged = 1;
  EXPECT_TRUE(ask(caller, true, kLongMs).is_ok());
  EXPECT_EQ(member(0).lease_questions, 3u);
}

/// A follower may still name the old leader. The client once followed that hint again and again,
/// for ever.
TEST_F(LeasesTest, AFollowerThatNamesADeadLeaderIsPassed) {
  LeaseCaller caller(loop_, options());
  ASSERT_TRUE(ask(caller, true, kLongMs).is_ok());
  member(0).frozen = true;
  member(1).leader_hint = member(0).address();
  member(2).leads = true;
  const Answer answer = ask(caller, true, kLongMs);
  EXPECT_TRUE(answer.is_ok()) << answer.status().to_string();
  EXPECT_EQ(member(2).lease_questions, 1u);
}

TEST_F(LeasesTest, OneConfiguredEndpointIsEnoughToFindTheOthers) {
  member(0).peers = {member(1).address(), member(2).address()};
  member(1).peers = {member(0).address(), member(2).address()};
  LeaseCaller caller(loop_, options(1));
  ASSERT_TRUE(ask(caller, true, kLongMs).is_ok());
  member(0).stop();
  member(2).leads = true;
  const Answer answer = ask(caller, true, kLongMs);
  EXPECT_TRUE(answer.is_ok()) << answer.status().to_string();
}

/// Another cluster knows nothing about these leases and would call them lost.
TEST_F(LeasesTest, AMemberOfAnotherClusterIsNotAsked) {
  LeaseCaller caller(loop_, options());
  ASSERT_TRUE(ask(caller, true, kLongMs).is_ok());
  member(1).cluster = 8;
  member(1).leads = true;
  member(0).stop();
  member(2).leads = true;
  EXPECT_TRUE(ask(caller, true, kLongMs).is_ok());
  EXPECT_EQ(member(1).lease_questions, 0u);
}

TEST_F(LeasesTest, ACallerThatGoesRejectsWhatItWasAsked) {
  member(0).submit = FakeMember::Submit::kHold;
  auto caller = std::make_unique<LeaseCaller>(loop_, options(1));
  bool rejected = false;
  auto promise = caller->ask({LeaseId(1)}, true, kLongMs)
                     .then([](Answer&&) {}, [&](kj::Exception&&) { rejected = true; });
  EXPECT_TRUE(run_until([&] { return member(0).lease_questions == 1; }));
  caller.reset();
  EXPECT_TRUE(loop_.wait(kj::mv(promise), 30'000));
  EXPECT_TRUE(rejected);
}

TEST_F(LeasesTest, TheKeeperRenewsInTime) {
  std::vector<LeaseId> lost;
  LeaseKeeper keeper(loop_, options(),
                     [&](LeaseId lease, const base::Status&) { lost.push_back(lease); });
  // The lease was granted 20 s ago. That is a third of its 60 s, so its renewal is due at once.
  keeper.keep(LeaseId(7), 60'000, base::boot_ms() - 20'000);
  EXPECT_TRUE(run_until([&] { return keeper.renewals() == 1; }));
  EXPECT_TRUE(keeper.holds(LeaseId(7)));
  EXPECT_TRUE(lost.empty());
}

TEST_F(LeasesTest, ACheckMayReleaseWhatItIsAskedFor) {
  LeaseKeeper keeper(loop_, options(), [](LeaseId lease, const base::Status& why) {
    ADD_FAILURE() << lease.value << " is lost: " << why.to_string();
  });
  int checks = 0;
  const auto give_up_all = [&] {
    ++checks;
    for (std::uint64_t id = 1; id <= 3; ++id) keeper.release(LeaseId(id));
    return true;
  };
  for (std::uint64_t id = 1; id <= 3; ++id)
    keeper.keep(LeaseId(id), 60'000, base::boot_ms() - 20'000, give_up_all);
  EXPECT_TRUE(run_until([&] { return checks > 0; }));
  EXPECT_EQ(keeper.size(), 0u);
  EXPECT_EQ(checks, 1);
  // After that the keeper still renews new leases.
  keeper.keep(LeaseId(4), 60'000, base::boot_ms() - 20'000);
  EXPECT_TRUE(run_until([&] { return keeper.renewals() == 1; }));
}

}  // namespace
}  // namespace client
