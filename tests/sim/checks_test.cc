// Tests of the simulator's checks (checks.h) in cases where they once missed a violation or
// reported a wrong one: elections that overlap, and repairs that end.
#include "sim/checks/checks.h"

#include <gtest/gtest.h>

#include <memory>

namespace sim {
namespace {

class LeaderCompleteness : public ::testing::Test {
 protected:
  LeaderCompleteness() : journal_(queue_), checks_(journal_, 3, false) {}

  void lead(std::size_t node, std::uint64_t term, std::uint64_t index) {
    checks_.traced(node, {raft::TraceKind::kBecameLeader, base::Term(term), base::Index(index),
                          base::MemberId(), ""});
  }
  void commit(std::uint64_t term) {
    auto entry = std::make_shared<raft::Entry>();
    entry->index = checks_.ledger().last().next();
    entry->term = base::Term(term);
    entry->kind = raft::EntryKind::kEmpty;
    entry->time = base::HybridTime(entry->index.value);
    entry->hash = raft::chain_hash(checks_.ledger().hash_at(checks_.ledger().last()), *entry);
    checks_.committed(0, {entry});
  }

  EventQueue queue_;
  Journal journal_;
  Checks checks_;
};

TEST_F(LeaderCompleteness, WhoLacksWhatIsCommittedIsFound) {
  lead(0, 1, 0);
  commit(1);
  commit(1);
  lead(1, 2, 1);
  ASSERT_TRUE(journal_.violation().has_value());
  EXPECT_NE(journal_.violation()->find("leader completeness"), std::string::npos);
}

/// Its votes were given before the leader of the later term was elected. Seeds 2240 and 15049 of
/// the simulator met this.
TEST_F(LeaderCompleteness, WhoIsElectedLateNeedNotHaveWhatALaterTermCommitted) {
  lead(0, 1, 0);
  commit(1);
  lead(1, 3, 1);
  commit(3);
  lead(2, 2, 1);
  EXPECT_EQ(journal_.violation().value_or(""), "");
}

TEST_F(LeaderCompleteness, ButWhatWasCommittedBefore) {
  lead(0, 1, 0);
  commit(1);
  lead(1, 3, 1);
  commit(3);
  lead(2, 2, 0);
  EXPECT_TRUE(journal_.violation().has_value());
}

/// One entry, which the nodes 0 and 1 of five have synced.
class Majority : public ::testing::Test {
 protected:
  Majority() : journal_(queue_), checks_(journal_, 5) {
    entry_->index = base::Index(1);
    entry_->term = base::Term(1);
    entry_->kind = raft::EntryKind::kEmpty;
    entry_->time = base::HybridTime(1);
    entry_->hash = raft::chain_hash(base::ChainHash(), *entry_);
    sync(0);
    sync(1);
  }

  void sync(std::size_t node) {
    raft::PersistRequest request;
    request.entries = {entry_};
    checks_.synced(node, {request});
  }
  static raft::Configuration first_voters(std::uint64_t count) {
    raft::Configuration configuration;
    for (std::uint64_t id = 1; id <= count; ++id) {
      configuration.voters.push_back({base::MemberId(id)});
    }
    return configuration;
  }
  std::string violation_after_apply() {
    checks_.committed(1, {entry_});
    return journal_.violation().value_or("");
  }

