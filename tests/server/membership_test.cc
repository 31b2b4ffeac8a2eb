// How a change that an operator asks for turns one configuration into the next.
#include "server/replica/membership.h"

#include <gtest/gtest.h>

#include "net/revocations.h"

namespace server {
namespace {

using base::Code;
using Kind = MemberChange::Kind;

raft::Member member(std::uint64_t id) {
  raft::Member one{base::MemberId(id), base::Incarnation(100 + id)};
  one.name = "n" + std::to_string(id);
  one.peer_address = "127.0.0.1:" + std::to_string(7000 + id);
  return one;
}
raft::Configuration three() {
  return {{member(1), member(2), member(3)}, {}, {}};
}
MemberChange change(Kind kind, std::string name, std::string peer = "", std::string client = "") {
  MemberChange asked;
  asked.kind = kind;
  asked.name = std::move(name);
  asked.peer_address = std::move(peer);
  asked.client_address = std::move(client);
  return asked;
}

TEST(MemberChange, AddMakesALearnerThatIsToBePromoted) {
  MemberChange add = change(Kind::kAdd, "n4", "h:1", "h:2");
  add.id = base::MemberId(4);
  auto next = apply_change(three(), add);
  ASSERT_TRUE(next.is_ok()) << next.status().to_string();
  ASSERT_EQ(next->learners.size(), 1u);
  EXPECT_TRUE(next->learners[0].promote);
  EXPECT_FALSE(next->learners[0].incarnation)
      << "a new member has no incarnation until the cluster has heard from it";
  EXPECT_EQ(next->learners[0].client_address, "h:2");
  EXPECT_EQ(next->voters, three().voters);
  EXPECT_EQ(apply_change(next.value(), add).value(), next.value())
      << "the same change again should alter nothing";
  add.learner = true;
  EXPECT_FALSE(apply_change(three(), add)->learners[0].promote);
  add.peer_address = "other:1";
  EXPECT_EQ(apply_change(next.value(), add).status().code(), Code::kInvalidArgument);
  add.peer_address = "";
  EXPECT_EQ(apply_change(three(), add).status().code(), Code::kInvalidArgument);
  add.peer_address = "no address";
  EXPECT_EQ(apply_change(three(), add).status().code(), Code::kInvalidArgument);
}

MemberChange claim_of(std::uint64_t id, std::uint64_t incarnation) {
  MemberChange claim =
      change(Kind::kClaim, "n" + std::to_string(id), member(id).peer_address, "h:2");
  claim.id = base::MemberId(id);
  claim.incarnation = base::Incarnation(incarnation);
  return claim;
}

TEST(MemberChange, AClaimAddsOrReplacesOnceHoweverOftenItIsRepeated) {
  EXPECT_EQ(apply_change(three(), claim_of(2, 102)).value(), three());
  for (const std::uint64_t id : {2, 4}) {
    const MemberChange claim = claim_of(id, 7);
    raft::Configuration next = apply_change(three(), claim).value();
    ASSERT_EQ(next.learners.size(), 1u);
    EXPECT_TRUE(next.learners[0].promote);
    EXPECT_EQ(next.find_voter(claim.id), nullptr);
    EXPECT_EQ(apply_change(next, claim).value(), next);
    next.learners[0].incarnation = claim.incarnation;
    EXPECT_EQ(apply_change(next, claim).value(), next);
  }
}

TEST(MemberChange, AClaimTakesThePlaceOfAPlaceholder) {
  for (const bool learner : {true, false}) {
    MemberChange add = change(Kind::kAdd, member(4).peer_address, member(4).peer_address);
    add.id = base::MemberId(99);
    add.learner = learner;
    const raft::Configuration before = apply_change(three(), add).value();
    const raft::Configuration next = apply_change(before, claim_of(4, 7)).value();
    ASSERT_EQ(next.learners.size(), 1u);
    EXPECT_EQ(next.learners[0].name, "n4");
    EXPECT_EQ(next.learners[0].promote, !learner);
    EXPECT_EQ(apply_change(before, claim_of(5, 7))->learners.size(), 2u);
  }
}

TEST(MemberChange, AClaimFromAnotherAddressIsRefused) {
  MemberChange twin = claim_of(2, 7);
  twin.peer_address = "elsewhere:1";
  EXPECT_EQ(apply_change(three(), twin).status().code(), Code::kInvalidArgument);
}

TEST(MemberChange, AClaimUndoesNothingThatAnOperatorHasDecided) {
  const auto removed = apply_change(three(), change(Kind::kRemove, "n2")).value();
  EXPECT_EQ(apply_change(removed, claim_of(2, 7)).status().code(), Code::kInvalidArgument);
  const auto replaced = apply_change(three(), change(Kind::kReplace, "n2")).value();
  EXPECT_EQ(apply_change(replaced, claim_of(2, 102)).status().code(), Code::kInvalidArgument);
  raft::Configuration with_learner = three();
  with_learner.learners.push_back(member(4));
  EXPECT_FALSE(apply_change(with_learner, claim_of(4, 7))->learners[0].promote);
  EXPECT_EQ(apply_change(three(), claim_of(2, 0)).status().code(), Code::kInvalidArgument);
}

TEST(MemberChange, ANewNameMustBeTextAndAStoredOneStaysValid) {
  const auto add = [](const raft::Configuration& now, const std::string& name) {
    MemberChange asked = change(Kind::kAdd, name, "h:1");
    asked.id = base::MemberId(4);
    return apply_change(now, asked);
  };
  for (const char* good : {"München", "rack 1/node.2"}) EXPECT_TRUE(add(three(), good).is_ok());
  for (const std::string& bad : std::vector<std::string>{"e\x1b[31m", "a\nb", "m\xfcnchen", "a,b",
                                                         "a=b", " n4", base::to_hex(2)}) {
    const base::Status status = add(three(), bad).status();
    EXPECT_EQ(status.code(), Code::kInvalidArgument) << bad;
    EXPECT_EQ(status.detail().find_first_of("\x1b\n\xfc"), std::string::npos) << status.detail();
  }
  raft::Configuration old = add(three(), "n4").value();
  const std::string name = old.learners[0].name = "m\xfcnchen";
  EXPECT_TRUE(add(old, name).is_ok());
  EXPECT_TRUE(apply_change(old, change(Kind::kUpdate, name, "h:2")).is_ok());
  EXPECT_TRUE(apply_change(old, change(Kind::kRemove, name))->learners.empty());
}

TEST(MemberChange, RemoveTakesNamesAndIdsAndIsDoneOnce) {
  auto next = apply_change(three(), change(Kind::kRemove, "n2"));
  ASSERT_TRUE(next.is_ok());
  EXPECT_EQ(next->ids(), (std::vector{base::MemberId(1), base::MemberId(3)}));
  EXPECT_EQ(apply_change(three(), change(Kind::kRemove, base::to_hex(2))).value(), next.value());
  EXPECT_EQ(apply_change(next.value(), change(Kind::kRemove, "n2")).value(), next.value());
  const raft::Configuration alone{{member(1)}, {}, {}};
  EXPECT_EQ(apply_change(alone, change(Kind::kRemove, "n1")).status().code(),
            Code::kInvalidArgument);
}

TEST(MemberChange, ARemovedMemberIsRefusedUntilItIsAddedAgain) {
  auto next = apply_change(three(), change(Kind::kRemove, "n2"));
  ASSERT_TRUE(next.is_ok());
  EXPECT_TRUE(net::Revocations(next->revoked).has_member(base::MemberId(2)));
  MemberChange add = change(Kind::kAdd, "n2", "h:1");
  add.id = base::MemberId(2);
  EXPECT_EQ(apply_change(next.value(), add)->revoked, "");
}

TEST(MemberChange, RevokeTakesTheNumberOfACertificate) {
  auto next = apply_change(three(), change(Kind::kRevoke, "3FA0"));
  ASSERT_TRUE(next.is_ok()) << next.status().to_string();
  EXPECT_TRUE(net::Revocations(next->revoked).has_certificate("3FA0"));
  EXPECT_EQ(next->voters, three().voters);
  EXPECT_EQ(apply_change(next.value(), change(Kind::kRevoke, "3FA0")).value(), next.value());
  EXPECT_EQ(apply_change(next.value(), change(Kind::kUnrevoke, "3FA")).value(), next.value());
  EXPECT_EQ(apply_change(next.value(), change(Kind::kUnrevoke, "3FA0")).value(), three());
  for (const char* wrong : {"", "alice", "3fa0", "1 member:0000000000000001"})
    EXPECT_EQ(apply_change(three(), change(Kind::kRevoke, wrong)).status().code(),
              Code::kInvalidArgument)
        << wrong;
}

/// Otherwise an operator could not get rid of a member any more.
TEST(MemberChange, AFullListOfRevokedCertificatesKeepsNoMember) {
  raft::Configuration now = three();
  Code refused = Code::kOk;
  for (int i = 0; i < 1000 && refused == Code::kOk; ++i) {
    const auto next =
        apply_change(now, change(Kind::kRevoke, std::to_string(i) + std::string(30, 'A')));
    refused = next.status().code();
    if (next.is_ok()) now = next.value();
  }
  EXPECT_EQ(refused, Code::kTooLarge);
  net::Revocations removed(now.revoked);
  for (std::uint64_t id = 100; id < 400; ++id) removed.add_member(base::MemberId(id));
  now.revoked = removed.text();
  const auto next = apply_change(now, change(Kind::kRemove, "n2"));
  ASSERT_TRUE(next.is_ok()) << next.status().to_string();
  EXPECT_EQ(raft::check_next(next.value()), "");
}

TEST(MemberChange, ReplacePromotesNoLearner) {
  for (const bool promote : {false, true}) {
    raft::Configuration now = three();
    now.learners.emplace_back(member(4)).promote = promote;
    EXPECT_EQ(apply_change(now, change(Kind::kReplace, "n4"))->learners.at(0).promote, promote);
  }
}

TEST(MemberChange, AReplaceIsARepetitionOnlyWhileTheNewDirectoryWorks) {
  using enum Repetition;
  raft::CoreStatus leader;
  MemberChange again;
  const std::pair<std::function<void()>, Repetition> rows[] = {
      {[] {}, kYes},
      {[&] { again.peer_address = member(2).peer_address; }, kYes},
      {[&] { leader.peers.clear(); }, kYes},
      {[&] { leader.peers[0].progress.needs_snapshot = true; }, kYes},
      {[&] { leader.peers[0].silent_ticks = 5; }, kUnproven},
      {[&] { leader.peers[0].silent_ticks = 60; }, kNo},
      {[&] { leader.peers[0].progress.quarantined = true; }, kUnproven},
      {[&] { leader.peers[0].progress.stalled = true; }, kUnproven},
      {[&] { again.force = true; }, kNo},
      {[&] { again.peer_address = "new:1"; }, kNo},
      {[&] { again.client_address = "new:1"; }, kNo},
      {[&] { again.name = "n3"; }, kNo},
      {[&] { again.kind = Kind::kRemove; }, kNo}};
  for (const auto& row : rows) {
    leader = {};
    leader.configuration = three();
    leader.configuration.voters[1].replaced = base::Incarnation(7);
    leader.peers.emplace_back().id = member(2).id;
    again = change(Kind::kReplace, "n2");
    row.first();
    EXPECT_EQ(judge_repetition(leader, again, 5, 60), row.second) << "row " << &row - rows;
  }
}

TEST(MemberChange, ReplaceMakesAVoterALearnerThatIsBoundAnew) {
  auto next = apply_change(three(), change(Kind::kReplace, "n2", "new:1"));
  ASSERT_TRUE(next.is_ok());
  EXPECT_EQ(next->voters.size(), 2u);
  ASSERT_EQ(next->learners.size(), 1u);
  EXPECT_FALSE(next->learners[0].incarnation);
  EXPECT_EQ(next->learners[0].replaced, base::Incarnation(102));
  EXPECT_TRUE(next->learners[0].promote);
  EXPECT_EQ(apply_change(next.value(), change(Kind::kReplace, "n2", "new:1")).value(), next.value())
      << "the same change again should alter nothing before the new member was heard";
  EXPECT_EQ(next->learners[0].peer_address, "new:1");
  EXPECT_EQ(next->learners[0].name, "n2");
  const raft::Configuration alone{{member(1)}, {}, {}};
  EXPECT_EQ(apply_change(alone, change(Kind::kReplace, "n1")).status().code(),
            Code::kInvalidArgument);
}

TEST(MemberChange, PromoteAndUpdate) {
  raft::Configuration now = three();
  now.learners = {member(4)};
  EXPECT_TRUE(apply_change(now, change(Kind::kPromote, "n4"))->learners[0].promote);
  EXPECT_EQ(apply_change(now, change(Kind::kPromote, "n1")).value(), now)
      << "a voter should stay as it is";
  auto moved = apply_change(now, change(Kind::kUpdate, "n1", "", "c:1"));
  ASSERT_TRUE(moved.is_ok());
  EXPECT_EQ(moved->voters[0].client_address, "c:1");
  EXPECT_EQ(moved->voters[0].peer_address, now.voters[0].peer_address);
  EXPECT_EQ(apply_change(now, change(Kind::kUpdate, "n1")).status().code(), Code::kInvalidArgument);
  EXPECT_EQ(apply_change(now, change(Kind::kUpdate, "n9", "h:1")).status().code(),
            Code::kInvalidArgument);
  EXPECT_EQ(apply_change(now, change(Kind::kList, "")).value(), now);
}

TEST(RevocationsInQuarantine, LeaveOutAnAwaitedVoterOnlyWhileItsRemovalIsOpenAtTheLeader) {
  const base::MemberId leader(1), leaving(2), gone(3);
  net::Revocations revoked;
  revoked.add_member(gone);
  const std::string before = revoked.text();
  revoked.add_member(leaving);
  raft::CoreStatus core;
  core.configuration.revoked = revoked.text();
  core.configuration_index = base::Index(7);
  core.awaited = {{leaving}};
  core.peers.emplace_back().id = leader;
  raft::ProgressReport& told = core.peers[0].progress;
  told = {.last = base::Index(7), .durable = {}, .commit = base::Index(6), .applied = {}};
  EXPECT_EQ(revocations_in_quarantine(core), std::nullopt) << "no leader is known";
  core.leader = leader;
  EXPECT_EQ(revocations_in_quarantine(core), before);
  told.commit = base::Index(7);
  EXPECT_EQ(revocations_in_quarantine(core), std::nullopt) << "this member only lags";
  told = {};
  EXPECT_EQ(revocations_in_quarantine(core), std::nullopt) << "the leader has not reported yet";
}

TEST(OpenChange, IsNamedAtEachOfItsSteps) {
  const raft::Member a = member(1), b = member(2);
  raft::Member empty = b, promoted = b, moved = b;
  empty.replaced = std::exchange(empty.incarnation, {});
  promoted.promote = true;
  moved.peer_address = "elsewhere:1";
  const raft::Configuration both{{a, b}}, one{{a}}, learning{{a}, {}, {b}};
  const std::tuple<raft::Configuration, raft::Configuration, std::string> changes[] = {
      {both, one, "the removal of n2"},
      {learning, one, "the removal of n2"},
      {one, learning, "the addition of n2"},
      {both, {{a}, {}, {empty}}, "the replacement of n2"},
      {learning, {{a}, {}, {promoted}}, "the promotion of n2"},
      {{{a}, {}, {promoted}}, both, "the promotion of n2"},
      {both, {{a, moved}}, "the new address of n2"}};
  for (const auto& [from, to, text] : changes) {
    const auto named = [](std::optional<raft::Configuration> previous, raft::Configuration newest) {
      raft::CoreStatus leader;
      leader.previous_configuration = std::move(previous);
      leader.configuration = std::move(newest);
      return describe_open_change(leader);
    };
    const raft::Configuration first = raft::step_towards(from, to);
    EXPECT_EQ(named(from, first), text);
    EXPECT_EQ(named(std::nullopt, to), "");
    if (!first.joint()) continue;
    EXPECT_EQ(named(std::nullopt, first), text);
    EXPECT_EQ(named(first, to), text);
  }
}

}  // namespace
}  // namespace server
