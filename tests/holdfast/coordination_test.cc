// Watches, leases and locks through the public C++ client.
#include <atomic>
#include <chrono>
#include <thread>

#include "holdfast/client.h"
#include "tests/holdfast/one_member.h"

namespace holdfast {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Clock = std::chrono::steady_clock;

constexpr seconds kLong(60);  // a generous limit for what an idle machine does at once
constexpr seconds kTtl(
    4);  // a busy machine may stand still for seconds, and the lease must survive

class Coordination : public OneMember {
 protected:
  /// Waits until the key is gone. Returns whether that happened in time.
  bool goes(const std::string& key) {
    for (const auto end = Clock::now() + kLong; Clock::now() < end;) {
      if (value_of(key) == "(none)") return true;
      std::this_thread::sleep_for(milliseconds(20));
    }
    return false;
  }
};

TEST_F(Coordination, AWatchReportsWhatHappensAfterItWasMade) {
  put("watch/old", "1");
  auto made = store_.watch(KeyRange::prefix("watch/"), {.previous = true});
  ASSERT_TRUE(made.ok()) << made.error().message;
  Watch watch = made.value();

  const auto written =
      store_.write({.then = {Operation::put("watch/new", "2"), Operation::del("watch/old")}});
  ASSERT_EQ(written.outcome(), Outcome::kApplied) << written.error().message;
  const auto changes = watch.next(kLong);
  ASSERT_TRUE(changes.ok()) << changes.error().message;
  ASSERT_EQ(changes.value().list.size(), 2u) << "the changes of a transaction should come together";
  EXPECT_EQ(changes.value().revision, written.value().revision);
  const Change& put_new = changes.value().list[0];
  EXPECT_FALSE(put_new.deleted);
  EXPECT_EQ(put_new.item.key, "watch/new");
  EXPECT_EQ(put_new.item.value, "2");
  const Change& deleted = changes.value().list[1];
  EXPECT_TRUE(deleted.deleted);
  EXPECT_EQ(deleted.item.key, "watch/old");
  EXPECT_EQ(deleted.cause, Change::Cause::kCall);
  ASSERT_TRUE(deleted.previous.has_value());
  EXPECT_EQ(deleted.previous->value, "1");

  const auto nothing = watch.next(milliseconds(50));
  ASSERT_TRUE(nothing.ok()) << nothing.error().message;
  EXPECT_TRUE(nothing.value().list.empty());
}

TEST_F(Coordination, AWatchMissesNothingWhileNobodyWaits) {
  const auto first = store_.put("steps", "0");
  ASSERT_EQ(first.outcome(), Outcome::kApplied) << first.error().message;
  auto made = store_.watch(KeyRange::key("steps"), {.from = first.value()});
  ASSERT_TRUE(made.ok()) << made.error().message;
  Watch watch = made.value();
  for (int i = 1; i < 100; ++i) put("steps", std::to_string(i));
  int told = 0;
  while (told < 100) {
    const auto changes = watch.next(kLong);
    ASSERT_TRUE(changes.ok()) << changes.error().message;
    ASSERT_FALSE(changes.value().list.empty()) << "after " << told;
    for (const Change& change : changes.value().list)
      ASSERT_EQ(change.item.value, std::to_string(told++));
  }
}

TEST_F(Coordination, ClosingAWatchWakesWhoWaits) {
  auto made = store_.watch(KeyRange::key("silence"));
  ASSERT_TRUE(made.ok()) << made.error().message;
  Watch watch = made.value();
  std::thread closer([watch]() mutable {
    std::this_thread::sleep_for(milliseconds(50));
    watch.close();
  });
  const auto changes = watch.next();
  closer.join();
  ASSERT_FALSE(changes.ok());
  EXPECT_EQ(changes.error().reason, Reason::kClosed) << changes.error().message;
  EXPECT_EQ(watch.next().error().reason, Reason::kClosed) << "a closed watch should stay closed";
}

TEST_F(Coordination, ALeaseIsRenewedUntilItIsLetGo) {
  auto granted = store_.grant(kTtl);
  ASSERT_TRUE(granted.ok()) << granted.error().message;
  Lease lease = granted.value();
  ASSERT_EQ(store_.put("leased", "v", {.lease = lease.id()}).outcome(), Outcome::kApplied);
  EXPECT_EQ(store_.get("leased").value()->lease, lease.id());
  std::this_thread::sleep_for(kTtl + seconds(1));
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(value_of("leased"), "v") << "the lease should live on while it is renewed";
  lease.stop_renewing();
  EXPECT_FALSE(lease.held());
  EXPECT_TRUE(goes("leased"));
}

TEST_F(Coordination, ALeaseEndsWithItsLastHandle) {
  {
    auto granted = store_.grant(std::chrono::hours(1));
    ASSERT_TRUE(granted.ok()) << granted.error().message;
    const Lease copy = granted.value();
    ASSERT_EQ(store_.put("scoped", "v", {.lease = copy.id()}).outcome(), Outcome::kApplied);
  }
  EXPECT_EQ(value_of("scoped"), "(none)")
      << "the lease should end at once with its last handle, and not an hour later";
}

TEST_F(Coordination, ALockHasOneHolderAndFencesThoseBefore) {
  auto first = store_.lock("leader", {.value = "n1"});
  ASSERT_TRUE(first.ok()) << first.error().message;
  Lock lock = first.value();
  EXPECT_TRUE(lock.held());
  EXPECT_EQ(value_of("leader"), "n1") << "the lock's key should name its holder";
  ASSERT_EQ(lock.proclaim("n1, in new clothes").outcome(), Outcome::kApplied);
  EXPECT_EQ(value_of("leader"), "n1, in new clothes");
  const Fence old = lock.fence();
  EXPECT_EQ(store_.put("work", "by n1", {.fences = {old}}).outcome(), Outcome::kApplied);

  const auto refused = store_.lock("leader", {.value = "n2", .patience = milliseconds(300)});
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().reason, Reason::kTimedOut) << refused.error().message;

