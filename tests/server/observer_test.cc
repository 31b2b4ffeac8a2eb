// The observers of a cluster's members, without the rest of the members. They exchange rows about
// what they measure, and derive conditions from them.
#include "server/detector/observer.h"

#include <gtest/gtest.h>

#include "tests/server/three_observers.h"

namespace server {
namespace {

using base::MemberId;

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

/// The leader hears that the follower has room again some time after it has sent the append.
TEST_F(Observers, AnAppendThatAFullFollowerHasDroppedSaysNothingOfTheNetwork) {
  leads(1);
  for (std::uint64_t sent_after_ms = 0; sent_after_ms < 100; sent_after_ms += 10) {
    member(2).status.full_reason = member(3).status.full_reason = "0 MiB are free";
    run_ms(2000 - now_ms() % 100 + sent_after_ms);
    member(2).status.full_reason = member(3).status.full_reason = "";
    append(900);
    for (const SeenRow& seen : member(2).observer.report(now_us_).rows) {
      for (const health::LinkView& link : seen.row.links) EXPECT_EQ(link.append.now_ms, 0);
    }
  }
  EXPECT_EQ(member(1).ever, (std::set<std::string>{"full 2", "full 3"}));
}

/// A loop that sleeps can miss its own pauses, which the others then take for a slow network.
TEST_F(Observers, BothEndsOfALateLinkStayAwakeBeforeAnybodyIsBlamed) {
  const auto sleepers = [&] {
    run_ms(150 - now_ms() % 100);  // to the middle of a round
    return std::ranges::count_if(members_, [](auto& each) { return each->observer.idle_ms() > 0; });
  };
  EXPECT_EQ(sleepers(), 3);
  late_ = {MemberId(2)};
  run_ms(700);
  EXPECT_EQ(sleepers(), 0);
  for (auto& each : members_) EXPECT_TRUE(each->observer.conditions().empty());
  run_ms(5000);
  ASSERT_TRUE(member(1).standing.contains("slow 2"));
  EXPECT_EQ(sleepers(), 0);
  late_.clear();
  run_ms(20'000);
  EXPECT_EQ(sleepers(), 3);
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
