// Time stamps of entries, and reads at a time. A leader stamps entries with the time on which a
// majority of the members' clocks agrees. Every member can serve reads at a time.
#include <gtest/gtest.h>

#include "storage/codec.h"
#include "tests/server/members.h"

namespace server {
namespace {

using base::HybridTime;
using health::ClockState;
using testing::code_of;
using testing::follower_of;
using testing::Member;
using testing::Members;
using testing::put_into_quarantine;

constexpr std::int64_t kHourUs = 3'600'000'000;

kv::Transaction get_at(base::HybridTime time) {
  kv::Transaction transaction;
  transaction.then.push_back(kv::RangeOperation{.range = {"k", ""}, .time = time});
  return transaction;
}

class ReplicaTimes : public ::testing::Test {
 protected:
  void SetUp() override {
    leader_ = &members_.elect();
    follower_ = leader_ == &members_.at(0) ? &members_.at(1) : &members_.at(0);
    run(10);
  }
  void run(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      members_.tick();
      for (std::size_t each = 0; each < members_.size(); ++each) members_.at(each).replica().pump();
      members_.settle();
    }
  }
  /// The verdict of a member whose clock is `off_us` ahead of the agreed time. All wall clocks show
  /// members_.wall_ms.
  static health::ClockVerdict verdict(ClockState state, std::int64_t off_us) {
    health::ClockVerdict verdict;
    verdict.state = state;
    verdict.off_us = off_us;
    verdict.agreed = {-off_us, -off_us};
    return verdict;
  }
  HybridTime write() {
    leader_->replica().write(++request_, "payload");
    leader_->replica().pump();
    members_.settle();
    run(1);
    EXPECT_EQ(leader_->finished.at(request_).status.code(), base::Code::kOk);
    return leader_->status().position.time;
  }
  HybridTime now() const { return HybridTime(members_.wall_ms, UINT16_MAX); }
  base::Code code(const Member& member) const { return member.finished.at(request_).status.code(); }

