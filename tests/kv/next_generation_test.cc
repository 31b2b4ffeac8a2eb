// No restore and no recovery gives out a revision that an earlier one has given out.
#include <gtest/gtest.h>

#include <vector>

#include "base/random.h"
#include "kv/state_machine.h"

namespace kv {
namespace {

constexpr std::uint64_t kIn2027Ms = 1'800'000'000'000, kJuly2027Ms = 1'814'400'000'000;

Position went_on(const Position& from, std::uint64_t now_ms) {
  return next_generation(from, base::ClusterId(1), "", 0, now_ms);
}

TEST(NextGeneration, IsAboveAllRevisionsWhicheverStateItIsMadeFrom) {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    base::Random random(seed);
    std::uint64_t now_ms = seed % 2 == 0 ? kIn2027Ms : kJuly2027Ms - random.below(1'000'000'000);
    Position running;
    running.revision = Revision(random.between(1, 1'000'000));
    running.time = random.chance(3) ? HybridTime() : HybridTime(now_ms, 0);
    std::vector<Position> saved = {running};
    for (int i = 0; i < 20; ++i) {
      now_ms += random.between(1, random.chance(2) ? 100 : 100'000'000);
      const Position next = went_on(saved[random.below(saved.size())], now_ms);
      ASSERT_GT(next.revision, running.revision) << "seed " << seed;
      ASSERT_GE(next.compacted_time, HybridTime(now_ms, 0));
      running = next;
      running.revision = running.revision + random.below(3);  // before its leader has a time
      saved.push_back(running);
      const std::uint64_t ran_ms = random.between(1, 100'000);
      running.revision = running.revision + random.below((seed % 2 == 0 ? 500 : 90) * ran_ms);
      running.time = HybridTime(now_ms += ran_ms, 0);
      saved.push_back(running);
    }
  }
}

TEST(NextGeneration, GrowsMoreSlowlyFromJuly2027AndHasFourteenDigitsUntil2044) {
  constexpr std::uint64_t kAtTheTurn = 47'174'400'000'000, kStartOf2044Ms = 2'335'219'200'000;
  EXPECT_EQ(revision_after({}, kJuly2027Ms - 1), Revision(kAtTheTurn - 1000));
  EXPECT_EQ(revision_after({}, kJuly2027Ms), Revision(kAtTheTurn));
  EXPECT_EQ(revision_after({}, kJuly2027Ms + 1), Revision(kAtTheTurn + 100));
  EXPECT_LT(revision_after({}, kStartOf2044Ms), Revision(100'000'000'000'000));
}

TEST(NextGeneration, TakesAStepIfTheClockIsBehindOrTheRevisionAhead) {
  Position state = went_on(Position(), kIn2027Ms);
  for (const std::uint64_t behind_ms : {std::uint64_t{1}, kIn2027Ms})
    EXPECT_EQ(revision_after(state, kIn2027Ms - behind_ms), state.revision + kRevisionStep);
  state.revision = state.revision + 50 * kGenerationSpan;
  EXPECT_GT(revision_after(state, kIn2027Ms + 1), state.revision + kRevisionStep);
  EXPECT_GT(revision_after(state, kIn2027Ms + 2), revision_after(state, kIn2027Ms + 1));
}

}  // namespace
}  // namespace kv
