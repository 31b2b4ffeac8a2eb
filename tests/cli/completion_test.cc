// What a half-typed command line can go on with, and the scripts that ask for it.
#include "cli/completion.h"

#include <gtest/gtest.h>

#include "tests/cli/parse.h"

namespace client::ctl {
namespace {

/// What the command prints when the tab key is pressed after `words`.
std::string completions(std::vector<const char*> words, const char* shell = "bash") {
  words.insert(words.begin(), {"completion", shell, "--"});
  const Parsed parsed = parse(words);
  if (parsed.verb == nullptr) return parsed.text;
  testing::internal::CaptureStdout();
  EXPECT_EQ(parsed.verb->run(parsed.global), kExitOk);
  return testing::internal::GetCapturedStdout();
}

TEST(Completion, OffersCommandsAndTheCommandsOfAGroup) {
  EXPECT_EQ(completions({"ge"}), "get\n");
  EXPECT_EQ(completions({"he"}), "health\nhelp\n");
  EXPECT_EQ(completions({"-w", "json", "member", "re"}), "remove\nreplace\n");
  EXPECT_EQ(completions({"help", "pu"}), "put\n");
  EXPECT_NE(completions({""}).find("watch\n"), std::string::npos);
}

TEST(Completion, OffersTheFlagsOfTheCommandAndTheGlobalOnes) {
  EXPECT_EQ(completions({"get", "key", "--li"}), "--limit\n");
  EXPECT_EQ(completions({"get", "--time"}), "--timeout\n--time-scale\n");
  EXPECT_EQ(completions({"put", "--li"}), "");
  EXPECT_EQ(completions({"get", "--he"}), "--help\n--hex\n") << "--help should be there once";
}

TEST(Completion, LeavesValuesAndOtherProgramsToTheShell) {
  EXPECT_EQ(completions({"get", "--limit", "g"}), "");
  EXPECT_EQ(completions({"put", "key", "g"}), "");
  EXPECT_EQ(completions({"lock", "name", "--", "ge"}), "");
}

TEST(Completion, ZshGetsDescriptionsToo) {
  EXPECT_EQ(completions({"resol"}, "zsh"),
            "resolve:find out whether a write with an unknown outcome was applied\n");
}

}  // namespace
}  // namespace client::ctl
