#include "etcd/rope.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "base/random.h"

namespace etcd {
namespace {

TEST(Rope, GivesWhatItGotAndThenHoldsNothing) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    base::Random random(seed);
    Memory memory(SIZE_MAX);
    Rope rope;
    std::string expected;
    const auto take = [&](std::size_t size) {
      std::string got(size, '\0');
      got.resize(rope.take(reinterpret_cast<std::uint8_t*>(got.data()), size));
      ASSERT_EQ(got, expected.substr(0, size)) << "seed " << seed;
      expected.erase(0, size);
    };
    for (int step = 0; step < 300; ++step) {
      const std::size_t size = random.below(random.below(2) == 0 ? 10 : 20 * Rope::kPieceBytes);
      std::string text(size, '\0');
      for (char& each : text) each = static_cast<char>(random.next());
      const std::uint64_t kind = random.below(5);
      if (kind < 3) expected += text;
      if (kind == 0) rope.append(text);
      if (kind == 1) rope.append(std::make_shared<const SharedText>(memory, text));
      if (kind == 2) rope.append(Rope(text));
      if (kind > 2) take(size);
      ASSERT_EQ(rope.size(), expected.size());
      ASSERT_GE(rope.own_bytes() + rope.shared_bytes(), rope.size());
    }
    take(expected.size() + 1);
    EXPECT_EQ(rope.own_bytes() + rope.shared_bytes() + memory.bytes(), 0U);
  }
}

TEST(Rope, ASharedTextCountsOnceForThePortAndWholeForEachConnection) {
  constexpr std::size_t kBytes = 100'000;
  Memory port(SIZE_MAX), first(SIZE_MAX, &port), second(SIZE_MAX, &port);
  {
    Rope rope;
    rope.append(std::make_shared<const SharedText>(port, std::string(kBytes, 'v')));
    const Rope other = rope;
    HeldBytes held(first), other_held(second);
    held.set(rope.own_bytes(), rope.shared_bytes());
    other_held.set(other.own_bytes(), other.shared_bytes());
    for (const Memory* each : {&port, &first, &second}) EXPECT_NEAR(each->bytes(), kBytes, 1000);
  }
  EXPECT_EQ(port.bytes() + first.bytes() + second.bytes(), 0U);
}

}  // namespace
}  // namespace etcd
