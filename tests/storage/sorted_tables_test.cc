// A snapshot's rows go straight into tables, and the state then behaves as one that has grown.
#include <gtest/gtest.h>

#include <filesystem>

#include "base/random.h"
#include "storage/state/rocks_engine.h"
#include "tests/conformance/scratch.h"

namespace storage {
namespace {

class Ingestion : public testing::Test {
 protected:
  static std::string key(int i) { return "key/" + std::to_string(1'000'000 + i); }
  /// Of 64 KiB each, which cannot be compressed.
  void add(kv::Space space, int rows) {
    for (int i = 0; i < rows; ++i) {
      std::string value(64 << 10, '\0');
      for (char& each : value) each = static_cast<char>(random_.next());
      ASSERT_TRUE(incoming_->add({{space, key(i), std::move(value)}}).is_ok());
    }
  }
  void install() {
    ASSERT_TRUE(incoming_->finish().is_ok());
    ASSERT_TRUE(engine_->install(std::move(incoming_)).is_ok());
  }

  const conformance::ScratchDirectory scratch_;
  const std::string path_ = scratch_.path() + "/state";
  const MemoryBudget memory_{MemoryBudget::kLeastBytes};
  std::unique_ptr<RocksEngine> engine_ = RocksEngine::open(path_, nullptr, memory_).value();
  std::unique_ptr<kv::IncomingEngine> incoming_ = engine_->begin_install().value();
  base::Random random_{1};
};

/// In a lower level, no tombstone would ever reach them.
TEST_F(Ingestion, PutsTablesIntoTheFirstLevelThatHoldsThem) {
  add(kv::Space::kLatest, 2);
  add(kv::Space::kHistory, 600);
  install();
  engine_.reset();
  const auto instance = RocksInstance::open(path_, nullptr, memory_).value();
  std::vector<rocksdb::LiveFileMetaData> tables;
  instance->db->GetLiveFilesMetaData(&tables);
  EXPECT_GE(tables.size(), 4u)
      << "one table for all would need more room to be compacted than the reserve has";
  for (const auto& table : tables) {
    const bool is_history = table.column_family_name == "history";
    EXPECT_TRUE(is_history ? table.level == 2 || table.level == 3 : table.level == 1)
        << table.level;
    EXPECT_EQ(table.largest_seqno, 0u) << "it has passed through a memtable";
  }
  for (const auto& file : std::filesystem::directory_iterator(path_))
    EXPECT_NE(file.path().extension(), ".ingest");
}

TEST_F(Ingestion, TakesRowsThatAreOutOfOrder) {
  ASSERT_TRUE(incoming_
                  ->add({{kv::Space::kLatest, "b", "old"},
                         {kv::Space::kHistory, "x", "1"},
                         {kv::Space::kLatest, "a", "2"},
                         {kv::Space::kLatest, "b", "new"}})
                  .is_ok());
  ASSERT_TRUE(incoming_->add({{kv::Space::kMeta, "z", "3"}}).is_ok());
  install();
  EXPECT_EQ(engine_->get(kv::Space::kHistory, "x").value(), "1");
  EXPECT_EQ(engine_->get(kv::Space::kLatest, "a").value(), "2");
  EXPECT_EQ(engine_->get(kv::Space::kLatest, "b").value(), "new");
  EXPECT_EQ(engine_->durable_meta("z"), "3");
}

TEST_F(Ingestion, LeavesNothingIfItIsGivenUp) {
  add(kv::Space::kLatest, 2);
  ASSERT_FALSE(std::filesystem::is_empty(path_ + RocksEngine::kIncoming));
  incoming_.reset();
  EXPECT_FALSE(std::filesystem::exists(path_ + RocksEngine::kIncoming));
}

}  // namespace
}  // namespace storage
