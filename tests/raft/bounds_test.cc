// The core ignores messages with numbers that no honest member can have reached by now, such as a
// term far in the future (docs/rationale.md).
#include "raft/bounds.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

class Bounds : public ::testing::Test {
 protected:
  Bounds() {
    leader_ = cluster_.elect();
    cluster_.run(10);
    one_ = leader_ % 3 + 1;
    other_ = one_ % 3 + 1;
  }
  /// A message as `from` would send it to `to`, in the leader's term.
  Message message(std::uint64_t from, std::uint64_t to, MessageBody body) {
    Message message;
    message.from = MemberId(from);
    message.to = MemberId(to);
    message.incarnation = Incarnation(100 + from);
    message.opening = cluster_.node(from).options.opening;
    message.to_opening = cluster_.node(to).options.opening;
    message.term = cluster_.status(leader_).term;
    message.body = std::move(body);
    return message;
  }
  Term term(std::uint64_t id) { return cluster_.status(id).term; }

  Cluster cluster_{3};
  std::uint64_t leader_ = 0, one_ = 0, other_ = 0;
};

TEST_F(Bounds, AnImpossibleTermIsNotTakenOver) {
  Message beat = message(other_, one_, Heartbeat());
  beat.from = MemberId(77);
  const Term before = term(one_);
  for (const std::uint64_t far :
       {~std::uint64_t{0}, std::uint64_t{1} << 63, before.value + kMostTermsAhead + 1}) {
    beat.term = Term(far);
    cluster_.inject(beat);
    EXPECT_EQ(term(one_), before);
  }
  beat.term = before + 5;
  cluster_.inject(beat);
  EXPECT_EQ(term(one_), before + 5)
      << "a possible term counts: this sender may be in a newer configuration";
}

/// An empty directory has no term of its own to compare with. There the sender's generation tells
/// which terms are possible: each generation begins with terms that are higher by kGenerationSpan.
TEST_F(Bounds, AnEmptyDirectoryCountsFromTheSendersGeneration) {
  cluster_.join(4);
  Message beat = message(leader_, 1, Heartbeat());
  beat.to = MemberId(4);
  beat.term = Term(3 * kGenerationSpan + 7);
  cluster_.inject(beat);
  EXPECT_EQ(term(4), Term());
  beat.generation = 3;
  cluster_.inject(beat);
  EXPECT_EQ(term(4), beat.term);
}

/// What a log held when it was opened is durable. So no honest member recovers more than it calls
/// durable, not even one that calls nothing durable.
TEST_F(Bounds, WhatWasRecoveredIsDurable) {
  Message beat = message(leader_, one_, Heartbeat());
  beat.term = beat.term.next();
  beat.recovered = Ordinal{1, 1};
  cluster_.inject(beat);
  EXPECT_LT(term(one_), beat.term);
  beat.durable = beat.recovered;
  cluster_.inject(beat);
  EXPECT_EQ(term(one_), beat.term);
}

/// A message with a false epoch must not shut its sender out, which goes on with the right epoch.
TEST_F(Bounds, AnOpeningHasOneEpoch) {
  for (const std::uint64_t more : {std::uint64_t{1}, std::uint64_t{1'000'000}, ~std::uint64_t{7}}) {
    Message beat = message(leader_, one_, Heartbeat());
    beat.opening.epoch += more;
    cluster_.inject(beat);
  }
  cluster_.run(100);
  EXPECT_FALSE(cluster_.status(leader_).quarantined);
  EXPECT_EQ(cluster_.leader(), leader_);

  // A false epoch that is too low does no harm either, nor does one that is heard before the right
  // one.
  cluster_.restart(leader_);
  leader_ = cluster_.elect();
  Message lower = message(leader_, one_, Heartbeat());
  lower.opening.epoch -= 1;
  cluster_.inject(lower);
  cluster_.run(100);
  EXPECT_FALSE(cluster_.status(leader_).quarantined);
  EXPECT_EQ(cluster_.status(one_).leader, MemberId(cluster_.leader()));
  leader_ = cluster_.leader();
  one_ = leader_ % 3 + 1;
  cluster_.restart(one_);
  Message beat = message(leader_, one_, Heartbeat());
  beat.opening.epoch += 3;
  cluster_.inject(beat);
  cluster_.run(100);
  EXPECT_FALSE(cluster_.status(leader_).quarantined);
  EXPECT_EQ(cluster_.status(one_).leader, MemberId(leader_));
}

