// Who is slow, and where leadership goes.
#include <gtest/gtest.h>

#include <array>
#include <set>
#include <utility>

#include "base/random.h"
#include "health/packet_loss.h"
#include "tests/health/leaders.h"

namespace health {
namespace {

using base::MemberId;

TEST_P(Leaders, EachStageAtEachStrengthMovesTheLeaderAfterASecond) {
  const std::pair<double Machine::*, std::string> kStagesOf[] = {{&Machine::disk_ms, "disk"},
                                                                 {&Machine::link_ms, "network"},
                                                                 {&Machine::append_ms, "network"},
                                                                 {&Machine::apply_ms, "apply"},
                                                                 {&Machine::cpu_ms, "cpu"}};
  for (const auto& [stage, word] : kStagesOf) {
    for (const double ms : {3.5, 10.0, 100.0, 1000.0}) {
      SCOPED_TRACE(word + " " + std::to_string(ms));
      run_ms(10'000);
      const MemberId sick = leader_;
      at(sick.value).*stage += ms;
      run_ms(900);
      ASSERT_EQ(leader_, sick);
      run_ms(200);
      ASSERT_NE(leader_, sick);
      EXPECT_TRUE(moves_.back().starts_with("slow: " + word)) << moves_.back();
      run_ms(20'000);
      EXPECT_EQ(slow(), name(sick));
      EXPECT_TRUE(at(sick.value).slow().reason().starts_with(word));
      at(sick.value).*stage -= ms;
    }
  }
  run_ms(8000);
  EXPECT_EQ(moves_.size(), 20u);
  EXPECT_EQ(slow(), "");
}

TEST_P(Leaders, ASmallGainIsNoCause) {
  run_ms(3000);
  at(1).apply_ms = 1.9;
  run_ms(10'000);
  everywhere(&Machine::disk_ms, 40);
  at(1).apply_ms = 19;
  run_ms(10'000);
  EXPECT_EQ(moves_.size(), 0u);
}

TEST_P(Leaders, ASlowFollowerIsNamedAndNeverChosen) {
  run_ms(3000);
  at(2).disk_ms = 50;
  run_ms(10'000);
  EXPECT_EQ(moves_.size(), 0u);
  EXPECT_EQ(slow(), "n2");
  EXPECT_EQ(at(2).slow().reason(),
            "disk: its reads or log syncs take 50 ms, and 1.0 ms at the best member");
  EXPECT_EQ(at(2).slow().machine().score(), 100);
  at(1).apply_ms = 500;
  run_ms(2000);
  EXPECT_EQ(leader_, MemberId(3));
}

TEST_P(Leaders, TheLeaderDoesNotBlameItsDiskForThoseOfItsFollowers) {
  everywhere(&Machine::disk_ms, 200);
  at(1).disk_ms = 1;
  run_ms(3000);
  EXPECT_EQ(at(1).policy.judge().why_all_slow(),
            "a write takes 200 ms, and no member would do better; disk: a majority needs 200 ms "
            "for a log sync or a read");
}

TEST_P(Leaders, WhereAllAreSlowTheLeaderStaysAndSaysSo) {
  for (const auto stage : {&Machine::disk_ms, &Machine::link_ms}) {
    run_ms(6000);
    EXPECT_EQ(at(1).policy.judge().why_all_slow(), "");
    everywhere(stage, 200);
    run_ms(3000);
    EXPECT_NE(
        at(1).policy.judge().why_all_slow().find(stage == &Machine::disk_ms ? "disk" : "network"),
        std::string::npos);
    EXPECT_EQ(slow(), "");
    everywhere(stage, 1);
  }
  EXPECT_EQ(moves_.size(), 0u);
}

/// Each figure is drawn anew in each round, with a long tail. Ten minutes pass.
TEST_P(Leaders, NoiseThatAllHaveIsNoCause) {
  base::Random random(7);
  noise_ = [&](double ms) {
    return ms + static_cast<double>(random.below(random.chance(20) ? 80 : 10));
  };
  for (int second = 0; second < 600; ++second) {
    run_ms(1000);
    ASSERT_EQ(slow(), "") << second;
  }
  EXPECT_EQ(moves_.size(), 0u);
}

TEST_P(Leaders, WhereAllWaitForTheCpuTheLeaderMayWaitLonger) {
  everywhere(&Machine::cpu_ms, 8);
  at(1).append_ms = 35;
  run_ms(10'000);
  EXPECT_EQ(moves_.size(), 0u);
  at(1).append_ms = 100;
  run_ms(1100);
  EXPECT_EQ(moves_.size(), 1u);
}

TEST_P(Leaders, AFaultThatComesAndGoesCostsOneTransfer) {
  for (int i = 0; i < 60; ++i) {
    at(1).disk_ms = i % 2 == 0 ? 1 : 100;
    run_ms(5000);
  }
  EXPECT_EQ(moves_.size(), 1u);
}

TEST_P(Leaders, AFarLeaderMovesToTheMiddleUnlessAnOperatorChoseIt) {
  at(1).link_ms = 40;
  run_ms(2000);
  EXPECT_NE(leader_, MemberId(1));
  EXPECT_EQ(slow(), "") << "distance is no fault";
  operator_moves_to(1);
  run_ms(600'000);
  EXPECT_EQ(leader_, MemberId(1));
  at(1).link_ms = 100;
  run_ms(2000);
  EXPECT_NE(leader_, MemberId(1));
  EXPECT_EQ(slow(), "n1");
}

/// A transfer over a full link takes seconds, and one connection may get most of that link.
TEST_P(Leaders, LateAppendsAccuseAFollowerUnlessTheLeaderBlamesItsOwnNetwork) {
  transfers_complete_ = false;
  run_ms(3000);
  for (const auto& [stage, named] : {std::pair(&Machine::link_ms, "n1"),
                                     {&Machine::disk_ms, "n1n2"},
                                     {&Machine::apply_ms, "n1n2"}}) {
    const double usual_ms = std::exchange(at(1).*stage, 400);
    run_ms(1500);
    at(2).append_ms = 2500;
    run_ms(3000);
    EXPECT_EQ(slow(), named);
    at(1).*stage = usual_ms;
    at(2).append_ms = 0;
    run_ms(20'000);
  }
}

/// Only the leader sends appends, so each leader finds its links worse than those of the others.
TEST_P(Leaders, IfAllLinksAreNarrowTransfersBecomeRare) {
  everywhere(&Machine::append_ms, 300);
  run_ms(10'000);
  EXPECT_EQ(moves_.size(), 1u);
  EXPECT_NE(at(leader_.value).policy.judge().why_all_slow(), "");
  run_ms(3'600'000);
  EXPECT_EQ(moves_.size(), 5u);
  at(leader_.value).disk_ms = 2000;
  run_ms(2000);
  ASSERT_GT(moves_.size(), 5u);
  EXPECT_TRUE(moves_[5].starts_with("slow: disk")) << "no trial should excuse such a disk";
}

/// A large value is logged at once, and then fills the links for seconds.
TEST_P(Leaders, IdleTimeBetweenBurstsPassesNoTrial) {
  for (int burst = 1; burst <= 500; ++burst) {
    log_bytes_ = 1'000'000;
    run_ms(100);
    log_bytes_ = 10;
    everywhere(&Machine::append_ms, 1000);
    run_ms(2000);
    everywhere(&Machine::append_ms, 0);
    run_ms(4900);
    ASSERT_LE(moves_.size(), burst < 10 ? 2u : 5u) << burst;
  }
}

TEST_P(Leaders, ALullWithinABurstDoesNotHideItsLoad) {
  for (int burst = 0; burst < 2; ++burst) {
    for (const auto& [bytes, disk_ms, for_ms] :
         {std::tuple(100'000, 50, 500), {10, 1, 1500}, {10, 50, 600}, {10, 1, 4000}}) {
      log_bytes_ = bytes;
      everywhere(&Machine::disk_ms, 1);
      at(leader_.value).disk_ms = disk_ms;
      run_ms(for_ms);
    }
  }
  EXPECT_EQ(moves_.size(), 1u);
}

TEST_P(Leaders, BurstsThatTheLogDoesNotShowMakeTransfersRareToo) {
  for (int burst = 0; burst < 200; ++burst) {
    everywhere(&Machine::append_ms, 300);
    run_ms(2000);
    everywhere(&Machine::append_ms, 0);
    run_ms(16'000);
  }
  EXPECT_LE(moves_.size(), 8u);
  const MemberId sick = leader_;
  at(sick.value).apply_ms = 10;
  run_ms(1100);
  EXPECT_NE(leader_, sick) << "another stage is no relapse";
}

TEST_P(Leaders, WithTwoSlowMembersAThirdLeads) {
  base::Random random(11);
  const std::array stages = {&Machine::disk_ms, &Machine::apply_ms, &Machine::cpu_ms};
  for (int draw = 0; draw < 60; ++draw) {
    run_ms(10'000);
    const std::array<std::uint64_t, 2> sick = {
        leader_.value, (leader_.value + random.below(GetParam() - 1)) % GetParam() + 1};
    for (const auto id : sick)
      at(id).*stages.at(random.below(3)) += static_cast<double>(random.between(20, 400));
    run_ms(20'000);
    ASSERT_TRUE(leader_.value != sick[0] && leader_.value != sick[1]) << draw;
    for (const auto stage : stages) everywhere(stage, stage == &Machine::disk_ms ? 1 : 0);
  }
}

TEST_P(Leaders, ATrialIsNotPassedWithLessLoad) {
  everywhere(&Machine::append_ms, 300);
  run_ms(2000);
  everywhere(&Machine::append_ms, 0);
  log_bytes_ /= 2;
  run_ms(5000);
  everywhere(&Machine::append_ms, 300);
  run_ms(5000);
  EXPECT_EQ(moves_.size(), 1u);
}

TEST_P(Leaders, AVoidSampleAccusesNoFollower) {
  const auto says = [](ConditionKind kind, unsigned first, unsigned last) {
    return [=](Row& row) {
      if (row.observer.value >= first && row.observer.value <= last)
        row.conditions.push_back({kind, row.observer, {}, "so it says"});
    };
  };
  const std::map<std::string, std::function<void(Row&)>> voids = {
      {"it is full", says(ConditionKind::kFull, 2, 2)},
      {"it is stalled", says(ConditionKind::kStalled, 2, 2)},
      {"the others catch up", says(ConditionKind::kCatchingUp, 3, 5)},
      {"the leader has just heard it again",
       [](Row& row) { row.links[0].heard_for_ms = row.leads ? 500 : 9000; }},
      {"it has just heard the leader again",
       [](Row& row) { row.links[0].heard_for_ms = row.leads ? 9000 : 500; }},
      {"the leader has paused", [](Row& row) { row.delays.cpu.peak_ms = row.leads ? 300 : 0; }}};
  run_ms(3000);
  at(2).append_ms = 300;
  for (const auto& [why, edit] : voids) {
    edit_ = edit;
    run_ms(6000);
    EXPECT_EQ(slow(), "") << why;
  }
  edit_ = [](Row&) {};
  run_ms(1100);
  EXPECT_EQ(slow(), "n2");
  log_bytes_ = 10;
  run_ms(6000);
  EXPECT_EQ(slow(), "") << "probes alone are too few appends";
}

TEST_P(Leaders, OnSlowDisksTwoFsyncsForOneWriteAreNoFault) {
  everywhere(&Machine::disk_ms, 400);
  for (const auto& [ms, named] : {std::pair(800, ""), {1000, "n2"}}) {
    at(2).disk_ms = ms;
    run_ms(3000);
    EXPECT_EQ(slow(), named);
  }
}

TEST_P(Leaders, OnSlowDisksTwoFsyncsForOneWriteMoveNoLeader) {
  everywhere(&Machine::disk_ms, 400);
  for (const auto& [ms, moves] : {std::pair(800, 0u), {1000, 1u}}) {
    at(1).disk_ms = ms;
    run_ms(5000);
    EXPECT_EQ(moves_.size(), moves);
  }
}

TEST_P(Leaders, OnNarrowLinksAFewMessagesInARowAreNoFault) {
  everywhere(&Machine::link_ms, 1.5);
  for (const auto& [ms, named] : {std::pair(1.5, ""), {10, ""}, {30, "n2"}}) {
    at(2).link_ms = ms;
    run_ms(3000);
    EXPECT_EQ(slow(), named);
  }
}

TEST_P(Leaders, WhatPausesExplainIsBlamedOnTheCpu) {
  for (unsigned id = 2; id <= GetParam(); ++id) {
    at(id).cpu_ms = 100;
    at(id).disk_ms = id == 2 ? 250 : 150;
  }
  run_ms(3000);
  EXPECT_EQ(at(2).slow().stage(), Stage::kCpu);
  EXPECT_EQ(at(1).policy.judge().all_slow_stage(), Stage::kCpu);
}

TEST_P(Leaders, AHiccupOfASharedDiskIsNotAllSlow) {
  everywhere(&Machine::disk_ms, 500);
  run_ms(1500);
  EXPECT_EQ(at(1).policy.judge().why_all_slow(), "");
}

TEST_P(Leaders, AMemberThatHasJustStartedOrWasLuckyIsNoMeasure) {
  at(1).disk_ms = 40;
  edit_ = [](Row& row) { row.sync_ms = row.leads ? row.sync_ms : std::nullopt; };
  run_ms(3000);
  edit_ = [](Row& row) { row.delays.disk.peak_ms += row.observer == MemberId(2) ? 80 : 0; };
  run_ms(3000);
  EXPECT_EQ(slow(), "");
  EXPECT_TRUE(moves_.empty());
}

TEST_P(Leaders, AFullLinkMovesTheLeaderAlthoughItIsSilentOrEmptyAtTimes) {
  for (const bool is_silent : {true, false}) {
    run_ms(20'000);
    const MemberId sick = leader_;
    edit_ = [=](Row& row) {
      if (!row.leads || row.observer != sick) return;
      for (LinkView& link : row.links) {
        if (is_silent) link.silent_ms = 700;
        if (!is_silent) link.append = {0, 20, 20};
      }
    };
    run_ms(1100);
    EXPECT_NE(leader_, sick) << is_silent;
  }
}

TEST_P(Leaders, OneLateReportConfirmsWhatTheAppendsOfALeaderHaveShown) {
  transfers_complete_ = false;
  at(1).append_ms = 300;
  run_ms(2000);
  EXPECT_EQ(slow(), "");
  edit_ = [](Row& row) { row.links[0].trip.peak_ms += row.leads ? 200 : 0; };
  run_ms(100);
  EXPECT_EQ(slow(), "n1");
}

/// With few packets, one link of a lossy leader often loses several times as many as another.
TEST_P(Leaders, RandomLossIsBlamedOnTheLossyMemberAlone) {
  base::Random random(1);
  struct Connection {
    std::uint64_t sent = 0, lost = 0;
    LossMeter meter;
  };
  std::map<std::pair<MemberId, MemberId>, Connection> connections;
  MemberId lossy;
  double share = 0;
  edit_ = [&](Row& row) {
    for (LinkView& link : row.links) {
      Connection& each = connections[{row.observer, link.peer}];
      for (int i = 0; i < 8 && (row.leads || link.peer == leader_); ++i, ++each.sent)
        each.lost += (row.observer == lossy || link.peer == lossy) && random.unit() < share;
      each.meter.end_round(each.sent, each.lost);
      link.append = filter_appends(link.append, each.meter.cost_ms(), row, Row(), Timeouts());
      link.possible_loss_ms = each.meter.possible_cost_ms();
    }
  };
  for (const auto& [loss, leads] : {std::pair(0.02, true), {0.05, true}, {0.05, false}}) {
    int wrong = 0, right = 0;
    for (int trial = 0; trial < 40; ++trial) {
      share = 0;
      run_ms(3000);
      reset_machines();  // ends the cooldown
      run_ms(3000);
      share = loss;
      lossy = leads ? leader_ : MemberId(leader_.value % GetParam() + 1);
      std::set<std::string> named;
      for (int second = 0; second < 6; ++second) {
        run_ms(1000);
        if (!slow().empty()) named.insert(slow());
      }
      right += named.erase(name(lossy)) > 0;
      wrong += !named.empty();
    }
    EXPECT_EQ(wrong, 0) << loss;
    if (loss < 0.05) continue;  // a mild fault need not be named
    EXPECT_GE(right, leads ? 20 : 40) << loss;
  }
}

TEST_P(Leaders, LoadExcusesNoLoss) {
  base::Random random(1);
  MemberId lossy;
  double late_ms = 0;
  edit_ = [&](Row& row) {
    for (LinkView& link : row.links) {
      if (row.observer != lossy && link.peer != lossy) continue;
      link.append = filter_appends(link.append, 160, row, Row(), Timeouts());
      link.possible_loss_ms = 180;
      if (link.round_trip_ms) *link.round_trip_ms += late_ms;
    }
  };
  // On a long link, loss also takes away TCP's bandwidth, and appends queue at the sender. On a
  // busy machine, round trips are late as if a router had a queue.
  for (const auto& [bytes, queue_ms, trip_ms] :
       {std::tuple(40'000u, 1.0, 0), {40'000, 300, 0}, {250'000, 20, 0}, {40'000, 1, 10}}) {
    late_ms = trip_ms;
    for (const bool leads : {true, false}) {
      SCOPED_TRACE(::testing::Message() << bytes << " B, " << queue_ms << " ms, " << leads);
      const auto load = [&, mean = bytes](int rounds) {
        for (int i = 0; i < rounds; ++i, run_ms(100))
          log_bytes_ = random.between(mean / 2, mean * 3 / 2);
      };
      lossy = {};
      everywhere(&Machine::append_ms, 0);
      load(30);
      reset_machines();
      load(30);
      lossy = leads ? leader_ : MemberId(leader_.value % GetParam() + 1);
      at(lossy.value).append_ms = queue_ms;
      load(30);
      for (int second = 0; second < 30; ++second, load(10)) {
        ASSERT_NE(leader_, lossy);
        ASSERT_EQ(slow(), name(lossy)) << "in second " << second;
      }
    }
  }
}

/// The loss of 1% costs 32 ms on average, and by chance much less in some rounds.
TEST_P(Leaders, LoadExcusesNoLossOfOnePercent) {
  base::Random random(GetParam());
  log_bytes_ = 50'000;
  run_ms(3000);
  edit_ = [&](Row& row) {
    for (LinkView& link : row.links) {
      if (row.observer != MemberId(1) && link.peer != MemberId(1)) continue;
      const auto loss_ms = static_cast<double>(random.between(18, 45));
      link.append = filter_appends(link.append, loss_ms, row, Row(), Timeouts());
      link.possible_loss_ms = loss_ms + 5;
    }
  };
  run_ms(1500);
  log_bytes_ *= 2;  // the new leader is faster
  run_ms(1500);
  for (int second = 0; second < 30; ++second, run_ms(1000)) {
    ASSERT_NE(leader_, MemberId(1));
    ASSERT_EQ(slow(), "n1") << "in second " << second;
  }
}

TEST_P(Leaders, PacketsThatAFullLinkDropsAreLoad) {
  // A policer drops without a queue.
  for (const auto& [before, router_ms] :
       {std::pair(100, 20.0), {100, 0}, {20'000, 0}, {45'000, 20}}) {
    log_bytes_ = before;
    run_ms(20'000);
    log_bytes_ = 60'000;
    everywhere(&Machine::append_ms, 200);
    edit_ = [&, ms = router_ms](Row& row) {
      for (LinkView& link : row.links) {
        if (!row.leads && link.peer != leader_) continue;
        link.round_trip_ms = ms + 0.2;
        link.trip.peak_ms = link.possible_loss_ms = 200;
      }
    };
    for (int second = 0; second < 20; ++second, run_ms(1000)) ASSERT_EQ(slow(), "") << before;
    edit_ = [](Row&) {};
    everywhere(&Machine::append_ms, 0);
  }
  EXPECT_EQ(moves_, std::vector<std::string>());
}

TEST_P(Leaders, LossOnOtherLinksHidesNoDelayedOrNarrowFollower) {
  edit_ = [](Row& row) {
    for (LinkView& link : row.links) link.possible_loss_ms = 200;
  };
  for (const auto stage : {&Machine::link_ms, &Machine::append_ms}) {
    run_ms(10'000);
    ASSERT_EQ(slow(), "");
    at(2).*stage += 20;
    run_ms(1500);
    EXPECT_EQ(slow(), "n2");
    at(2).*stage -= 20;
  }
}

TEST_P(Leaders, AFewGoodSecondsOfLossyLinksEndNoCooldown) {
  for (const auto& [append_ms, for_ms] : {std::pair(300, 1100), {0, 4500}, {300, 3000}}) {
    everywhere(&Machine::append_ms, append_ms);
    run_ms(for_ms);
  }
  EXPECT_EQ(moves_.size(), 1u);
}

TEST_P(Leaders, AFastMemberWithLittleRoomSucceedsASlowLeader) {
  everywhere(&Machine::disk_ms, 50);
  at(2).disk_ms = 1;
  edit_ = [](Row& row) {
    if (row.observer == MemberId(2)) row.low_space.emplace();
  };
  run_ms(2000);
  EXPECT_EQ(leader_, MemberId(2));
}

TEST_P(Leaders, NeitherTheCooldownNorFailedAttemptsHoldAFullLeader) {
  everywhere(&Machine::append_ms, 300);
  for (const bool attempts_fail : {false, true}) {
    transfers_complete_ = !attempts_fail;
    run_ms(attempts_fail ? 200'000 : 3000);
    transfers_complete_ = true;
    edit_ = [full = leader_](Row& row) {
      if (row.observer == full) row.conditions.push_back({ConditionKind::kFull, full, {}, "0 MiB"});
    };
    moves_.clear();
    run_ms(100);
    ASSERT_EQ(moves_.size(), 1u) << attempts_fail;
    EXPECT_TRUE(moves_[0].starts_with("full")) << moves_[0];
  }
}

INSTANTIATE_TEST_SUITE_P(Sizes, Leaders, ::testing::Values(3u, 5u));

TEST(Samples, AppendsCountWithoutThePausesAndLongFsyncsOfTheFollower) {
  for (const auto& [cpu_ms, disk_ms, left_ms] :
       {std::tuple(0.0, 50.0, 700), {100, 50, 600}, {100, 300, 0}}) {
    Row follower;
    follower.delays = {{disk_ms, disk_ms, disk_ms}, {}, {0, 0, cpu_ms}};
    EXPECT_EQ(filter_appends({700, 700, 700}, 0, Row(), follower, Timeouts()).now_ms, left_ms);
  }
}

using ManyLeaders = Leaders;
TEST_P(ManyLeaders, NobodyDoesBetterWhileAMajorityHasFarSlowerDisks) {
  everywhere(&Machine::disk_ms, 800);
  at(1).disk_ms = 120;
  at(2).disk_ms = 30;
  run_ms(20'000);
  EXPECT_EQ(moves_.size(), 0u);
}
INSTANTIATE_TEST_SUITE_P(Sizes, ManyLeaders, ::testing::Values(5u, 7u));

}  // namespace
}  // namespace health