  EventQueue queue_;
  Journal journal_;
  Checks checks_;
  std::shared_ptr<raft::Entry> entry_ = std::make_shared<raft::Entry>();
};

/// The leader's apply is behind, so a follower hands the entry to apply first. By then other voters
/// have decided on a later entry. Seed 1567 of the simulator counted among those.
TEST_F(Majority, IsCountedAmongTheVotersThatDecided) {
  checks_.decided(0, base::Term(1), base::Index(1), first_voters(3));
  // The later voter, node 4, holds another first entry. So a count among the later voters fails.
  raft::PersistRequest request;
  for (std::uint64_t index = 1; index <= 2; ++index) {
    auto other = std::make_shared<raft::Entry>(*entry_);
    other->index = base::Index(index);
    other->hash.value += index;
    request.entries.push_back(other);
  }
  checks_.synced(4, {request});
  raft::Configuration later;
  later.voters.push_back({base::MemberId(5)});
  checks_.decided(0, base::Term(1), base::Index(2), later);
  EXPECT_EQ(violation_after_apply(), "");
}

TEST_F(Majority, ComesTooLateAfterTheCommit) {
  checks_.decided(0, base::Term(1), base::Index(1), first_voters(5));
  sync(2);
  EXPECT_NE(violation_after_apply().find("not synced on a majority"), std::string::npos);
}

/// A later leader may still replace such an entry (figure 8 of the Raft paper).
TEST_F(Majority, ForAnEntryOfAnEarlierTermIsNotEnough) {
  checks_.decided(0, base::Term(2), base::Index(1), first_voters(3));
  EXPECT_NE(violation_after_apply().find("not synced on a majority"), std::string::npos);
}

TEST_F(Majority, MustHoldTheEntryThatIsApplied) {
  checks_.decided(0, base::Term(1), base::Index(1), first_voters(3));
  entry_->time = base::HybridTime(2);
  entry_->hash = raft::chain_hash(base::ChainHash(), *entry_);
  EXPECT_NE(violation_after_apply().find("not synced on a majority"), std::string::npos);
}

/// Node 2 has an entry of a later term, so the nodes 0 and 1 would vote for it.
TEST_F(Majority, IsNotEnoughIfAMemberWithoutTheEntryCouldBeElected) {
  auto later = std::make_shared<raft::Entry>(*entry_);
  later->term = base::Term(2);
  later->hash = raft::chain_hash(base::ChainHash(), *later);
  raft::PersistRequest request;
  request.entries = {later};
  checks_.synced(2, {request});
  checks_.decided(0, base::Term(1), base::Index(1), first_voters(3));
  EXPECT_NE(violation_after_apply().find("node 2 could be elected"), std::string::npos);
}

TEST_F(Majority, IsMissingIfNoLeaderCommitted) {
  EXPECT_NE(violation_after_apply().find("which nobody committed"), std::string::npos);
}

/// In the step that commits a joint configuration, the leader goes on to the new voters alone.
TEST(JointConfiguration, NeedsAMajorityOfTheOutgoingVoters) {
  const auto voters = [](std::uint64_t count) {
    std::vector<raft::Member> members(count);
    for (std::uint64_t i = 0; i < count; ++i) {
      members[i].id = base::MemberId(i + 1);
      members[i].name = "n" + std::to_string(i);
      members[i].peer_address = members[i].name + ":1";
    }
    return members;
  };
  raft::Configuration after, joint;
  after.voters = joint.voters = voters(3);
  joint.outgoing = voters(5);
  auto entry = std::make_shared<raft::Entry>();
  entry->index = base::Index(1);
  entry->term = base::Term(1);
  entry->kind = raft::EntryKind::kConfiguration;
  entry->time = base::HybridTime(1);
  entry->payload = raft::encode(joint);
  entry->hash = raft::chain_hash(base::ChainHash(), *entry);
  EventQueue queue;
  Journal journal(queue);
  Checks checks(journal, 5);
  raft::PersistRequest request;
  request.entries = {entry};
  checks.synced(0, {request});
  checks.synced(1, {request});
  checks.decided(0, entry->term, entry->index, after);
  checks.committed(0, {entry});
  EXPECT_NE(journal.violation().value_or("").find("not synced on a majority"), std::string::npos);
}

/// A write may truncate acknowledged entries and put them back at once. They were never away then.
TEST(Acknowledged, StaysForTheTerm) {
  EventQueue queue;
  Journal journal(queue);
  Checks checks(journal, 3);
  std::vector<raft::EntryPtr> log;
  const auto entry = [&](std::uint64_t term) {
    auto made = std::make_shared<raft::Entry>();
    made->index = base::Index(log.size() + 1);
    made->term = base::Term(term);
    made->kind = raft::EntryKind::kEmpty;
    made->hash = raft::chain_hash(log.empty() ? base::ChainHash() : log.back()->hash, *made);
    log.push_back(made);
    return made;
  };
  const auto write = [&](std::uint64_t term, std::uint64_t from,
                         std::vector<raft::EntryPtr> entries) {
    raft::PersistRequest request;
    request.term = base::Term(term);
    if (from > 0) request.truncate_from = base::Index(from);
    request.entries = std::move(entries);
    checks.synced(0, {request});
  };
  checks.opened(0, raft::Recovered(), {});
  write(5, 0, {entry(5), entry(5), entry(5)});
  raft::Message message;
  message.term = base::Term(5);
  message.body = raft::AppendEntriesReply{true, base::Index(2), base::Index(), false, false, {}};
  checks.sent(0, message);
  write(5, 3, {});
  write(5, 2, {log[1], log[2]});
  EXPECT_EQ(journal.violation().value_or(""), "");
  write(5, 2, {});
  EXPECT_NE(journal.violation().value_or("").find("truncates what it ack"), std::string::npos);
}

/// After its repair a member may continue in a lower epoch than the one that it lost. Seed 11384 of
/// the simulator met this.
TEST(Ordinals, AreCountedAnewFromTheEndOfAQuarantine) {
  EventQueue queue;
  Journal journal(queue);
  Checks checks(journal, 3);
  const auto sync = [&](base::Ordinal ordinal, bool ends) {
    raft::PersistRequest request;
    request.ordinal = ordinal;
    request.end_quarantine = ends;
    checks.synced(0, {request});
  };
  const auto open = [&](base::Ordinal ordinal) {
    raft::Recovered recovered;
    recovered.recovered_ordinal = recovered.durable_ordinal = ordinal;
    checks.opened(0, recovered, ordinal);
  };
  sync({9, 24}, false);
  checks.data_lost(0, Notice::kPerhaps);
  sync({9, 3}, true);
  open({9, 3});
  EXPECT_EQ(journal.violation().value_or(""), "");
  open({9, 2});
  EXPECT_TRUE(journal.violation().has_value());
}

}  // namespace
}  // namespace sim
