// How many keys one delete and one lease may have at each cluster version.
#include <string>

#include "tests/kv/machine_fixture.h"

namespace kv {
namespace {

using base::Code;

class LargeDeletes : public MachineFixture {
 protected:
  static constexpr LeaseId kLease{7};

  /// Puts the keys from `first` to before `end`. Returns the first refusal.
  Reply fill(int first, int end, LeaseId lease, const std::string& prefix = "k/",
             std::size_t value_bytes = 1) {
    Reply reply;
    while (first < end && reply.code == Code::kOk) {
      std::vector<Operation> puts;
      for (; first < end && puts.size() < 100; ++first) {
        puts.emplace_back(PutOperation{.key = prefix + std::to_string(first),
                                       .value = std::string(value_bytes, 'v'),
                                       .lease = lease});
      }
      reply = write(std::move(puts));
    }
    return reply;
  }
  LeaseGrant grant() {
    EXPECT_EQ(write({GrantOperation{kLease, 9000}}).code, Code::kOk);
    return {kLease, machine_->position().applied};
  }
  std::uint64_t count() {
    const auto read = machine_->read({.then = {RangeOperation{.range = all_, .count_only = true}}});
    return std::get<RangeResult>(read->results.at(0)).count;
  }

  const KeyRange all_{"k/", "k0"};
};

class ReleasedLimits : public LargeDeletes, public testing::WithParamInterface<ClusterVersion> {};
INSTANTIATE_TEST_SUITE_P(AtVersion, ReleasedLimits, testing::Values(1, 2));

TEST_P(ReleasedLimits, StayWithTheirTexts) {
  open({});
  apply(Upgrade{GetParam()});
  grant();
  const std::string long_key = "k/" + std::string(300, 'k');
  EXPECT_EQ(fill(0, 10'000, kLease, long_key).code, Code::kOk);
  EXPECT_EQ(fill(0, 1, kLease).detail, "lease 0000000000000007 has 10000 keys already");
  fill(0, 10'001, LeaseId());
  EXPECT_EQ(write({DeleteOperation{all_}}).detail, "the transaction deletes more than 20000 keys");
  write({DeleteOperation{{"k/0", ""}}});
  EXPECT_EQ(write({DeleteOperation{all_}}).code, Code::kOk);
}

TEST_F(LargeDeletes, Version3DeletesRevokesAndExpiresMore) {
  constexpr int kKeys = 21'000;
  open({});
  apply(Upgrade{kLargeDeletes});
  for (const Command& end :
       {Command(Write{.transaction = {.then = {DeleteOperation{all_}, DeleteOperation{all_}}}}),
        Command(Write{.transaction = {.then = {RevokeOperation{kLease}}}}), Command(Expire())}) {
    const LeaseGrant lease = grant();
    ASSERT_EQ(fill(0, kKeys, kLease).code, Code::kOk);
    const Revision before = machine_->position().revision;
    const auto* as_write = std::get_if<Write>(&end);
    const Reply reply =
        as_write != nullptr ? write(as_write->transaction.then) : apply(Expire{Term(1), {lease}});
    EXPECT_EQ(reply.result.revision, before.next()) << reply.detail;
    EXPECT_EQ(count(), 0u);
    write({RevokeOperation{kLease}});
  }
}

TEST_F(LargeDeletes, LongKeysCountSeveralTimes) {
  open({.deleted_keys = 30, .lease_keys = 30});
  apply(Upgrade{kLargeDeletes});
  grant();
  const std::string thrice = "k/" + std::string(600, 'k');
  ASSERT_EQ(fill(0, 10, kLease, thrice).code, Code::kOk);
  EXPECT_EQ(fill(0, 1, kLease).detail,
            "lease 0000000000000007 has 10 keys already; a key counts once for each 256 bytes");
  fill(0, 1, LeaseId(), thrice);
  EXPECT_EQ(fill(0, 3, kLease).code, Code::kOk) << "a key that leaves frees all of its weight";
  EXPECT_EQ(write({DeleteOperation{all_}}).code, Code::kTooLarge);
  EXPECT_EQ(count(), 13u);
  EXPECT_EQ(write({RevokeOperation{kLease}}).code, Code::kOk);
  EXPECT_EQ(count(), 1u);
}

TEST_F(LargeDeletes, ALeaseWithLongKeysOfAnEarlierVersionCanAlwaysEnd) {
  open({.deleted_keys = 30, .lease_keys = 30});
  const LeaseGrant lease = grant();
  ASSERT_EQ(fill(0, 20, kLease, "k/" + std::string(600, 'k')).code, Code::kOk);
  apply(Upgrade{kLargeDeletes});
  ASSERT_EQ(fill(0, 10, kLease).code, Code::kOk);
  apply(Expire{Term(1), {lease}});
  EXPECT_EQ(count(), 0u);
}

TEST_F(LargeDeletes, ATransactionMayCompareTheRangeThatItDeletes) {
  open({.visited_keys = 10, .visited_bytes = 10'000, .deleting_visited_keys = 40});
  fill(0, 20, LeaseId(), "k/", 4000);
  const Compare exist{.key = all_.begin, .result = CompareResult::kGreater, .end = all_.end};
  for (const ClusterVersion released : {1, 2}) {
    apply(Upgrade{released});
    EXPECT_EQ(write({DeleteOperation{all_}}, {exist}).code, Code::kTooLarge) << released;
  }
  apply(Upgrade{kLargeDeletes});
  EXPECT_EQ(write({DeleteOperation{{"k/0", ""}}}, {exist}).code, Code::kTooLarge);
  EXPECT_EQ(write({DeleteOperation{all_}}, {3, exist}).detail,
            "the compares and ranges of the transaction hold more than 40 keys");
  const PutOperation keeps{.key = "k/0", .keep_value = true};
  EXPECT_EQ(write({keeps, DeleteOperation{{"x", "y"}}}).code, Code::kTooLarge);
  EXPECT_TRUE(write({DeleteOperation{all_}}, {2, exist}).result.succeeded);
  EXPECT_EQ(count(), 0u);
}

}  // namespace
}  // namespace kv
