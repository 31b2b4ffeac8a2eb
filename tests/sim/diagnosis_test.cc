#include "sim/diagnoses/diagnosis.h"

#include <gtest/gtest.h>

#include "sim/diagnoses/scorecard.h"
#include "sim/world/options.h"
#include "tests/sim/effort.h"

namespace sim {
namespace {

constexpr std::uint64_t kSeedsOfPart = 25;

class Diagnoses : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(Diagnoses, AreTrueCompleteAndClear) {
  for (std::uint64_t i = 0; i < (is_full_effort() ? kSeedsOfPart : 1); ++i) {
    const std::uint64_t seed = GetParam() + i;
    const DiagnosisSeed result = run_diagnosis(seed, draw_usual_nodes(seed));
    ASSERT_EQ(result.violations, std::vector<std::string>())
        << result.about << "\nagain: holdfast-sim --diagnoses --seed " << seed;
  }
}

TEST(IdleMembers, NameTheirOwnPausesAndNotTheNetwork) {
  for (std::uint64_t seed = 1; seed <= effort(200); ++seed) {
    const DiagnosisSeed result = run_idle_starving(seed, draw_usual_nodes(seed));
    EXPECT_EQ(result.violations, std::vector<std::string>()) << seed << ": " << result.about;
  }
}

TEST(Scorecard, CountsWhatWasFalseMissedAndLate) {
  DiagnosisSeed seed;
  seed.run.members = 3;
  seed.run.named_within_ms = 3000;
  seed.run.faults = {{"kill", "n1", "", 1000, 9000}};
  Scorecard card;
  card.add(seed);
  for (const std::uint64_t ms : {700, 900, 2000}) {
    seed.run.diagnoses = {{"n2", "dead", "n1", "", 1000 + ms, 9000},
                          {"n2", "slow/disk", "n3", "", 2000, 3000}};
    seed.longest_pause_ms = ms / 2;
    seed.needless_transfers = 2;
    card.add(seed);
  }
  EXPECT_TRUE(card.text().ends_with("| faults | 4 | 3 | 1 | 900, 2000 | 6 | 1000, 1000 |\n"))
      << card.text();
}

INSTANTIATE_TEST_SUITE_P(Campaign, Diagnoses,
                         ::testing::Range(std::uint64_t{1}, std::uint64_t{201}, kSeedsOfPart));

}  // namespace
}  // namespace sim
