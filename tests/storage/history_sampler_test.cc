// What samples of a real RocksDB say of histories whose content is known.
#include "kv/history_sampler.h"

#include <gtest/gtest.h>

#include "base/random.h"
#include "storage/state/rocks_engine.h"
#include "tests/conformance/scratch.h"
#include "tests/kv/machine_fixture.h"

namespace kv {
namespace {

class SampledHistory : public MachineFixture {
 protected:
  SampledHistory() {
    machine_ =
        StateMachine::open(storage::RocksEngine::open(scratch_.path() + "/state").value()).value();
    apply(OpenSession{SessionId(1)});
    apply(Upgrade{kMaxClusterVersion});
  }
  ~SampledHistory() override { machine_.reset(); }

  Operation put_of(const std::string& key, std::size_t bytes = 8000) {
    std::string value(bytes, '\0');
    for (char& each : value) each = static_cast<char>(random_.next());
    return PutOperation{key, value};
  }
  void put(const std::string& prefix, int times, int keys, std::size_t bytes = 8000) {
    for (int i = 0; i < times; ++i) write({put_of(prefix + std::to_string(i % keys), bytes)});
  }
  HistoryUsage sample() {
    EXPECT_TRUE(machine_->flush().is_ok());
    HistorySampler sampler(machine_->snapshot().value());
    while (sampler.advance().value()) continue;
    return sampler.usage();
  }
  void expect_shares(double old, double churn) {
    const HistoryUsage usage = sample();
    const auto all =
        static_cast<double>(machine_->snapshot()->rows->bytes_before(Space::kHistory, "\xff"));
    EXPECT_NEAR(static_cast<double>(usage.old_bytes) / all, old, 0.12);
    EXPECT_NEAR(static_cast<double>(usage.churn_bytes) / all, churn, 0.12);
    EXPECT_FALSE(usage.awaits_space);
  }

  const conformance::ScratchDirectory scratch_;
  base::Random random_{1};
};

TEST_F(SampledHistory, OfAnEmptyStoreHasNothingToTake) {
  EXPECT_EQ(sample().older_half, kFirstRevision);
}

TEST_F(SampledHistory, TellsCurrentVersionsFromOverwrittenOnes) {
  put("live", 200, 200);
  expect_shares(0, 0);
  put("document", 300, 1);
  expect_shares(0.6, 0.6);
}

TEST_F(SampledHistory, OfSmallValues) {
  put("k", 4000, 1000, 100);
  expect_shares(0.75, 0.75);
}

TEST_F(SampledHistory, WeighsEachPutOfATransaction) {
  for (int i = 0; i < 100; ++i) write({put_of("counter", 10), put_of("new" + std::to_string(i))});
  expect_shares(0, 0);
}

TEST_F(SampledHistory, CountsAQueueAsChurn) {
  for (int i = 0; i < 300; ++i) {
    write({put_of("job" + std::to_string(i))});
    write({DeleteOperation{{"job" + std::to_string(i - 5), ""}}});
  }
  expect_shares(1, 0.9);
}

TEST_F(SampledHistory, CountsKeysThatExpireAfterALongLife) {
  for (int i = 0; i < 300; ++i)
    write({put_of(std::to_string(i)), DeleteOperation{{std::to_string(i - 100), ""}}});
  expect_shares(0.67, 0.6);
}

TEST_F(SampledHistory, CountsABatchThatIsReplacedAgainAndAgain) {
  for (int i = 0; i < 4; ++i) {
    write({DeleteOperation{{"k", "l"}}});
    put("k", 80, 80);
  }
  expect_shares(0.75, 0.75);
}

TEST_F(SampledHistory, TakesManyDeletesInARowForOne) {
  put("k", 3000, 3000, 50);
  for (int i = 0; i < 3000; ++i) write({DeleteOperation{{"k" + std::to_string(i), ""}}});
  put("new", 1000, 1000, 50);
  expect_shares(0.8, 0);
}

TEST_F(SampledHistory, CountsLittleOfALargeDeleteAndItsUndo) {
  put("k", 300, 300);
  write({DeleteOperation{{"k", "l"}}});
  expect_shares(1, 0);
  put("k", 200, 200);
  expect_shares(0.6, 0);
}

TEST_F(SampledHistory, HalvesByRevisionsOrByBytesWhicheverTakesLess) {
  put("large", 200, 1);
  put("small", 600, 1, 1);
  EXPECT_NEAR(static_cast<double>(sample().older_half.value), 100, 5);
  put("huge", 100, 1, 50'000);
  EXPECT_EQ(sample().older_half, Revision(451));
}

TEST_F(SampledHistory, AwaitsTheSpaceOfACompaction) {
  for (int i = 0; i < 100; ++i) {
    write({put_of("live" + std::to_string(i))});
    for (int j = 0; j < 5; ++j)
      write({put_of("small" + std::to_string(5 * i + j), 10), put_of("document")});
  }
  ASSERT_EQ(write({CompactOperation{sample().older_half}}).code, base::Code::kOk);
  EXPECT_TRUE(sample().awaits_space) << "the rows are still there";
  auto reader = machine_->snapshot();
  while (machine_->sweep(1 << 20)->more) continue;
  machine_->reclaim(true);
  EXPECT_TRUE(sample().awaits_space) << "a long read keeps them on the disk";
  reader->rows.reset();
  for (int i = 0; i < 10'000 && sample().awaits_space; ++i) machine_->reclaim(true);
  expect_shares(0.71, 0.71);
}

}  // namespace
}  // namespace kv
