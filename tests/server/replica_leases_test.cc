// Questions about leases that wait at the leader, because leases are ending.
#include <gtest/gtest.h>

#include <ctime>

#include "storage/codec.h"
#include "tests/server/members.h"

namespace server {
namespace {

using testing::Member;
using testing::Members;

/// The others may have a new leader, which ends the lease. Its holder must not believe in it then.
TEST(ReplicaLeases, ALeaderThatIsCutOffRenewsNothing) {
  Members members(3);
  Member& leader = members.elect();
  const base::LeaseId lease(1);
  leader.replica().complete(LeasesChanged{
      {{.kind = kv::LeaseChange::Kind::kGranted, .lease = lease, .ttl_ms = 3'600'000}}});
  const auto renew = [&](std::uint64_t request) {
    leader.replica().leases(request, {.leases = {lease}, .renew = true});
    leader.replica().pump();
    for (int i = 0; i < 500 && !leader.finished.contains(request); ++i) members.tick();
    return testing::code_of(leader, request);
  };
  EXPECT_EQ(renew(1), base::Code::kOk);
  members.isolate(leader, true);
  EXPECT_NE(renew(2), base::Code::kOk);
}

TEST(ReplicaLeases, NoneEndsForTheTimeThatItsLeaderWaitedForTheCpu) {
  Members members(1);
  Member& leader = members.elect();
  const base::LeaseId lease(1);
  leader.replica().complete(
      LeasesChanged{{{.kind = kv::LeaseChange::Kind::kGranted, .lease = lease, .ttl_ms = 2000}}});
  members.tick();
  leader.replica().expect_cpu_waits(3000);
  members.boot_ms += 2500;
  members.tick();
  ASSERT_TRUE(leader.leads());
  const base::Index last = leader.status().core.last;
  EXPECT_EQ(leader.status().core.term, base::Term(1));
  const auto last_after = [&](int ticks) {
    for (int i = 0; i < ticks; ++i) members.tick();
    leader.replica().pump();
    return leader.status().core.last;
  };
  EXPECT_EQ(last_after(200), last);
  EXPECT_GT(last_after(60), last) << "its end should be proposed by now";
}

/// Somebody asks again and again for a thousand leases, of which some are ending. The loop of the
/// leader also sends the heartbeats, so it must not look up all of them for each question again.
TEST(ReplicaLeases, ManyQuestionsThatWaitCostLittle) {
  constexpr std::uint64_t kLeases = 1000, kEnding = 100, kQuestions = 1000;
  constexpr std::clock_t kSeconds = 2;  // of CPU time; it takes a twentieth of that
  Members members(3);
  Member& leader = members.elect();
  LeasesChanged granted;
  LeaseQuestion question;
  for (std::uint64_t id = 1; id <= kLeases; ++id) {
    const std::uint64_t ttl_ms = id > kLeases - kEnding ? 500 : 3'600'000;
    granted.changes.push_back(
        {.kind = kv::LeaseChange::Kind::kGranted, .lease = base::LeaseId(id), .ttl_ms = ttl_ms});
    question.leases.emplace_back(id);
  }
  leader.replica().complete(std::move(granted));
  for (int i = 0; i < 60; ++i) members.tick();  // now the end of the last ones is proposed

  const std::clock_t began = std::clock();
  for (std::uint64_t request = 1; request <= kQuestions; ++request)
    leader.replica().leases(request, question);
  leader.replica().pump();
  members.settle();
  EXPECT_EQ(leader.finished.size(), 0u) << "answered before it was known which leases live";
  for (std::uint64_t id = kLeases - kEnding + 1; id <= kLeases; ++id) {
    leader.replica().complete(
        LeasesChanged{{{.kind = kv::LeaseChange::Kind::kEnded, .lease = base::LeaseId(id)}}});
    members.tick();
  }
  for (int i = 0; i < 10; ++i) members.tick();  // one is not enough for all answers
  EXPECT_LT(std::clock() - began, kSeconds * CLOCKS_PER_SEC);

  ASSERT_EQ(leader.finished.size(), kQuestions);
  for (const auto& [request, outcome] : leader.finished) {
    ASSERT_EQ(outcome.leases.size(), kLeases);
    // It was looked up a second ago, and 600 ms after it was granted.
    EXPECT_NEAR(static_cast<double>(outcome.leases.front().left_ms), 3'598'350, 70);
    EXPECT_EQ(outcome.leases.back(), (LeaseTime{base::LeaseId(kLeases), 0, 0}));
  }
}

/// Somebody renews one lease, and others ask for thousands. The loop must not stand still for them.
TEST(ReplicaLeases, LongQuestionsTakeTurnsWithHeartbeats) {
  constexpr std::uint64_t kLeases = 1000, kQuestions = 100, kShort = kQuestions + 1;
  Members members(3);
  Member& leader = members.elect();
  LeasesChanged granted;
  LeaseQuestion question;
  for (std::uint64_t id = 1; id <= kLeases; ++id) {
    granted.changes.push_back(
        {.kind = kv::LeaseChange::Kind::kGranted, .lease = base::LeaseId(id), .ttl_ms = 60'000});
    question.leases.emplace_back(id);
  }
  leader.replica().complete(std::move(granted));
  question.renew = true;
  for (std::uint64_t request = 1; request <= kQuestions; ++request)
    leader.replica().leases(request, question);
  leader.replica().leases(kShort, {.leases = {base::LeaseId(1)}, .renew = true});
  leader.replica().pump();
  members.settle();
  EXPECT_TRUE(leader.finished.contains(kShort)) << "a renewal waits behind long questions";
  EXPECT_LE(leader.finished.size(), 22u) << "all of them were answered in one turn of the loop";
  for (int i = 0; i < 10; ++i) members.tick();
  EXPECT_EQ(leader.finished.size(), kShort);
}

/// A leader that commits, but applies nothing until the test lets it.
class LateRevoke : public ::testing::Test {
 protected:
  static constexpr base::LeaseId kRevoked{1}, kOther{2};

  LateRevoke() {
    for (const base::LeaseId lease : {kRevoked, kOther}) {
      leader_.replica().complete(LeasesChanged{
          {{.kind = kv::LeaseChange::Kind::kGranted, .lease = lease, .ttl_ms = 60'000}}});
    }
    leader_.apply_hangs = true;
  }
  /// Commits a revoke that stands in an inner transaction.
  void revoke(std::uint64_t request) {
    kv::Write write{.session = base::SessionId(1), .sequence = request};
    write.transaction.otherwise.emplace_back(
        kv::Transaction{.then = {kv::RevokeOperation{kRevoked}}});
    leader_.replica().write(request, storage::encode(write));
    leader_.replica().pump();
    members_.tick();
  }
  /// Returns whether it was answered.
  bool renew(std::uint64_t request, base::LeaseId lease) {
    leader_.replica().leases(request, {.leases = {lease}, .renew = true});
    leader_.replica().pump();
    for (int i = 0; i < 3; ++i) members_.tick();
    return leader_.finished.contains(request);
  }
  void apply_one() {
    leader_.apply_hangs = false;
    leader_.complete_apply();
    leader_.apply_hangs = true;
  }

  Members members_{3};
  Member& leader_ = members_.elect();
};

TEST_F(LateRevoke, HoldsUpOnlyTheRenewalOfItsLease) {
  revoke(1);
  EXPECT_FALSE(renew(2, kRevoked)) << "a follower may have told a watch that the lease is gone";
  EXPECT_TRUE(renew(3, kOther));
  leader_.replica().complete(
      LeasesChanged{{{.kind = kv::LeaseChange::Kind::kEnded, .lease = kRevoked}}});
  apply_one();
  EXPECT_EQ(leader_.finished.at(2).leases.at(0).ttl_ms, 0U);
}

TEST_F(LateRevoke, ARenewalWaitsForTheGrantOfItsLease) {
  constexpr base::LeaseId kNew{3}, kMissing{4};
  kv::Write write{.session = base::SessionId(1), .sequence = 1};
  write.transaction.then.emplace_back(kv::GrantOperation{kNew, 60'000});
  leader_.replica().write(1, storage::encode(write));
  leader_.replica().pump();
  members_.tick();
  EXPECT_FALSE(renew(2, kNew)) << "a follower may have shown the lease";
  EXPECT_TRUE(renew(3, kMissing));
  leader_.replica().complete(
      LeasesChanged{{{.kind = kv::LeaseChange::Kind::kGranted, .lease = kNew, .ttl_ms = 60'000}}});
  apply_one();
  EXPECT_EQ(leader_.finished.at(2).leases.at(0).ttl_ms, 60'000U);
}

/// Otherwise somebody whose revokes are refused could keep the holder waiting for ever.
TEST_F(LateRevoke, ARenewalDoesNotWaitForLaterOnes) {
  revoke(1);
  EXPECT_FALSE(renew(2, kRevoked));
  revoke(3);
  apply_one();
  EXPECT_FALSE(leader_.finished.contains(3));
  EXPECT_EQ(leader_.finished.at(2).leases.at(0).ttl_ms, 60'000U);
}

TEST(ReplicaLeases, OnlyTheFirstRenewalWithoutAnOwnerWaitsForApply) {
  Members members(1);
  Member& leader = members.elect();
  const base::LeaseId lease(1);
  leader.replica().complete(
      LeasesChanged{{{.kind = kv::LeaseChange::Kind::kGranted, .lease = lease, .ttl_ms = 1000}}});
  leader.apply_hangs = true;
  const auto is_answered_at_once = [&](std::uint64_t request) {
    leader.replica().leases(request, {.leases = {lease}, .renew = true, .user = "alice"});
    leader.replica().pump();
    members.tick();
    return leader.finished.contains(request);
  };
  const auto end_check = [&](base::Result<kv::TransactionResult> result) {
    leader.replica().complete(ReadDone{leader.reads.back().request, std::move(result), {}});
    members.tick();
  };
  const base::Status denied(base::Code::kPermissionDenied, "");
  EXPECT_FALSE(is_answered_at_once(1));
  for (int i = 0; i < 300; ++i) members.tick();  // three times its TTL
  end_check(base::Status(base::Code::kOverloaded, ""));
  EXPECT_FALSE(leader.finished.contains(1)) << "an overload is no verdict";
  end_check(kv::TransactionResult());
  EXPECT_GT(leader.finished.at(1).leases.at(0).ttl_ms, 0u);
  EXPECT_TRUE(is_answered_at_once(2));
  end_check(denied);
  EXPECT_FALSE(is_answered_at_once(3));
  end_check(denied);
  EXPECT_EQ(leader.finished.at(3).leases.at(0).ttl_ms, 0u);
}

}  // namespace
}  // namespace server
