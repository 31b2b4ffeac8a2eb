// What load excuses, and what it must not hide. leadership_test.cc chooses the cluster sizes.
#include <gtest/gtest.h>

#include <tuple>

#include "base/random.h"
#include "tests/health/leaders.h"

namespace health {
namespace {

using base::MemberId;

TEST_P(Leaders, LoadAndSnapshotsExcuseALeader) {
  run_ms(3000);
  at(1).append_ms = 50;
  at(1).busy = true;
  run_ms(10'000);
  at(1).busy = false;
  sends_snapshot_ = true;
  run_ms(10'000);
  EXPECT_EQ(moves_.size(), 0u);
  sends_snapshot_ = false;
  run_ms(1100);
  EXPECT_EQ(moves_.size(), 1u);
  at(leader_.value).busy = true;
  at(leader_.value).disk_ms = 400;
  run_ms(1100);
  EXPECT_EQ(moves_.size(), 2u) << "no load explains a disk that is so much slower than the others";
}

/// The figures are those of an overloaded cluster that shares two cores with its clients.
TEST_P(Leaders, WaitsForTheCpuThatAllMembersShareAreNoFault) {
  base::Random random(GetParam());
  run_ms(3000);
  for (int round = 0; round < 3000; ++round) {
    const auto draw = [&](unsigned least, unsigned most) {
      return static_cast<double>(random.between(least, most));
    };
    for (unsigned id = 2; id <= GetParam(); ++id) at(id).cpu_wait = draw(18, 55) / 100;
    at(1).cpu_wait = draw(34, 70) / 100;
    at(1).link_ms = round % 1000 < 500 ? draw(1, 9) : 0.1;
    at(1).append_ms = round % 1000 < 500 ? draw(1, 9) : 0;
    at(1).cpu_ms = round % 1000 < 500 ? 0 : draw(0, 12);
    run_ms(100);
    ASSERT_EQ(slow(), "") << round;
  }
  EXPECT_EQ(moves_, std::vector<std::string>());
}

TEST_P(Leaders, WaitsForTheCpuExcuseNothingElse) {
  struct Case {
    double own_wait, others_wait;
    double Machine::*stage;
    double ms;
  };
  for (const Case& each : {Case{0.6, 0.05, &Machine::cpu_ms, 8},
                           {0.6, 0.05, &Machine::append_ms, 8},
                           {0.2, 0.4, &Machine::link_ms, 8},
                           {0.6, 0.4, &Machine::disk_ms, 8},
                           {0.6, 0.4, &Machine::apply_ms, 8},
                           {0.6, 0.4, &Machine::link_ms, 25},
                           {0.8, 0.4, &Machine::cpu_ms, 25}}) {
    run_ms(30'000);
    const MemberId sick = leader_;
    everywhere(&Machine::cpu_wait, each.others_wait);
    at(sick.value).cpu_wait = each.own_wait;
    at(sick.value).*each.stage += each.ms;
    run_ms(1100);
    ASSERT_NE(leader_, sick) << "case " << moves_.size();
    run_ms(10'000);
    at(sick.value).*each.stage -= each.ms;
  }
}

TEST_P(Leaders, WaitsForTheCpuExcuseNoLostPackets) {
  everywhere(&Machine::cpu_wait, 0.5);
  run_ms(3000);
  edit_ = [](Row& row) {
    if (row.observer != MemberId(1)) return;
    for (LinkView& link : row.links) {
      link.append = filter_appends(link.append, 12, row, Row(), Timeouts());
      link.possible_loss_ms = 15;
    }
  };
  run_ms(1100);
  EXPECT_NE(leader_, MemberId(1));
}

TEST_P(Leaders, LoadBelowFullLinksAndACatchUpAreNoFault) {
  for (const auto& [logged, catch_up, idle, ms] : {std::tuple(20'000, 0, 0.3, 40.0),
                                                   {400'000, 0, 0.3, 4.0},
                                                   {36'000, 160'000, 0.0, 100.0},
                                                   {100, 200'000, 0.0, 100.0}}) {
    run_ms(10'000);
    std::tie(log_bytes_, catch_up_bytes_, idle_share_) = std::tuple(logged, catch_up, idle);
    everywhere(&Machine::append_ms, ms);
    run_ms(60'000);
    EXPECT_EQ(slow() + at(1).policy.judge().why_all_slow(), "") << logged;
    log_bytes_ = catch_up_bytes_ = 0;
    everywhere(&Machine::append_ms, 0);
  }
  run_ms(10'000);
  EXPECT_EQ(moves_, std::vector<std::string>());
}

TEST_P(Leaders, ACatchUpThatFillsTheQueueOfARouterMovesNobody) {
  run_ms(3000);
  feeds_returned_member_ = appends_travel_ = true;
  at(1).link_ms = 150;
  run_ms(20'000);
  EXPECT_EQ(slow(), "");
  EXPECT_TRUE(moves_.empty());
  feeds_returned_member_ = false;
  run_ms(5000);
  EXPECT_EQ(moves_.size(), 1u) << "the delay has outlasted it";
}

TEST_P(Leaders, EqualFullLinksMoveTheLeaderOnce) {
  run_ms(3000);
  log_bytes_ = 60'000;
  idle_share_ = 0;
  everywhere(&Machine::append_ms, 100);
  for (int second = 0; second < 600; ++second) {
    run_ms(1000);
    ASSERT_EQ(slow(), "");
  }
  ASSERT_EQ(moves_.size(), 1u);
  EXPECT_TRUE(moves_[0].starts_with("its links are full at 600 kB/s")) << moves_[0];
}

TEST_P(Leaders, UnderLoadALeaderThatAloneIsNarrowOrSlowMoves) {
  log_bytes_ = 500'000;
  idle_share_ = 0;
  appends_travel_ = true;
  for (const auto& [stage, within_ms] : {std::pair(&Machine::append_ms, 5000),
                                         {&Machine::append_ms, 5000},
                                         {&Machine::link_ms, 1200},
                                         {&Machine::disk_ms, 1200}}) {
    run_ms(20'000);
    const MemberId sick = leader_;
    at(sick.value).*stage += 100;
    run_ms(within_ms);
    EXPECT_NE(leader_, sick) << moves_.size();
    at(sick.value).*stage -= 100;
  }
}

TEST_P(Leaders, LinksThatHaveJustCarriedTheLoadQuicklyAreFaultyAndNotLoaded) {
  for (const auto& [ms, left] : {std::pair(25.0, 0.2), {200.0, 0.6}, {50.0, 1.0}, {4.0, 0.5}}) {
    log_bytes_ = 150'000;
    run_ms(20'000);
    const MemberId sick = leader_;
    at(sick.value).append_ms = ms;
    log_bytes_ = static_cast<std::uint64_t>(150'000 * left);
    run_ms(1200);
    EXPECT_NE(leader_, sick) << ms;
    at(sick.value).append_ms = 0;
  }
}

TEST_P(Leaders, LoadDoesNotHideAFollowerWhoseLinksAreAllLate) {
  appends_travel_ = true;
  run_ms(3000);
  log_bytes_ = 100'000;
  at(2).link_ms = at(2).append_ms = 200;
  run_ms(10'000);
  EXPECT_EQ(slow(), "n2");
}

/// The peak of a link counts for two seconds after its queue has gone. So it may outlast the peaks
/// of the other links, although its member was never worse than the others under the load.
TEST_P(Leaders, TheFollowerWhoseQueueIsTheLastToDrainIsNotSlow) {
  base::Random random(GetParam());
  noise_ = [&](double ms) { return ms * static_cast<double>(random.between(90, 110)) / 100; };
  edit_ = [](Row& row) {
    for (LinkView& link : row.links)
      link.append = filter_appends(link.append, 0, row, Row(), Timeouts());
  };
  const auto nobody_is_slow_for = [&](std::uint64_t rounds) {
    for (; rounds > 0 && slow().empty(); --rounds) run_ms(100);
    return slow().empty();
  };
  log_bytes_ = 500;
  run_ms(3000);
  for (int storm = 0; storm < 100; ++storm) {
    const auto last = static_cast<unsigned>(random.between(2, GetParam()));
    const auto queue_ms = static_cast<double>(random.between(100, 1000));
    log_bytes_ = random.between(20'000, 1'000'000);
    for (unsigned id = 2; id <= GetParam(); ++id) at(id).append_ms = queue_ms;
    ASSERT_TRUE(nobody_is_slow_for(random.between(30, 60))) << storm;
    everywhere(&Machine::append_ms, 0);
    at(last).append_ms = queue_ms;
    ASSERT_TRUE(nobody_is_slow_for(random.between(5, 25))) << storm;
    at(last).append_ms = 0;
    log_bytes_ = 500;
    ASSERT_TRUE(nobody_is_slow_for(80)) << storm;
  }
  at(2).append_ms = 200;
  run_ms(1200);
  EXPECT_EQ(slow(), "n2") << "the storms are over, and excuse nothing";
}

TEST_P(Leaders, ALeaderThatWasNarrowBeforeTheLoadMovesOnceItIsFull) {
  run_ms(3000);
  log_bytes_ = 60'000;
  idle_share_ = 0;
  at(1).append_ms = 100;
  run_ms(60'000);
  EXPECT_EQ(moves_.size(), 1u);
}

TEST_P(Leaders, OnFullDisksAFlushIsNoFaultButALastingDelayIs) {
  run_ms(3000);
  log_bytes_ = 500'000;
  everywhere(&Machine::disk_ms, 200);
  run_ms(5000);
  at(1).disk_ms = 2000;
  run_ms(5000);
  EXPECT_EQ(slow(), "");
  EXPECT_TRUE(moves_.empty());
  run_ms(8000);
  EXPECT_EQ(moves_.size(), 1u);
}

}  // namespace
}  // namespace health
