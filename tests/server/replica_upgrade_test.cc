// When a leader raises the cluster version, and what it does with leases from version 2 on.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "storage/codec.h"
#include "tests/server/members.h"

namespace server {
namespace {

void run_ms(testing::Members& members, std::uint64_t ms) {
  for (const std::uint64_t end_ms = members.boot_ms + ms; members.boot_ms < end_ms;) {
    members.tick();
    for (std::size_t i = 0; i < members.size(); ++i) members.at(i).replica().pump();
    members.settle();
  }
}

/// How many commands of this kind the member has logged.
template <class Command>
std::size_t logged(const testing::Member& member) {
  std::size_t count = 0;
  for (const raft::PersistRequest& request : member.persisted) {
    for (const raft::EntryPtr& entry : request.entries) {
      const auto command = storage::decode_command(entry->payload);
      count += command.is_ok() && std::holds_alternative<Command>(command.value());
    }
  }
  return count;
}

/// Elects a leader in a way that lets it see that the cluster is new.
testing::Member& found(testing::Members& members) {
  for (std::size_t i = 0; i < members.size(); ++i) members.at(i).apply_hangs = true;
  testing::Member& leader = members.elect();
  leader.replica().pump();
  for (std::size_t i = 0; i < members.size(); ++i) members.at(i).apply_hangs = false;
  run_ms(members, 100);
  return leader;
}

base::Status finalize(testing::Members& members, testing::Member& leader) {
  MemberChange change;
  change.kind = MemberChange::Kind::kFinalize;
  leader.finished.erase(1);
  leader.replica().change_members(1, change);
  for (int i = 0; i < 1000 && !leader.finished.contains(1); ++i) run_ms(members, 10);
  return leader.finished.at(1).status;
}

TEST(ReplicaUpgrade, ANewClusterGetsTheVersionThatAllCanApply) {
  for (const std::size_t new_programs : {0, 1, 2, 3}) {
    testing::Members members(3, {}, new_programs);
    found(members);
    EXPECT_EQ(members.at(2).status().position.cluster_version,
              new_programs == 3 ? kv::kMaxClusterVersion : 1u);
  }
}

TEST(ReplicaUpgrade, FinalizeNamesTheOldAndTheSilent) {
  testing::Members mixed(3, {}, 2);
  testing::Member& first = mixed.elect();
  EXPECT_THAT(finalize(mixed, first).detail(),
              ::testing::HasSubstr("0000000000000001 can apply only version 1"));
  EXPECT_EQ(logged<kv::Upgrade>(first), 0u);

  testing::Members members(3, {}, 3);
  testing::Member& leader = members.elect();
  run_ms(members, 1000);
  ASSERT_EQ(leader.status().position.cluster_version, 1u) << "only a new cluster rises by itself";
  testing::Member& follower = testing::follower_of(members, leader);
  members.isolate(follower, true);  // it may be rolled back by now
  EXPECT_THAT(finalize(members, leader).detail(),
              ::testing::HasSubstr(base::to_hex(testing::id_of(follower).value)));
  members.isolate(follower, false);
  EXPECT_TRUE(finalize(members, leader).is_ok());
  EXPECT_TRUE(finalize(members, leader).is_ok());
  EXPECT_EQ(logged<kv::Upgrade>(leader), 1u);
  EXPECT_EQ(leader.status().position.cluster_version, kv::kMaxClusterVersion);
}

TEST(ReplicaUpgrade, FinalizeRisesAsFarAsAllCanFollow) {
  testing::Members members(3, {}, 2, 2);
  testing::Member& leader = members.elect();
  run_ms(members, 1000);
  ASSERT_EQ(leader.status().position.cluster_version, 1u);
  EXPECT_TRUE(finalize(members, leader).is_ok());
  EXPECT_EQ(leader.status().position.cluster_version, 2u);
}

TEST(ReplicaUpgrade, AFinalizeToAnEarlierVersionCanBeRepeated) {
  testing::Members members(3, {}, 0, 2);
  testing::Member& leader = members.elect();
  run_ms(members, 1000);
  EXPECT_TRUE(finalize(members, leader).is_ok());
  EXPECT_TRUE(finalize(members, leader).is_ok());
  EXPECT_EQ(logged<kv::Upgrade>(leader), 1u);
  EXPECT_EQ(leader.status().position.cluster_version, 2u);
}

TEST(ReplicaTerms, StatusTellsWhereTheNewestOnesBegin) {
  testing::Members members(3);
  testing::Member* leader = &members.elect();
  std::vector<schema::TermStart> starts{{leader->status().core.term, base::Index(1)}};
  for (std::uint64_t turn = 0; turn < 10; ++turn) {
    for (std::uint64_t i = 0; i < turn; ++i)
      leader->replica().write(100 * turn + i, storage::encode(kv::Tick{}));
    run_ms(members, 20);
    EXPECT_EQ(leader->status().terms, starts) << turn;
    const base::Index next = leader->status().core.last.next();
    testing::Member& other = members.at(testing::id_of(*leader).value % 3);
    leader->replica().yield_leadership(testing::id_of(other), "test");
    run_ms(members, 20);
    leader = &other;
    starts.push_back({leader->status().core.term, next});
    if (starts.size() > 8) starts.erase(starts.begin());
  }
}

class ReplicaCheckpoints : public ::testing::Test {
 protected:
  static constexpr base::LeaseId kLease{1};
  static constexpr base::SessionId kSession{5};

