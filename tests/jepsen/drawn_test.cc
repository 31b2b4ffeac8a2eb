// Checks the checkers: their verdicts on drawn histories must be those of a brute-force judge.
#include "tests/jepsen/drawn.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>

#include "jepsen/check/appends.h"
#include "jepsen/check/sets.h"
#include "jepsen/check_command.h"
#include "jepsen/history/files.h"
#include "tests/sim/effort.h"

namespace jepsen::drawn {
namespace {

using Counts = std::map<std::string, std::uint64_t>;

void compare(std::uint64_t seed, Counts& counts) {
  base::Random random(seed);
  const Calls calls = draw(random);
  std::istringstream file(file_of(calls, random));
  SCOPED_TRACE("seed " + std::to_string(seed) + "\n" + file.str());
  auto history = read_history("drawn", file);
  ASSERT_TRUE(history.is_ok()) << history.status().detail();
  CheckOptions options;
  const bool has_flags = random.chance(2);
  if (has_flags) {
    options.nil_reads = CheckOptions::NilReads::kNoValue;
    options.only_owners_release = random.chance(2);
  }
  const Judgement judgement = check(history.value(), options);
  const std::string verdict = name_of(judgement.verdict);
  SCOPED_TRACE(words_of(judgement));
  ++counts[verdict];
  if (has_order(calls, {.owners = options.only_owners_release.value_or(true)})) {
    ASSERT_EQ(verdict, has_observed(calls) ? "valid" : "empty");
  } else if (has_flags || verdict != "unknown") {
    ASSERT_EQ(verdict, "invalid");
    ASSERT_TRUE(has_flags || !has_order(calls, {.owners = false}));
  }
  // In a long history these two judge without the search.
  if (std::ranges::any_of(history->micros, &Micro::adds) && appends_are_unique(history.value())) {
    const Finding alone =
        (calls.model == Model::kSet ? check_sets(history.value()) : check_appends(history.value()))
            .front();
    ASSERT_EQ(alone.verdict != Verdict::kInvalid, has_order(calls, {})) << alone.why;
  }
  for (const Finding& finding : judgement.findings) {
    if (finding.verdict != Verdict::kInvalid) continue;
    const std::string anomaly = finding.why.substr(0, finding.why.find(':'));
    ASSERT_TRUE(fits(anomaly, calls, finding.witness)) << anomaly;
    ++counts[anomaly];
  }
}

TEST(DrawnHistories, GetTheVerdictOfTheJudge) {
  const std::uint64_t seeds = sim::effort(100'000);
  Counts counts;
  for (std::uint64_t seed = 1; seed <= seeds && !HasFailure(); ++seed) compare(seed, counts);
  if (HasFailure()) return;
  for (const auto& [what, count] : counts) std::cout << what << ": " << count << "\n";
  EXPECT_LT(counts["unknown"] * 50, seeds - counts["empty"]);
  EXPECT_GT(std::min(counts["valid"], counts["invalid"]), seeds / 10);
  for (const char* each :
       {"stale read", "aborted read", "future read", "garbage read", "lost update", "lost write",
        "stale token", "G1a", "G1b", "G-single", "internal", "mutual exclusion violated"})
    EXPECT_GT(counts[each], 0u) << each;
}

}  // namespace
}  // namespace jepsen::drawn
