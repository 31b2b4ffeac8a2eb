#include "lab/expectations.h"

#include <gtest/gtest.h>

namespace lab {
namespace {

Scenario expecting(const std::string& line) {
  return parse_scenario("1s hang-disk n2\n2s heal\n3s kill n3\n5s end\nexpect " + line).value();
}

std::string judged(const std::string& line, Observed observed) {
  observed.leader = "n1";
  const Expectation only = judge(expecting(line), observed).at(0);
  return (only.met ? "yes: " : "no: ") + only.seen;
}

Observed changing(std::vector<Observed::LeaderChange> changes) {
  Observed observed;
  observed.changes = std::move(changes);
  return observed;
}

TEST(Expectations, ALeaderStaysOnlyIfItLeadsThroughEachFault) {
  EXPECT_EQ(judged("leader stays", {}), "yes: n1 stayed");
  EXPECT_EQ(judged("leader stays", changing({{1500, ""}, {2500, "n1"}})),
            "no: nobody led after 500 ms");
  EXPECT_EQ(judged("leader stays", changing({{3500, "n2"}})), "no: n2 led after 2500 ms");
  EXPECT_EQ(judged("leader stays", changing({{2500, "n2"}})),
            "yes: n2 led after 1500 ms, when no fault was in force");
}

TEST(Expectations, ALeaderMovesOnlyToAnotherMember) {
  const std::string line = "leader moves within 600ms";
  EXPECT_EQ(judged(line, changing({{1200, ""}, {1600, "n2"}})), "yes: n2 led after 600 ms");
  EXPECT_EQ(judged(line, changing({{1601, "n2"}})), "no: n2 led after 601 ms");
  EXPECT_EQ(judged(line, changing({{1200, "n1"}})), "no: n1 was elected again after 200 ms");
}

TEST(Expectations, EachOfTheOthersCanFail) {
  Observed observed;
  observed.found_ms["stalled"] = 1700;
  observed.pause_ms = 700;
  observed.lost = "one is gone";
  EXPECT_EQ(judged("stalled within 700ms", observed), "yes: after 700 ms");
  EXPECT_EQ(judged("stalled within 699ms", observed), "no: after 700 ms");
  EXPECT_EQ(judged("dead within 1s", observed), "no: not by then");
  EXPECT_EQ(judged("writes pause at most 700ms", observed), "yes: they paused for 700 ms");
  EXPECT_EQ(judged("writes pause at most 699ms", observed), "no: they paused for 700 ms");
  EXPECT_EQ(judged("no write is lost", observed), "no: one is gone");
}

TEST(Expectations, AFaultThatIsNotNoticedYetIsNoHealth) {
  const std::string line = "healthy within 4s";
  EXPECT_EQ(expecting(line).watched_ms(), 7000u);
  Observed observed;
  observed.note_health(expecting(line), 3100, true);
  observed.note_health(expecting(line), 4000, false);
  EXPECT_EQ(judged(line, observed), "no: not by then");
  observed.note_health(expecting(line), 6000, true);
  observed.note_health(expecting(line), 6900, true);
  EXPECT_EQ(judged(line, observed), "yes: after 3000 ms");
}

TEST(Expectations, ASlipIsRefused) {
  for (const char* line :
       {"", "staled within 1s", "healthy", "healthy within soon", "writes pause at most"})
    EXPECT_FALSE(parse_scenario(std::string("1s heal\nexpect ") + line).is_ok()) << line;
}

TEST(Expectations, AConditionCountsWhenItIsSeenAndOnlyAfterTheFault) {
  const std::string line = "dead within 100ms";
  Observed observed;
  observed.note_conditions(expecting(line), 1050, {{"dead", "n3", "", "", 60}});
  observed.note_conditions(expecting(line), 1080, {{"dead", "n3", "", "", 0}});
  EXPECT_EQ(judged(line, observed), "no: it stood before the first fault already");
  observed.note_conditions(expecting(line), 1870, {{"dead", "n2", "", "", 800}});
  EXPECT_EQ(judged(line, observed), "no: after 870 ms");
}

}  // namespace
}  // namespace lab
