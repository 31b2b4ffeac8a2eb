// The language of scenario files.
#include "lab/scenario.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "lab/process.h"
#include "tests/base/saved_forms.h"

namespace lab {
namespace {

std::string why_not(const std::string& text) {
  const auto scenario = parse_scenario(text);
  return scenario.is_ok() ? "" : scenario.status().detail();
}

TEST(Scenario, SaysWhatHappensWhen) {
  const auto parsed = parse_scenario(
      "# The disk hangs.\n"
      "# And more of it.\n"
      "\n"
      "nodes 3 5\n"
      "0s     kill follower2   # a comment\n"
      "500ms  slow-disk leader --delay 50ms\n"
      "  3.5s heal\n"
      "5s end\n"
      "expect leader moves within 900ms\n");
  ASSERT_TRUE(parsed.is_ok()) << parsed.status().to_string();
  const Scenario& scenario = parsed.value();
  EXPECT_EQ(scenario.about, "The disk hangs.");
  EXPECT_TRUE(scenario.fits(3) && scenario.fits(5) && !scenario.fits(1));
  ASSERT_EQ(scenario.steps.size(), 3u);
  EXPECT_EQ(scenario.steps[0].at_ms, 0u);
  EXPECT_EQ(scenario.steps[0].order.text(), "kill follower2");
  EXPECT_EQ(scenario.steps[1].order.text(), "slow-disk leader --delay 50ms");
  EXPECT_EQ(scenario.end_ms, 5000u);
  EXPECT_EQ(scenario.lasts_ms(), 3500u);
  EXPECT_EQ(scenario.leadership, Leadership::kMoves);
  EXPECT_EQ(scenario.within_ms, 900u);
}

TEST(Scenario, NeedsNoMoreThanAStep) {
  const auto parsed = parse_scenario("1s pause leader\nexpect leader stays");
  ASSERT_TRUE(parsed.is_ok());
  EXPECT_TRUE(parsed.value().fits(1));
  EXPECT_EQ(parsed.value().end_ms, 1000u);
  EXPECT_EQ(parsed.value().leadership, Leadership::kStays);
}

TEST(Scenario, ANumberWithoutAUnitIsInSeconds) {
  const auto parsed = parse_scenario("2 kill leader\n5 end\nexpect leader moves within 1");
  ASSERT_TRUE(parsed.is_ok()) << parsed.status().to_string();
  EXPECT_EQ(parsed.value().steps[0].at_ms, 2000u);
  EXPECT_EQ(parsed.value().end_ms, 5000u);
  EXPECT_EQ(parsed.value().within_ms, 1000u);
}

TEST(Scenario, ChangesTheLoad) {
  const auto parsed = parse_scenario("1s kill leader\n2s clients 256\n");
  ASSERT_TRUE(parsed.is_ok()) << parsed.status().to_string();
  EXPECT_EQ(parsed.value().steps[0].order.clients(), 0u);
  EXPECT_EQ(parsed.value().steps[1].order.clients(), 256u);
  EXPECT_EQ(parsed.value().steps[1].order.text(), "clients 256");
  for (const char* count : {"0", "-1", "4097", "99999999999", "many", "6x"})
    EXPECT_EQ(why_not(std::string("1s clients ") + count),
              "line 1: clients: write a number from 1 to 4096");
}

TEST(Scenario, NamesTheLineThatMakesNoSense) {
  EXPECT_EQ(why_not("# nothing\n"), "nothing is to happen: there is no line TIME ACT …");
  EXPECT_TRUE(why_not("1s heal\nsoon heal\n").starts_with("line 2: \"soon\" is not a duration"));
  EXPECT_EQ(why_not("2s heal\n1s heal\n"), "line 2: it is to happen before the line above it");
  EXPECT_TRUE(why_not("2s up\n").starts_with("line 1: \"up\" is no fault"));
  EXPECT_TRUE(why_not("2s cut n1\n").starts_with("line 1: cut: "));
  EXPECT_EQ(why_not("2s\n"), "line 1: write TIME ACT …");
  EXPECT_EQ(why_not("1s end\n2s heal\n"), "line 2: nothing happens after `end`");
  EXPECT_EQ(why_not("nodes 4\n1s heal"), "line 1: nodes: 3 or 5, not 4");
  EXPECT_EQ(why_not("expect peace\n1s heal"),
            "line 1: expect: write `leader moves within TIME` or `leader stays`, `CONDITION within "
            "TIME`, `healthy within TIME`, `writes pause at most TIME`, or `no write is lost`");
}

TEST(Scenario, DropsNoExpectation) {
  for (const char* both : {"expect leader moves within 1s\nexpect leader stays",
                           "expect leader stays\nexpect leader moves within 1s"})
    EXPECT_TRUE(why_not(std::string("1s heal\n") + both)
                    .starts_with("line 3: expect: the leader cannot both move and stay"));
  const auto parsed =
      parse_scenario("1s heal\nexpect leader moves within 1s\nexpect leader moves within 9s");
  ASSERT_TRUE(parsed.is_ok());
  EXPECT_EQ(parsed->within_ms, 1000u);
}

TEST(Scenario, NamesWhatPeopleGetWrong) {
  EXPECT_EQ(why_not("0.0s heal\n0m heal"), "");
  EXPECT_EQ(why_not("500 ms heal"), "line 1: write 500ms, without a space");
  EXPECT_TRUE(why_not(base::as_utf16("1s heal", false).substr(2)).starts_with("line 1: a zero"));
  EXPECT_EQ(why_not("1s \x1b[2J").find('\x1b'), std::string::npos);
  EXPECT_EQ(read_scenario(HOLDFAST_SCENARIOS).status().code(), base::Code::kIo);
}

std::string all_that_it_says(const std::string& text) {
  const auto parsed = parse_scenario(text);
  if (!parsed.is_ok()) return parsed.status().detail();
  std::string all = parsed->about;
  for (const std::uint32_t nodes : parsed->nodes) all += "|" + std::to_string(nodes);
  for (const Step& step : parsed->steps)
    all += "|" + std::to_string(step.at_ms) + step.order.text();
  return all + "|" + std::to_string(parsed->end_ms) + "|" +
         std::to_string(static_cast<int>(parsed->leadership)) + std::to_string(parsed->within_ms);
}

TEST(Scenario, SaysTheSameHoweverItIsSaved) {
  for (const auto& file : std::filesystem::directory_iterator(HOLDFAST_SCENARIOS)) {
    std::string clean = read_file(file.path()).value();
    std::erase_if(clean, [](char c) { return (c & 0x80) != 0; });
    clean.insert(0, "# Caf\u00e9.\n");
    for (std::uint64_t seed = 0; seed < 40; ++seed) {
      base::Random random(seed);
      std::string typed = random.chance(2) ? "\n" : "";
      for (const char c : clean) {
        typed += c;
        if (c == ' ' && random.chance(8)) typed += random.chance(2) ? "\t" : "\u00a0";
        if (c == '\n' && random.chance(8)) typed += random.chance(2) ? "\n" : "# more\n";
      }
      ASSERT_EQ(why_not(clean), "");
      ASSERT_EQ(all_that_it_says(base::saved_somehow(random, typed)), all_that_it_says(clean))
          << file.path() << ", seed " << seed;
    }
  }
}

TEST(Scenario, EveryOneOfTheTestsIsUnderstood) {
  std::size_t files = 0;
  for (const auto& file : std::filesystem::directory_iterator(HOLDFAST_SCENARIOS)) {
    ++files;
    const auto scenario = read_scenario(file.path());
    EXPECT_TRUE(scenario.is_ok()) << scenario.status().to_string();
    EXPECT_FALSE(scenario.value().about.empty()) << file.path();
  }
  EXPECT_GE(files, 23u);
  EXPECT_EQ(read_scenario("/nowhere/none").status().code(), base::Code::kIo);
}

}  // namespace
}  // namespace lab
