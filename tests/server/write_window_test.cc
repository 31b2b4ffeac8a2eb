// The pipeline before a cluster that is a queue: a link with a bandwidth, and then a fixed delay.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/server/managed_call.h"

namespace server {
namespace {

class WindowOfWrites : public ManagedCall {
 protected:
  WindowOfWrites() {
    first_put();
    reply(member_.take());
  }
  Asked put_of(std::size_t bytes, std::uint64_t timeout_ms = 0) {
    const Asked asked = write(kv::PutOperation{"k", std::string(bytes, 'v')});
    if (timeout_ms != 0) asked.call->client_deadline_ms = asked.call->began_us / 1000 + timeout_ms;
    return asked;
  }
  void reconnect() { caller_ = std::make_shared<Caller>(); }
  /// Returns the first put that has to wait.
  Asked fill() {
    for (int i = 0; i < 100; ++i) {
      if (Asked asked = put_of(100'000); asked.call->stage == Stage::kWindow) return asked;
    }
    throw std::logic_error("the window takes 10 MB at once");
  }
  /// Each of the writers begins a put when its last one has ended. Returns the bytes in a ms.
  double run(int ms, std::size_t writers = 0, std::size_t bytes = 0, std::uint64_t timeout_ms = 0) {
    std::size_t done = 0;
    for (const double end_ms = now_ms_ + ms; now_ms_ < end_ms; now_ms_ += 10) {
      std::erase_if(open_, [&](const Asked& each) {
        if (!each.waits()) ++(each.code() == Code::kOk ? done : failed_);
        return !each.waits();
      });
      while (open_.size() < writers) open_.push_back(put_of(bytes, timeout_ms));
      while (!member_.attempts.empty()) {
        const Attempt next = member_.take();
        const auto* put = std::get_if<kv::PutOperation>(&next.write->transaction.then.at(0));
        const auto size = static_cast<double>(put == nullptr ? 0 : put->value.size());
        free_ms_ = std::max(free_ms_, now_ms_) + size / bytes_per_ms_;
        flight_.emplace_back(free_ms_ + delay_ms_, next);
      }
      member_.path.links_queue = is_link_ && queue_ms() > 50;
      member_.path.trip_ms = delay_ms_;
      member_.pass(10);
      for (; !flight_.empty() && flight_.front().first <= now_ms_ + 10; flight_.pop_front())
        reply(flight_.front().second);
    }
    return static_cast<double>(done * bytes) / ms;
  }
  double queue_ms() const { return free_ms_ - now_ms_; }

  double bytes_per_ms_ = 600, delay_ms_ = 0;
  bool is_link_ = true;
  std::size_t failed_ = 0;

 private:
  double now_ms_ = 0, free_ms_ = 0;
  std::vector<Asked> open_;
  std::deque<std::pair<double, Attempt>> flight_;
};

TEST(WindowOfALeader, BeginsAnewAfterAHandoverOnlyIfTheLinksQueue) {
  for (const bool links_queue : {true, false}) {
    WriteWindow window(1);
    for (const bool leads : {true, true, false}) {
      EXPECT_GE(window.limit_bytes(), WriteWindow::kMinBytes);
      window.tick(0, {.links_queue = links_queue}, leads);
    }
    EXPECT_EQ(window.limit_bytes() == WriteWindow::kMinLinkBytes, links_queue);
  }
}

// Otherwise one large write would be in flight at a time, and the leader's links would idle while
// it travels to the leader.
TEST(WindowOfAFollower, AllowsForTheWayOfALargeWriteToTheLeader) {
  const auto has_room_for_a_second = [](std::uint64_t size_bytes, bool leads) {
    WriteWindow window(1);
    window.tick(0, {.links_queue = true}, leads);
    window.completed({.size_bytes = size_bytes}, true, 230);
    return window.limit_bytes() > size_bytes;
  };
  EXPECT_TRUE(has_room_for_a_second(100'000, false));
  EXPECT_FALSE(has_room_for_a_second(100'000, true));
  EXPECT_FALSE(has_room_for_a_second(25'000, false)) << "a small one has waited in a queue";
}

TEST(WindowOfALeader, AQueueThatDelaysTripsAllowsNoLongerOne) {
  const auto limit_with = [](double trip_ms) {
    WriteWindow window(1);
    window.tick(0, {.trip_ms = trip_ms, .links_queue = true}, true);
    window.completed({.size_bytes = 200'000}, true, 400);
    return window.limit_bytes();
  };
  EXPECT_EQ(limit_with(90), limit_with(1));
  EXPECT_GT(limit_with(300), limit_with(1)) << "a distant member needs more";
}

TEST_F(WindowOfWrites, AFullBottleneckStaysBusyWithAShortQueue) {
  for (const auto& [rate, bytes, writers, is_link] : {std::tuple(600, 100'000, 64, true),
                                                      {600, 4000, 500, true},
                                                      {100, 1000, 500, true},
                                                      {6000, 250'000, 60, true},
                                                      {2500, 50'000, 200, false}}) {
    SCOPED_TRACE(::testing::Message() << bytes << " bytes at " << rate << " kB/s");
    bytes_per_ms_ = rate;
    is_link_ = is_link;
    run(6000, writers, bytes);
    EXPECT_GE(run(6000, writers, bytes), 0.85 * rate);
    EXPECT_LE(queue_ms(), 550);
    EXPECT_TRUE(member_.pipeline->holds_back());
    run(20'000);
    EXPECT_FALSE(member_.pipeline->holds_back());
    EXPECT_EQ(failed_, 0u);
  }
}

TEST(WindowOfANewLeader, ItsFirstBatchIsNotTakenForTheUsualLatency) {
  constexpr std::uint64_t kBytesPerMs = 500;
  for (const std::uint64_t trip_ms : {20, 500}) {
    WriteWindow window(1);
    std::uint64_t now_ms = 1;
    for (int round = 0; round < 40; ++round) {
      window.tick(now_ms, {.trip_ms = static_cast<double>(trip_ms), .links_queue = true}, true);
      const std::uint64_t bytes = window.limit_bytes(), sent_ms = now_ms;
      now_ms += std::max(trip_ms, bytes / kBytesPerMs);
      window.completed({1000, round == 0 ? 0 : bytes - 1000, sent_ms}, true, now_ms);
    }
    EXPECT_GE(window.limit_bytes() / kBytesPerMs, trip_ms) << "the link should stay busy";
    EXPECT_LE(window.latency_ms(), 3 * trip_ms + 300);
  }
}

TEST(WindowRule, IsThatOfItsHeader) {
  WriteWindow window(1);
  window.tick(0, {.trip_ms = 10, .sync_ms = 4}, true);
  EXPECT_EQ(window.limit_bytes() / 1000, 307u);
  window.completed({1000, 499'000, 0}, true, 20);
  EXPECT_EQ(window.limit_bytes(), 2'000'000u);
  window.completed({1000, 1'999'000, 20}, true, 280);
  EXPECT_EQ(window.limit_bytes(), 1'000'000u);
}

TEST(WindowRule, ADiskAtItsBandwidthDoesNotInflateIt) {
  for (const std::uint64_t bytes_per_ms : {1000, 2500, 10'000}) {
    WriteWindow window(1);
    std::uint64_t now_ms = 0;
    for (int round = 0; round < 100; ++round) {
      const std::uint64_t bytes = window.limit_bytes(), sync_ms = bytes / bytes_per_ms;
      window.tick(now_ms, {.sync_ms = static_cast<double>(sync_ms)}, true);
      window.completed({1000, bytes - 1000, now_ms}, true, now_ms + sync_ms);
      now_ms += sync_ms;
    }
    EXPECT_LE(window.limit_bytes(), 2'500'000u) << bytes_per_ms;
  }
}

TEST_F(WindowOfWrites, LongLinksKeepTheirBatches) {
  bytes_per_ms_ = 1e9;
  for (const auto& [bytes, writers] : {std::pair(100, 500), {50'000, 64}}) {
    for (const int delay_ms : {50, 300, 1000}) {
      SCOPED_TRACE(::testing::Message() << bytes << " bytes, " << delay_ms << " ms");
      delay_ms_ = delay_ms;
      run(10 * delay_ms, writers, bytes, 5000);
      EXPECT_GE(run(10 * delay_ms, writers, bytes, 5000), 0.89 * writers * bytes / (delay_ms + 10));
      EXPECT_FALSE(member_.pipeline->holds_back());
      EXPECT_EQ(failed_, 0u);
    }
    run(2000);
  }
}

TEST_F(WindowOfWrites, WritesThatPassDoNotHideThatAllAreSlow) {
  bytes_per_ms_ = 1e9;
  run(500, 64, 50'000);
  delay_ms_ = 300;
  for (int i = 0; i < 50; ++i, put()) run(100, 64, 50'000);
  EXPECT_FALSE(member_.pipeline->holds_back());
}

TEST_F(WindowOfWrites, ANativeWriteDoesNotWaitAtAMemberThatLeadsNoMore) {
  member_.leads = kSelf;
  member_.pass(10);
  const Asked native = fill();
  native.call->managed = false;
  member_.leads = {};
  member_.pass(10);
  EXPECT_EQ(native.call->stage, Stage::kLoop) << "which refuses it";
}

TEST_F(WindowOfWrites, AHiccupRefusesNothing) {
  bytes_per_ms_ = 20'000;
  is_link_ = false;
  run(1000, 64, 50'000, 5000);
  member_.pass(3000);
  EXPECT_FALSE(member_.pipeline->holds_back());
  run(2000, 64, 50'000, 5000);
  EXPECT_EQ(failed_, 0u);
}

TEST_F(WindowOfWrites, AWriteThatFindsNoQueueBegins) {
  run(5000, 32, 100'000);
  run(8000);
  EXPECT_EQ(put_of(1'000'000).call->stage, Stage::kLeader);
}

TEST_F(WindowOfWrites, SmallWritesLeasesAndProbesPass) {
  fill();
  EXPECT_EQ(put().call->stage, Stage::kLeader);
  for (int i = 0; i < 200; ++i) put_of(1500);
  EXPECT_EQ(put().call->stage, Stage::kWindow) << "a flood of small writes is a flood";
  reconnect();
  EXPECT_EQ(put().call->stage, Stage::kLeader) << "of another connection";
  for (int i = 0; i < 100; ++i) put();
  for (const Asked& spared : {write(kv::GrantOperation{base::LeaseId(1), 5000}),
                              write(kv::RevokeOperation{base::LeaseId(1)}),
                              write(kv::CompactOperation{base::Revision(1)}), begin(kv::Write{})})
    EXPECT_EQ(spared.call->stage, Stage::kLeader);
}

TEST_F(WindowOfWrites, WritesThatWaitForRoomKeepNobodyFromATurn) {
  bytes_per_ms_ = 5000;
  for (const std::size_t puts : {1, 100}) {
    SCOPED_TRACE(::testing::Message() << puts << " puts in each write");
    kv::Write large;
    for (std::size_t i = 0; i < puts; ++i)
      large.transaction.then.emplace_back(
          kv::PutOperation{std::to_string(i), std::string(100'000 / puts, 'v')});
    std::vector<Asked> import;
    while (import.size() < 290) import.push_back(begin(large));
    member_.pass(10);
    EXPECT_EQ(import.back().call->retries, 0u) << "30 MB may wait";
    EXPECT_EQ(write(kv::RevokeOperation{base::LeaseId(1)}).call->stage, Stage::kLeader);
    // A lock of etcd's reads a range, so it waits for the long writes that are in flight.
    const Asked lock = begin(
        kv::Write{.transaction = {.then = {kv::PutOperation{"lock/1", ""},
                                           kv::RangeOperation{.range = {"lock/", "lock0"}}}}});
    run(300);
    EXPECT_FALSE(lock.waits());
    run(10'000);
    for (const Asked& each : import) ASSERT_EQ(each.code(), Code::kOk);
  }
}

TEST_F(WindowOfWrites, NobodyWaitsForAllOfAnImport) {
  run(3000, 100, 100'000);
  for (int i = 0; i < 30; ++i) put();
  const Asked small = put();
  reconnect();
  const Asked other = put_of(20'000);
  run(1500);
  EXPECT_EQ(small.code(), Code::kOk);
  EXPECT_EQ(other.code(), Code::kOk);
}

TEST_F(WindowOfWrites, PatientClientsOnManyConnectionsWait) {
  std::vector<Asked> all;
  for (int i = 0; i < 120; ++i, reconnect()) all.push_back(put_of(100'000, 30'000));
  run(25'000);
  for (const Asked& each : all) EXPECT_EQ(each.code(), Code::kOk);
}

TEST_F(WindowOfWrites, WhatIsCancelledOrLateIsNotBegun) {
  member_.pipeline->cancel(fill().call);
  const Asked late = put_of(50'000, 100), patient = put_of(60'000, 5000);
  member_.pass(200);
  EXPECT_EQ(late.code(), Code::kOverloaded);
  for (const Attempt& each : std::exchange(member_.attempts, {})) reply(each);
  EXPECT_EQ(member_.take().id, patient.call->attempt);
  EXPECT_TRUE(member_.attempts.empty());
}

TEST_F(WindowOfWrites, ALateWriteInDoubtStaysInDoubt) {
  const Asked asked = put_of(50'000, 100);
  lose(Code::kDisconnected);
  member_.pass(200);
  fail(member_.take(), Code::kOverloaded);
  ASSERT_FALSE(asked.waits());
  EXPECT_EQ(asked.status().applied(), base::Applied::kUnknown);
}

TEST_F(WindowOfWrites, WritesThatHangAtAnOldLeaderLeaveRoom) {
  member_.leads = kSelf;
  member_.pass(10);
  member_.pipeline->cancel(put_of(1'000'000).call);
  const Asked next = put_of(50'000);
  ASSERT_EQ(next.call->stage, Stage::kWindow);
  member_.leads = kOther;
  member_.pass(10);
  EXPECT_EQ(next.call->stage, Stage::kLeader);
}

TEST_F(WindowOfWrites, AFollowerThatFallsBehindForwardsLess) {
  delay_ms_ = 100;
  run(5000, 200, 25'000);
  const double before = run(3000, 200, 25'000);
  member_.path.lags = true;
  EXPECT_LT(run(3000, 200, 25'000), 0.7 * before);
}

}  // namespace
}  // namespace server