TEST_F(Bounds, AFollowerIgnoresASecondLeaderOfTheSameTerm) {
  cluster_.inject(message(other_, one_, Heartbeat()));
  EXPECT_EQ(cluster_.status(one_).leader, MemberId(leader_));
  cluster_.isolate(leader_);
  cluster_.tick(one_, 29);
  cluster_.inject(message(other_, one_, Heartbeat()));
  EXPECT_EQ(cluster_.status(one_).leader, MemberId(leader_));
}

/// An entry is refused if no honest clock can have given its timestamp. That it is called committed
/// changes nothing.
TEST_F(Bounds, TimestampsAfterTheYear3000AreRefusedEvenInCommittedEntries) {
  const auto offer = [&](HybridTime time) {
    const Index last = cluster_.status(one_).last;
    const auto before = *cluster_.core(one_).meta_at(last);
    auto entry = std::make_shared<Entry>();
    entry->index = last.next();
    entry->term = term(leader_);
    entry->time = time;
    entry->hash = chain_hash(before.hash, *entry);
    const AppendEntries body{last, before.term, before.hash, {entry}, entry->index, Index()};
    cluster_.inject(message(leader_, one_, body));
    return cluster_.status(one_).last == entry->index;
  };
  EXPECT_FALSE(offer(HybridTime(~std::uint64_t{0})));
  EXPECT_FALSE(offer(HybridTime(kNewestTime.value + 1)));
  EXPECT_TRUE(offer(kNewestTime));
}

/// Timestamps must grow along the log. So if the log ends with a timestamp in the future, a new
/// leader can only raise the last timestamp by one for each entry.
TEST_F(Bounds, ALeaderWhoseLogEndsInTheFutureAddsOneToEachTimestamp) {
  const HybridTime future(std::uint64_t{20'000'000'000'000}, std::uint16_t{0});
  const HybridTime now(std::uint64_t{1'700'000'000'000}, std::uint16_t{0});
  cluster_.step(leader_, Propose{{Proposal{1, future, "late"}}});
  cluster_.run(10);
  for (std::uint64_t id = 1; id <= 3; ++id) cluster_.step(id, NewestStamp{now});
  cluster_.crash(leader_);
  const std::uint64_t next = cluster_.elect();
  EXPECT_TRUE(cluster_.has_traced(next, TraceKind::kStampsAhead));
  cluster_.step(next, Propose{{Proposal{2, now, "value"}}});
  cluster_.run(10);
  EXPECT_EQ(cluster_.status(next).commit, cluster_.status(next).last);
  EXPECT_EQ(cluster_.node(next).disk.entries.back()->time.value, future.value + 2);
  // The hybrid clock of the leader follows its log. It skips a timestamp when a proposal is
  // refused.
  cluster_.step(next, Propose{{Proposal{3, HybridTime(future.value + 9), "later"}}});
  cluster_.run(10);
  EXPECT_EQ(cluster_.status(next).role, Role::kLeader);
  EXPECT_EQ(cluster_.status(next).commit, cluster_.status(next).last);
}

/// This member has lost a vote. A term that another member named before this member's restart may
/// be lower than the term of that vote, so it proves nothing.
TEST_F(Bounds, MessagesFromBeforeTheRestartEndNoQuarantine) {
  const Message early = message(other_, one_, ReadIndexRequest{1});
  cluster_.crash(one_);
  cluster_.node(one_).disk.quarantined = true;
  cluster_.restart(one_);
  cluster_.cut(other_, one_);
  cluster_.inject(early);
  cluster_.run(50);
  EXPECT_TRUE(cluster_.status(one_).quarantined)
      << "one voter has not told its term since the restart";
  cluster_.heal();
  cluster_.run(50);
  EXPECT_FALSE(cluster_.status(one_).quarantined);
}

}  // namespace
}  // namespace raft::testing
