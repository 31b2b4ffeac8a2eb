// Waiting for a lock, against a real member. release() while acquire() waited left the wait
// running. Once the lock was free, its key was written without a lease, so that nobody ever got the
// lock again. The other tests are of bugs that were found near this one.
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/lock.h"
#include "tests/server/running_node.h"

namespace regression {
namespace {

class LockWaiters : public ::testing::Test {
 protected:
  struct Waiter {
    std::unique_ptr<client::Lock> lock;
    std::optional<base::Result<base::Revision>> token;  // what acquire() said
    bool waits = false;                                 // somebody else holds the lock
    bool lost = false;
    kj::Promise<void> acquiring = nullptr;

    bool acquired() const { return token.has_value() && token->is_ok(); }
  };
  using WaiterPtr = std::unique_ptr<Waiter>;

  LockWaiters() : client_(client::Client::make(loop_, options()).value()) {}

  client::Options options() const {
    client::Options options;
    options.endpoints = {"127.0.0.1:" + std::to_string(node_.client_port())};
    options.timeout_ms = options.leaderless_ms = kWaitMs;  // the member has yet to be elected
    return options;
  }
  /// One that has called acquire().
  WaiterPtr waiter(const std::string& name = "lock", std::uint64_t ttl_ms = 10'000) {
    auto made = std::make_unique<Waiter>();
    Waiter& waiter = *made;
    client::LockOptions how;
    how.name = name;
    how.ttl_ms = ttl_ms;
    waiter.lock = client::Lock::make(
                      loop_, options(), how,
                      [&waiter](const base::Status&) {
                        waiter.lost = true;
                        waiter.lock = nullptr;
                      },
                      [&waiter](const std::string&) { waiter.waits = true; })
                      .value();
    waiter.acquiring = waiter.lock->acquire()
                           .then([&waiter](base::Result<base::Revision>&& token) {
                             waiter.token.emplace(std::move(token));
                           })
                           .eagerlyEvaluate(nullptr);
    return made;
  }
  bool release(Waiter& waiter) {
    bool released = false;
    EXPECT_TRUE(loop_.wait(
        waiter.lock->release().then([&](base::Status&& status) { released = status.is_ok(); }),
        kWaitMs));
    return released;
  }
  client::Outcome write(kv::Transaction transaction) {
    client::Outcome outcome;
    EXPECT_TRUE(loop_.wait(client_->write(std::move(transaction)).then([&](client::Outcome&& told) {
      outcome = std::move(told);
    }),
                           kWaitMs));
    EXPECT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
    return outcome;
  }
  void erase(const std::string& begin, const std::string& end = "") {
    kv::Transaction transaction;
    transaction.then.push_back(kv::DeleteOperation{{begin, end}});
    write(std::move(transaction));
  }
  bool is_free(const std::string& name) {
    bool free = false;
    EXPECT_TRUE(loop_.wait(client_->get(name).then([&](client::Outcome&& outcome) {
      free = outcome.status.is_ok() &&
             std::get<kv::RangeResult>(outcome.result.results.at(0)).items.empty();
    }),
                           kWaitMs));
    return free;
  }
  void run_for(std::uint64_t ms) {
    (void)loop_.wait(loop_.timer().afterDelay(ms * kj::MILLISECONDS), ms + kWaitMs);
  }
  bool run_until(const std::function<bool()>& condition) {
    for (std::uint64_t ms = 0; ms < kWaitMs && !condition(); ms += 10) run_for(10);
    return condition();
  }

  static constexpr std::uint32_t kWaitMs = 20'000;
  /// In this time somebody who is not to take the lock would have taken it.
  static constexpr std::uint64_t kLookMs = 500;

  server::testing::TemporaryDirectory directory_;
  server::testing::RunningNode node_{
      server::testing::loopback_config(0, {server::testing::free_port()}, directory_.path())};
  net::Loop loop_;
  std::unique_ptr<client::Client> client_;
};

TEST_F(LockWaiters, OneThatWasReleasedTakesNothingLater) {
  const WaiterPtr first = waiter();
  ASSERT_TRUE(run_until([&] { return first->acquired(); }));
  const WaiterPtr second = waiter();
  ASSERT_TRUE(run_until([&] { return second->waits; }));
  EXPECT_TRUE(release(*second));
  EXPECT_TRUE(run_until([&] { return second->token.has_value(); })) << "acquire() has no end";
  ASSERT_FALSE(second->acquired());
  EXPECT_EQ(second->token->status().code(), base::Code::kLeaseNotFound);
  EXPECT_TRUE(release(*first));
  run_for(kLookMs);
  EXPECT_TRUE(is_free("lock"));
  const WaiterPtr third = waiter();
  EXPECT_TRUE(run_until([&] { return third->acquired(); }));
}

TEST_F(LockWaiters, OneThatWasReleasedBeforeItHadALeaseTakesNothing) {
  const WaiterPtr first = waiter();
  EXPECT_TRUE(release(*first));
  const WaiterPtr second = waiter();
  EXPECT_TRUE(run_until([&] { return second->acquired(); }));
  EXPECT_FALSE(first->acquired());
  EXPECT_FALSE(first->lock->held());
}

/// It looked for its own place again and again, and never got the lock.
TEST_F(LockWaiters, OneWhosePlaceWasDeletedStandsInLineAgain) {
  const WaiterPtr first = waiter();
  ASSERT_TRUE(run_until([&] { return first->acquired(); }));
  const WaiterPtr second = waiter();
  ASSERT_TRUE(run_until([&] { return second->waits; }));
  erase("lock/", "lock0");
  EXPECT_TRUE(release(*first));
  EXPECT_TRUE(run_until([&] { return second->acquired(); }));
}

/// A reply has 1 MiB of keys. Whoever stood behind them in the order of keys was passed over.
TEST_F(LockWaiters, NobodyIsPassedOverInALongLine) {
  const std::string name(4000, 'l');
  kv::Transaction before;
  before.then.push_back(kv::PutOperation{name, "held by hand", false});
  const base::LeaseId lease(INT64_MAX);
  before.then.push_back(kv::GrantOperation{lease, 600'000});
  before.then.push_back(kv::PutOperation{name + "/7fffffffffffffff", "came first", false, lease});
  write(std::move(before));
  for (int part = 0; part < 3; ++part) {
    kv::Transaction others;
    for (int i = 100; i < 200; ++i)
      others.then.push_back(kv::PutOperation{name + "/" + std::to_string(part) + std::to_string(i),
                                             "no waiter", false});
    write(std::move(others));
  }
  const WaiterPtr last = waiter(name);
  ASSERT_TRUE(run_until([&] { return last->waits; }));
  erase(name);
  run_for(kLookMs);
  EXPECT_FALSE(last->token.has_value()) << "it has jumped the queue";
  erase(name + "/7fffffffffffffff");
  EXPECT_TRUE(run_until([&] { return last->acquired(); }));
}

/// That is where a service makes a new one. The process ended.
TEST_F(LockWaiters, ALockMayBeDestroyedWhenItIsLost) {
  const WaiterPtr first = waiter("lock", 5000);
  ASSERT_TRUE(run_until([&] { return first->acquired(); }));
  kv::Transaction revoke;
  revoke.then.push_back(kv::RevokeOperation{first->lock->lease()});
  write(std::move(revoke));
  EXPECT_TRUE(run_until([&] { return first->lost; }));
  EXPECT_EQ(first->lock, nullptr);
  const WaiterPtr second = waiter();
  EXPECT_TRUE(run_until([&] { return second->acquired(); }));
}

}  // namespace
}  // namespace regression
