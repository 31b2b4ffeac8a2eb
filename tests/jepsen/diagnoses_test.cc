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

TEST(Diagnoses, AConsequenceNeedsAFaultThatCanHaveItAtThatMember) {
  DiagnosedRun run = truly_diagnosed();
  const auto if_listed = [&](const char* cause, const char* member) {
    return if_also_said({member, cause, member, "", 12'000, 12'000}, run);
  };
  EXPECT_EQ(if_listed("isolated", "n1"), "false") << "a slow disk silences nobody";
  run.faults[0].hits_leader = false;
  EXPECT_EQ(if_listed("no-leader", "n3"), "false");
  EXPECT_EQ(if_listed("catching-up", "n3"), "false");
  EXPECT_EQ(if_listed("catching-up", "n1"), "");
  run.faults.push_back({"isolate", "n2", "", 11'000, 20'000});
  EXPECT_EQ(if_listed("no-quorum", "n2"), "");
  EXPECT_EQ(if_listed("no-quorum", "n3"), "false");
  run.faults.push_back({"cut", "n1", "n3", 11'000, 20'000});
  EXPECT_EQ(if_listed("no-quorum", "n3"), "");
}

TEST(Diagnoses, AMemberWithRoomIsFullOnlyWithoutAMajorityThatHasRoom) {
  const auto beside = [](const InjectedFault& second, const char* observer = "n3") {
    DiagnosedRun run = truly_diagnosed();
    run.faults = {{"fill-disk", "n1", "", 10'000, 20'000}, second};
    run.faults[0].above_threshold = run.faults[1].above_threshold = false;
    run.diagnoses.clear();
    return if_also_said({observer, "full", "n3", "", 12'000, 12'000}, run);
  };
  EXPECT_EQ(beside({"fill-disk", "n2", "", 11'000, 20'000}), "");
  EXPECT_EQ(beside({"kill", "n2", "", 11'000, 20'000}), "");
  EXPECT_EQ(beside({"kill", "n2", "", 11'000, 20'000}, "n1"), "false") << "said by another";
  EXPECT_EQ(beside({"kill", "n2", "", 13'000, 20'000}), "false") << "not yet";
  EXPECT_EQ(beside({"kill", "n1", "", 11'000, 20'000}), "false") << "the same member";
  EXPECT_EQ(beside({"slow-disk", "n2", "", 11'000, 20'000}), "false");
  EXPECT_EQ(beside({"cut", "n1", "n2", 11'000, 20'000}), "false");
}

TEST(Diagnoses, ABackgroundCauseMustClear) {
  DiagnosedRun run = truly_diagnosed();
  run.background["all-slow/network"] = {.until_ms = 30'000, .longest_ms = 5000};
  EXPECT_EQ(if_also_said({"n3", "all-slow/network", "n3", "", 1000, 6000}, run), "");
  EXPECT_EQ(if_also_said({"n3", "all-slow/network", "n3", "", 1000, 6001}, run), "lingers");
  EXPECT_EQ(if_also_said({"n3", "all-slow/network", "n3", "", 29'000, 30'001}, run), "lingers");
}

TEST(Diagnoses, SlightLossMakesNobodyDead) {
  DiagnosedRun run = truly_diagnosed();
  run.faults.push_back({"slightly-lossy", "n2", "", 11'000, 20'000});
  EXPECT_EQ(if_also_said({"n3", "dead", "n2", "", 12'000, 12'000}, run), "false");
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
