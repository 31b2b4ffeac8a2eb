#include "jepsen/arguments.h"

#include <gtest/gtest.h>

namespace jepsen {
namespace {

Arguments arguments_of(std::vector<std::string> words) {
  words.insert(words.begin(), "holdfast-jepsen");
  std::vector<char*> argv;
  argv.reserve(words.size());
  for (std::string& word : words) argv.push_back(word.data());
  const Parsed parsed = parse_arguments(static_cast<int>(argv.size()), argv.data());
  EXPECT_EQ(parsed.text, "");
  return parsed.arguments.value_or(Arguments());
}

TEST(TypedArguments, TimesMayHaveUnitsAndNumbersAreDecimal) {
  EXPECT_EQ(arguments_of({"check", "f", "--seconds", "2m"}).check.seconds_max, 120U);
  EXPECT_EQ(arguments_of({"run", "--bound-ms", "1.5s"}).run.bound_ms, 1500U);
  EXPECT_EQ(arguments_of({"run", "--bound-ms", "700"}).run.bound_ms, 700U);
  EXPECT_EQ(arguments_of({"run", "--seed", "010"}).run.seed, 10U);
}

TEST(TypedArguments, TheCellsLeaveTheNameOfTheSuite) {
  EXPECT_EQ(arguments_of({"suite", "--only", "a", "ci", "--jobs", "2"}).suite.name, "ci");
  EXPECT_EQ(arguments_of({"suite", "ci", "--only", "a", "b"}).suite.only.size(), 2U);
}

TEST(TypedArguments, TheCommandForOneSeedKeepsTheWordsOfTheProgram) {
  const RunArguments run =
      arguments_of({"run", "--runs=3", "--seed", "7", "--nemesis", "kill,partition", "--out", "x",
                    "--", "p", "--seed", "a b"})
          .run;
  EXPECT_EQ(run.typed, " --nemesis kill,partition -- p --seed 'a b'");
  EXPECT_EQ(run.nemesis, "kill+partition");
}

}  // namespace
}  // namespace jepsen
