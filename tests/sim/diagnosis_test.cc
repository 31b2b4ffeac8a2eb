#include "sim/diagnosis.h"

#include <gtest/gtest.h>

#include "sim/options.h"
#include "tests/sim/effort.h"

namespace sim {
namespace {

constexpr std::uint64_t kSeedsOfPart = 25;

class Diagnoses : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(Diagnoses, AreTrueCompleteAndClear) {
  for (std::uint64_t i = 0; i < (is_full_effort() ? kSeedsOfPart : 1); ++i) {
    const std::uint64_t seed = GetParam() + i;
    const DiagnosisSeed result = run_diagnosis(seed, draw_nodes(seed));
    ASSERT_EQ(result.violations, std::vector<std::string>())
        << result.about << "\nagain: holdfast-sim --diagnoses --seed " << seed;
  }
}

INSTANTIATE_TEST_SUITE_P(Campaign, Diagnoses,
                         ::testing::Range(std::uint64_t{1}, std::uint64_t{201}, kSeedsOfPart));

}  // namespace
}  // namespace sim
