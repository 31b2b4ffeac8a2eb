// The conditions that judge() finds. Each must follow from the rows that show it, and from no
// others.
#include "health/matrix.h"

#include <gtest/gtest.h>

#include <set>

namespace health {
namespace {

using base::MemberId;

/// A cluster whose members all hear each other. The tests then change single rows.
class FoundConditions : public ::testing::TestWithParam<int> {
 protected:
  static constexpr std::uint64_t kNow = 1'000'000;

  void set_up(int count) {
    for (int i = 1; i <= count; ++i) members_.push_back(MemberId(static_cast<unsigned>(i)));
    for (const MemberId observer : members_) {
      Row& row = rows_[observer];
      row.observer = observer;
      row.sequence = 1;
      row.min_silence_ms = Timeouts().min_silence_ms;
      for (const MemberId peer : members_) {
        if (peer != observer)
          row.links.push_back({peer, 50, 0.1, 1.0, 0, 60'000, {1, 1, 1}, {}, row.min_silence_ms});
      }
    }
    before_ = rows_;
  }
  LinkView& link(unsigned from, unsigned to) {
    for (LinkView& each : rows_.at(MemberId(from)).links) {
      if (each.peer == MemberId(to)) return each;
    }
    ADD_FAILURE() << "no such link";
    return rows_.at(MemberId(from)).links.front();
  }
  void set_round_trip(unsigned one, unsigned other, double ms) {
    for (LinkView* each : {&link(one, other), &link(other, one)})
      each->round_trip_ms = each->trip.now_ms = ms;
  }
  Row& row(unsigned id) { return rows_.at(MemberId(id)); }
  void cut(unsigned from, unsigned to) { link(to, from).silent_ms = 900; }
  /// Cuts all links of a member in both directions. The others then have only old rows from it.
  void silence(unsigned id) {
    for (const MemberId other : members_) {
      if (other == MemberId(id)) continue;
      cut(id, static_cast<unsigned>(other.value));
      cut(static_cast<unsigned>(other.value), id);
    }
    unknown_.insert(MemberId(id));
  }

  std::vector<Condition> judged_by(unsigned self) {
    Matrix matrix;
    for (const auto& [id, each] : before_) EXPECT_TRUE(matrix.take(each, kNow - 60'000, 0));
    for (auto [id, each] : rows_) {
      const bool old = unknown_.contains(id) && id != MemberId(self);
      each.sequence = 2;
      EXPECT_TRUE(matrix.take(each, kNow, old ? 5000 : 80));
    }
    return judge(matrix, MemberId(self), {members_}, kNow, Timeouts(),
                 [](MemberId id) { return "n" + std::to_string(id.value); });
  }
  /// The conditions that the member `self` finds, as "dead 3" or "one-way 1 2".
  std::set<std::string> names(unsigned self) {
    std::set<std::string> all;
    for (const Condition& condition : judged_by(self)) {
      EXPECT_FALSE(condition.reason.empty());
      all.insert(std::string(name_of(condition.kind)) + " " +
                 std::to_string(condition.subject.value) +
                 (condition.other ? " " + std::to_string(condition.other.value) : ""));
    }
    return all;
  }
  using Names = std::set<std::string>;
  /// Lets a member report a condition about itself.
  void says(unsigned id, ConditionKind kind, const std::string& reason) {
    row(id).conditions.push_back({kind, MemberId(id), MemberId(), reason});
  }

  std::vector<MemberId> members_;
  std::map<MemberId, Row> rows_;
  std::map<MemberId, Row> before_;  // the rows of a minute ago
  std::set<MemberId> unknown_;
};

TEST_P(FoundConditions, OfAHealthyClusterThereAreNone) {
  set_up(GetParam());
  EXPECT_EQ(names(1), Names{});
}

TEST_P(FoundConditions, WhomNobodyHearsIsDead) {
  set_up(GetParam());
  silence(2);
  EXPECT_EQ(names(1), Names{"dead 2"});
  EXPECT_EQ(names(3), Names{"dead 2"});
}

/// n1 has just started and has heard nothing of n2 yet. Three others are a majority of five, and
/// know that n2 is dead. Of three members only n3 is left to say so.
TEST_P(FoundConditions, WhoHasJustStartedDoesNotMakeTheDeadLookAlive) {
  set_up(GetParam());
  silence(2);
  link(1, 2).silent_ms = 100;
  link(1, 2).heard_for_ms = 0;
  EXPECT_EQ(names(3), members_.size() == 5 ? Names{"dead 2"} : Names{});
  link(1, 2).heard_for_ms = 100;
  EXPECT_EQ(names(3), Names{}) << "n1 has heard n2 now";
}

TEST_P(FoundConditions, WhoHearsNobodyBlamesItself) {
  set_up(GetParam());
  silence(2);
  EXPECT_EQ(names(2), Names{"isolated 2"});
}

TEST_P(FoundConditions, ACutLinkIsPartialWhereSomebodyHearsBoth) {
  set_up(GetParam());
  cut(1, 2);
  cut(2, 1);
  EXPECT_EQ(names(1), Names{"partial 1 2"});
  EXPECT_EQ(names(3), Names{"partial 1 2"});
}

TEST_P(FoundConditions, OneDirectionIsNamed) {
  set_up(GetParam());
  cut(1, 2);
  EXPECT_EQ(names(1), Names{"one-way 1 2"});
  EXPECT_EQ(names(3), Names{"one-way 1 2"});
}

TEST_P(FoundConditions, OneSlowLinkIsNoSlowMember) {
  set_up(GetParam());
  set_round_trip(1, 2, 500);
  EXPECT_EQ(names(3), Names{"slow-link 1 2"});
}

TEST_P(FoundConditions, AMemberThatIsSlowToAllHasNoSlowLinks) {
  set_up(GetParam());
  for (unsigned other = 2; other <= members_.size(); ++other) {
    set_round_trip(1, other, 500);
  }
  EXPECT_EQ(names(3), Names{}) << "the member says itself that it is slow";
}

/// This link leads to another city, and was never faster.
TEST_P(FoundConditions, ALongLinkIsNotSlow) {
  set_up(GetParam());
  const auto round_trips_take = [&](double ms) { set_round_trip(1, 2, ms); };
  round_trips_take(25);
  before_ = rows_;
  EXPECT_EQ(names(1), Names{});
  round_trips_take(190);
  EXPECT_EQ(names(1), Names{});
  round_trips_take(210);
  EXPECT_EQ(names(1), Names{"slow-link 1 2"}) << "that is more than eight times as long as before";
}

TEST_P(FoundConditions, IfAllLinksAreSlowNobodyStandsOut) {
  set_up(GetParam());
  for (auto& [id, each] : rows_) {
    for (LinkView& view : each.links) view.round_trip_ms = view.trip.now_ms = 500;
  }
  EXPECT_EQ(names(1), Names{});
}

TEST_P(FoundConditions, SlowDisksAndStallsAreTheirOwnWord) {
  set_up(GetParam());
  says(2, ConditionKind::kSlow, "its log syncs take 120 ms");
  says(3, ConditionKind::kStalled, "log sync pending for 700 ms");
  EXPECT_EQ(names(1), (Names{"slow 2", "stalled 3"}));
  EXPECT_EQ(judged_by(1).back().reason, "its log syncs take 120 ms");
}

/// These conditions follow from the member's own links. The others see those links themselves, so
/// they do not repeat what the member says.
TEST_P(FoundConditions, NobodyRepeatsThatAMemberHasNoLeader) {
  set_up(GetParam());
  says(2, ConditionKind::kNoLeader, "no leader is known");
  says(2, ConditionKind::kNoQuorum, "only 1 of 3 members can be reached");
  says(2, ConditionKind::kDraining, "this member is shutting down");
  EXPECT_EQ(names(1), Names{});
}

TEST_P(FoundConditions, WhoFallsSilentWhileItShutsDownIsNotDead) {
  set_up(GetParam());
  silence(2);
  EXPECT_EQ(names(1), Names{"dead 2"});
  says(2, ConditionKind::kDraining, "this member is shutting down");
  EXPECT_EQ(names(1), Names{"stopped 2"});
}

TEST_P(FoundConditions, WhoAnswersAndTakesInNothingIsGray) {
  set_up(GetParam());
  row(1).leads = true;
  link(1, 2).append_age_ms = 1500;
  EXPECT_EQ(names(3), Names{"gray 2"});
  says(2, ConditionKind::kStalled, "apply pending");
  EXPECT_EQ(names(3), Names{"stalled 2"}) << "the member's own word should replace `gray`";
}

TEST_P(FoundConditions, ALeaderWhoseAppendsReachNobodyIsGrayItself) {
  set_up(GetParam());
  row(1).leads = true;
  for (LinkView& each : row(1).links) each.append_age_ms = 1500;
  EXPECT_EQ(names(3), Names{"gray 1"});
}

/// A full member takes in little, and does not call itself well.
TEST_P(FoundConditions, AFullMemberIsNotGray) {
  set_up(GetParam());
  row(1).leads = true;
  link(1, 2).append_age_ms = 1500;
  says(2, ConditionKind::kFull, "0 MiB are free");
  EXPECT_EQ(names(3), (Names{"full 2"}));
}

TEST_P(FoundConditions, OnlyALeaderKnowsOfAppends) {
  set_up(GetParam());
  link(1, 2).append_age_ms = 1500;
  EXPECT_EQ(names(3), Names{});
}

TEST_P(FoundConditions, AStarvedObserverAccusesNobody) {
  set_up(GetParam());
  row(2).starved = true;
  cut(1, 2);
  EXPECT_EQ(names(1), Names{});
  EXPECT_EQ(names(2), Names{});
}

TEST_P(FoundConditions, OldRowsAreNoEvidence) {
  set_up(GetParam());
  unknown_.insert(MemberId(2));
  cut(1, 2);
  EXPECT_EQ(names(1), Names{});
}

/// A link is cut in both directions. Its ends notice that a tenth of a second apart, since rows
/// come only ten times a second. That must not look like a one-way cut.
TEST_P(FoundConditions, ACutIsNotOneWayBecauseItsEndsNoticeItOneAfterTheOther) {
  set_up(GetParam());
  link(1, 2).silent_ms = 510;
  link(2, 1).silent_ms = 610;
  for (const unsigned self : {1, 2, 3}) EXPECT_EQ(names(self), Names{}) << self;
}

/// A link may heal in one direction first, and old messages then arrive late. So its figures do not
/// count until it has worked for a while.
TEST_P(FoundConditions, ALinkThatHasJustComeBackIsNotJudged) {
  set_up(GetParam());
  link(1, 2).heard_for_ms = link(2, 1).heard_for_ms = 500;
  cut(1, 2);
  EXPECT_EQ(names(3), Names{}) << "a link that has just healed should not be called one-way";
  link(2, 1).silent_ms = 50;
  set_round_trip(1, 2, 500);
  EXPECT_EQ(names(3), Names{}) << "a link that has just healed should not be called slow";
  row(1).leads = true;
  link(1, 2).append_age_ms = 5000;
  EXPECT_EQ(names(3), Names{}) << "a member whose link has just healed should not be called gray";
  link(1, 2).heard_for_ms = link(2, 1).heard_for_ms = 5000;
  EXPECT_EQ(names(3), (Names{"gray 2", "slow-link 1 2"}));
}

INSTANTIATE_TEST_SUITE_P(Sizes, FoundConditions, ::testing::Values(3, 5));

/// n4 and n5 hear each other, but no other member. Their last rows still say that all is well.
TEST(TwoThatAreCutOff, AreDeadAndNotOneWay) {
  Matrix matrix;
  std::vector<MemberId> members;
  for (std::uint64_t id = 1; id <= 5; ++id) members.push_back(MemberId(id));
  const auto is_cut_off = [](MemberId id) { return id.value >= 4; };
  for (const MemberId observer : members) {
    Row row;
    row.observer = observer;
    row.sequence = 1;
    row.min_silence_ms = 600;
    for (const MemberId peer : members) {
      if (peer == observer) continue;
      const bool silent = is_cut_off(peer) && !is_cut_off(observer);
      row.links.push_back({peer, silent ? 700u : 50u, 0.1, 1.0, 0, 60'000, {}, {}, 600});
    }
    ASSERT_TRUE(matrix.take(row, 1'000'000, is_cut_off(observer) ? 690 : 50));
  }
  std::set<std::string> found;
  for (const Condition& each : judge(matrix, MemberId(1), {members}, 1'000'000, Timeouts(),
                                     [](MemberId id) { return "n" + std::to_string(id.value); })) {
    found.insert(std::string(name_of(each.kind)) + " " + std::to_string(each.subject.value));
  }
  EXPECT_EQ(found, (std::set<std::string>{"dead 4", "dead 5"}));
}

TEST(Matrix, KeepsTheNewestOfEachObserver) {
  Matrix matrix;
  Row row;
  row.observer = MemberId(1);
  row.epoch = 2;
  row.sequence = 7;
  EXPECT_TRUE(matrix.take(row, 1000, 0));
  EXPECT_FALSE(matrix.take(row, 1001, 0)) << "the same row again should be ignored";
  row.sequence = 6;
  EXPECT_FALSE(matrix.take(row, 1002, 0));
  row.epoch = 3;
  row.sequence = 1;
  EXPECT_TRUE(matrix.take(row, 1003, 100))
      << "after a restart the member counts its rows from 1 again";
  EXPECT_EQ(matrix.rows().at(MemberId(1)).age_ms(1003), 100u);
  matrix.keep({MemberId(2)});
  EXPECT_TRUE(matrix.rows().empty());
}

TEST(Matrix, KnowsForADayHowFastALinkWas) {
  constexpr std::uint64_t kHourMs = 3'600'000;
  Matrix matrix;
  Row row;
  row.observer = MemberId(2);
  const auto tell = [&](double trip_ms, std::uint64_t hour) {
    ++row.sequence;
    row.links = {{MemberId(1), 50, 0.1, trip_ms, 0, 60'000}};
    ASSERT_TRUE(matrix.take(row, hour * kHourMs, 0));
  };
  EXPECT_EQ(matrix.shortest_trip_ms(MemberId(1), MemberId(2)), std::nullopt);
  tell(3, 1);
  tell(1, 2);
  for (std::uint64_t hour = 3; hour <= 14; ++hour) tell(30, hour);
  EXPECT_EQ(matrix.shortest_trip_ms(MemberId(1), MemberId(2)), 1.0);
  for (std::uint64_t hour = 15; hour <= 26; ++hour) tell(30, hour);
  EXPECT_EQ(matrix.shortest_trip_ms(MemberId(2), MemberId(1)), 30.0)
      << "the path may have become a longer one for good";
  matrix.keep({MemberId(2)});
  EXPECT_EQ(matrix.shortest_trip_ms(MemberId(1), MemberId(2)), std::nullopt);
}

}  // namespace
}  // namespace health
