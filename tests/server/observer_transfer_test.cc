// When the observers of a cluster's members let a leader hand over, and to whom.
#include <gtest/gtest.h>

#include "tests/server/three_observers.h"

namespace server {
namespace {

using base::MemberId;

TEST_F(Observers, ASlowLeaderYieldsToAFastOneOnce) {
  leads(1);
  run_ms(10'000);
  sync_us_[MemberId(1)] = 100'000;
  while (member(1).yielded.empty() && now_us_ < 1'020'000'000) run_ms(10);
  leads(2);
  run_ms(4000);
  ASSERT_EQ(member(1).yielded.size(), 1u);
  EXPECT_NE(member(1).yielded.front().second.find("log syncs take"), std::string::npos);
  EXPECT_TRUE(member(1).slow) << "a slow member should be the last to stand for election";
  EXPECT_FALSE(member(2).slow);
  EXPECT_TRUE(member(2).standing.contains("slow 1"));
}

/// A hand-over may fail because the successor has not caught up in time. The leader then tries
/// again.
TEST_F(Observers, AnAttemptThatFailedIsRepeatedEverMoreRarely) {
  leads(1);
  run_ms(10'000);
  sync_us_[MemberId(1)] = 100'000;
  run_ms(20'000);
  EXPECT_GE(member(1).yielded.size(), 5u);
  EXPECT_LE(member(1).yielded.size(), 8u) << "each attempt holds up writes";
}

TEST_F(Observers, ALeaderWithHardlyAnyTurnsYields) {
  leads(1);
  run_ms(10'000);
  starved_us_[MemberId(1)] = 100'000;
  run_ms(5000);
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_NE(member(1).yielded.front().second.find("its loop stood still"), std::string::npos)
      << member(1).yielded.front().second;
  EXPECT_TRUE(member(1).slow);
  EXPECT_TRUE(member(2).standing.contains("slow 1"));
}

TEST_F(Observers, ALeaderWhoseApplyWaitsYields) {
  leads(1);
  for (int round = 0; round < 15; ++round) {
    member(1).own.times.apply_batches += 2;
    member(1).own.times.apply_waited_us += 100'000;
    run_ms(100);
  }
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_NE(member(1).yielded.front().second.find("apply: each batch waits for 50 ms"),
            std::string::npos)
      << member(1).yielded.front().second;
}

/// Rows pass as fast as ever, as on a link that is narrow or loses a few packets.
TEST_F(Observers, ALeaderWhoseAppendsAreLateYieldsUnlessTheFollowersDisksAre) {
  leads(1);
  sync_us_[MemberId(2)] = sync_us_[MemberId(3)] = 200'000;
  for (int i = 0; i < 50; ++i) append(200);
  EXPECT_TRUE(member(1).yielded.empty());
  EXPECT_FALSE(member(1).ever.contains("slow 1"));
  sync_us_[MemberId(2)] = sync_us_[MemberId(3)] = 500;
  for (int i = 0; i < 20; ++i) append(200);
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_NE(member(1).yielded.front().second.find("network"), std::string::npos);
}

TEST_F(Observers, ALeaderThatWaitsForTheCpuYieldsOnlyIfTheOthersDoNot) {
  turn_us_ = 1000;
  leads(1);
  const auto run_with_waits_at = [&](std::initializer_list<std::uint64_t> ids) {
    for (int i = 0; i < 500; ++i) {
      for (const std::uint64_t id : ids) member(id).own.times.loop_cpu_wait_us += 5000;
      append(10);
    }
  };
  run_with_waits_at({1, 2, 3});
  EXPECT_TRUE(member(1).yielded.empty());
  EXPECT_FALSE(member(1).ever.contains("slow 1"));
  run_with_waits_at({1});
  EXPECT_FALSE(member(1).yielded.empty());
}

TEST_F(Observers, AllCompareTheirLoopsWhileOneWaitsForACoreOrIsLate) {
  leads(1);
  const auto comparing = [&] {
    return std::ranges::count_if(std::array{1, 2, 3},
                                 [&](int id) { return member(id).observer.compares_loops(); });
  };
  run_ms(10'000);
  EXPECT_EQ(comparing(), 0);
  for (int i = 0; i < 30; ++i) {
    member(1).own.times.loop_cpu_wait_us += 2000;
    run_ms(10);
  }
  EXPECT_EQ(comparing(), 3);
  run_ms(1000);
  EXPECT_EQ(comparing(), 0);
  starved_us_[MemberId(2)] = 30'000;
  run_ms(300);
  EXPECT_EQ(comparing(), 3);
}

TEST_F(Observers, OneLostPacketIsNoCauseAndTwoInASecondAre) {
  leads(1);
  const auto lose_one = [&] {
    append(220);
    for (int i = 0; i < 80; ++i) append(10);
  };
  lose_one();
  for (int i = 0; i < 500; ++i) append(10);
  lose_one();
  EXPECT_TRUE(member(1).yielded.empty());
  lose_one();
  EXPECT_FALSE(member(1).yielded.empty());
}

/// No append is late here. Only TCP knows of the loss.
TEST_F(Observers, ALeaderWhoseLinksLoseSegmentsYieldsButNotForABurstOrOneLink) {
  leads(1);
  const auto run_with = [&](std::initializer_list<std::uint64_t> lossy, int rounds) {
    for (int round = 0; round < rounds; ++round) {
      for (const std::uint64_t id : {2, 3}) member(1).own.segments[MemberId(id)].first += 100;
      for (const std::uint64_t id : lossy) member(1).own.segments[MemberId(id)].second += 5;
      run_ms(100);
    }
  };
  run_with({2, 3}, 1);
  run_with({}, 40);
  run_with({2}, 40);
  EXPECT_TRUE(member(1).yielded.empty());
  run_with({2, 3}, 20);
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_NE(member(1).yielded.front().second.find("network"), std::string::npos);
}

TEST_F(Observers, OneLostSegmentOfAFollowerIsToldToTheOthers) {
  leads(1);
  run_ms(500);
  member(2).own.segments[MemberId(1)] = {100, 1};
  run_ms(500);
  const ObserverReport report = member(3).observer.report(now_us_);
  std::vector<std::pair<MemberId, MemberId>> lossy;
  for (const SeenRow& seen : report.rows) {
    for (const health::LinkView& link : seen.row.links) {
      if (link.possible_loss_ms > 0) lossy.emplace_back(seen.row.observer, link.peer);
    }
  }
  EXPECT_EQ(lossy, (std::vector{std::pair(MemberId(2), MemberId(1))}));
}

TEST_F(Observers, OneLongPauseMakesNobodySlow) {
  leads(1);
  run_ms(10'000);
  paused_.insert(MemberId(1));
  run_ms(2000);
  paused_.clear();
  run_ms(10'000);
  EXPECT_TRUE(member(1).yielded.empty());
  EXPECT_FALSE(member(1).slow);
}

TEST_F(Observers, NotToOneThatIsSlowToo) {
  leads(1);
  run_ms(10'000);
  sync_us_[MemberId(1)] = sync_us_[MemberId(2)] = sync_us_[MemberId(3)] = 200'000;
  run_ms(20'000);
  EXPECT_TRUE(member(1).yielded.empty()) << "a slow leader should stay if all members are slow";
  EXPECT_EQ(member(3).standing, std::set<std::string>{"all-slow 1"});
}

TEST_F(Observers, ASlowFollowerMovesNothing) {
  leads(1);
  run_ms(10'000);
  sync_us_[MemberId(2)] = 100'000;
  run_ms(20'000);
  for (auto& each : members_) EXPECT_TRUE(each->yielded.empty());
  EXPECT_TRUE(member(2).slow);
}

/// Member 2 has the fastest disk, but only half of the time.
TEST_F(Observers, LeadershipDoesNotGoBackToAFaultThatComesAndGoes) {
  leads(2);
  sync_us_[MemberId(1)] = sync_us_[MemberId(3)] = 50'000;
  for (int i = 0; i < 20; ++i) {
    sync_us_[MemberId(2)] = i % 2 == 0 ? 500'000 : 500;
    run_ms(5000);
    if (i == 0) leads(1);
  }
  EXPECT_FALSE(member(2).yielded.empty());
  EXPECT_TRUE(member(1).yielded.empty());
  run_ms(10'000);
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_EQ(member(1).yielded.front().first, MemberId(2));
}

TEST_F(Observers, AFastDiskMakesAMemberWellAgain) {
  sync_us_[MemberId(2)] = 100'000;
  run_ms(20'000);
  ASSERT_TRUE(member(2).slow);
  sync_us_[MemberId(2)] = 500;
  run_ms(100'000);
  EXPECT_FALSE(member(2).slow);
  EXPECT_TRUE(member(1).standing.empty());
}

/// Rows pass a narrow link, and entries do not. So that member has nothing to do, and seems best.
TEST_F(Observers, ASlowLeaderPassesOverAMemberBehindAFullLink) {
  leads(1);
  sync_us_[MemberId(3)] = 10'000;
  run_ms(3000);
  auto entry = std::make_shared<raft::Entry>();
  entry->index = base::Index(1);
  raft::AppendEntries append;
  append.entries.push_back(entry);
  raft::Message unanswered;
  unanswered.to = MemberId(2);
  unanswered.body = append;
  member(1).observer.meter().sending(unanswered);
  for (int i = 0; i < 120; ++i) {
    if (i == 20) sync_us_[MemberId(1)] = 90'000;
    run_ms(50);
    answer_heartbeat(2, base::Index());
  }
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_EQ(member(1).yielded.front().first, MemberId(3));
}

TEST_F(Observers, ALeaderWithoutRoomYieldsToOneThatHasSome) {
  leads(1);
  member(1).status.full_reason = member(2).status.full_reason = "0 MiB are free";
  run_ms(12'000);
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_EQ(member(1).yielded.front().first, MemberId(3));
  EXPECT_TRUE(member(3).standing.contains("full 1"));
}

/// The two members with room are a majority. If one of them stops, the leader must refuse writes,
/// or the full one would end (why_others_are_full()).
TEST_F(Observers, AHungReadBarsOnlyWhileAnotherCanLead) {
  leads(1);
  for (const std::uint64_t id : {1, 2, 3}) {
    member(id).core.log_stall_ms = 600;
    member(id).own.disk.pending = {{base::DiskCall::Kind::kRead, true, now_us_}};
    run_ms(2000);
    EXPECT_TRUE(member(3).standing.contains("stalled 1"));
    EXPECT_EQ(member(1).barred.empty(), id == 3);
  }
}

TEST_F(Observers, ALateFlushStallsOnlyIfAMajorityHasNone) {
  leads(1);
  for (auto& each : members_) each->core.log_stall_ms = 600;
  const auto sync = [&](std::uint64_t id) {
    member(id).own.disk.pending = {{base::DiskCall::Kind::kSync, false, now_us_}};
  };
  // Syncs of 9 s, which are not in step.
  for (std::uint64_t turn = 0; turn < 12; ++turn) {
    sync(1 + turn % 3);
    run_ms(3000);
    for (auto& each : members_) EXPECT_TRUE(each->standing.empty() && each->barred.empty()) << turn;
  }
  // One of them never ends, and the others are only a little late now.
  for (int second = 0; second < 15; ++second) {
    sync(2);
    sync(3);
    run_ms(1000);
  }
  EXPECT_TRUE(member(3).standing.contains("stalled 1"));
  EXPECT_FALSE(member(1).barred.empty());
}

TEST_F(Observers, WhoIsFullCountsForNoWrite) {
  leads(1);
  member(3).status.full_reason = "0 MiB are free";
  run_ms(1000);
  for (auto& each : members_) EXPECT_EQ(each->observer.report(now_us_).stops_to_outage, 1u);
  member(2).status.full_reason = "0 MiB are free";
  run_ms(1000);
  for (auto& each : members_) EXPECT_EQ(each->observer.report(now_us_).stops_to_outage, 0u);
}

/// Each member in turn leads, is full and hands over.
TEST_F(Observers, ALeaderWithoutRoomYieldsHoweverOftenOthersDid) {
  const auto elect = [&](std::uint64_t id) {
    leads(id);
    member(id).yielded.clear();
  };
  for (const std::uint64_t id : {1, 2, 3, 1}) {
    elect(id);
    member(id).status.full_reason = "0 MiB are free";
    run_ms(1000);
    EXPECT_FALSE(member(id).yielded.empty()) << id;
    member(id).status.full_reason.clear();
  }
}

TEST_F(Observers, ALeaderThatServesNoClientsYieldsToOneThatDoes) {
  leads(1);
  run_ms(12'000);
  stop_serving(1, "3 probes failed: late");
  run_ms(2000);
  EXPECT_TRUE(member(1).yielded.empty())
      << "the leader should wait, since the other members may be about to report the same";
  stop_serving(2, "3 probes failed: late");
  run_ms(1000);
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_EQ(member(1).yielded.front().first, MemberId(3));
  EXPECT_EQ(member(1).yielded.front().second, "unserved: 3 probes failed: late; n3 is healthy");
  EXPECT_TRUE(member(3).standing.contains("unserved 1"));
  EXPECT_TRUE(member(3).standing.contains("unserved 2"));
}

TEST_F(Observers, ANewLeaderGivesItsProbesTimeToRecover) {
  stop_serving(1, "3 probes failed: late");
  run_ms(5000);
  leads(1);
  run_ms(2000);
  EXPECT_TRUE(member(1).yielded.empty());
  run_ms(1000);
  EXPECT_FALSE(member(1).yielded.empty());
}

TEST_F(Observers, IfNobodyServesClientsNothingMoves) {
  leads(1);
  run_ms(12'000);
  for (std::uint64_t id = 1; id <= 3; ++id) stop_serving(id, "3 probes failed: late");
  run_ms(20'000);
  EXPECT_TRUE(member(1).yielded.empty());
}

TEST_F(Observers, ALeaderThatIsSlowToAllYieldsWhateverItsDisk) {
  leads(1);
  run_ms(10'000);
  late_ = {MemberId(1)};
  run_ms(3000);
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_NE(member(1).yielded.front().second.find("round trip"), std::string::npos);
  EXPECT_TRUE(member(2).standing.contains("slow 1"));
}

/// Their probes read, and reads of followers wait for their leader.
TEST_F(Observers, ALeaderThatIsSlowToAllYieldsAlthoughItsFollowersServeNobody) {
  leads(1);
  run_ms(5000);
  late_ = {MemberId(1)};
  stop_serving(2, "3 probes failed: no answer within 1000 ms");
  stop_serving(3, "3 probes failed: no answer within 1000 ms");
  run_ms(10'000);
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_NE(member(1).yielded.front().second.find("round trip"), std::string::npos);
}

TEST_F(Observers, AFollowerThatIsSlowToAllMovesNothing) {
  leads(1);
  run_ms(10'000);
  late_ = {MemberId(2)};
  run_ms(20'000);
  EXPECT_TRUE(member(1).yielded.empty());
}

TEST_F(Observers, AStallSaysNothingOfSpeed) {
  member(2).core.stalled = true;
  member(2).core.stall_reason = "log sync pending for 600 ms";
  sync_us_[MemberId(2)] = 100'000'000;
  run_ms(10'000);
  EXPECT_TRUE(member(1).standing.contains("stalled 2"));
  member(2).core.stalled = false;
  sync_us_[MemberId(2)] = 500;
  run_ms(5000);
  EXPECT_FALSE(member(1).ever.contains("slow 2"));
}

}  // namespace
}  // namespace server
