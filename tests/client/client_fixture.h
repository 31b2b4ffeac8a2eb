// The fixture of the client library's tests: a client, and fake members that misbehave on real
// sockets, all on one event loop. The client uses a clock of the test. That clock moves only when
// nothing else is left to do, so the client sees the same times however slow the machine is.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <kj/timer.h>
#include <asio/io_context.hpp>

#include "client/client.h"
#include "tests/client/fake_cluster.h"

namespace client {

class ClientTest : public testing::Test {
 protected:
  FakeMember& add() {
    members_.push_back(std::make_unique<FakeMember>(loop_, state_, members_.size() + 1));
    return *members_.back();
  }
  FakeMember& member(std::size_t i) { return *members_[i]; }

  /// Makes three members. The first one leads.
  void make_three() {
    for (int i = 0; i < 3; ++i) add();
    member(0).leads = true;
  }
  void open(Options options = {}) {
    if (options.endpoints.empty())
      for (const auto& each : members_) options.endpoints.push_back(each->address());
    if (options.seed == 0) options.seed = 1;
    timeout_ms_ = options.timeout_ms;
    auto client = Client::make(loop_, options, *time_);
    ASSERT_TRUE(client.is_ok()) << client.status().to_string();
    client_ = std::move(client).value();
  }
  static Options timeout(std::uint32_t ms) {
    Options options;
    options.timeout_ms = ms;
    return options;
  }

  /// Runs the loop until the promise is done. Returns false if that takes more than `limit_ms` of
  /// the client's time.
  bool run(kj::Promise<void> promise, std::uint64_t limit_ms) {
    bool done = false;
    const kj::Promise<void> task =
        promise.then([&done] { done = true; }).eagerlyEvaluate([&done](kj::Exception&& exception) {
          done = true;
          ADD_FAILURE() << exception.getDescription().cStr();
        });
    const kj::TimePoint end = time_->now() + limit_ms * kj::MILLISECONDS;
    for (settle(); !done && time_->now() < end; settle()) move_time();
    return done;
  }
  Outcome wait(kj::Promise<Outcome> promise) {
    auto outcome = std::make_shared<Outcome>();
    outcome->status = base::Status(base::Code::kInternal, "the promise was never resolved");
    const kj::TimePoint start = time_->now();
    EXPECT_TRUE(
        run(promise.then([outcome](Outcome&& o) { *outcome = std::move(o); }), timeout_ms_ + 3000));
    took_ms_ = static_cast<std::uint64_t>((time_->now() - start) / kj::MILLISECONDS);
    return *outcome;
  }
  Outcome put(const std::string& key, const std::string& value) {
    return wait(client_->put(key, value));
  }
  /// Runs `task` once `ms` of the client's time have passed.
  void after(std::uint32_t ms, std::function<void()> task) {
    later_.push_back(
        time_->afterDelay(ms * kj::MILLISECONDS).then(std::move(task)).eagerlyEvaluate(nullptr));
  }
  /// Expects that all attempts to write one key carried the same session and sequence. Only then
  /// can the cluster recognise a repeated write.
  void expect_one_identity_a_key() {
    std::map<std::string, std::set<std::pair<std::uint64_t, std::uint64_t>>> identities;
    for (const auto& each : members_)
      for (const auto& write : each->writes)
        identities[write.key].insert({write.session, write.sequence});
    for (const auto& [key, ids] : identities) EXPECT_EQ(ids.size(), 1u) << key;
  }

  net::Loop loop_;
  /// A TimerImpl declares a destructor that may throw, which a member of this class must not have.
  /// A unique_ptr hides that.
  const std::unique_ptr<kj::TimerImpl> time_ =
      std::make_unique<kj::TimerImpl>(kj::origin<kj::TimePoint>() + 1 * kj::HOURS);
  FakeState state_;
  std::vector<std::unique_ptr<FakeMember>> members_;
  std::unique_ptr<Client> client_;
  std::vector<kj::Promise<void>> later_;
  std::uint32_t timeout_ms_ = 5000;
  std::uint64_t took_ms_ = 0;  // how long the last wait() took, in the client's time

 private:
  /// Runs the loop until nothing more happens without the client's clock moving. The pause gives
  /// the kernel time to carry the bytes between the sockets.
  void settle() {
    constexpr std::uint64_t kPauseMs = 2;
    constexpr int kHandlers = 10'000;  // a client that retries without a pause never settles
    (void)loop_.wait(kj::NEVER_DONE, kPauseMs);
    for (int i = 0; i < kHandlers && loop_.io().poll_one() > 0; ++i) {
    }
  }
  /// Moves the client's clock to the next timer, but by at most 10 ms.
  void move_time() {
    kj::TimePoint next = time_->now() + 10 * kj::MILLISECONDS;
    KJ_IF_MAYBE (due, time_->nextEvent()) next = std::min(next, *due);
    time_->advanceTo(next);
  }
};

}  // namespace client
