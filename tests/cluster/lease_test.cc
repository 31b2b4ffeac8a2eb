// Leases on real processes. Leases that are renewed must live through overload, a change of leader
// and a clock that jumps. Leases that are not renewed must end in time.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "base/clock.h"
#include "cli/command/child.h"
#include "client/leases.h"
#include "tests/cluster/caller.h"

namespace cluster {
namespace {

using base::LeaseId;

/// A client that grants leases and renews them.
class Keeper {
 public:
  explicit Keeper(const Nodes& nodes)
      : caller_(nodes),
        keeper_(caller_.loop(), caller_.options(), [this](LeaseId lease, const base::Status& why) {
          lost_[lease] = why.to_string();
        }) {}

  /// Grants leases and attaches one key to each. With `keep`, the leases are renewed from then on.
  void grant(std::size_t count, std::uint64_t ttl_ms, bool keep = true,
             client::LeaseKeeper::Healthy healthy = nullptr) {
    for (std::size_t granted = 0; granted < count; granted += 100) {
      kv::Transaction transaction;
      for (int i = 0; i < 100; ++i)
        transaction.then.push_back(kv::GrantOperation{{}, ttl_ms, false});
      const std::uint64_t asked_ms = base::boot_ms();
      const client::Outcome outcome = caller_.wait(caller_.client().write(transaction));
      ASSERT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
      kv::Transaction keys;
      for (const auto& result : outcome.result.results) {
        const LeaseId lease = std::get<kv::GrantResult>(result).lease;
        if (keep) keeper_.keep(lease, ttl_ms, asked_ms, healthy);
        leases_.push_back(lease);
        keys.then.push_back(
            kv::PutOperation{"lease/" + base::to_hex(lease.value), "v", false, lease});
      }
      ASSERT_TRUE(caller_.wait(caller_.client().write(keys)).status.is_ok());
    }
  }
  /// Grants a lease that every write of this client's session renews. keys() counts its key, too.
  void grant_of_session(std::uint64_t ttl_ms) {
    const client::Outcome outcome = caller_.wait(caller_.client().grant(ttl_ms, true));
    ASSERT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
    const LeaseId lease = std::get<kv::GrantResult>(outcome.result.results.at(0)).lease;
    kv::Transaction key;
    key.then.push_back(kv::PutOperation{"lease/of-session", "v", false, lease});
    ASSERT_TRUE(caller_.wait(caller_.client().write(key)).status.is_ok());
  }
  bool put() { return caller_.wait(caller_.client().put("traffic", "v")).status.is_ok(); }
  void run_for(std::uint64_t ms) {
    (void)caller_.loop().wait(caller_.loop().timer().afterDelay(ms * kj::MILLISECONDS), ms + 1000);
  }
  /// Stops renewing.
  void release() {
    for (const LeaseId lease : leases_) keeper_.release(lease);
  }
  /// How many keys are left. The key of a lease goes when the lease ends.
  std::uint64_t keys() {
    kv::Transaction transaction;
    kv::RangeOperation count{{"lease/", "lease0"}};
    count.count_only = true;
    transaction.then.push_back(count);
    const client::Outcome outcome = caller_.wait(caller_.client().read(transaction));
    if (!outcome.status.is_ok()) return UINT64_MAX;
    return std::get<kv::RangeResult>(outcome.result.results.at(0)).count;
  }
  /// Runs the client until at most `count` keys are left. Returns how many are left.
  std::uint64_t keys_fall_to(std::uint64_t count) {
    const std::uint64_t end_ms = now_ms() + kPatienceMs * time_scale();
    std::uint64_t left = keys();
    for (; (left == UINT64_MAX || left > count) && now_ms() < end_ms; left = keys()) run_for(50);
    return left;
  }
  std::uint64_t renewals() const { return keeper_.renewals(); }
  const std::map<LeaseId, std::string>& lost() const { return lost_; }

