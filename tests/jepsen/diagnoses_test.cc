#include "jepsen/check/diagnoses.h"

#include <gtest/gtest.h>

namespace jepsen {
namespace {

/// The disk of n1 is slow from second 10 to 20, and n2 says so.
DiagnosedRun truly_diagnosed() {
  DiagnosedRun run;
  run.members = 3;
  run.faults = {{"slow-disk", "n1", "", 10'000, 20'000}};
  run.diagnoses = {{"n2", "slow/disk", "n1", "", 11'000, 24'000}};
  run.named_within_ms = 2000;
  run.clear_within_ms = 8000;
  return run;
}

std::string first_words(const DiagnosedRun& run) {
  std::string words;
  for (const std::string& each : check_diagnoses(run)) words += each.substr(0, each.find(' '));
  return words;
}

std::string if_also_said(const Diagnosis& said, DiagnosedRun run = truly_diagnosed()) {
  run.diagnoses.push_back(said);
  return first_words(run);
}

TEST(Diagnoses, MustNameTheRightMemberAndStageAtTheRightTime) {
  EXPECT_EQ(first_words(truly_diagnosed()), "");
  EXPECT_EQ(if_also_said({"n3", "slow/network", "n1", "", 12'000, 12'000}), "false");
  EXPECT_EQ(if_also_said({"n3", "slow/disk", "n2", "", 12'000, 12'000}), "false");
  EXPECT_EQ(if_also_said({"n3", "slow/disk", "n1", "", 9000, 12'000}), "false");
  EXPECT_EQ(if_also_said({"n3", "slow/disk", "n1", "", 12'000, 28'001}), "lingers");
  EXPECT_EQ(if_also_said({"n3", "all-slow/disk", "n3", "", 12'000, 12'000}), "");
  EXPECT_EQ(if_also_said({"n3", "all-slow/cpu", "n3", "", 12'000, 12'000}), "false");
}

TEST(Diagnoses, AConsequenceNeedsAFault) {
  EXPECT_EQ(if_also_said({"n3", "no-leader", "n3", "", 12'000, 12'000}), "");
  EXPECT_EQ(if_also_said({"n3", "no-leader", "n3", "", 5000, 5000}), "false");
}

TEST(Diagnoses, AnotherMemberMustNameAFaultInTimeAndUntilItEnds) {
  DiagnosedRun run = truly_diagnosed();
  run.diagnoses.clear();
  EXPECT_EQ(first_words(run), "missed");
  EXPECT_EQ(if_also_said({"n1", "slow/disk", "n1", "", 11'000, 24'000}, run), "missed");
  EXPECT_EQ(if_also_said({"n2", "slow/disk", "n1", "", 12'001, 24'000}, run), "missed");
  EXPECT_EQ(if_also_said({"n2", "slow/disk", "n1", "", 11'000, 19'000}, run), "missed");
  run.faults.push_back({"kill", "n2", "", 11'000, 20'000});
  EXPECT_EQ(first_words(run), "") << "no majority is sound";
  run.members = 5;
  EXPECT_EQ(first_words(run), "missedmissed");
}

TEST(Diagnoses, OneCutExplainsOnlyItsLink) {
  DiagnosedRun run = truly_diagnosed();
  run.faults = {{"cut", "n1", "n2", 10'000, 20'000}};
  run.diagnoses = {{"n3", "partial", "n2", "n1", 11'000, 21'000}};
  const Diagnosis dead{"n3", "dead", "n1", "", 12'000, 12'000};
  EXPECT_EQ(if_also_said({"n3", "partial", "n1", "n3", 12'000, 12'000}, run), "false");
  EXPECT_EQ(if_also_said(dead, run), "false");
  run.faults.push_back({"cut", "n3", "n1", 11'000, 20'000});
  EXPECT_EQ(if_also_said(dead, run), "");
}

}  // namespace
}  // namespace jepsen
