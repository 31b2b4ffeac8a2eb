// Keys and transactions through the public C++ client, also from several threads at once.
#include "holdfast/client.h"

#include <atomic>
#include <set>
#include <stdexcept>
#include <thread>
#include <type_traits>

#include "tests/holdfast/one_member.h"

namespace holdfast {
namespace {

class Keys : public OneMember {};

// A write has three outcomes. `if (!store.put(…))` would treat "unknown" as "not applied", so it
// must not compile.
static_assert(!std::is_constructible_v<bool, Written<Revision>>);
static_assert(!std::is_convertible_v<Written<Revision>, bool>);

TEST_F(Keys, OfATransactionAndOfAWatchAreAllThere) {
  const std::string large(400'000, 'x');
  for (int i = 0; i < 8; ++i) put("whole/" + std::to_string(i), large);
  const KeyRange all = KeyRange::prefix("whole/");
  auto watch = store_.watch(all, {.previous = true}).value();
  const auto read = store_.read({.then = {Operation::get_range(all), Operation::get("whole/7")}});
  EXPECT_EQ(read.value().results.at(0).items.size(), 8u);
  EXPECT_EQ(read.value().results.at(1).items.size(), 1u);
  const auto taken = store_.write({.then = {Operation::get_range(all), Operation::del_range(all)}});
  EXPECT_EQ(taken.value().results.at(0).items.size(), 8u);
  EXPECT_FALSE(taken.value().results.at(0).more);
  const Changes changes = watch.next().value();
  ASSERT_EQ(changes.list.size(), 8u);
  for (const Change& each : changes.list)
    EXPECT_TRUE(each.previous && each.previous->value == large);
}

TEST_F(Keys, ArePutReadAndDeleted) {
  const Written<Revision> written = store_.put("a", "1");
  ASSERT_EQ(written.outcome(), Outcome::kApplied) << written.error().message;
  const auto read = store_.get("a");
  ASSERT_TRUE(read.ok()) << read.error().message;
  ASSERT_TRUE(read.value().has_value());
  EXPECT_EQ(read.value()->value, "1");
  EXPECT_EQ(read.value()->modify_revision, written.value());
  EXPECT_EQ(read.value()->version, 1u);

  put("a", "2");
  EXPECT_EQ(value_of("a"), "2");
  const auto before = store_.get("a", {.revision = written.value()});
  ASSERT_TRUE(before.ok()) << before.error().message;
  EXPECT_EQ(before.value()->value, "1") << "a read at an old revision should return the old value";

  EXPECT_EQ(store_.del("a").value(), 1u);
  EXPECT_EQ(store_.del("a").value(), 0u) << "the key was deleted before";
  EXPECT_EQ(value_of("a"), "(none)");
}

TEST_F(Keys, ComeFromMembersThatTheClientTellsAbout) {
  put("told", "1");
  const auto endpoints = store_.endpoints();
  ASSERT_TRUE(endpoints.ok()) << endpoints.error().message;
  ASSERT_EQ(endpoints.value().size(), 1u);
  const Endpoint& only = endpoints.value().front();
  EXPECT_EQ(only.address, options().endpoints.front());
  EXPECT_EQ(only.breaker, Endpoint::Breaker::kClosed);
  EXPECT_GE(only.answered, 1u);
  const std::string line =
      "holdfast_client_breaker{endpoint=\"" + only.address + "\",state=\"closed\"} 1\n";
  EXPECT_NE(store_.metrics().value().find(line), std::string::npos) << store_.metrics().value();

  Client alone({.endpoints = {"127.0.0.1:1"}, .timeout = std::chrono::seconds(2)});
  ASSERT_FALSE(alone.get("told").ok());
  EXPECT_NE(alone.endpoints().value().front().breaker, Endpoint::Breaker::kClosed);
}

TEST_F(Keys, OfARangeComeWholeAlsoIfOneAnswerCannotHoldThem) {
  const std::string large(600'000, 'v');
  for (const char* key : {"range/1", "range/2", "range/3"}) put(key, large);
  put("range0", "the first key after the prefix");

  const auto all = store_.get_range(KeyRange::prefix("range/"));
  ASSERT_TRUE(all.ok()) << all.error().message;
  ASSERT_EQ(all.value().items.size(), 3u);
  EXPECT_EQ(all.value().count, 3u);
  EXPECT_EQ(all.value().items[2].key, "range/3");
  EXPECT_TRUE(all.value().items[2].value == large);

  const auto two = store_.get_range({"range/", "range0"}, {.limit = 2});
  ASSERT_TRUE(two.ok()) << two.error().message;
  EXPECT_EQ(two.value().items.size(), 2u);
  EXPECT_EQ(two.value().count, 3u);

  const auto names = store_.get_range(KeyRange::prefix("range"), {.keys_only = true});
  ASSERT_TRUE(names.ok()) << names.error().message;
  EXPECT_EQ(names.value().items.size(), 4u);
  EXPECT_EQ(names.value().items[0].value, "");

  EXPECT_EQ(store_.del_range(KeyRange::prefix("range")).value(), 4u);
}

TEST_F(Keys, AreSwappedOnlyIfNobodyChangedThem) {
  const auto created = store_.compare_and_swap("swap", 0, "1");
  ASSERT_EQ(created.outcome(), Outcome::kApplied) << created.error().message;
  const auto late = store_.compare_and_swap("swap", 0, "2");
  EXPECT_EQ(late.outcome(), Outcome::kNotApplied);
  EXPECT_EQ(late.error().reason, Reason::kConflict);
  EXPECT_EQ(store_.compare_and_swap("swap", created.value(), "3").outcome(), Outcome::kApplied);
  EXPECT_EQ(value_of("swap"), "3");
}

TEST_F(Keys, ChangeTogetherInATransaction) {
  put("from", "gold");
  const Transaction move = {
      .compares = {Compare::value_is("from", "gold"), Compare::missing("to")},
      .then = {Operation::put("to", "gold"), Operation::del("from"), Operation::get("to")},
      .otherwise = {Operation::get_range({"from", "g"})}};
  const auto moved = store_.write(move);
  ASSERT_EQ(moved.outcome(), Outcome::kApplied) << moved.error().message;
  EXPECT_TRUE(moved.value().succeeded);
  ASSERT_EQ(moved.value().results.size(), 3u);
  EXPECT_EQ(moved.value().results[1].count, 1u) << "one key was deleted";
  EXPECT_EQ(moved.value().results[2].items.at(0).value, "gold")
      << "a read should see what the same transaction has put before it";

  const auto again = store_.write(move);
  ASSERT_EQ(again.outcome(), Outcome::kApplied) << again.error().message;
  EXPECT_FALSE(again.value().succeeded)
      << "the compare should fail now, so the other list should run";
  EXPECT_EQ(again.value().results.at(0).count, 0u);
  EXPECT_EQ(value_of("to"), "gold");

  const auto read = store_.read({.then = {Operation::get("to"), Operation::get("from")}});
  ASSERT_TRUE(read.ok()) << read.error().message;
  EXPECT_EQ(read.value().results.at(0).items.at(0).value, "gold");
  EXPECT_TRUE(read.value().results.at(1).items.empty());
  const auto writing = store_.read({.then = {Operation::put("to", "lead")}});
  ASSERT_FALSE(writing.ok());
  EXPECT_EQ(writing.error().reason, Reason::kInvalid);
}

/// Adds one to a counter. Repeats the compare-and-swap until no other thread changed the counter
/// meanwhile.
void count_one(Client& store) {
  for (;;) {
    const auto seen = store.get("counter");
    ASSERT_TRUE(seen.ok()) << seen.error().message;
    const int value = std::stoi(seen.value()->value);
    const auto written =
        store.compare_and_swap("counter", seen.value()->modify_revision, std::to_string(value + 1));
    if (written.outcome() == Outcome::kApplied) return;
    ASSERT_EQ(written.outcome(), Outcome::kNotApplied) << written.error().message;
    ASSERT_EQ(written.error().reason, Reason::kConflict) << written.error().message;
  }
}

TEST_F(Keys, AreCountedRightByManyThreads) {
  constexpr int kThreads = 8, kSteps = 25;
  put("counter", "0");
  std::vector<std::thread> threads;
  for (int i = 0; i < kThreads; ++i)
    threads.emplace_back([this, i] {
      Client other(options());
      // Half of the threads share one client, and the others have clients of their own.
      for (int step = 0; step < kSteps; ++step) count_one(i % 2 == 0 ? store_ : other);
    });
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(value_of("counter"), std::to_string(kThreads * kSteps));
}

TEST_F(Keys, AreWrittenByTheHundredWithoutWaiting) {
  std::vector<std::future<Written<TransactionResult>>> writes;
  for (int i = 0; i < 500; ++i)
    writes.push_back(
        store_.write_async({.then = {Operation::put("many/" + std::to_string(i), "v")}}));
  std::set<Revision> revisions;
  for (auto& write : writes) {
    const auto written = write.get();
    ASSERT_EQ(written.outcome(), Outcome::kApplied) << written.error().message;
    revisions.insert(written.value().revision);
  }
  EXPECT_EQ(revisions.size(), 500u) << "each write has a revision of its own";
  const auto count = store_.get_range(KeyRange::prefix("many/"), {.keys_only = true});
  ASSERT_TRUE(count.ok()) << count.error().message;
  EXPECT_EQ(count.value().items.size(), 500u);
}

TEST_F(Keys, ThatAreWrongAreRefusedWithWords) {
  const auto empty = store_.put("", "1");
  EXPECT_EQ(empty.outcome(), Outcome::kNotApplied);
  EXPECT_EQ(empty.error().reason, Reason::kInvalid);
  EXPECT_NE(empty.error().message.find("key"), std::string::npos) << empty.error().message;
  EXPECT_THROW((void)empty.value(), std::logic_error)
      << "value() should throw if there is no value";
  const auto fine = store_.get("missing");
  EXPECT_THROW((void)fine.error(), std::logic_error);
}

TEST(Endpoints, ThatAreWrongEndEachCall) {
  for (const std::vector<std::string>& endpoints :
       {std::vector<std::string>{}, std::vector<std::string>{"nonsense"}}) {
    Client store({.endpoints = endpoints});
    const auto written = store.put("a", "1");
    EXPECT_EQ(written.outcome(), Outcome::kNotApplied);
    EXPECT_EQ(written.error().reason, Reason::kInvalid) << written.error().message;
    EXPECT_EQ(store.get("a").error().reason, Reason::kInvalid);
    EXPECT_EQ(store.watch(KeyRange::key("a")).error().reason, Reason::kInvalid);
    EXPECT_EQ(store.lock("a").error().reason, Reason::kInvalid);
    EXPECT_EQ(store.grant(std::chrono::seconds(1)).error().reason, Reason::kInvalid);
  }
}

}  // namespace
}  // namespace holdfast
