// What a service needs of the library: updates, and waits that end.
#include <chrono>
#include <future>
#include <stop_token>
#include <thread>

#include "tests/holdfast/one_member.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using Service = OneMember;

TEST_F(Service, AnUpdateBeginsAgainAfterAConflict) {
  const auto written = store_.update("again", [&](const std::optional<KeyValue>& present) {
    if (!present) put("again", "other");
    return (present ? present->value : "") + "+own";
  });
  EXPECT_EQ(written.outcome(), Outcome::kApplied);
  EXPECT_EQ(value_of("again"), "other+own");
}

TEST_F(Service, AnUpdateThatIsDeclinedOrFencedWritesNothing) {
  EXPECT_EQ(store_.update("left", [](const auto&) { return std::nullopt; }).error().reason,
            Reason::kConflict);
  EXPECT_EQ(store_.update("left", [](const auto&) { return "v"; }, {.fences = {{"none", 5}}})
                .error()
                .reason,
            Reason::kFenced);
  EXPECT_EQ(value_of("left"), "(none)");
}

TEST_F(Service, AnUpdateKeepsTheLease) {
  const Lease lease = store_.grant(1h).value();
  for (const LeaseId given : {lease.id(), LeaseId{0}})
    ASSERT_EQ(store_.update("leased", [](const auto&) { return "v"; }, {.lease = given}).outcome(),
              Outcome::kApplied);
  EXPECT_EQ(store_.get("leased").value().value_or(KeyValue()).lease, lease.id());
}

TEST_F(Service, NoPatienceTriesOnce) {
  auto first = store_.lock("once", {.patience = 0s});
  ASSERT_TRUE(first.ok()) << first.error().message;
  EXPECT_EQ(store_.lock("once", {.patience = 0s}).error().reason, Reason::kTimedOut);
  EXPECT_TRUE(first.value().release());
}

TEST_F(Service, AStopEndsTheWaitForALockAndLeavesTheQueue) {
  std::stop_source stop;
  const LockOptions options{.ttl = 1h, .stop = stop.get_token()};
  const auto held = store_.lock("stop", options);
  Watch queue = store_.watch(KeyRange::prefix("stop/")).value();
  auto waiter = std::async(std::launch::async, [&] { return store_.lock("stop", options); });
  EXPECT_FALSE(queue.next(30s).value().list.empty());
  stop.request_stop();
  EXPECT_EQ(waiter.get().error().reason, Reason::kClosed);
  EXPECT_TRUE(queue.next(30s).value().list.at(0).deleted);
  EXPECT_TRUE(held.value().held());
  EXPECT_EQ(store_.lock("free", options).error().reason, Reason::kClosed);
}

TEST_F(Service, TheWaitForALeaseEndsWhenItIsGivenUp) {
  Lease lease = store_.grant(1h).value();
  auto waiter = std::async(std::launch::async, [&] { return lease.wait_until_lost(); });
  EXPECT_FALSE(lease.wait_until_lost(10ms));
  EXPECT_TRUE(lease.revoke());
  EXPECT_EQ(waiter.get().value_or(Error()).reason, Reason::kClosed);
}

}  // namespace
}  // namespace holdfast
