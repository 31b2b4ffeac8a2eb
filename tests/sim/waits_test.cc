// The round trips between members, and the syncs, that one call waits for in a quiet cluster.
// docs/performance.md has the table.
#include <gtest/gtest.h>

#include <algorithm>

#include "sim/simulation.h"

namespace sim {
namespace {

/// A message takes 100 µs, a sync 1,000 µs, and all else no time. So the digits are the counts.
constexpr Time kOneWay = 100, kOneSync = 1000;

class CallCosts : public testing::TestWithParam<std::size_t> {
 protected:
  static Options quiet_options() {
    Options options;
    options.nodes = GetParam();
    options.clients = options.holders = options.watchers = options.writers = options.readers = 0;
    options.link_delay = {kOneWay, kOneWay};
    options.sync_delay = {kOneSync, kOneSync};
    options.apply_delay = options.mailbox_delay = {0, 0};
    options.request_cost = 0;
    options.watched = UINT64_MAX;
    return options;
  }
  void SetUp() override {
    run_.start();
    run_.run_until(3 * kSecond);
    ASSERT_TRUE(run_.cluster().leader());
  }
  /// 0 is the leader.
  Node& member(std::size_t place) {
    return run_.cluster().node((*run_.cluster().leader() + place) % GetParam());
  }
  /// The median, since a heartbeat may happen to help.
  Time cost(
      const std::function<void(Node::Answer)>& call,
      const std::function<bool()>& until = [] { return true; }) {
    std::vector<Time> times;
    while (times.size() < 9) {
      run_.run_until(run_.now() + 73 * kMillisecond);
      const Time began = run_.now();
      is_answered_ = false;
      call(
          [this](const server::RequestOutcome& outcome) { is_answered_ = outcome.status.is_ok(); });
      Time took = 0;
      while (!(is_answered_ && until()) && took < kSecond) run_.run_until(began + (took += 10));
      times.push_back(took / kOneWay * kOneWay);
    }
    std::ranges::sort(times);
    return times[4];
  }

  bool is_answered_ = false;
  Simulation run_{1, quiet_options()};
};

TEST_P(CallCosts, AreThoseOfTheManual) {
  const auto write = [&](Node::Answer answer) {
    member(0).call(kv::OpenSession{}, std::move(answer));
  };
  EXPECT_EQ(cost(write), kOneSync + 2 * kOneWay);
  for (std::size_t at = 0; at < GetParam(); ++at) {
    const kv::Transaction get{.then = {kv::RangeOperation{.range = {"k", ""}}}};
    EXPECT_EQ(cost([&](Node::Answer answer) { member(at).read(get, std::move(answer)); }),
              (at == 0 || GetParam() == 3 ? 2 : 4) * kOneWay);
    EXPECT_EQ(
        cost([&](Node::Answer answer) { member(at).read_serializable(get, 0, std::move(answer)); }),
        0u);
    EXPECT_EQ(cost(write, [&] { return member(at).summary().applied == member(0).summary().last; }),
              kOneSync + (at == 0 ? 2 : 3) * kOneWay);
  }
}

INSTANTIATE_TEST_SUITE_P(Members, CallCosts, testing::Values(3, 5));

}  // namespace
}  // namespace sim
