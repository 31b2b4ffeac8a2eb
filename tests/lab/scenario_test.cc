// The language of scenario files.
#include "lab/scenario.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "lab/expectations.h"
#include "lab/process.h"
#include "tests/base/saved_forms.h"
#include "tests/runner/paths.h"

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
  for (const char* count : {"-1", "4097", "99999999999", "many", "6x"})
    EXPECT_EQ(why_not(std::string("1s clients ") + count),
              "line 1: clients: write a number from 0 to 4096");
  EXPECT_TRUE(parse_scenario("1s clients 0").value().steps[0].order.sets_clients());
}

TEST(Scenario, OffersAnOpenLoad) {
  const auto parsed = parse_scenario(
      "1s load --rate 30 --burst-rate=150 --burst-duration 2s --duration 5.5s --value-size 10kB "
      "--patience 700ms --attempts 2\n2s kill leader");
  ASSERT_TRUE(parsed.is_ok()) << parsed.status().to_string();
  EXPECT_EQ(parsed->end_ms, 7000u);
  EXPECT_EQ(parse_scenario("0s load\n3s end")->end_ms, 10'000u)
      << "as the page saves it during a load";
  EXPECT_EQ(parsed->first_fault_ms(), 2000u);
  const Offer offer = offer_of(parsed->steps[0].order).value();
  std::vector<std::uint32_t> rates(offer.seconds());
  for (std::size_t i = 0; i < rates.size(); ++i) rates[i] = offer.rate_in(i);
  EXPECT_EQ(rates, (std::vector<std::uint32_t>{30, 30, 150, 150, 30, 30}));
  EXPECT_EQ(std::tuple(offer.value_bytes, offer.patience_ms, offer.attempts),
            std::tuple(10'000u, 700u, 2u));
}

TEST(Scenario, RefusesALoadOrAGoodputThatMakesNoSense) {
  for (const auto& [text, why] : {std::pair{"0s load --rate 0", "--rate: write a number from 1"},
                                  {"0s load --burst-rate 5x", "--burst-rate: write a number"},
                                  {"0s load --attempts 101", "from 1 to 100"},
                                  {"0s load --value-size 2MB", "at most 1.5MiB"},
                                  {"0s load --patience soon", "--patience: "},
                                  {"0s load --rate 9000 --value-size 1MB", "over 1 GB"},
                                  {"0s load 30", "one word too many"},
                                  {"1s heal\nexpect goodput at least 70% after 0s", "no `load`"},
                                  {"0s load\nexpect goodput at least 70% after 9.5s", "no `load`"},
                                  {"0s load\nexpect goodput at least 0% after 1s", "1% to 100%"},
                                  {"0s load\nexpect goodput at least 70 after 1s", "1% to 100%"},
                                  {"0s load\nexpect goodput", "1% to 100%"}})
    EXPECT_NE(why_not(text).find(why), std::string::npos) << text << ": " << why_not(text);
}

TEST(Scenario, JudgesTheGoodputAfterItsTime) {
  Observed observed;
  std::uint32_t number = 0;
  for (const std::uint64_t goodput : {0u, 0u, 6u, 8u})
    observed.note_offered(1000, {.number = ++number, .offered = 10, .goodput = goodput});
  for (const auto& [wanted, met] : {std::pair{"70% after 3s", true},
                                    {"71% after 3s", false},
                                    {"70% after 2s", false},
                                    {"80% after 3.5s", true}}) {
    const auto scenario =
        parse_scenario(std::string("1s load --duration 4s\nexpect goodput at least ") + wanted);
    EXPECT_EQ(judge(scenario.value(), observed).at(0).met, met) << wanted;
    EXPECT_FALSE(judge(scenario.value(), {}).at(0).met) << "nothing was offered";
  }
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
            "TIME`, `healthy within TIME`, `writes pause at most TIME`, `no write is lost`, or "
            "`goodput at least 70% after TIME`");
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
  EXPECT_EQ(why_not(base::as_utf16("1s heal", false)), "it is saved as UTF-16; save it as UTF-8");
  EXPECT_TRUE(why_not(base::as_utf16("1s heal", false).substr(2)).starts_with("line 1: a zero"));
  EXPECT_EQ(why_not("1s \x1b[2J").find('\x1b'), std::string::npos);
  EXPECT_EQ(read_scenario(paths::scenarios()).status().code(), base::Code::kIo);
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
  for (const auto& file : std::filesystem::directory_iterator(paths::scenarios())) {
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
  for (const auto& file : std::filesystem::directory_iterator(paths::scenarios())) {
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
