// A cluster begins only while an operator asks for it, and only with all its members.
#include <gtest/gtest.h>

#include "base/random.h"
#include "server/replica/cluster_id.h"
#include "tests/server/members.h"

namespace server {
namespace {

ReplicaOptions to_found(std::size_t count) {
  ReplicaOptions options;
  for (std::size_t i = 1; i <= count; ++i)
    options.first_configuration.voters.push_back({base::MemberId(i), {}, "n" + std::to_string(i)});
  return options;
}

void pump_for_ms(testing::Members& members, std::uint64_t ms) {
  for (const std::uint64_t end_ms = members.boot_ms + ms; members.boot_ms < end_ms;) {
    for (std::size_t i = 0; i < members.size(); ++i) members.at(i).replica().pump();
    members.tick();
  }
}

void ask_to_found(testing::Member& member, std::uint64_t request) {
  MemberChange change;
  change.kind = MemberChange::Kind::kFound;
  member.replica().change_members(request, change);
}

std::size_t with_entries(testing::Members& members) {
  std::size_t count = 0;
  for (std::size_t i = 0; i < members.size(); ++i)
    count += members.at(i).status().core.last ? 1 : 0;
  return count;
}

TEST(ReplicaFounding, AnAttemptWithoutOneMemberLeavesNothingThatFoundsLater) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    const std::size_t count = random.between(2, 5), asked = random.below(count);
    testing::Members members(count, to_found(count));
    testing::Member& founder = members.at(asked);
    testing::Member& late = members.at((asked + random.between(1, count - 1)) % count);
    members.isolate(late, true);
    ask_to_found(founder, 1);
    pump_for_ms(members, random.below(1500));
    ask_to_found(founder, 2);
    pump_for_ms(members, 2000);
    ASSERT_EQ(code_of(founder, 1), base::Code::kUnavailable);
    ASSERT_EQ(code_of(founder, 2), base::Code::kUnavailable);

    members.isolate(late, false);
    pump_for_ms(members, 3000);
    ASSERT_EQ(with_entries(members), 0u);

    ask_to_found(founder, 3);
    pump_for_ms(members, 100);
    EXPECT_EQ(code_of(founder, 3), base::Code::kOk);
    EXPECT_EQ(with_entries(members), count);
    ask_to_found(late, 4);
    EXPECT_EQ(code_of(late, 4), base::Code::kClusterExists);
  }
}

TEST(ReplicaFounding, RequestsAtSeveralMembersFoundOneCluster) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    testing::Members members(3, to_found(3));
    for (std::size_t i = 0; i < members.size(); ++i) {
      ask_to_found(members.at((seed + i) % 3), 1);
      if (random.chance(3)) members.settle();
    }
    pump_for_ms(members, 3000);
    std::size_t founded = 0;
    for (std::size_t i = 0; i < members.size(); ++i) {
      const base::Code code = code_of(members.at(i), 1);
      EXPECT_TRUE(code == base::Code::kOk || code == base::Code::kClusterExists);
      founded += code == base::Code::kOk;
      EXPECT_EQ(members.at(i).status().core.last_hash, members.at(0).status().core.last_hash);
    }
    EXPECT_EQ(founded, 1u);
  }
}

TEST(ReplicaFounding, NoneWithinAMinuteOfACallFromAMemberWithData) {
  for (std::size_t called = 0; called < 3; ++called) {
    testing::Members members(3, to_found(3));
    members.at(called).replica().calling_stores().heard(base::MemberId(9), "n9", members.boot_ms);
    pump_for_ms(members, CallingStores::kRememberMs - 5000);
    EXPECT_NE(members.at(called).status().cannot_found.find("known to n9"), std::string::npos);
    ask_to_found(members.at(0), 1);
    pump_for_ms(members, 5100);
    EXPECT_NE(code_of(members.at(0), 1), base::Code::kOk);
    EXPECT_EQ(with_entries(members), 0u);
    ask_to_found(members.at(0), 2);
    pump_for_ms(members, 100);
    EXPECT_EQ(code_of(members.at(0), 2), base::Code::kOk);
  }
}

TEST(ReplicaFounding, ALeaderOfAnotherFoundingIsNotHeard) {
  std::vector<std::unique_ptr<testing::Members>> clusters;
  for (const std::uint64_t id : {7, 8}) {
    ReplicaOptions options = to_found(3);
    options.first_configuration = with_new_id(options.first_configuration, kv::kRandomIds, id);
    testing::Members& members = *clusters.emplace_back(new testing::Members(3, options));
    EXPECT_FALSE(members.at(1).status().cluster);
    ask_to_found(members.at(0), 1);
    pump_for_ms(members, 100);
    EXPECT_EQ(members.at(1).status().cluster, base::ClusterId(id));
  }
  testing::Member &stranger = clusters[0]->at(0), &member = clusters[1]->at(1);
  stranger.replica().advance(clusters[0]->boot_ms + 100, clusters[0]->wall_ms + 100);
  ASSERT_FALSE(stranger.sent.empty());
  for (raft::Message message : stranger.sent) {
    message.term = message.term + 5;
    member.replica().receive(message);
  }
  EXPECT_EQ(member.status().core.term, base::Term(1));
}

}  // namespace
}  // namespace server
