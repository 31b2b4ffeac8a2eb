// The observers of a cluster's members, without the rest of the members. They exchange rows about
// what they measure, derive conditions from them, and let a slow leader hand over.
#include "server/detector/observer.h"

#include <gtest/gtest.h>

#include "tests/server/observers.h"

namespace server {
namespace {

using base::MemberId;

class Observers : public ::testing::Test, protected testing::ObservedMembers {
 protected:
  void SetUp() override {
    make(3);
    run_ms(2000);
  }
  /// From now on the member's probes of its own client port fail.
  void stop_serving(std::uint64_t id, const std::string& reason) {
    member(id).own.unserved = reason;
    member(id).own.unserved_since_ms = now_ms();
  }
  void answer_heartbeat(std::uint64_t from, base::Index last) {
    raft::Message message;
    message.from = MemberId(from);
    message.body.emplace<raft::HeartbeatReply>().progress.last = last;
    member(1).observer.meter().received(message);
  }
  /// Member 1 sends both others an entry, and they answer after this time.
  void append(std::uint64_t answer_ms) {
    auto entry = std::make_shared<raft::Entry>();
    entry->index = base::Index(now_ms());
    raft::Message message;
    message.body.emplace<raft::AppendEntries>().entries = {entry};
    for (const std::uint64_t to : {2, 3}) {
      message.to = MemberId(to);
      member(1).observer.meter().sending(message);
    }
    // Heartbeats tell whether it has arrived.
    for (std::uint64_t ms = 0; ms < answer_ms; ms += 10) {
      run_ms(10);
      for (const std::uint64_t from : {2, 3}) {
        const auto sync = sync_us_.find(MemberId(from));
        const bool has_it = sync != sync_us_.end() && sync->second >= (answer_ms - ms) * 1000;
        answer_heartbeat(from, has_it ? entry->index : base::Index());
      }
    }
    auto& reply = message.body.emplace<raft::AppendEntriesReply>();
    reply.success = true;
    reply.match = entry->index;
    for (const std::uint64_t from : {2, 3}) {
      message.from = MemberId(from);
      reply.held_us = static_cast<std::uint32_t>(
          sync_us_.contains(message.from) ? sync_us_[message.from] : 500);
      member(1).observer.meter().received(message);
    }
  }
};

TEST_F(Observers, WhereAllIsWellNothingIsFound) {
  for (auto& each : members_) {
    EXPECT_TRUE(each->standing.empty());
    const ObserverReport report = each->observer.report(now_us_);
    EXPECT_TRUE(report.conditions.empty());
    EXPECT_EQ(report.stops_to_outage, 2u);
    ASSERT_EQ(report.rows.size(), 3u);
    EXPECT_EQ(report.rows.front().row.observer, each->self);
    for (const health::LinkView& link : report.rows.front().row.links) {
      ASSERT_TRUE(link.round_trip_ms.has_value());
      EXPECT_LT(*link.round_trip_ms, 30);
      EXPECT_LT(link.silent_ms, 150u);
    }
  }
}

TEST_F(Observers, ACutIsFoundByAllAndForgottenOnceHealed) {
  cut(1, 2);
  run_ms(2000);
  for (auto& each : members_) {
    EXPECT_TRUE(each->standing.contains("partial 1"));
    const ObserverReport report = each->observer.report(now_us_);
    EXPECT_EQ(report.stops_to_outage, 1u)
        << "only n3 hears both others, so writes should end if it stops";
    EXPECT_EQ(report.rows.size(), 3u) << "n3 should pass on the rows that the cut holds back";
    for (const SeenRow& row : report.rows) EXPECT_LT(row.age_ms, 400u);
  }
  cut_.clear();
  run_ms(2000);
  for (auto& each : members_) {
    EXPECT_TRUE(each->standing.empty());
    EXPECT_EQ(each->observer.report(now_us_).stops_to_outage, 2u);
  }
}

TEST_F(Observers, WhoWasPausedAccusesNobodyWhenItWakes) {
  paused_ = {MemberId(2)};
  run_ms(5000);
  EXPECT_TRUE(member(1).standing.contains("dead 2"));
  EXPECT_TRUE(member(3).standing.contains("dead 2"));
  paused_.clear();
  run_ms(100);
  EXPECT_TRUE(member(2).standing.empty());
  run_ms(3000);
  for (auto& each : members_) EXPECT_TRUE(each->standing.empty());
}

TEST_F(Observers, AProcessThatEndsCountsForNothingAtOnce) {
  paused_ = {MemberId(2)};
  raft::PeerStatus& peer = member(1).core.peers.front();
  ASSERT_EQ(peer.id, MemberId(2));
  peer.link_up = false;
  run_ms(200);
  EXPECT_EQ(member(1).observer.report(now_us_).stops_to_outage, 1u);
}

/// After `member replace` the new directory counts its starts and its rows from one again.
TEST_F(Observers, AReplacedMemberCountsAtOnce) {
  paused_ = {MemberId(2)};
  run_ms(2000);
  EXPECT_EQ(member(1).observer.report(now_us_).stops_to_outage, 1u);
  members_.at(1) = std::make_unique<testing::Observed>(MemberId(2), 3, 3);
  member(2).core.leader = MemberId(1);
  for (auto& each : members_)
    each->core.configuration.voters.at(1).incarnation = base::Incarnation(9);
  paused_.clear();
  run_ms(1000);
  EXPECT_EQ(member(1).observer.report(now_us_).stops_to_outage, 2u);
}

/// This member runs only now and then. Messages wait for it meanwhile, so at each turn it seems to
/// have heard nobody.
TEST_F(Observers, WhoHardlyGetsATurnAccusesNobody) {
  starved_us_[MemberId(1)] = 700'000;
  run_ms(10'000);
  member(1).ever.erase("slow 1");
  EXPECT_EQ(member(1).ever, std::set<std::string>{});
}

TEST_F(Observers, TheLoadOfAllMembersTellsWhetherOneMayStop) {
  leads(1);
  member(1).own.load = {0.4, 0.2};
  member(2).own.load = {0.1, 0.1};
  run_ms(1000);
  EXPECT_EQ(member(1).observer.report(now_us_).load_after_a_stop, std::nullopt)
      << "n3 has not told its load";
  member(3).own.load = {0.1, 0.3};
  run_ms(1000);
  for (auto& each : members_) {
    const auto load = each->observer.report(now_us_).load_after_a_stop;
    ASSERT_TRUE(load.has_value());
    EXPECT_DOUBLE_EQ(*load, 0.5) << "the clients of n1 and n3 at n3, after n1 has stopped";
  }
  paused_ = {MemberId(2)};
  run_ms(5000);
  EXPECT_EQ(member(1).observer.report(now_us_).load_after_a_stop, std::nullopt)
      << "with one more stop nobody could write";
}

class FiveObservers : public ::testing::Test, protected testing::ObservedMembers {
 protected:
  void SetUp() override {
    make(5);
    cuts_hold_ = true;
    run_ms(3000);
  }
};

/// Members 4 and 5 hear each other. Their last rows say so until the others consider these rows too
/// old.
TEST_F(FiveObservers, TwoThatAreCutOffAreDeadAndNeverOneWay) {
  for (const std::uint64_t away : {4, 5}) {
    for (const std::uint64_t here : {1, 2, 3}) cut(here, away);
  }
  run_ms(3000);
  for (const std::uint64_t here : {1, 2, 3}) {
    EXPECT_EQ(member(here).ever, (std::set<std::string>{"dead 4", "dead 5"})) << here;
    EXPECT_EQ(member(here).observer.report(now_us_).stops_to_outage, 1u);
  }
  EXPECT_EQ(member(4).ever, std::set<std::string>{"isolated 4"});
  EXPECT_EQ(member(4).observer.report(now_us_).stops_to_outage, std::nullopt);
}

/// Member 1 hears only member 2. So it cannot compare its clock with those of a majority, which
/// says nothing against its clock.
TEST_F(FiveObservers, TheClockOfWhoHearsTooFewIsNotCalledWrong) {
  cuts_hold_ = false;
  for (const std::uint64_t away : {3, 4, 5}) cut(1, away);
  run_ms(40'000);
  EXPECT_EQ(member(1).observer.clock().state, health::ClockState::kUnknown);
  EXPECT_EQ(member(1).barred, "");
  for (auto& each : members_) EXPECT_FALSE(each->ever.contains("clock 1")) << each->self.value;
}

TEST_F(Observers, TheClockOfWhoReturnsFromAPartitionIsNotCalledWrong) {
  cuts_hold_ = false;
  cut(1, 2);
  cut(1, 3);
  run_ms(40'000);
  cut_ = {{MemberId(1), MemberId(2)}, {MemberId(1), MemberId(3)}};  // one direction is back first
  run_ms(1000);
  cut_.clear();
  run_ms(1000);
  EXPECT_FALSE(member(1).ever.contains("clock 1"));
}

/// A link heals, but one direction comes back 400 ms before the other, and everything that has
/// waited arrives at once. The member then needs a second to catch up, and its last probes still
/// report the time of the cut. None of this may count as a new problem.
TEST_F(Observers, NothingIsFoundAfterALinkHasHealed) {
  cuts_hold_ = true;
  leads(1);
  run_ms(2000);
  cut(1, 3);
  cut(2, 3);
  member(3).core.leader = MemberId();
  run_ms(3000);
  member(3).own.unserved = "3 probes failed: no leader is known";
  member(3).own.unserved_since_ms = now_ms() - 2900;
  raft::PeerStatus& behind = member(1).core.peers.back();
  ASSERT_EQ(behind.id, MemberId(3));
  behind.stuck_ticks = 500;
  run_ms(2000);
  for (const std::uint64_t id : {1, 2}) {
    EXPECT_EQ(member(id).ever, std::set<std::string>{"dead 3"}) << id;
  }
  EXPECT_EQ(member(3).ever, std::set<std::string>{"isolated 3"});

  for (auto& each : members_) each->ever.clear();
  cut_ = {{MemberId(1), MemberId(3)}, {MemberId(2), MemberId(3)}};
  run_ms(400);
  cut_.clear();
  run_ms(100);
  member(3).core.leader = MemberId(1);
  run_ms(1000);
  behind.stuck_ticks = 0;
  run_ms(1500);
  member(3).own.unserved.clear();
  run_ms(5000);
  for (auto& each : members_) {
    EXPECT_EQ(each->ever, std::set<std::string>{}) << each->self.value;
    EXPECT_TRUE(each->standing.empty()) << each->self.value;
    EXPECT_TRUE(each->observer.report(now_us_).conditions.empty()) << each->self.value;
  }
}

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

TEST_F(Observers, BytesThatMakeNoSenseChangeNothing) {
  const std::string good = encode_rows({});
  member(1).observer.receive(MemberId(2), "abc", now_us_);
  member(1).observer.receive(MemberId(2), good, now_us_);
  SentRow forged;
  forged.row.observer = MemberId(3);
  forged.row.epoch = 99;
  forged.row.conditions = {{health::ConditionKind::kStalled, MemberId(3), MemberId(), "forged"}};
  member(1).observer.receive(MemberId(2), encode_rows({forged}), now_us_);
  member(1).observer.receive(MemberId(77), encode_rows({forged}), now_us_);
  run_ms(1000);
  EXPECT_TRUE(member(1).standing.empty());
}

TEST_F(Observers, AMemberWhoseClockIsFarOffMustNotLead) {
  EXPECT_EQ(member(1).observer.clock().state, health::ClockState::kAgreed);
  member(1).clock_ahead_ms = 3'600'000;
  (void)member(1).observer.advance(now_us_, clock_ms(member(1)));
  EXPECT_EQ(member(1).observer.clock().state, health::ClockState::kFar)
      << "a jump of the own clock should show at once";
  EXPECT_EQ(member(1).barred, "") << "a short deviation should not bar the member from leading";
  run_ms(700);
  EXPECT_EQ(member(1).barred, "its clock is 3600.0 s ahead of the time that a majority agrees on");
  for (auto& each : members_) {
    EXPECT_TRUE(each->standing.contains("clock 1")) << each->self.value;
    EXPECT_EQ(each->standing.size(), 1u);
  }
  EXPECT_EQ(member(2).observer.clock().state, health::ClockState::kAgreed);
  EXPECT_EQ(member(2).barred, "");
  for (const auto& [peer, offset] : member(2).observer.report(now_us_).clock_offsets) {
    const std::int64_t off_us = peer == MemberId(1) ? 3'600'000'000 : 0;
    EXPECT_NEAR(static_cast<double>(offset.offset_us), static_cast<double>(off_us), 20'000);
  }
  EXPECT_EQ(member(2).observer.report(now_us_).clock_offsets.size(), 2u);
  // After the correction, the member's time is that of the others.
  const health::ClockVerdict verdict = member(1).observer.clock();
  EXPECT_NEAR(static_cast<double>(verdict.corrected_ms(clock_ms(member(1)))),
              static_cast<double>(clock_ms(member(2))), 20);
  member(1).clock_ahead_ms = 0;
  run_ms(1500);
  EXPECT_EQ(member(1).barred, "");
  EXPECT_TRUE(member(1).standing.empty());
}

TEST_F(Observers, AClockThatGainsIsFoundToo) {
  for (int i = 0; i < 60; ++i) {
    member(2).clock_ahead_ms += 10;
    run_ms(100);
  }
  EXPECT_NE(member(2).barred, "");
  EXPECT_TRUE(member(3).standing.contains("clock 2"));
  EXPECT_EQ(member(1).barred + member(3).barred, "");
}

/// Two members are left, and their clocks disagree. Neither is known to be right, so both may still
/// lead.
TEST_F(Observers, WithoutAnAgreedTimeThereIsAnAlarmAndNobodyIsBarred) {
  member(2).clock_ahead_ms = 3'600'000;
  paused_ = {MemberId(3)};
  run_ms(30'000);
  for (const std::uint64_t id : {1, 2}) {
    EXPECT_EQ(member(id).observer.clock().state, health::ClockState::kUnknown);
    EXPECT_EQ(member(id).barred, "");
    EXPECT_TRUE(member(id).standing.contains("no-agreed-time 1")) << id;
    EXPECT_TRUE(member(id).standing.contains("no-agreed-time 2")) << id;
  }
}

/// Member 1 is heard by the others but does not hear them. They agree on a time without it, so it
/// must not lead.
TEST_F(Observers, WhoHasNoAgreedTimeWhereOthersHaveOneIsBarred) {
  cut_ = {{MemberId(2), MemberId(1)}, {MemberId(3), MemberId(1)}};
  run_ms(5000);
  EXPECT_EQ(member(1).barred, "") << "the clock samples from before the cut should still count";
  cut_.clear();
  cut_ = {{MemberId(3), MemberId(1)}};
  member(2).clock_ahead_ms = 1500;  // member 1 hears only this one, and their clocks disagree
  member(3).clock_ahead_ms = 1600;
  run_ms(30'000);
  EXPECT_EQ(member(1).observer.clock().state, health::ClockState::kUnknown);
  EXPECT_NE(member(1).barred, "");
  EXPECT_EQ(member(2).barred, "");
}

/// By the clock of member 3 all certificates have expired. So no connection is made, and no rows
/// tell its time.
TEST_F(Observers, WhoDoesNotConnectBecauseOfItsClockIsNamed) {
  cut(1, 3);
  cut(2, 3);
  member(3).clock_ahead_ms = 400ll * 86'400'000;
  member(1).own.of_another_time = member(2).own.of_another_time = {"n3"};
  member(3).own.expired = {"n1", "n2"};
  run_ms(30'000);  // until the offsets of the clocks from before the cut are too old
  for (const std::uint64_t id : {1, 2}) {
    EXPECT_TRUE(member(id).standing.contains("clock 3")) << id;
    EXPECT_EQ(member(id).barred, "");
  }
  EXPECT_TRUE(member(3).standing.contains("clock 3"));
  EXPECT_FALSE(member(3).standing.contains("clock 1")) << "a majority has the time of n1";
  EXPECT_NE(member(3).barred, "");
  for (const health::Condition& each : member(3).observer.report(now_us_).conditions) {
    if (each.kind == health::ConditionKind::kClock) {
      EXPECT_EQ(each.reason, "its clock is far off, or the certificates of n1, n2 have expired");
    }
  }
}

TEST_F(Observers, WhoseCertificateHasExpiredIsNotSaidToHaveAWrongClock) {
  cut(1, 3);
  cut(2, 3);
  member(1).own.expired = member(2).own.expired = {"n3"};
  run_ms(30'000);
  for (const std::uint64_t id : {1, 2}) {
    EXPECT_TRUE(member(id).standing.contains("certificate 3")) << id;
    EXPECT_FALSE(member(id).standing.contains("clock 3")) << id;
    EXPECT_EQ(member(id).barred, "");
  }
}

TEST_F(Observers, WhoseStateIsAnotherOneThanTheMajoritysIsToldSo) {
  std::vector<std::uint64_t> digests(20, 7);
  member(1).observer.scrubbed(base::Index(100), digests);
  digests[6] = 8;
  member(2).observer.scrubbed(base::Index(100), digests);
  run_ms(1000);
  for (auto& each : members_) {
    EXPECT_EQ(each->standing, std::set<std::string>{"states-differ 1"})
        << "with two states that differ, no majority says which one is wrong";
    EXPECT_EQ(each->divergence, "");
  }
  digests[6] = 7;
  member(3).observer.scrubbed(base::Index(90), digests);
  run_ms(1000);
  EXPECT_FALSE(member(2).standing.contains("diverged 2"))
      << "states after different entries should not be compared";
  member(3).observer.scrubbed(base::Index(100), digests);
  run_ms(1000);
  for (auto& each : members_) EXPECT_TRUE(each->standing.contains("diverged 2"));
  EXPECT_EQ(member(2).divergence,
            "its state after entry 100 is not that of 2 of 3 voters: keys 60..6f");
  EXPECT_EQ(member(1).divergence + member(3).divergence, "");
}

TEST_F(Observers, ASlowFollowerDoesNotHideOneThatHasHandedOverLately) {
  leads(3);
  sync_us_[MemberId(3)] = 50'000;
  run_ms(3000);
  ASSERT_FALSE(member(3).yielded.empty());
  leads(2);
  leads(1);
  sync_us_[MemberId(3)] = 500;
  sync_us_[MemberId(2)] = 200'000;
  run_ms(10'000);
  sync_us_[MemberId(1)] = 50'000;
  run_ms(3000);
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_EQ(member(1).yielded.front().first, MemberId(3));
}

TEST_F(Observers, AFollowerThatLacksOldEntriesCountsForNoMajority) {
  leads(1);
  raft::CoreStatus& leader = member(1).core;
  const auto stops = [&] { return member(1).observer.report(now_us_).stops_to_outage; };
  for (std::uint64_t commit = 10; commit < 5000; commit += 500) {
    for (raft::PeerStatus& peer : leader.peers) peer.match = leader.commit;
    leader.commit = base::Index(commit);
    run_ms(1000);
    ASSERT_EQ(stops(), 2u) << "under load each follower lacks the newest entries";
  }
  leader.peers[0].match = leader.commit;
  run_ms(2000);
  EXPECT_EQ(stops(), 1u);
  EXPECT_EQ(member(1).standing, std::set<std::string>{"catching-up 3"});

  member(3).core.peers[0].progress.commit = leader.commit;  // the first heartbeat after a start
  run_ms(150);
  EXPECT_EQ(health::hindering(member(3).observer.report(now_us_).conditions, MemberId(3),
                              health::Purpose::kRead)
                .size(),
            1u);
  member(3).core.last = leader.peers[1].match = leader.commit;
  run_ms(1500);
  EXPECT_EQ(stops(), 2u);
  leader.peers[1].snapshot = leader.commit;
  run_ms(150);
  EXPECT_EQ(stops(), 1u);
}

TEST_F(Observers, AnAgreementEndsWithTheProcessThatTookPart) {
  for (auto& each : members_) each->observer.scrubbed(base::Index(9), {1, 2});
  const auto agreed = [&] {
    run_ms(300);
    return member(1).observer.report(now_us_).agreement.with.size();
  };
  EXPECT_EQ(agreed(), 2u);
  bool& link_up = member(1).core.peers[1].link_up;
  for (const bool restarts : {false, true}) {
    link_up = false;
    if (restarts) member(3).observer.scrubbed({}, {});
    EXPECT_EQ(agreed(), 1u);
    link_up = true;
    EXPECT_EQ(agreed(), restarts ? 1u : 2u);
  }
}

}  // namespace
}  // namespace server
