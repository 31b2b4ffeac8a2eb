// The gate's searches, and whether the explorer finds and reports what it should.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/explore/report.h"
#include "tests/explore/search.h"
#include "tests/explore/searches.h"

namespace explore {
namespace {

TEST(Searches, OfEachPartOfTheProtocolFindNoViolation) {
  for (const std::string& words : basic_searches()) {
    Model model(parse_bounds(words + " states=120000").value());
    const Result result = search(model);
    if (result.violation.empty()) {
      EXPECT_GT(result.states, 10'000u) << words;
      continue;
    }
    ADD_FAILURE() << result.violation << "; see: holdfast-explore " << words;
  }
}

TEST(Searches, OfTheNightlyHaveValidBounds) {
  for (const std::string& words : paired_searches())
    EXPECT_TRUE(parse_bounds(words).is_ok()) << words;
}

/// docs/limits.md says that a disk which ignores fsync can lose a commit. So this must be found.
class KnownLimit : public ::testing::Test {
 protected:
  const Bounds bounds_ = parse_bounds("propose=1 lie=1").value();
  Model model_{bounds_};
  const Result result_ = search(model_);
};

TEST_F(KnownLimit, IsFoundTheSameWayEachTime) {
  ASSERT_EQ(result_.end, Result::End::kViolation);
  Model other(bounds_);
  const Result again = search(other);
  EXPECT_EQ(again.states, result_.states);
  EXPECT_EQ(again.trace, result_.trace);
}

TEST_F(KnownLimit, IsShrunkAndCanBeReplayedInAnotherRun) {
  std::vector<Action> padded = result_.trace;
  padded.insert(padded.begin(), 2, {Kind::kTimeout, 2});
  const std::vector<Action> shortest = shrink(model_, padded, result_.violation);
  EXPECT_LE(shortest.size(), result_.trace.size());
  const Playback played = play(model_, shortest);
  EXPECT_EQ(played.violation, result_.violation);
  EXPECT_NE(played.steps.find("and does not notice"), std::string::npos) << played.steps;

  Model other(bounds_);
  const Playback again = replay(other, played.word).value();
  EXPECT_EQ(again.violation, played.violation);
  EXPECT_EQ(again.steps, played.steps);
  EXPECT_EQ(replay(other, played.word.substr(0, played.word.rfind(',')))->violation, "");
  for (const char* word : {"2propose0", "1deliver0", "1propose0,1propose0", "nonsense"})
    EXPECT_FALSE(replay(other, word).is_ok()) << word;
}

TEST(Explorer, TakesAFailedCheckOfTheCoreForAViolation) {
  raft::Core core({raft::MemberId(1), raft::Incarnation(1), {1, 1}}, raft::Recovered());
  EXPECT_THROW(core.step(raft::Applied{raft::Index(1)}), Violation);
}

TEST(Explorer, EndsAtItsCountOfStates) {
  Model model(parse_bounds("propose=1 terms=3 states=2000").value());
  const Result result = search(model);
  EXPECT_EQ(result.end, Result::End::kAllStatesUsed);
  EXPECT_NEAR(static_cast<double>(result.states), 2000, 200);
}

TEST(Explorer, RefusesBoundsThatItCannotKeep) {
  for (const char* words :
       {"members=0", "members=7", "members=5 spares=1 twin=1", "twin=4", "terms=8", "lose=8",
        "deliver=1", "lost=1", "lose", "lose=", "lose=-1", "lose=1x"})
    EXPECT_FALSE(parse_bounds(words).is_ok()) << words;
}

}  // namespace
}  // namespace explore
