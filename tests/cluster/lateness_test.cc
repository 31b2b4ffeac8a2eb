// Which failures get a second try. This program runs itself, with a test that fails on purpose.
#include "tests/cluster/lateness.h"

#include <gtest/gtest.h>
#include <signal.h>

#include <cstdlib>
#include <map>

#include "lab/process.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

struct PlantedFailure {
  bool is_late;
  void (*fail)();
};

bool never_holds() {
  return false;
}

void wait_for_a_member_after(int signal) {
  Nodes nodes(1);
  nodes.signal(0, signal);
  EXPECT_TRUE(nodes.wait_ready(100));
  if (signal == SIGKILL) (void)wait_until([&] { return !nodes.runs(0); });
}

const std::map<std::string, PlantedFailure> kPlantedFailures = {
    {"a wait runs out", {true, [] { ASSERT_TRUE(wait_until(1, never_holds)); }}},
    {"a time is too long", {true, [] { EXPECT_LT(2, 1) << kLate; }}},
    {"a program does not end",
     {true,
      [] {
        EXPECT_EQ(run({"sleep", "9"}, {}, 1).exit_code, 0);
      }}},
    {"a member is slow", {true, [] { wait_for_a_member_after(SIGSTOP); }}},
    {"a member dies", {false, [] { wait_for_a_member_after(SIGKILL); }}},
    {"a program fails", {false, [] { EXPECT_EQ(run({"false"}).exit_code, 0); }}},
    {"what must not happen does", {false, [] { EXPECT_FALSE(wait_until([] { return true; })); }}},
    {"a write is lost after a wait that ran out",
     {false,
      [] {
        EXPECT_TRUE(wait_until(1, never_holds));
        ADD_FAILURE() << "a write is lost";
      }}},
    {"a promise is broken after a wait that had to run out",
     {false,
      [] {
        EXPECT_FALSE(wait_until(1, never_holds));
        EXPECT_TRUE(never_holds());
      }}},
};

TEST(Lateness, OnlyAMissedDeadlineCounts) {
  if (const char* const planted = std::getenv("PLANTED_FAILURE"))
    return kPlantedFailures.at(planted).fail();
  for (const auto& [name, failure] : kPlantedFailures) {
    const Ended ended =
        run({lab::self_path(), "--gtest_filter=Lateness.*"}, {"PLANTED_FAILURE=" + name});
    EXPECT_EQ(ended.exit_code, 1) << name;
    const auto at = ended.out.find("\n[   LATE   ] Lateness.OnlyAMissedDeadlineCounts\n");
    EXPECT_EQ(at != std::string::npos, failure.is_late) << name;
  }
}

}  // namespace
}  // namespace cluster
