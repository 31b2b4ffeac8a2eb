#include "base/duration.h"

#include <gtest/gtest.h>

namespace base {
namespace {

TEST(Duration, ReadsUnits) {
  EXPECT_EQ(parse_duration_ms("500ms").value(), 500u);
  EXPECT_EQ(parse_duration_ms("5s").value(), 5000u);
  EXPECT_EQ(parse_duration_ms("1.5s").value(), 1500u);
  EXPECT_EQ(parse_duration_ms("2m").value(), 120000u);
  EXPECT_EQ(parse_duration_ms("1h").value(), 3600000u);
  EXPECT_EQ(parse_duration_ms("5").value(), 5000u) << "seconds, as everywhere";
  EXPECT_EQ(parse_duration_ms("0.5").value(), 500u);
}

TEST(Duration, RefusesTheRest) {
  for (const char* text : {"", "s", "0", "0s", "-1s", "5x", "1e9s", "25h", "90000", "nan", "inf",
                           "99999999999999999999s", "5s5", "0x10"})
    EXPECT_FALSE(parse_duration_ms(text).is_ok()) << text;
}

TEST(Duration, ReadsWhatGoPrintsAndPeopleType) {
  for (const char* text : {"1h30m", "1h30m0s", "1h 30min", "90 minutes", "1.5H", " 5400s\r"})
    EXPECT_EQ(parse_duration_ms(text).value(), 5'400'000U) << text;
  EXPECT_EQ(parse_duration_ms("1.001s").value(), 1001U);
  EXPECT_EQ(parse_duration_ms("2000µs").value(), 2U);
  EXPECT_EQ(parse_age_ms("168h0m0s").value(), parse_age_ms("1w").value());
  EXPECT_EQ(parse_age_ms("0s").value(), 0U);
  for (const char* text : {"1h30", "1 30", "h1", "1..5s", "1,5s", "1M", "1h-5m", "500us", "."})
    EXPECT_FALSE(parse_age_ms(text).is_ok()) << text;
}

TEST(Duration, MomentsHaveAnyZone) {
  for (const char* text :
       {"2026-11-30T04:26:00+00:00", "2026-11-30T05:26:00+01:00", "2026-11-29T23:56:00-0430",
        "2026-11-30 06:26:00+02", "2026-11-30t04:26z", "2026-11-30 04:26:00 UTC",
        "2026-11-30 05:26:00.000999 +0100 CET", "2026-11-30T04:26:00,000000000+00:00\r"})
    EXPECT_EQ(parse_moment_ms(text, 0).value(), 1'796'012'760'000U) << text;
  EXPECT_EQ(parse_moment_ms("1796012760.25", 0).value(), 1'796'012'760'250U);
  const auto why = [](const char* text) { return parse_moment_ms(text, 0).status().detail(); };
  EXPECT_NE(why("2026-11-30T04:26:40").find("add Z for UTC"), std::string::npos);
  EXPECT_NE(why("2026-02-30T04:26:40Z").find("no such day"), std::string::npos);
  EXPECT_NE(why("2026-11-30T04:26:40+25:00"), "");
}

TEST(Duration, AgesMayBeLongOrNone) {
  EXPECT_EQ(parse_age_ms("0").value(), 0u);
  EXPECT_EQ(parse_age_ms("7d").value(), 7u * 24 * 3600 * 1000);
  EXPECT_EQ(parse_age_ms("90s").value(), 90'000u);
  EXPECT_EQ(parse_age_ms("90").value(), 90'000u);
  for (const char* text : {"", "-1s", "1x", "99999999d"}) {
    EXPECT_FALSE(parse_age_ms(text).is_ok()) << text;
  }
}

TEST(Duration, MomentsInThreeForms) {
  constexpr std::uint64_t kNowMs = 1'796'000'000'000;
  EXPECT_EQ(parse_moment_ms("-5m", kNowMs).value(), kNowMs - 300'000);
  EXPECT_EQ(parse_moment_ms("-300", kNowMs).value(), kNowMs - 300'000);
  EXPECT_EQ(parse_moment_ms("1796000001", kNowMs).value(), kNowMs + 1000) << "as `date +%s`";
  EXPECT_EQ(parse_moment_ms("1796000000001", kNowMs).value(), kNowMs + 1);
  EXPECT_EQ(parse_moment_ms("2026-11-30T04:26:40Z", kNowMs).value(), 1'796'012'800'000u);
  EXPECT_EQ(parse_moment_ms("2026-11-30T04:26:40.5Z", kNowMs).value(), 1'796'012'800'500u);
  EXPECT_EQ(format_moment(1'796'012'800'500), "2026-11-30T04:26:40.500Z");
  for (const char* text : {"", "-", "5m", "-0s", "2026-11-30", "2026-11-30T04:26:40",
                           "2026-11-30T04:26:40.5", "2026-11-30T04:26:40+1", "yesterday"})
    EXPECT_FALSE(parse_moment_ms(text, kNowMs).is_ok()) << text;
}

TEST(Duration, ForPeople) {
  EXPECT_EQ(format_duration(9999), "9999 ms");
  EXPECT_EQ(format_duration(12'900), "12 s");
  EXPECT_EQ(format_duration(2300, 1000), "2 s");
}

}  // namespace
}  // namespace base