  Members members_{3};
  Member* leader_ = nullptr;
  Member* follower_ = nullptr;
  std::uint64_t request_ = 100;
};

TEST_F(ReplicaTimes, ALeaderHoldsWritesUntilItHasComparedClocksButNotForEver) {
  for (const bool compares : {true, false}) {
    leader_->agreed = verdict(ClockState::kUnknown, 0);
    leader_->agreed->lacks_samples = true;
    run(1);
    leader_->replica().write(++request_, "payload");
    run(50);
    ASSERT_FALSE(leader_->finished.contains(request_));
    if (compares) leader_->agreed = verdict(ClockState::kAgreed, 0);
    run(compares ? 2 : 1000);
    ASSERT_EQ(code(*leader_), base::Code::kOk);
    EXPECT_EQ(leader_->status().position.time.milliseconds() + 100 > members_.wall_ms, compares);
  }
}

class BoundedStaleness : public ReplicaTimes {
 protected:
  bool serves(Member& member, std::uint32_t max_staleness_ms) {
    member.replica().read_serializable(++request_, kv::Transaction(), max_staleness_ms);
    member.replica().pump();
    members_.settle();
    return member.finished.contains(request_) && code(member) == base::Code::kOk;
  }
};

TEST_F(BoundedStaleness, RestsOnTheLastAgreedTimeAndNotOnTheWallClock) {
  follower_->agreed = verdict(ClockState::kAgreed, 0);
  write();
  run(10);
  members_.isolate(*follower_, true);
  follower_->agreed = health::ClockVerdict();
  run(300);
  const std::uint64_t right_ms = members_.wall_ms;
  for (const std::int64_t off_ms : {-3'600'000, -3'000, 0, 3'600'000}) {
    members_.wall_ms = right_ms + off_ms;
    run(1);
    EXPECT_FALSE(serves(*follower_, 1000)) << off_ms;
    EXPECT_TRUE(serves(*follower_, 60'000)) << off_ms;
  }
}

TEST_F(BoundedStaleness, NeedsALeaderUntilTheMembersHaveAgreedOnATime) {
  Members members(3);
  for (std::size_t i = 0; i < 3; ++i) members.at(i).agreed = health::ClockVerdict();
  Member& leader = members.elect();
  Member& follower = follower_of(members, leader);
  leader.agreed = verdict(ClockState::kAgreed, 0);
  members.tick();
  leader.replica().write(1, "payload");
  leader.replica().pump();
  for (int i = 0; i < 10; ++i) members.tick();
  members.isolate(follower, true);
  for (int i = 0; i < 100; ++i) members.tick();
  follower.replica().read_serializable(2, kv::Transaction(), 60'000);
  follower.replica().pump();
  members.settle();
  EXPECT_EQ(code_of(follower, 2), base::Code::kNoLeader);
}

TEST_F(ReplicaTimes, StampsAreWithinTheAgreedTime) {
  leader_->agreed = verdict(ClockState::kAgreed, 300'000);
  run(1);
  const std::uint64_t then_ms = members_.wall_ms;
  EXPECT_EQ(write().milliseconds(), then_ms - 300);
}

/// Followers take stamps that are 500 ms ahead, by a bound that may be 100 ms old. A client that
/// says it has seen such a time must not bring the leader beyond it.
TEST_F(ReplicaTimes, NoClientMovesTheLeaderBeyondWhatFollowersTake) {
  leader_->agreed = verdict(ClockState::kAgreed, 0);
  run(1);
  const std::uint64_t then_ms = members_.wall_ms;
  for (const std::uint64_t ahead_ms : {499, 400, 301}) {
    Seen seen;
    seen.time = HybridTime(then_ms + ahead_ms, 0);
    leader_->replica().read(++request_, get_at({}), seen);
    run(1);
  }
  EXPECT_LE(write().milliseconds(), members_.wall_ms + 300);
}

TEST_F(ReplicaTimes, AClockThatIsFarOffStampsWithTheAgreedTime) {
  leader_->agreed = verdict(ClockState::kFar, 600'000);
  run(100);
  const std::uint64_t agreed_ms = members_.wall_ms - 600;
  EXPECT_EQ(write().milliseconds(), agreed_ms);
  leader_->agreed = verdict(ClockState::kUnknown, -kHourUs);
  run(50);
  EXPECT_EQ(write().milliseconds(), agreed_ms) << "without one, it counts up from the last stamp";
  leader_->agreed = verdict(ClockState::kAgreed, 0);
  run(1);
  const std::uint64_t then_ms = members_.wall_ms;
  EXPECT_EQ(write().milliseconds(), then_ms);
}

/// If a leader uses a time that is far ahead, followers that know the agreed time must refuse the
/// entry.
TEST_F(ReplicaTimes, FollowersRefuseStampsThatAreFarAhead) {
  for (std::size_t i = 0; i < members_.size(); ++i) {
    Member& each = members_.at(i);
    each.agreed = verdict(ClockState::kAgreed, &each == leader_ ? 0 : kHourUs);
  }
  run(15);
  const base::Index last = follower_->status().core.last;
  leader_->replica().write(++request_, "payload");
  leader_->replica().pump();
  members_.settle();
  EXPECT_EQ(follower_->status().core.last, last);
  EXPECT_FALSE(leader_->leads());
  EXPECT_EQ(leader_->status().core.step_down_reason, "a majority refuses its clock");
}

TEST_F(ReplicaTimes, AReadAtATimeOnAFollowerWaitsUntilThatHasPassed) {
  const base::Index before = leader_->status().core.last;
  const HybridTime wanted = now();
  follower_->replica().read_serializable(++request_, get_at(wanted));
  members_.settle();
  EXPECT_FALSE(follower_->finished.contains(request_))
      << "the read was answered although an entry with an earlier time could still come";
  run(20);
  ASSERT_TRUE(follower_->finished.contains(request_))
      << "the read was never answered, although its time has passed";
  EXPECT_EQ(code(*follower_), base::Code::kOk);
  EXPECT_GT(follower_->finished.at(request_).header.time, wanted);
  EXPECT_GT(leader_->status().core.last, before)
      << "the follower should have asked the leader for an entry with a later time";
  // If the time has passed in the follower's own state, it needs no other member.
  members_.isolate(*follower_, true);
  follower_->replica().read_serializable(++request_, get_at(wanted));
  members_.settle();
  EXPECT_EQ(code(*follower_), base::Code::kOk);
}

TEST_F(ReplicaTimes, ALinearizableOneIsTakenThereToo) {
  follower_->replica().read(++request_, get_at(now()));
  run(30);
  ASSERT_TRUE(follower_->finished.contains(request_));
  EXPECT_EQ(code(*follower_), base::Code::kOk);
}

TEST_F(ReplicaTimes, ATimeThatDoesNotPassIsSaid) {
  members_.isolate(*follower_, true);
  follower_->replica().read_serializable(++request_, get_at(now()));
  run(310);
  ASSERT_TRUE(follower_->finished.contains(request_));
  EXPECT_EQ(code(*follower_), base::Code::kUnavailable);
  leader_->agreed = verdict(ClockState::kUnknown, 0);
  leader_->replica().read(++request_, get_at(now()));
  run(310);
  ASSERT_TRUE(leader_->finished.contains(request_));
  EXPECT_EQ(code(*leader_), base::Code::kUnavailable);
  EXPECT_NE(leader_->finished.at(request_).status.detail().find("do not agree"), std::string::npos);
}

/// While the clocks do not agree, time stamps only count up, so the time that a read waits for may
/// never come. A leader once went on proposing entries for ever to reach such a time.
TEST_F(ReplicaTimes, ATimeThatNobodyWaitsForAnyMoreIsForgotten) {
  const auto clocks_are = [&](ClockState state) {
    for (std::size_t i = 0; i < members_.size(); ++i) members_.at(i).agreed = verdict(state, 0);
  };
  clocks_are(ClockState::kUnknown);
  run(1);
  follower_->replica().read_serializable(++request_, get_at(now()));
  run(310);
  ASSERT_TRUE(follower_->finished.contains(request_));
  EXPECT_EQ(code(*follower_), base::Code::kUnavailable);
  const base::Index last = leader_->status().core.last;
  run(100);
  EXPECT_EQ(leader_->status().core.last, last)
      << "the leader proposed entries although they cannot make time pass";
  clocks_are(ClockState::kAgreed);
  run(100);
  EXPECT_EQ(leader_->status().core.last, last)
      << "the leader proposed entries although no read waits any more";
}

TEST_F(ReplicaTimes, WhatWaitsInAMemberThatIsQuarantinedIsRefused) {
  follower_->replica().read_serializable(++request_, get_at(now()));
  members_.settle();
  ASSERT_FALSE(follower_->finished.contains(request_));
  put_into_quarantine(members_, *leader_, *follower_);
  run(30);
  ASSERT_TRUE(follower_->finished.contains(request_));
  EXPECT_NE(code(*follower_), base::Code::kOk);
  EXPECT_TRUE(follower_->reads.empty()) << "a member in quarantine served the read";
  follower_->replica().read_serializable(++request_, get_at({}));
  EXPECT_EQ(code(*follower_), base::Code::kQuarantined);
}

/// Scrub entries come at a fixed interval, also after a change of leader, because all members
/// measure the time since the last one.
TEST(ReplicaScrub, IsProposedAfterSoLongWithoutOne) {
  ReplicaOptions options;
  options.scrub_every_ms = 1000;
  Members members(3, options);
  const auto scrubs = [&](Member& member) {
    std::size_t count = 0;
    for (const auto& request : member.persisted) {
      for (const auto& entry : request.entries) {
        count += entry->payload == storage::encode(kv::Scrub{}) ? 1 : 0;
      }
    }
    return count;
  };
  const auto run = [&](int ticks) {
    for (int i = 0; i < ticks; ++i) {
      members.tick();
      for (std::size_t each = 0; each < 3; ++each) members.at(each).replica().pump();
      members.settle();
    }
  };
  Member& leader = members.elect();
  run(320);
  const std::size_t first = scrubs(leader);
  EXPECT_GE(first, 2u);
  EXPECT_LE(first, 4u);
  members.isolate(leader, true);
  Member& next = members.elect();
  const std::size_t before = scrubs(next);
  run(90);
  EXPECT_LE(scrubs(next), before + 1);
  run(100);
  EXPECT_GE(scrubs(next), before + 1);
}

TEST_F(ReplicaTimes, WhileTheStoresTimeIsAheadReadsByTimeAreRefused) {
  const std::uint64_t right_ms = members_.wall_ms;
  members_.wall_ms += 3'600'000;
  run(1);
  write();
  run(10);
  EXPECT_EQ(leader_->status().time_ahead, "");
  members_.wall_ms = right_ms;
  run(1);
  EXPECT_NE(leader_->status().time_ahead.find("ahead of the clocks"), std::string::npos);
  for (Member* each : {leader_, follower_}) {
    each->replica().read_serializable(++request_, get_at(now()));
    members_.settle();
    EXPECT_EQ(code(*each), base::Code::kFutureRevision);
  }
  follower_->replica().read_serializable(++request_, get_at(HybridTime()), 200);
  EXPECT_EQ(follower_->reads.size(), 0u) << "its timestamps cannot prove that the state is new";
  run(1);

  members_.wall_ms += 3'600'000;
  run(1);
  EXPECT_EQ(leader_->status().time_ahead, "");
  leader_->replica().read_serializable(++request_, get_at(HybridTime(right_ms - 1000, 0)));
  members_.settle();
  EXPECT_EQ(code(*leader_), base::Code::kOk);
}

TEST_F(ReplicaTimes, HowLateAStateIsGoesByTheAgreedTime) {
  write();
  run(10);
  members_.wall_ms += 5000;
  follower_->agreed = verdict(ClockState::kFar, 5'000'000);
  run(1);
  follower_->replica().read_serializable(++request_, get_at(HybridTime()), 200);
  members_.settle();
  EXPECT_EQ(code(*follower_), base::Code::kOk)
      << "the state is new by the agreed time, and old only by the follower's own clock";
  EXPECT_TRUE(follower_->reads.size() == 1u);
}

TEST(Replica, AReadAtATimeWaitsUntilThatHasPassed) {
  Members members(3);
  Member& leader = members.elect();
  for (int i = 0; i < 10; ++i) members.tick();
  const base::Index before = leader.status().core.last;
  const base::HybridTime now(members.wall_ms, UINT16_MAX);
  leader.replica().read(1, get_at(now));
  leader.replica().pump();
  EXPECT_FALSE(leader.finished.contains(1))
      << "the read was answered although an entry with an earlier time could still come";
  EXPECT_TRUE(leader.reads.empty());
  for (int i = 0; i < 20 && !leader.finished.contains(1); ++i) {
    members.tick();
    leader.replica().pump();
    members.settle();
  }
  ASSERT_TRUE(leader.finished.contains(1))
      << "the read was never answered, although its time has passed";
  EXPECT_EQ(code_of(leader, 1), base::Code::kOk);
  EXPECT_GE(leader.finished[1].header.time, now);
  EXPECT_GT(leader.status().core.last, before)
      << "the leader should have proposed an entry, so that time passes";
  // A read at a time that has passed needs no new entry.
  const base::Index last = leader.status().core.last;
  leader.replica().read(2, get_at(base::HybridTime(now.milliseconds() - 5, 0)));
  leader.replica().pump();
  members.settle();
  members.tick();
  EXPECT_EQ(code_of(leader, 2), base::Code::kOk);
  EXPECT_EQ(leader.status().core.last, last);
}

TEST(Replica, AReadAtATimeThatHasNotComeIsRefused) {
  Members members(3);
  Member& leader = members.elect();
  for (int i = 0; i < 10; ++i) members.tick();
  leader.replica().read(1, get_at(base::HybridTime(members.wall_ms + 60'000, 0)));
  leader.replica().pump();
  members.settle();
  EXPECT_EQ(code_of(leader, 1), base::Code::kFutureRevision);
  Member& follower = follower_of(members, leader);
  follower.replica().read_serializable(1, get_at(base::HybridTime(members.wall_ms + 60'000, 0)));
  EXPECT_EQ(code_of(follower, 1), base::Code::kFutureRevision);
  // A leader that loses its majority must end the read with an error, and not wait for ever.
  members.isolate(leader, true);
  leader.replica().read(2, get_at(base::HybridTime(members.wall_ms, UINT16_MAX)));
  for (int i = 0; i < 200 && !leader.finished.contains(2); ++i) {
    members.tick();
    leader.replica().pump();
  }
  ASSERT_TRUE(leader.finished.contains(2));
  EXPECT_NE(code_of(leader, 2), base::Code::kOk);
}

TEST(Replica, StampsGrowThoughTheWallClockGoesBack) {
  Members members(1);
  Member& leader = members.elect();
  std::uint64_t last = 0;
  for (std::uint64_t request = 1; request <= 20; ++request) {
    leader.replica().write(request, "x");
    leader.replica().pump();
    members.settle();
    const std::uint64_t now = leader.finished.at(request).header.time.value;
    EXPECT_GT(now, last);
    last = now;
    members.wall_ms -= 1000;
    members.tick();
  }
  EXPECT_GE(base::HybridTime(last).milliseconds(), 1'700'000'000'000u);
}

}  // namespace
}  // namespace server
