#include "storage/state/empty_stretches.h"

#include <gtest/gtest.h>

namespace storage {
namespace {

/// The end of the stretch that holds `key`, or "none".
std::string end_of(const EmptyStretches& empty, std::string_view key) {
  const std::string* end = empty.end_of(key);
  return end == nullptr ? "none" : *end;
}

TEST(EmptyStretches, StretchesThatTouchBecomeOne) {
  EmptyStretches empty;
  empty.add("c", "e");
  EXPECT_EQ(end_of(empty, "b"), "none");
  EXPECT_EQ(end_of(empty, "c"), "e");
  EXPECT_EQ(end_of(empty, "e"), "none");
  EXPECT_EQ(*empty.next("a"), "c");
  EXPECT_EQ(empty.next("c"), nullptr);
  empty.add("g", "");
  empty.add("e", "g");
  EXPECT_EQ(empty.size(), 1u);
  EXPECT_EQ(end_of(empty, "c"), "") << "up to the end of the space";
  empty.add("d", "f");
  EXPECT_EQ(end_of(empty, "z"), "");
  empty.add("b", "a");
  EXPECT_EQ(end_of(empty, "b"), "none") << "nothing lies between these keys";
}

TEST(EmptyStretches, ARowDividesItsStretch) {
  EmptyStretches empty;
  empty.add("a", "e");
  empty.put("c");
  EXPECT_EQ(end_of(empty, "b"), "c");
  EXPECT_EQ(end_of(empty, "c"), "none");
  EXPECT_EQ(end_of(empty, "c1"), "e");
  empty.put("a");
  EXPECT_EQ(end_of(empty, "a"), "none");
  EXPECT_EQ(end_of(empty, "b"), "c");
  empty.put("x");
  EXPECT_EQ(empty.size(), 2u);
}

TEST(EmptyStretches, TheirMemoryIsBounded) {
  constexpr std::size_t kMostBytes = 10'000, kOneMore = 2 * 4096 + 200;
  EmptyStretches empty(kMostBytes);
  for (int i = 100'000; i < 101'000; ++i) {
    const std::string key = std::to_string(i) + std::string(i % 4000, 'x');
    empty.add(key, key + "5");
    ASSERT_LE(empty.size_bytes(), kMostBytes + kOneMore);
  }
  empty.clear();
  EXPECT_EQ(empty.size_bytes(), 0u);
  empty.add("a", "b");
  for (int i = 100'000; i < 101'000; ++i) {
    empty.put("a" + std::to_string(i));
    ASSERT_LE(empty.size_bytes(), kMostBytes + kOneMore);
  }
  EXPECT_GT(empty.size(), 10u);
}

}  // namespace
}  // namespace storage
