// The count of keys is exact, and costs little while nobody reads it.
#include "server/threads/key_counter.h"

#include <gtest/gtest.h>

#include <string>

#include "storage/state/memory_engine.h"

namespace server {
namespace {

class KeyCounterTest : public ::testing::Test {
 protected:
  /// Each key also gets a row of history, which must not count.
  void put(int keys, std::size_t value_bytes) {
    kv::EngineBatch batch;
    for (int i = 0; i < keys; ++i) {
      for (const kv::Space space : {kv::Space::kLatest, kv::Space::kHistory})
        batch.put(space, std::to_string(i), std::string(value_bytes, 'v'));
    }
    ASSERT_TRUE(engine_.commit(batch).is_ok());
    ++position_.revision.value;
  }
  /// Returns whether a count was due.
  bool count(std::uint64_t scraped_ms, bool is_disk_full = false) {
    if (!counter_.take_turn(position_.revision, scraped_ms, now_ms_)) return false;
    EXPECT_FALSE(counter_.take_turn(position_.revision, scraped_ms, now_ms_));
    counter_.begin({position_, engine_.snapshot().value()}, now_ms_);
    while (counter_.counts()) counter_.advance(++now_ms_, is_disk_full);
    return true;
  }

  storage::MemoryEngine engine_;
  kv::Position position_;
  KeyCounter counter_;
  std::uint64_t now_ms_ = 1000;
};

TEST_F(KeyCounterTest, ASmallStateIsCountedAfterEachChange) {
  put(7, 10);
  EXPECT_TRUE(count(0));
  EXPECT_EQ(counter_.keys(), 7u);
  now_ms_ += KeyCounter::kMinPauseMs;
  EXPECT_FALSE(count(now_ms_));
  put(9, 10);
  EXPECT_TRUE(count(0));
  EXPECT_EQ(counter_.keys(), 9u);
}

TEST_F(KeyCounterTest, ALargeOneOnlyWhileItIsScrapedAndWithLongPauses) {
  put(1000, 10'000);
  EXPECT_TRUE(count(0));
  EXPECT_EQ(counter_.keys(), std::nullopt);
  now_ms_ += 60'000;
  EXPECT_FALSE(count(0));
  EXPECT_TRUE(count(now_ms_, true));
  EXPECT_EQ(counter_.keys(), std::nullopt) << "a full disk should end the count";
  now_ms_ += 60'000;
  const std::uint64_t began_ms = now_ms_;
  EXPECT_TRUE(count(now_ms_));
  EXPECT_EQ(counter_.keys(), 1000u);
  put(1, 10);
  now_ms_ += KeyCounter::kPauseFactor * (now_ms_ - began_ms) - 1;
  EXPECT_FALSE(count(now_ms_));
  ++now_ms_;
  EXPECT_TRUE(count(now_ms_));
}

}  // namespace
}  // namespace server