  void grant(std::uint64_t ttl_ms) {
    for (std::size_t i = 0; i < 3; ++i) {
      members_.at(i).replica().complete(
          LeasesChanged{{{kv::LeaseChange::Kind::kGranted, kLease, ttl_ms, kSession}}});
    }
  }
  void renew(std::uint64_t request) {
    leader_->replica().leases(request, {.leases = {kLease}, .renew = true});
  }
  void fail_over() {
    testing::Member& next = members_.at(testing::id_of(*leader_).value % 3);
    leader_->replica().yield_leadership(testing::id_of(next), "test");
    run_ms(members_, 20);
    ASSERT_TRUE(next.leads());
    leader_ = &next;
  }
  /// Only a leader that has inherited the lease logs a checkpoint of it.
  void let_it_get_a_checkpoint() {
    const std::size_t before = logged<kv::Checkpoint>(*leader_);
    fail_over();
    for (int step = 0; logged<kv::Checkpoint>(*leader_) == before; ++step) {
      ASSERT_LT(step, 1000);
      run_ms(members_, 10);
    }
    run_ms(members_, 30);
  }
  std::uint64_t left_ms() {
    leader_->replica().leases(99, {.leases = {kLease}});
    run_ms(members_, 20);
    return leader_->finished.extract(99).mapped().leases.at(0).left_ms;
  }
  void hang_logs(bool hangs) {
    for (std::size_t i = 0; i < 3; ++i) members_.at(i).log_hangs = hangs;
  }

