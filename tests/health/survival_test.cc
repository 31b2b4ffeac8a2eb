// How many members must stop until writes end. The clusters here are small enough to check the
// answer by hand. tests/sim/survival_test.cc compares the answers with the Raft core.
#include "health/survival.h"

#include <gtest/gtest.h>

namespace health {
namespace {

using base::MemberId;

/// Voters that are healthy and all hear each other. The tests then change some.
std::vector<Voter> voters(std::size_t count) {
  std::vector<Voter> all;
  for (std::uint64_t id = 1; id <= count; ++id) {
    Voter voter;
    voter.id = MemberId(id);
    voter.part = Part::kLeads;
    for (std::uint64_t other = 1; other <= count; ++other) {
      if (other != id) voter.hears.push_back(MemberId(other));
    }
    all.push_back(voter);
  }
  return all;
}

void cut(std::vector<Voter>& all, std::uint64_t one, std::uint64_t other) {
  std::erase(all.at(one - 1).hears, MemberId(other));
  std::erase(all.at(other - 1).hears, MemberId(one));
}

TEST(Survival, OfAHealthyClusterIsAMinority) {
  EXPECT_EQ(stops_to_outage(voters(1), MemberId(1)), 1u);
  EXPECT_EQ(stops_to_outage(voters(2), MemberId(1)), 1u);
  EXPECT_EQ(stops_to_outage(voters(3), MemberId(1)), 2u);
  EXPECT_EQ(stops_to_outage(voters(5), MemberId(4)), 3u);
}

/// All three members are healthy, but only n1 hears both others. So writes end if n1 stops.
TEST(Survival, HangsOnTheOnlyOneThatHearsBoth) {
  auto all = voters(3);
  cut(all, 2, 3);
  for (std::uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(stops_to_outage(all, MemberId(id)), 1u);
}

TEST(Survival, OneDirectionIsNoLink) {
  auto all = voters(3);
  std::erase(all[1].hears, MemberId(3));
  EXPECT_EQ(stops_to_outage(all, MemberId(1)), 1u);
}

TEST(Survival, WhoReachesNoMajorityDoesNotKnow) {
  auto all = voters(3);
  cut(all, 1, 2);
  cut(all, 1, 3);
  EXPECT_EQ(stops_to_outage(all, MemberId(1)), std::nullopt);
  EXPECT_EQ(stops_to_outage(all, MemberId(2)), 1u);
  EXPECT_EQ(stops_to_outage(all, MemberId(9)), std::nullopt)
      << "a member that is no voter should not know";
}

TEST(Survival, WhoseAcknowledgementsDoNotCountIsNotThere) {
  auto all = voters(3);
  all[2].part = Part::kNone;
  EXPECT_EQ(stops_to_outage(all, MemberId(1)), 1u);
  all[1].part = Part::kNone;
  EXPECT_EQ(stops_to_outage(all, MemberId(1)), 0u) << "writes have already ended";
}

TEST(Survival, SomebodyMustBeAbleToLead) {
  auto all = voters(3);
  all[1].part = all[2].part = Part::kVotes;
  EXPECT_EQ(stops_to_outage(all, MemberId(1)), 1u)
      << "writes should end when the only member that may lead stops";
}

/// During this change n3 to n5 replace n1 to n3. A write needs a majority of the old voters and one
/// of the new voters.
TEST(Survival, NeedsBothMajoritiesWhileMembersChange) {
  auto all = voters(5);
  for (std::size_t i = 0; i < 5; ++i) {
    all[i].outgoing = i <= 2;
    all[i].incoming = i >= 2;
  }
  EXPECT_EQ(stops_to_outage(all, MemberId(3)), 2u);
  all[0].part = Part::kNone;
  EXPECT_EQ(stops_to_outage(all, MemberId(3)), 1u)
      << "without n1, writes should end when n2 or n3 stops";
}

TEST(Survival, IsNotKnownOfMoreVotersThanCanBeTried) {
  EXPECT_EQ(stops_to_outage(voters(kMostVoters), MemberId(1)), (kMostVoters + 1) / 2);
  EXPECT_EQ(stops_to_outage(voters(kMostVoters + 1), MemberId(1)), std::nullopt);
}

TEST(Survival, LooksAtRowsThatAreFresh) {
  Matrix matrix;
  for (std::uint64_t id = 1; id <= 3; ++id) {
    Row row;
    row.observer = MemberId(id);
    row.sequence = 1;
    for (std::uint64_t peer = 1; peer <= 3; ++peer) {
      if (peer != id) row.links.push_back({MemberId(peer), peer == 3 ? 2000u : 50u, 0, 1.0, 0, 0});
    }
    if (id == 2) row.conditions = {{ConditionKind::kClock, MemberId(2), {}, "an hour ahead"}};
    ASSERT_TRUE(matrix.take(row, 10'000, id == 3 ? 2000 : 100));
  }
  auto all = voters(3);
  const std::vector<Condition> found = {{ConditionKind::kGray, MemberId(1), {}, "no append"}};
  look_at_voters(all, matrix, found, 10'000, Timeouts());
  EXPECT_EQ(all[0].part, Part::kNone) << "a gray member should not count";
  EXPECT_EQ(all[0].hears, std::vector{MemberId(2)});
  EXPECT_EQ(all[1].part, Part::kVotes) << "a member with a wrong clock should vote, but not lead";
  EXPECT_EQ(all[2].part, Part::kNone)
      << "a member that was silent for two seconds should not count";
  EXPECT_TRUE(all[2].hears.empty());
}

}  // namespace
}  // namespace health
