// Removed rows stay in RocksDB for a while. These tests count over how many of them the state
// machine walks. One call that walked over a hundred thousand of them again and again held up all
// writes, so that the leader was taken for a hung one.
#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>

#include <map>
#include <memory>

#include "base/random.h"
#include "kv/state_machine.h"
#include "storage/state/rocks_engine.h"
#include "tests/conformance/scratch.h"

namespace conformance {
namespace {

const std::string kEnd(kv::kToTheEnd);

class RemovedRows : public ::testing::Test {
 protected:
  void SetUp() override {
    auto engine = storage::RocksEngine::open(scratch_.path() + "/state");
    ASSERT_TRUE(engine.is_ok());
    machine_ = kv::StateMachine::open(std::move(engine).value(), {}).value();
    apply(kv::OpenSession{});
  }
  void write(std::vector<kv::Operation> operations) {
    kv::Transaction transaction;
    transaction.then = std::move(operations);
    ++sequence_;
    const kv::Reply reply =
        apply(kv::Write{base::SessionId(1), sequence_, sequence_, std::move(transaction)});
    ASSERT_EQ(reply.code, base::Code::kOk) << reply.detail;
  }
  kv::Reply apply(kv::Command command) {
    kv::AppliedEntry entry;
    entry.index = base::Index(++index_);
    entry.term = base::Term(1);
    entry.command = std::move(command);
    return machine_->apply({&entry, 1}, {1, index_}).value().at(0);
  }
  /// Over how many removed rows `work` walks.
  template <class Work>
  static std::uint64_t passed(Work work) {
    const rocksdb::PerfContext& counts = *rocksdb::get_perf_context();
    const auto now = [&] {
      return counts.internal_key_skipped_count + counts.internal_delete_skipped_count;
    };
    const std::uint64_t before = now();
    work();
    return now() - before;
  }

  ScratchDirectory scratch_;
  std::unique_ptr<kv::StateMachine> machine_;
  std::uint64_t index_ = 0, sequence_ = 0;
};

TEST_F(RemovedRows, AreWalkedOverOnceHoweverManyRangesHoldThem) {
  constexpr std::uint64_t kKeys = 12'800, kRanges = 100;
  for (std::uint64_t i = 0; i < kKeys;) {
    std::vector<kv::Operation> puts;
    for (int each = 0; each < 128; ++each, ++i)
      puts.emplace_back(kv::PutOperation{"k" + std::to_string(i), "v"});
    write(std::move(puts));
  }
  write({kv::DeleteOperation{{"k", "l"}}});
  std::vector<kv::Operation> ranges(kRanges, kv::RangeOperation{.range = {"k", kEnd}});
  ranges.emplace_back(kv::PutOperation{"a", "v"});
  EXPECT_LT(passed([&] { write(ranges); }), 4 * kKeys) << "a removal hides the put before it, too";
  EXPECT_LT(passed([&] { write(ranges); }), 100 * kRanges);
  // A new key among them does not bring the others back.
  write({kv::PutOperation{"k5", "v"}});
  EXPECT_LT(passed([&] { write(ranges); }), 200 * kRanges);
}

TEST_F(RemovedRows, AreNotWalkedOverByTheSweepThatRemovesThem) {
  constexpr std::uint64_t kTimes = 3000;
  for (std::uint64_t i = 0; i < kTimes; ++i) {
    write({kv::PutOperation{"k", "v"}});
    write({kv::DeleteOperation{{"k", ""}}});
  }
  write({kv::CompactOperation{machine_->position().revision}});
  const auto sweep = [&] {
    while (machine_->sweep(4096)->more) {
    }
  };
  EXPECT_LT(passed(sweep), 100 * kTimes) << "with the square of kTimes it would be 9 million";
}

/// Whatever a scan skips, it must visit the same rows as one that skips nothing.
TEST(RemovedRowsOfTheEngine, HideNoOtherRow) {
  ScratchDirectory scratch;
  auto opened = storage::RocksEngine::open(scratch.path() + "/state");
  ASSERT_TRUE(opened.is_ok());
  storage::RocksEngine& engine = *opened.value();
  using Content = std::map<std::string, std::string>;
  Content rows, frozen_rows;
  std::unique_ptr<kv::EngineSnapshot> frozen;
  base::Random random(4711);
  const auto key = [&] { return std::to_string(1000 + random.below(3000)); };
  const auto check = [&](kv::RowReader& reader, const Content& expected) {
    std::string begin = key(), end = random.chance(3) ? "" : key();
    Content found;
    ASSERT_TRUE(reader
                    .scan(kv::Space::kLatest, begin, end,
                          [&](std::string_view at, std::string_view value) {
                            found.emplace(at, value);
                            return true;
                          })
                    .is_ok());
    const auto last = end.empty() ? expected.end() : expected.lower_bound(std::max(begin, end));
    ASSERT_EQ(found, Content(expected.lower_bound(begin), last)) << begin << " to " << end;
  };
  for (int round = 0; round < 500; ++round) {
    kv::EngineBatch batch;
    if (random.chance(3)) {
      const std::string from = key();
      auto at = rows.lower_bound(from);
      for (std::uint64_t i = random.below(600); i > 0 && at != rows.end(); --i) {
        batch.remove(kv::Space::kLatest, at->first);
        at = rows.erase(at);
      }
    }
    for (std::uint64_t i = random.below(40); i > 0; --i) {
      const std::string one = key();
      batch.put(kv::Space::kLatest, one, std::to_string(round));
      rows[one] = std::to_string(round);
    }
    ASSERT_TRUE(engine.commit(batch).is_ok());
    if (round % 100 == 50) {
      frozen = engine.snapshot().value();
      frozen_rows = rows;
    }
    ASSERT_NO_FATAL_FAILURE(check(engine, rows));
    if (frozen == nullptr) continue;
    ASSERT_NO_FATAL_FAILURE(check(*frozen, frozen_rows));
  }
}

}  // namespace
}  // namespace conformance