  testing::Members members_{3, {}, 3};
  testing::Member* leader_ = &found(members_);
};

TEST_F(ReplicaCheckpoints, ALeaseInUseCostsNoEntry) {
  grant(3000);
  for (std::uint64_t request = 1; request <= 20; ++request) {
    run_ms(members_, 1500);
    renew(request);
    if (request == 10) run_ms(members_, 10), fail_over();
  }
  EXPECT_EQ(logged<kv::Checkpoint>(*leader_), 0u);
}

TEST_F(ReplicaCheckpoints, ALeaseGrantedOrRenewedUnderTheLastLeaderGetsItsWholeTime) {
  grant(9000);
  for (std::uint64_t request = 1; request <= 3; ++request) {
    run_ms(members_, 8500);
    fail_over();
    EXPECT_GT(left_ms(), 8900u) << request;
    if (request == 2) let_it_get_a_checkpoint();
    renew(request);
  }
}

TEST_F(ReplicaCheckpoints, AnUnrenewedLeaseEndsHoweverOftenLeadersChange) {
  for (const auto& [ttl_ms, tenure_ms] :
       {std::pair(6000u, 2500u), {6000u, 300u}, {60'000u, 1000u}, {60'000u, 25'000u}}) {
    grant(ttl_ms);
    const std::uint64_t granted_ms = members_.boot_ms;
    const std::size_t before = logged<kv::Expire>(*leader_);
    for (std::uint64_t led_ms = 10; logged<kv::Expire>(*leader_) == before; led_ms += 100) {
      ASSERT_LT(members_.boot_ms - granted_ms, 2 * ttl_ms + tenure_ms) << tenure_ms;
      run_ms(members_, 100);
      if (led_ms % tenure_ms < 100) fail_over();
    }
    EXPECT_GE(members_.boot_ms - granted_ms, ttl_ms) << tenure_ms;
    for (std::size_t i = 0; i < 3; ++i)
      members_.at(i).replica().complete(LeasesChanged{{{kv::LeaseChange::Kind::kEnded, kLease}}});
  }
}

TEST_F(ReplicaCheckpoints, TimeWithoutALeaderNeitherCountsNorPutsCheckpointsOff) {
  grant(20'000);
  for (int term = 0; term < 6; ++term) {
    run_ms(members_, 1000);
    for (std::size_t i = 0; i < 3; ++i) members_.isolate(members_.at(i), true);
    run_ms(members_, 20'000);
    for (std::size_t i = 0; i < 3; ++i) members_.isolate(members_.at(i), false);
    leader_ = &members_.elect();
  }
  EXPECT_LT(left_ms(), 18'000u);
  EXPECT_GT(left_ms(), 10'000u);
}

TEST_F(ReplicaCheckpoints, ARenewalWaitsForTheCommitThatClearsIt) {
  grant(10'000);
  run_ms(members_, 7000);
  let_it_get_a_checkpoint();
  hang_logs(true);
  renew(1);
  run_ms(members_, 200);
  EXPECT_FALSE(leader_->finished.contains(1));
  leader_->apply_hangs = true;
  hang_logs(false);
  run_ms(members_, 30);
  EXPECT_EQ(testing::code_of(*leader_, 1), base::Code::kOk) << "it does not wait for apply";
  leader_->apply_hangs = false;
  fail_over();
  EXPECT_GT(left_ms(), 9900u);
}

TEST_F(ReplicaCheckpoints, ABacklogPutsOffOnlyThoseOfLeasesInUse) {
  grant(1000);
  run_ms(members_, 10);
  for (const bool is_inherited : {false, true}) {
    run_ms(members_, 280);
    hang_logs(true);
    leader_->replica().write(10 + is_inherited, storage::encode(kv::Tick{}));
    run_ms(members_, 350);
    renew(1 + is_inherited);
    run_ms(members_, 30);
    EXPECT_NE(leader_->finished.contains(1 + is_inherited), is_inherited);
    hang_logs(false);
    for (std::uint64_t i = 0; i < 10;
         ++i) {  // a long tenure, after which no checkpoint comes early
      renew(100 + 10 * is_inherited + i);
      run_ms(members_, 300);
    }
    EXPECT_EQ(testing::code_of(*leader_, 1 + is_inherited), base::Code::kOk);
    fail_over();
  }
}

TEST_F(ReplicaCheckpoints, AWriteOfItsSessionWaitsTooAndFailsWithItsLeader) {
  grant(10'000);
  run_ms(members_, 7000);
  let_it_get_a_checkpoint();
  const auto write = [&](std::uint64_t request) {
    leader_->replica().write(request, "payload", false, kSession);
    leader_->replica().pump();
    members_.settle();
    EXPECT_FALSE(leader_->finished.contains(request)) << "it is applied, and nothing is cleared";
  };
  write(1);
  run_ms(members_, 30);
  EXPECT_EQ(testing::code_of(*leader_, 1), base::Code::kOk);

  run_ms(members_, 7000);
  let_it_get_a_checkpoint();
  const std::uint64_t checkpoint_ms = left_ms();
  ASSERT_LT(checkpoint_ms, 8000u);
  write(2);
  testing::Member& deposed = *leader_;
  members_.isolate(deposed, true);
  run_ms(members_, 1500);
  EXPECT_EQ(testing::code_of(deposed, 2), base::Code::kLeadershipLost);
  leader_ = &members_.elect();
  EXPECT_LT(left_ms(), checkpoint_ms + 100) << "the next leader goes on from the checkpoint";
  EXPECT_GT(left_ms(), checkpoint_ms - 1500);
}

}  // namespace
}  // namespace server
