#include "base/size.h"

#include <gtest/gtest.h>

namespace base {
namespace {

TEST(Size, ReadsUnits) {
  for (const char* text : {"8000000000", "8GB", "8 gb", "8G", "8000MB", ".008TB", " 8000000000B\r"})
    EXPECT_EQ(parse_size(text).value(), 8'000'000'000U) << text;
  for (const char* text : {"1.5GiB", "1.5Gi", "1536 mib", "1572864KiB"})
    EXPECT_EQ(parse_size(text).value(), 3U << 29) << text;
  EXPECT_EQ(parse_size("0").value(), 0U);
  EXPECT_EQ(parse_size("0.1KiB").value(), 102U);
  EXPECT_EQ(parse_size("18446744073709551615").value(), UINT64_MAX);
}

TEST(Size, RefusesTheRest) {
  for (const char* text : {"", "GB", ".", ".GB", "-1", "1.000", "1,5GB", "1e9", "8GBs", "8iB",
                           "8 G B", "0x10", "18446744073709551616", "16384PiB"})
    EXPECT_FALSE(parse_size(text).is_ok()) << text;
}

TEST(Unsigned, IsDecimalAndFits) {
  for (std::string text : {"10", "010", " +10\r", "0xA"}) {
    EXPECT_EQ(tidy_unsigned(text), "");
    EXPECT_EQ(text, "10");
  }
  for (std::string text : {"", "-1", "1,000", "1e3", "0x", "18446744073709551616"})
    EXPECT_NE(tidy_unsigned(text), "") << text;
}

}  // namespace
}  // namespace base
