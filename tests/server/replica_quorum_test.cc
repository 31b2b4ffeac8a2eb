// Changes of the members that would take the quorum away, with the real core (members.h).
#include <gtest/gtest.h>

#include "tests/server/members.h"

namespace server {
namespace {

class Quorum : public ::testing::Test {
 protected:
  using Change = MemberChange::Kind;

  explicit Quorum(std::size_t count = 3) : members_(count), leader_(members_.elect()) {
    for (std::size_t i = 0; i < count; ++i) {
      if (&members_.at(i) != &leader_) followers_.push_back(&members_.at(i));
    }
    pass(10);
  }
  void pass(int ticks) {
    for (int i = 0; i < ticks; ++i) members_.tick();
  }
  static std::string name(testing::Member& member) {
    for (const base::MemberId id : member.status().core.configuration.ids()) {
      const auto peers = member.status().core.peers;
      if (std::ranges::count(peers, id, &raft::PeerStatus::id) == 0) return base::to_hex(id.value);
    }
    return "";
  }
  static MemberChange change_of(Change kind, testing::Member& whom) {
    MemberChange change;
    change.kind = kind;
    change.name = name(whom);
    return change;
  }
  base::Status ask(const MemberChange& change) {
    leader_.replica().change_members(++request_, change);
    for (int i = 0; i < 500 && !leader_.finished.contains(request_); ++i) members_.tick();
    if (!leader_.finished.contains(request_)) return {base::Code::kTimeout, "no answer"};
    return leader_.finished.at(request_).status;
  }
  base::Status ask(Change kind, testing::Member& whom, const std::string& peer_address = "") {
    MemberChange change = change_of(kind, whom);
    change.peer_address = peer_address;
    return ask(change);
  }
  bool writes() {
    leader_.replica().write(++request_, "x");
    leader_.replica().pump();
    pass(5);
    return leader_.finished.contains(request_) && leader_.finished.at(request_).status.is_ok();
  }
  void expect_refused(const base::Status& status, const std::string& why) {
    EXPECT_EQ(status.code(), base::Code::kInvalidArgument) << status.to_string();
    EXPECT_NE(status.detail().find(why), std::string::npos) << status.to_string();
    EXPECT_TRUE(writes());
  }

