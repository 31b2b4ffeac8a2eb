#include "base/suggestion.h"

#include <gtest/gtest.h>

namespace base {
namespace {

TEST(Suggestion, IsTheWordWithTheFewestOtherLetters) {
  const std::vector<std::string> words = {"put", "get", "del", "member", "move-leader"};
  EXPECT_EQ(closest("gte", words), "get");
  EXPECT_EQ(closest("gett", words), "get");
  EXPECT_EQ(closest("memebr", words), "member");
  EXPECT_EQ(closest("move-leder", words), "move-leader");
  for (const char* typed : {"", "x", "frobnicate", "ls"}) EXPECT_EQ(closest(typed, words), "");
}

}  // namespace
}  // namespace base
