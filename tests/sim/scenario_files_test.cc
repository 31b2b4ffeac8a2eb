// Runs each file of tests/scenarios in the simulator once with three and once with five nodes.
#include <gtest/gtest.h>

#include <filesystem>

#include "sim/scenarios/scenario_table.h"
#include "tests/runner/paths.h"
#include "tests/sim/effort.h"

namespace sim {
namespace {

using lab::read_scenario;
using lab::Scenario;

/// `playground run` uses 64 clients. The members react in the same way to fewer.
constexpr std::size_t kClients = 16;

Scenario scenario(const std::string& name) {
  auto read = read_scenario(paths::scenarios() + "/" + name + ".scenario");
  CHECK(read.is_ok(), read.status().to_string());
  return std::move(read).value();
}

class ScenarioFiles : public ::testing::TestWithParam<std::string> {};

TEST_P(ScenarioFiles, DoesWhatItExpects) {
  const Scenario what = scenario(GetParam());
  if (!not_simulated(what).empty()) return;  // a test below names those files
  for (const std::size_t nodes : {std::size_t{3}, std::size_t{5}}) {
    if (!what.fits(nodes)) continue;
    const ScenarioRun run = run_scenario(what, nodes, 1, {.clients = kClients});
    EXPECT_EQ(unmet(what, run), "") << nodes << " members, seed 1";
    if (what.leadership == lab::Leadership::kMoves) {
      EXPECT_GE(run.detected_ms, 0);
      EXPECT_FALSE(run.conditions.empty());
    }
  }
}

std::vector<std::string> names() {
  std::vector<std::string> all;
  for (const auto& file : std::filesystem::directory_iterator(paths::scenarios()))
    all.push_back(file.path().stem());
  std::sort(all.begin(), all.end());
  // Sanitizers take ten times as long, so only one file is run: it has elections, lost messages and
  // entries.
  if (!is_full_effort()) all = {"large-packets-lost-leader"};
  return all;
}

INSTANTIATE_TEST_SUITE_P(Files, ScenarioFiles, ::testing::ValuesIn(names()), [](const auto& name) {
  std::string text = name.param;
  std::replace(text.begin(), text.end(), '-', '_');
  return text;
});

TEST(ScenariosThatAreNotSimulated, AreThoseWithoutACounterpart) {
  std::vector<std::string> left_out;
  for (const auto& file : std::filesystem::directory_iterator(paths::scenarios())) {
    const std::string name = file.path().stem();
    if (!not_simulated(scenario(name)).empty()) left_out.push_back(name);
  }
  std::sort(left_out.begin(), left_out.end());
  EXPECT_EQ(left_out, (std::vector<std::string>{"log-lines-blocked", "names-do-not-resolve"}));
}

TEST(AnExpectation, FailsIfTheClusterDoesNotMeetIt) {
  for (const char* text : {"500ms kill all\nexpect leader stays",
                           "500ms kill follower\n1s heal\n2s kill leader\nexpect leader stays",
                           "500ms pause leader\nexpect writes pause at most 100ms",
                           "500ms hang-disk follower\nexpect healthy within 2s",
                           "500ms hang-disk follower\nexpect dead within 2s",
                           "500ms kill all\nexpect writes pause at most 1s",
                           "500ms pause leader\nexpect dead within 100ms",
                           "500ms pause leader\nexpect leader moves within 10ms",
                           "500ms kill follower\nexpect leader moves within 2s",
                           "500ms kill follower\nexpect unheard within 2s",
                           "500ms isolate follower\nexpect unreachable within 2s",
                           "500ms isolate leader\nexpect split-brain within 2s"}) {
    const Scenario what = lab::parse_scenario(std::string(text) + "\n3s end").value();
    const std::string why = unmet(what, run_scenario(what, 3, 1, {.clients = 2}));
    EXPECT_TRUE(why.starts_with("expected: ")) << text << ": " << why;
  }
}

TEST(AnExpectation, FailsIfAWriteIsLost) {
  const Scenario what = lab::parse_scenario("1s heal\nexpect no write is lost").value();
  const auto skip = [](Options& options) { options.mistakes.skip_entry = true; };
  EXPECT_FALSE(
      lab::judge(what, run_scenario(what, 3, 1, {.clients = 2, .tune = skip}).observed).at(0).met);
}

TEST(AnExpectation, MayNameWhatOnlyAClientFinds) {
  const Scenario what = lab::parse_scenario(
                            "0s isolate follower\n0s kill follower2\nexpect unheard within "
                            "3s\nexpect unreachable within 1s")
                            .value();
  EXPECT_EQ(unmet(what, run_scenario(what, 5, 1, {.clients = 2})), "");
}

TEST(AnExpectation, MayNameEachCondition) {
  for (int kind = 0; kind <= static_cast<int>(health::ConditionKind::kSplitBrain); ++kind) {
    const std::string name(health::name_of(static_cast<health::ConditionKind>(kind)));
    EXPECT_TRUE(lab::parse_scenario("1s heal\nexpect " + name + " within 1s").is_ok()) << name;
  }
}

TEST(ASlowFlush, MovesTheLeaderOnlyIfItIsItsOwn) {
  for (const char* text :
       {"0s fault leader hang-state-sync\nexpect leader moves within 7s",
        "0s fault all slow-state-sync delay=9s\nexpect leader stays\nexpect healthy within 8s"}) {
    const Scenario what = lab::parse_scenario(std::string(text) + "\n10s end").value();
    EXPECT_EQ(unmet(what, run_scenario(what, 3, 1, {.clients = 2})), "") << text;
  }
}

TEST(AStep, ThatCannotBeTakenFailsTheRun) {
  for (const char* text : {"0s kill n9", "0s kill all\n1s pause leader", "0s fault n1 cut-link",
                           "0s load --value-size 1MB"}) {
    const Scenario what = lab::parse_scenario(text).value();
    EXPECT_NE(unmet(what, run_scenario(what, 3, 1, {.clients = 2})).find("is refused"),
              std::string::npos);
  }
}

TEST(ScenariosThatAreNotSimulated, DoNotPassAlone) {
  EXPECT_EQ(run_scenarios({paths::scenarios() + "/log-lines-blocked.scenario"}, {}), 1);
}

// ---- Each reaction, switched off ----

void no_step_down_nor_withdrawal(Options& options) {
  options.raft.step_down_on_stall = false;
  options.raft.withdraw_support = false;
}
[[maybe_unused]] void no_observers(Options& options) {
  options.observers = false;
}

/// Checks that the cluster meets the scenario, and that it does not with `without`, which switches
/// a reaction off.
void needs(const std::string& name, void (*without)(Options& options)) {
  Scenario what = scenario(name);
  what.conditions_ms.clear();  // without observers these fail anyway
  what.healthy_ms.reset();
  EXPECT_EQ(unmet(what, run_scenario(what, 3, 1, {.clients = kClients})), "") << name;
  EXPECT_NE(unmet(what, run_scenario(what, 3, 1, {.clients = kClients, .tune = without})), "")
      << name << " needs no reaction";
}

TEST(WithoutItsReaction, AStalledLeaderStays) {
  needs("log-sync-never-returns", no_step_down_nor_withdrawal);
}
// Under a sanitizer each of these takes ten times as long, so only the test above runs there.
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
TEST(WithoutItsReaction, ALeaderWhoseApplyStandsStillStays) {
  needs("apply-thread-stuck", no_step_down_nor_withdrawal);
}
TEST(WithoutItsReaction, TheGrayFailureStopsAllWrites) {
  const Scenario what = scenario("gray-failure");
  const ScenarioRun run =
      run_scenario(what, 3, 1, {.clients = kClients, .tune = no_step_down_nor_withdrawal});
  EXPECT_GE(run.observed.pause_ms, what.lasts_ms() * 9 / 10);
}
TEST(WithoutItsReaction, ABurstOutlastsItself) {
  const Scenario what = scenario("cascading-failure");
  const auto no_shedding = [](Options& options) { options.shedding = false; };
  EXPECT_TRUE(unmet(what, run_scenario(what, 3, 1, {.clients = kClients, .tune = no_shedding}))
                  .starts_with("expected: goodput"));
}
TEST(WithoutItsReaction, ASlowLeaderStays) {
  needs("slow-sync-leader", no_observers);
}
TEST(WithoutItsReaction, ALeaderWhoseClockIsFarOffStays) {
  needs("clock-jumps-leader", no_observers);
}
TEST(WithoutItsReaction, AStarvedLeaderStays) {
  needs("leader-cpu-5-percent", no_observers);
}
TEST(WithoutItsReaction, ALeaderWithAFullDiskStays) {
  needs("disk-full-leader", no_observers);
}
#endif

}  // namespace
}  // namespace sim