 private:
  Caller caller_;
  std::map<LeaseId, std::string> lost_;
  std::vector<LeaseId> leases_;
  client::LeaseKeeper keeper_;
};

/// How many puts a second the cluster handles with a moderate number of clients.
double puts_per_second(Nodes& nodes) {
  const Ended bench = nodes.holdfast({"bench", "put", "--clients", "256", "--duration", "3s",
                                      "--time-scale", std::to_string(time_scale()), "-w", "json"});
  const auto report = nlohmann::json::parse(bench.out, nullptr, false);
  return report.is_object() ? report["throughput_per_second"].get<double>() : 0;
}

TEST(Lease, TenThousandOutliveOverloadAndAClockThatJumps) {
  constexpr std::size_t kLeases = 10'000;
  constexpr std::uint64_t kTtlMs = 5000;
  Nodes nodes(3);
  ASSERT_TRUE(nodes.wait_ready());
  const auto leader = nodes.leader();
  ASSERT_TRUE(leader.has_value());
  const double capacity = puts_per_second(nodes);  // first, since nobody renews meanwhile
  auto keeper = std::make_unique<Keeper>(nodes);
  keeper->grant(kLeases, kTtlMs);
  ASSERT_EQ(keeper->keys(), kLeases);
  const auto rate = static_cast<std::uint64_t>(3 * capacity);
  std::fprintf(stderr, "%.0f puts a second are taken; %llu are sent\n", capacity,
               static_cast<unsigned long long>(rate));
  ASSERT_GT(rate, 0u);
  // Sends three times as many puts as the cluster can handle. Each is sent when it is due, whether
  // earlier ones were answered or not.
  client::ctl::Child bench;
  ASSERT_TRUE(bench
                  .start({holdfast_path(), "bench", "put", "--rate", std::to_string(rate),
                          "--clients", "100000", "--duration", "16s", "--connections", "2",
                          "--time-scale", std::to_string(time_scale())},
                         {{"HOLDFAST_ENDPOINTS", nodes.environment().substr(19)}})
                  .is_ok());
  // Lets the clock of the current leader jump, which makes it hand over.
  const auto jump = [&](const char* fault) {
    const Ended status = nodes.holdfast({"status", "-w", "json"});
    const auto name = nlohmann::json::parse(status.out)["leader"].get<std::string>();
    std::size_t i = 0;
    while (i + 1 < nodes.size() && nodes.name(i) != name) ++i;
    const Ended ended = run({holdfast_path(), "--endpoints", nodes.client_address(i), "fault",
                             fault, "by=1h", "--for", "4s"});
    EXPECT_EQ(ended.exit_code, 0) << ended.err;
  };
  keeper->run_for(4000);
  jump("clock-ahead");
  keeper->run_for(4000);
  jump("clock-behind");
  keeper->run_for(4000);
  EXPECT_TRUE(keeper->lost().empty())
      << keeper->lost().size() << " were lost, the first one: " << keeper->lost().begin()->second;
  EXPECT_GT(keeper->renewals(), 2 * kLeases);
  EXPECT_TRUE(bench.runs()) << "the load ended too early";
  keeper->release();
  const std::uint64_t released_ms = base::boot_ms();
  keeper->run_for(kTtlMs / 2);
  EXPECT_EQ(keeper->keys(), kLeases) << "some leases ended too early";
  EXPECT_EQ(keeper->keys_fall_to(0), 0u);
  const std::uint64_t all_ended_ms = base::boot_ms() - released_ms;
  std::fprintf(stderr, "%zu leases of %llu ms, not renewed any more, were gone after %llu ms\n",
               kLeases, static_cast<unsigned long long>(kTtlMs),
               static_cast<unsigned long long>(all_ended_ms));
  bench.signal(SIGTERM);
  (void)bench.wait();
}

TEST(Lease, ANewLeaderKeepsWhatIsRenewedAndEndsTheRest) {
  Nodes nodes(3);
  ASSERT_TRUE(nodes.wait_ready());
  for (int round = 0; round < 2; ++round) {
    const auto leader = nodes.leader();
    ASSERT_TRUE(leader.has_value());
    auto keeper = std::make_unique<Keeper>(nodes);
    constexpr std::uint64_t kTtlMs = 5000;
    keeper->grant(100, kTtlMs, true);
    keeper->grant(100, kTtlMs, false);
    nodes.kill(*leader);
    EXPECT_EQ(keeper->keys_fall_to(100), 100u);
    keeper->run_for(kTtlMs / 2);
    EXPECT_TRUE(keeper->lost().empty()) << keeper->lost().begin()->second;
    EXPECT_EQ(keeper->keys(), 100u) << "exactly the 100 leases that are renewed should live";
    keeper->release();
    EXPECT_EQ(keeper->keys_fall_to(0), 0u);
    keeper.reset();
    nodes.start(*leader);
    ASSERT_TRUE(nodes.wait_ready());
  }
}

TEST(Lease, WhatItsSessionWritesRenewsOneThatAskedForIt) {
  Nodes nodes(3);
  ASSERT_TRUE(nodes.wait_ready());
  Keeper keeper(nodes);
  constexpr std::uint64_t kTtlMs = 4000;
  keeper.grant_of_session(kTtlMs);
  const std::uint64_t granted_ms = now_ms();
  while (now_ms() < granted_ms + 3 * kTtlMs / 2) {
    keeper.run_for(400);
    ASSERT_TRUE(keeper.put());
  }
  EXPECT_EQ(keeper.keys(), 1u) << "the lease ended although its session wrote";
  EXPECT_EQ(keeper.keys_fall_to(0), 0u) << "the lease should end, since reads do not renew it";
}

TEST(Lease, AnApplicationThatIsNotWellLosesIts) {
  Nodes nodes(3);
  ASSERT_TRUE(nodes.wait_ready());
  bool well = true;
  Keeper keeper(nodes);
  constexpr std::uint64_t kTtlMs = 4000;
  keeper.grant(100, kTtlMs, true, [&well] { return well; });
  keeper.run_for(3 * kTtlMs / 2);
  EXPECT_TRUE(keeper.lost().empty());
  well = false;
  EXPECT_EQ(keeper.keys_fall_to(0), 0u)
      << "the leases were renewed although the application said that it is not well";
  EXPECT_EQ(keeper.lost().size(), 100u);
}

}  // namespace
}  // namespace cluster
