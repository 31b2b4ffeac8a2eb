// The number of the state's tables follows its data, and not its flushes.
#include "storage/state/small_tables.h"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <numeric>
#include <ranges>
#include <thread>

#include "storage/state/rocks_engine.h"
#include "tests/conformance/scratch.h"

namespace storage {
namespace {

using TableSizes = std::vector<std::uint64_t>;
constexpr std::uint64_t kMergedBytes = 4 << 20;

TEST(SmallTables, LargeOnesAreLeftAlone) {
  EXPECT_TRUE(runs_to_merge(TableSizes(100, 1 << 20), kMergedBytes).empty());
  TableSizes sizes(30, 1000);
  sizes[3] = sizes[20] = 500'000 << 3;
  EXPECT_EQ(runs_to_merge(sizes, kMergedBytes), (std::vector<TableRun>{{4, 20}, {21, 30}}));
}

TEST(SmallTables, StayFewAndAreSeldomRewritten) {
  constexpr std::uint64_t kFlushes = 30'000, kBytes = 1000;
  for (const bool appends : {true, false}) {
    TableSizes sizes;
    std::uint64_t rewritten = 0;
    for (std::uint64_t flush = 0; flush < kFlushes; ++flush) {
      sizes.insert(appends ? sizes.end() : sizes.begin(), kBytes);
      const auto runs = runs_to_merge(sizes, kMergedBytes);
      for (const TableRun& run : std::views::reverse(runs)) {
        const auto begin = sizes.begin() + static_cast<std::ptrdiff_t>(run.begin);
        const auto end = sizes.begin() + static_cast<std::ptrdiff_t>(run.end);
        rewritten += * begin = std::accumulate(begin, end, std::uint64_t{0});
        sizes.erase(begin + 1, end);
      }
      ASSERT_LE(sizes.size(), 20 + 8 * flush * kBytes / kMergedBytes);
    }
    EXPECT_LE(rewritten, 12 * kFlushes * kBytes);
  }
}

class StateTables : public ::testing::Test {
 protected:
  void open(const MemoryBudget& memory = {}) {
    engine_.reset();
    engine_ = RocksEngine::open(path_, nullptr, memory).value();
  }
  void put(kv::Space space, int key) {
    kv::EngineBatch batch;
    batch.changes.push_back({space, std::to_string(100'000 + key), std::string(100, 'v')});
    ASSERT_TRUE(engine_->commit(batch).is_ok());
  }
  int tables() const {
    int count = 0;
    for (const auto& each : std::filesystem::directory_iterator(path_))
      count += each.path().extension() == ".sst";
    return count;
  }

  const conformance::ScratchDirectory scratch_;
  const std::string path_ = scratch_.path() + "/state";
  std::unique_ptr<RocksEngine> engine_;
};

TEST_F(StateTables, ThatAnEarlierProcessHasLeftAreMerged) {
  constexpr int kFlushes = 120, kFew = 15;
  open();
  for (int i = 0; i < kFlushes; ++i) {
    put(kv::Space::kHistory, i);
    ASSERT_TRUE(engine_->flush().is_ok());
  }
  open();
  const auto before = engine_->snapshot().value();
  for (int i = 0; i < 6000 && tables() > kFew; ++i) {
    engine_->reclaim(false);
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  EXPECT_LE(tables(), kFew);
  EXPECT_EQ(before->read({}, SIZE_MAX)->rows.size(), std::size_t{kFlushes});
}

TEST_F(StateTables, ASmallBudgetDoesNotFlushAFewRows) {
  open({MemoryBudget::kLeastBytes});
  for (int i = 0; i < 1000; ++i) {
    for (std::size_t space = 0; space < kv::kSpaces; ++space) put(static_cast<kv::Space>(space), i);
  }
  engine_.reset();
  EXPECT_EQ(tables(), int{kv::kSpaces}) << "only the close should flush";
}

}  // namespace
}  // namespace storage
