// What has filled a volume of 400 MiB, whose reserve is 80 MiB.
#include "health/space.h"

#include <gtest/gtest.h>

#include <vector>

namespace health {
namespace {

TEST(FillWatch, BlamesOnlyPuts) {
  struct Step {
    std::uint64_t free_mib, put_kib;
  };
  struct Case {
    const char* name;
    std::vector<Step> steps;
    bool is_filled;
  };
  const std::vector<Case> cases = {
      {"puts", {{400, 0}, {200, 200'000}, {130, 70'000}}, true},
      {"puts that leave room", {{400, 0}, {150, 900'000}}, false},
      {"puts, and then their flush", {{130, 0}, {130, 8000}, {120, 0}}, true},
      {"puts that are refused by now", {{400, 0}, {70, 330'000}, {70, 0}}, true},
      {"a start", {{100, 0}, {100, 0}}, false},
      {"a start and a small put", {{100, 0}, {100, 1}}, false},
      {"puts after a start", {{100, 0}, {99, 1000}}, true},
      {"a delete", {{400, 0}, {141, 260'000}, {135, 0}}, false},
      {"another program, while puts go on",
       {{400, 0}, {150, 250'000}, {90, 500}, {88, 2000}},
       false},
      {"puts after that has freed its files", {{150, 0}, {50, 0}, {150, 0}, {135, 15'000}}, true},
      {"puts long after another program", {{400, 0}, {300, 0}, {130, 170'000}}, true},
      {"a delete after the room has returned", {{130, 9000}, {141, 0}, {139, 0}}, false}};
  for (const Case& each : cases) {
    FillWatch watch;
    for (const Step step : each.steps)
      watch.add({400 << 20, step.free_mib << 20, 80 << 20, step.put_kib << 10});
    EXPECT_EQ(watch.is_filled_by_puts(), each.is_filled) << each.name;
    EXPECT_TRUE(watch.is_low()) << each.name;
  }
  FillWatch half_empty;
  half_empty.add({400 << 20, 210 << 20, 80 << 20, 190 << 20});
  EXPECT_FALSE(half_empty.is_low());
}

}  // namespace
}  // namespace health