  testing::Members members_;
  testing::Member& leader_;
  std::vector<testing::Member*> followers_;
  std::uint64_t request_ = 0;
};

TEST_F(Quorum, IsKeptAlsoIfAMemberHasDiedAMomentAgo) {
  members_.isolate(*followers_[0], true);
  const std::string dead = name(*followers_[0]) + " does not acknowledge";
  for (testing::Member* whom : {followers_[1], &leader_}) {
    expect_refused(ask(Change::kRemove, *whom), dead);
    expect_refused(ask(Change::kReplace, *whom), dead);
    expect_refused(ask(Change::kUpdate, *whom, "elsewhere:1"), dead);
  }
  MemberChange harmless = change_of(Change::kUpdate, leader_);
  harmless.client_address = "door:1";
  EXPECT_TRUE(ask(harmless).is_ok());
  EXPECT_TRUE(ask(Change::kUpdate, *followers_[0], "elsewhere:1").is_ok());
  EXPECT_TRUE(ask(Change::kRemove, *followers_[0]).is_ok());
  EXPECT_TRUE(writes());
}

TEST_F(Quorum, DoesNotCountAMemberWhoseLogHangs) {
  followers_[0]->log_hangs = true;
  expect_refused(ask(Change::kRemove, *followers_[1]), name(*followers_[0]));
  EXPECT_TRUE(ask(Change::kReplace, *followers_[0]).is_ok());
}

TEST_F(Quorum, WaitsLongerForAProofWhereCommitsAreSlow) {
  for (testing::Member* each : followers_) each->log_hangs = true;
  leader_.replica().change_members(100, change_of(Change::kRemove, *followers_[1]));
  pass(50);
  followers_[1]->log_hangs = false;
  pass(180);
  followers_[0]->log_hangs = false;
  pass(20);
  EXPECT_EQ(code_of(leader_, 100), base::Code::kOk);
}

TEST_F(Quorum, DoesNotCountAMemberInQuarantine) {
  raft::CoreStatus core = leader_.status().core;
  raft::Configuration next = core.configuration;
  std::erase_if(next.voters, [&](const raft::Member& each) { return each.id == core.peers[0].id; });
  EXPECT_TRUE(check_quorum(core, next, core.last).is_ok());
  core.peers[1].progress.quarantined = true;
  expect_refused(check_quorum(core, next, core.last), "is in quarantine");
}

TEST_F(Quorum, CanBeGivenUpByForce) {
  members_.isolate(*followers_[0], true);
  MemberChange forced = change_of(Change::kRemove, *followers_[1]);
  forced.force = true;
  leader_.replica().change_members(++request_, forced);
  EXPECT_TRUE(leader_.status().core.configuration.joint());
}

TEST_F(Quorum, AChangeThatWaitsEndsWithTheLeadership) {
  members_.isolate(leader_, true);
  const base::Status status = ask(Change::kRemove, *followers_[0]);
  EXPECT_EQ(status.code(), base::Code::kNoLeader) << status.to_string();
}

class QuorumOfFive : public Quorum {
 protected:
  QuorumOfFive() : Quorum(5) {}
};

TEST_F(QuorumOfFive, CountsEachOfTwoChangesAtOnce) {
  members_.isolate(*followers_[0], true);
  leader_.replica().change_members(100, change_of(Change::kRemove, *followers_[1]));
  leader_.replica().change_members(101, change_of(Change::kRemove, *followers_[2]));
  pass(20);
  EXPECT_EQ(code_of(leader_, 100), base::Code::kOk);
  EXPECT_EQ(code_of(leader_, 101), base::Code::kUnavailable);
  EXPECT_TRUE(ask(Change::kRemove, *followers_[2]).is_ok()) << "two of three voters work then";
  expect_refused(ask(Change::kRemove, *followers_[3]), "1 of 2 voters");
}

TEST_F(Quorum, AListHasWhatIsCommittedAndNamesTheOpenChange) {
  const auto list = [&](bool uncommitted = false) {
    MemberChange question;
    question.uncommitted = uncommitted;
    EXPECT_TRUE(ask(question).is_ok());
    return leader_.finished.at(request_);
  };
  const base::MemberId id = testing::id_of(*followers_[0]);
  const std::string shown = leader_.status().core.configuration.find(id)->name.empty()
                                ? name(*followers_[0])
                                : leader_.status().core.configuration.find(id)->name;
  MemberChange add = change_of(Change::kAdd, *followers_[0]);
  add.id = id;
  add.peer_address = "learner:1";
  add.learner = true;
  const std::pair<MemberChange, std::string> changes[] = {
      {change_of(Change::kRemove, *followers_[0]), "the removal of " + shown},
      {add, "the addition of " + add.name},
      {change_of(Change::kRemove, *followers_[0]), "the removal of " + add.name}};
  for (auto [change, text] : changes) {
    SCOPED_TRACE(text);
    const RequestOutcome before = list();
    EXPECT_EQ(before.open_change, "");
    for (testing::Member* each : followers_) each->log_hangs = true;
    change.force = true;
    leader_.replica().change_members(++request_, change);
    pass(2);
    EXPECT_EQ(*list().members, *before.members);
    EXPECT_EQ(list().open_change, text);
    EXPECT_NE(*list(true).members, *before.members);

    for (testing::Member* each : followers_) each->log_hangs = false;
    pass(20);
    EXPECT_NE(list().members->find(id) == nullptr, before.members->find(id) == nullptr);
  }
}

// The successor cannot know whether the old leader has committed and acknowledged the change.
TEST_F(Quorum, ANewLeaderListsTheMembersAfterItsFirstCommit) {
  MemberChange add;
  add.kind = Change::kAdd;
  add.name = "learner";
  add.id = base::MemberId(77);
  add.peer_address = "learner:1";
  add.learner = add.force = true;
  for (testing::Member* each : followers_) each->log_hangs = true;
  leader_.replica().change_members(++request_, add);
  pass(2);
  members_.isolate(leader_, true);
  // Only the votes are synced, so the first entry of the new term stays uncommitted.
  testing::Member* successor = nullptr;
  for (int i = 0; i < 500 && successor == nullptr; ++i) {
    for (testing::Member* each : followers_) {
      each->log_hangs = false;
      each->complete_log();
      each->log_hangs = true;
    }
    pass(1);
    for (testing::Member* each : followers_) successor = each->leads() ? each : successor;
  }
  ASSERT_NE(successor, nullptr);
  ASSERT_TRUE(successor->status().core.previous_configuration);

  successor->replica().change_members(++request_, {});
  for (testing::Member* each : followers_) each->log_hangs = false;
  pass(2);
  const RequestOutcome list = successor->finished.at(request_);
  EXPECT_NE(list.members->find(add.id), nullptr);
  EXPECT_EQ(list.open_change, "");
}

class QuorumOfTwo : public Quorum {
 protected:
  QuorumOfTwo() : Quorum(2) {}
};

TEST_F(QuorumOfTwo, IsNotStakedOnANewAddress) {
  expect_refused(ask(Change::kUpdate, *followers_[0], "elsewhere:1"), "its new address");
}

TEST_F(QuorumOfTwo, IsNotStakedOnALearnerThatHasJustStopped) {
  MemberChange add = change_of(Change::kAdd, *followers_[0]);
  const MemberChange promote = change_of(Change::kPromote, *followers_[0]);
  add.id = leader_.status().core.peers[0].id;
  add.peer_address = "learner:1";
  add.learner = true;
  ASSERT_TRUE(ask(Change::kRemove, *followers_[0]).is_ok());
  ASSERT_TRUE(ask(add).is_ok());
  pass(100);
  members_.isolate(*followers_[0], true);
  EXPECT_TRUE(ask(promote).is_ok());
  pass(10);
  EXPECT_TRUE(writes());
  members_.isolate(*followers_[0], false);
  pass(100);
  EXPECT_EQ(leader_.status().core.configuration.voters.size(), 2U);
}

}  // namespace
}  // namespace server
