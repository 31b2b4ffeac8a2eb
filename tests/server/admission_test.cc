// Admission against a simulated member that gets a fixed number of calls done each millisecond, in
// the order in which they came.
#include "server/pipeline/admission.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <vector>

namespace server {
namespace {

class AdmissionTest : public testing::Test {
 protected:
  struct Client {
    std::size_t under_way = 0;
    std::size_t sent = 0, done = 0, refused = 0;
    std::uint64_t longest_ms = 0;
  };

  /// One millisecond: each client sends its calls, and the member completes `speed_` of them.
  void pass(const std::vector<std::size_t>& calls) {
    clients_.resize(std::max(clients_.size(), calls.size()));
    for (std::size_t i = 0; i < calls.size(); ++i) send(clients_[i], i, calls[i]);
    for (std::size_t i = 0; i < speed_ && !queue_.empty(); ++i) {
      const auto [client, since_ms] = queue_.front();
      queue_.pop_front();
      const std::uint64_t took_ms = now_ms_ - since_ms + 1;
      clients_[client].longest_ms = std::max(clients_[client].longest_ms, took_ms);
      ++clients_[client].done;
      admission_.ended(clients_[client].under_way);
    }
    ++now_ms_;
    admission_.tick(now_ms_, queue_.empty() ? 0 : (now_ms_ - queue_.front().second) * 1000);
  }
  void pass(std::uint64_t ms, const std::vector<std::size_t>& calls) {
    for (std::uint64_t i = 0; i < ms; ++i) pass(calls);
  }
  void forget() {
    for (Client& client : clients_) client = {.under_way = client.under_way};
  }

  Admission admission_{AdmissionLimits()};
  std::size_t speed_ = 10;
  std::vector<Client> clients_;
  std::uint64_t now_ms_ = 1000;

 private:
  void send(Client& client, std::size_t number, std::size_t calls) {
    const std::size_t let_in = std::min(calls, admission_.room(client.under_way));
    client.sent += calls;
    client.refused += calls - let_in;
    if (let_in < calls) (void)admission_.refusal();
    admission_.began(client.under_way, let_in);
    for (std::size_t i = 0; i < let_in; ++i) queue_.emplace_back(number, now_ms_);
  }
  std::deque<std::pair<std::size_t, std::uint64_t>> queue_;
};

TEST_F(AdmissionTest, RefusesNothingThatGetsDone) {
  pass(5000, {9});
  EXPECT_EQ(clients_[0].refused, 0u);
  // Neither a burst, which passes.
  pass({400});
  pass(5000, {9});
  EXPECT_EQ(clients_[0].refused, 0u);
}

TEST_F(AdmissionTest, KeepsCallsFastHoweverManyComeIn) {
  for (const std::size_t times : {2, 3, 5}) {
    pass(2000, {speed_ * times});
    forget();
    pass(10'000, {speed_ * times});
    EXPECT_GE(clients_[0].done, 99'000u) << "the member should always have work, at " << times;
    EXPECT_LE(clients_[0].longest_ms, 200u) << "at " << times << " times what gets done";
  }
}

TEST_F(AdmissionTest, OneGreedyClientCostsTheOthersLittle) {
  pass(2000, {100});
  forget();
  std::vector<std::size_t> both = {100, 0};
  for (int i = 0; i < 10'000; ++i) {
    both[1] = i % 50 == 0 ? 1 : 0;
    pass(both);
  }
  EXPECT_EQ(clients_[1].refused, 0u);
  EXPECT_LE(clients_[1].longest_ms, 200u);
  EXPECT_GT(clients_[0].refused, 800'000u);
}

TEST_F(AdmissionTest, LetsEverythingInAgainOnceTheLoadHasEnded) {
  pass(3000, {50});
  EXPECT_TRUE(admission_.overloaded());
  pass(1000, {5});
  EXPECT_FALSE(admission_.overloaded());
}

TEST_F(AdmissionTest, FollowsAMemberThatGetsSlower) {
  pass(3000, {50});
  speed_ = 2;
  pass(2000, {50});
  forget();
  pass(5000, {50});
  EXPECT_LE(clients_[0].longest_ms, 300u);
  EXPECT_GE(clients_[0].done, 9'900u);
}

TEST_F(AdmissionTest, ConnectionsShareTheLimitEvenly) {
  pass(5000, {50, 50, 50, 50});
  const auto [least, most] =
      std::minmax_element(clients_.begin(), clients_.end(),
                          [](const auto& a, const auto& b) { return a.done < b.done; });
  EXPECT_LT(most->done, least->done * 2);
}

/// All clients begin at once, and ask for more than the member gets done in a second. Whoever comes
/// next should not wait for all that.
TEST_F(AdmissionTest, ABurstIsLimitedBeforeItHasWaited) {
  pass(2000, {9});
  forget();
  for (int i = 0; i < 3000; ++i) pass({250, 250, 250, 250});
  for (const Client& client : clients_) EXPECT_LE(client.longest_ms, 500u);
  EXPECT_FALSE(Admission(AdmissionLimits{.sheds = false}).overloaded());
}

/// Clients keep to what they are told. So hardly a call is refused, and the member always has work.
TEST_F(AdmissionTest, WhoKeepsToItsShareIsNotRefused) {
  const auto pass_within_shares = [&](std::uint64_t ms) {
    for (std::uint64_t i = 0; i < ms; ++i) {
      clients_.resize(4);
      std::vector<std::size_t> calls;
      for (const Client& client : clients_) {
        const std::size_t most = admission_.share() == 0 ? 4000 : admission_.share();
        calls.push_back(
            std::min<std::size_t>(20, most > client.under_way ? most - client.under_way : 0));
      }
      pass(calls);
    }
  };
  pass_within_shares(3000);
  forget();
  pass_within_shares(10'000);
  std::size_t done = 0, refused = 0;
  for (const Client& client : clients_) {
    done += client.done;
    refused += client.refused;
    EXPECT_LE(client.longest_ms, 250u);
  }
  EXPECT_GE(done, 99'000u);
  EXPECT_LE(refused, done / 100);
}

}  // namespace
}  // namespace server
