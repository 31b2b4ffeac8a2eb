#include "base/text.h"

#include <gtest/gtest.h>

namespace base {
namespace {

using namespace std::string_view_literals;

TEST(PlainText, IsTheSameHoweverTheFileWasSaved) {
  for (const std::string_view file :
       {"é\n\n😀\n"sv, "é\r\n\r\n😀\r\n"sv, "é\r\r😀\r"sv, "\xef\xbb\xbfé\n\r\n😀\n"sv})
    EXPECT_EQ(plain_text(file).value(), "é\n\n😀\n") << printable(file);
  EXPECT_EQ(plain_text("").value(), "");
  EXPECT_EQ(plain_text("Jos\xe9\0"sv).value(), "Jos\xe9\0"sv) << "other encodings are not guessed";
}

TEST(PlainText, NamesUtf16) {
  for (const std::string_view file : {"\xff\xfex\0"sv, "\xfe\xff\0x"sv})
    EXPECT_EQ(plain_text(file).status().detail(), "it is saved as UTF-16; save it as UTF-8");
}

TEST(Printable, KeepsText) {
  for (const char* text : {"", "n1", "José 東京 😀", "a\\x1b \"b\""})
    EXPECT_EQ(printable(text), text);
}

TEST(Printable, EscapesWhatATerminalObeys) {
  EXPECT_EQ(printable("\x1b[2J\r\n\t\x7f\0"sv), "\\x1b[2J\\x0d\\x0a\\x09\\x7f\\x00");
  EXPECT_EQ(printable("\xc2\x9bm"), "\\xc2\\x9bm");
  EXPECT_EQ(printable(std::string{'\xe2', '\x80', '\xae'}), "\\xe2\\x80\\xae");
}

TEST(Printable, EscapesWhatIsNotUtf8) {
  EXPECT_EQ(printable("Jos\xe9 é"), "Jos\\xe9 é");
  for (const char* text : {"\x80", "\xc0\xaf", "\xe0\x9f\xbf", "\xed\xa0\x80", "\xf0\x8f\xbf\xbf",
                           "\xf4\x90\x80\x80", "\xf8\x88\x80\x80", "\xe2\x82"})
    EXPECT_EQ(printable(text).size(), 4 * std::string_view(text).size()) << printable(text);
}

TEST(Printable, KeepsLinesOnRequest) {
  EXPECT_EQ(printable_lines("a\tb\r\nc\rd\x1b\n\n"), "a\tb\r\nc\\x0dd\\x1b\n\n");
}

TEST(Printable, KeepsJsonValid) {
  EXPECT_EQ(printable_json("\"é\n\xc2\x9b\xff\""), R"("é\u000a\u009b\\xff")");
}

TEST(SplitList, TakesCommasAndSpaces) {
  EXPECT_EQ(split_list(" a, b c,,d\r\n"), (std::vector<std::string>{"a", "b", "c", "d"}));
}

TEST(ShellWord, QuotesOnlyWhereNeeded) {
  EXPECT_EQ(shell_word("127.0.0.1:7400,/a/b"), "127.0.0.1:7400,/a/b");
  EXPECT_EQ(shell_word(""), "''");
  EXPECT_EQ(shell_word("a; $b"), "'a; $b'");
  EXPECT_EQ(shell_word("it's"), "'it'\\''s'");
}

TEST(Trimmed, KeepsTheMiddle) {
  EXPECT_EQ(trimmed(" \ta b\r\n"), "a b");
  EXPECT_EQ(trimmed(" \n"), "");
}

}  // namespace
}  // namespace base