  EXPECT_TRUE(lock.release());
  EXPECT_FALSE(lock.held());
  const auto second = store_.lock("leader", {.value = "n2", .patience = kLong});
  ASSERT_TRUE(second.ok()) << second.error().message;
  EXPECT_EQ(value_of("leader"), "n2");
  EXPECT_GT(second.value().fence().token, old.token);
  const auto late = store_.put("work", "by n1, which has slept", {.fences = {old}});
  EXPECT_EQ(late.outcome(), Outcome::kNotApplied);
  EXPECT_EQ(late.error().reason, Reason::kFenced) << late.error().message;
  EXPECT_EQ(value_of("work"), "by n1");
}

TEST_F(Coordination, ThreadsTakeTurnsWithALock) {
  int inside = 0, turns = 0;  // not atomic, since the lock must keep the threads apart
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i)
    threads.emplace_back([&] {
      for (int turn = 0; turn < 3; ++turn) {
        const auto lock = store_.lock("turns", {.patience = kLong * 2});
        ASSERT_TRUE(lock.ok()) << lock.error().message;
        EXPECT_EQ(++inside, 1);
        std::this_thread::sleep_for(milliseconds(2));
        ++turns;
        --inside;
      }
    });
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(turns, 12);
}

TEST_F(Coordination, AHolderThatIsNotHealthyLosesItsLock) {
  std::atomic<bool> healthy = true;
  const auto taken =
      store_.lock("sick", {.ttl = kTtl, .healthy = [&healthy] { return healthy.load(); }});
  ASSERT_TRUE(taken.ok()) << taken.error().message;
  const Lock lock = taken.value();
  EXPECT_FALSE(lock.wait_until_lost(kTtl + seconds(1)).has_value())
      << "the lock was lost although the application was healthy";
  healthy = false;
  const std::optional<Error> lost = lock.wait_until_lost(kLong);
  ASSERT_TRUE(lost.has_value());
  EXPECT_FALSE(lock.held());
}

TEST_F(Coordination, ALeaderProclaimsWhileItsKeyInTheQueueIsGone) {
  auto lock = store_.lock("cleared", {.value = "first", .ttl = std::chrono::hours(1)});
  ASSERT_TRUE(lock.ok()) << lock.error().message;
  Lock held = lock.value();
  const std::string key = store_.get_range(KeyRange::prefix("cleared/")).value().items.at(0).key;
  for (int i = 0; i < 200; ++i) {
    ASSERT_EQ(store_.del(key).outcome(), Outcome::kApplied);
    ASSERT_EQ(held.proclaim(std::to_string(i)).outcome(), Outcome::kApplied);
    ASSERT_EQ(value_of(key), std::to_string(i)) << "an older value must not come back";
  }
  EXPECT_TRUE(held.held());
}

TEST_F(Coordination, AHolderLearnsThatItsKeyWasTaken) {
  for (const Operation& taking : {Operation::del("taken"), Operation::put("taken", "by force")}) {
    auto lock = store_.lock("taken", {.ttl = std::chrono::hours(1)});
    ASSERT_TRUE(lock.ok()) << lock.error().message;
    Lock held = lock.value();
    ASSERT_EQ(held.proclaim("mine").outcome(), Outcome::kApplied);
    EXPECT_FALSE(held.wait_until_lost(milliseconds(300))) << "its own put should not count";
    ASSERT_EQ(store_.write({.then = {taking}}).outcome(), Outcome::kApplied);
    const std::optional<Error> lost = held.wait_until_lost(kLong);
    ASSERT_TRUE(lost.has_value());
    EXPECT_EQ(lost->reason, Reason::kLeaseNotFound);
    EXPECT_FALSE(held.held());
  }
}

}  // namespace
}  // namespace holdfast
