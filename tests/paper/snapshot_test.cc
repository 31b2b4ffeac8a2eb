// Snapshots (section 7 and figure 13 of the Raft paper). Unlike in the paper, chunks have numbers
// instead of byte offsets, and each chunk is answered.
#include <gtest/gtest.h>

#include "tests/paper/one_member.h"
#include "tests/raft/cluster.h"

namespace raft::paper {
namespace {

using testing::Cluster;

InstallSnapshot chunk_of(const std::vector<EntryPtr>& log, std::uint64_t index, std::uint64_t chunk,
                         bool done) {
  InstallSnapshot body;
  body.transfer = 1;
  const Entry& last = *log.at(index - 1);
  body.snapshot = {last.index, last.term, last.hash, last.time, encode(voters(3))};
  body.chunk = chunk;
  body.data = std::make_shared<const std::string>("chunk " + std::to_string(chunk));
  body.done = done;
  return body;
}

/// Sends `member` a snapshot of `log` up to `index` in a single chunk, and installs it.
void install(OneMember& member, const std::vector<EntryPtr>& log, std::uint64_t index) {
  const InstallSnapshot body = chunk_of(log, index, 0, true);
  Output output = member.hear(2, 5, body);
  member.persist();
  ASSERT_EQ(output.snapshot_stores.size(), 1u);
  output = member.step(SnapshotStored{output.snapshot_stores[0].id, true});
  ASSERT_TRUE(output.install_snapshot.has_value());
  member.step(SnapshotInstalled{body.snapshot});
  member.persist();
}

/// Figure 13, receiver 1: a leader of an older term is refused.
TEST(Snapshot, AnOldTermIsRefused) {
  OneMember member({.log = {1}, .term = 7});
  const Output output = member.hear(2, 5, chunk_of(make_log({1, 5, 5}), 3, 0, true));
  EXPECT_TRUE(output.snapshot_stores.empty());
  EXPECT_EQ(member.status().term, Term(7));
}

/// Receiver 2 to 4: a chunk is stored only if it is the next one.
TEST(Snapshot, ChunksAreTakenInOrder) {
  const auto log = make_log({5, 5, 5, 5});
  OneMember member;
  Output output = member.hear(2, 5, chunk_of(log, 4, 1, false));
  EXPECT_TRUE(output.snapshot_stores.empty()) << "a snapshot must begin with chunk 0";
  output = member.hear(2, 5, chunk_of(log, 4, 0, false));
  ASSERT_EQ(output.snapshot_stores.size(), 1u);
  output = member.step(SnapshotStored{output.snapshot_stores[0].id, true});
  ASSERT_EQ(output.snapshot_stores.size(), 1u) << "the early chunk has waited for its turn";
  EXPECT_EQ(output.snapshot_stores[0].chunk, 1u);
  output = member.step(SnapshotStored{output.snapshot_stores[0].id, true});
  EXPECT_FALSE(output.install_snapshot.has_value()) << "there is more to come";
  output = member.hear(2, 5, chunk_of(log, 4, 1, false));
  EXPECT_TRUE(output.snapshot_stores.empty()) << "a repeated chunk must not be stored again";
  output = member.hear(2, 5, chunk_of(log, 4, 2, true));
  member.persist();
  ASSERT_EQ(output.snapshot_stores.size(), 1u);
  output = member.step(SnapshotStored{output.snapshot_stores[0].id, true});
  EXPECT_TRUE(output.install_snapshot.has_value());
}

/// Receiver 6: if the log has the last entry of the snapshot, the entries after it are kept.
TEST(Snapshot, EntriesAfterTheSnapshotAreKept) {
  const auto log = make_log({1, 5, 5, 5, 5});
  OneMember member({.log = {1, 5, 5, 5, 5}});
  member.tell(2, 5, chunk_of(log, 3, 0, true));
  EXPECT_EQ(member.log(), (Terms{1, 5, 5, 5, 5}));
  EXPECT_EQ(member.status().commit, Index(3)) << "everything in a snapshot is committed";
}

/// Receiver 7: otherwise the whole log is discarded.
TEST(Snapshot, ALogThatDisagreesIsDiscarded) {
  OneMember member({.log = {1, 2, 2, 2, 2}});
  install(member, make_log({1, 5, 5}), 3);
  EXPECT_TRUE(member.log().empty());
  EXPECT_EQ(member.status().first, Index(4));
  EXPECT_EQ(member.status().last, Index(3));
}

/// Receiver 8: the member takes over the state and the configuration of the snapshot.
TEST(Snapshot, StateAndConfigurationAreTakenOver) {
  OneMember member({.configuration = voters(1)});
  const auto log = make_log({1, 5, 5});
  Output output = member.hear(2, 5, chunk_of(log, 3, 0, true));
  member.persist();
  ASSERT_EQ(output.snapshot_stores.size(), 1u);
  member.step(SnapshotStored{output.snapshot_stores[0].id, true});
  member.step(SnapshotInstalled{chunk_of(log, 3, 0, true).snapshot});
  EXPECT_EQ(member.status().applied, Index(3));
  EXPECT_EQ(member.status().commit, Index(3));
  EXPECT_EQ(member.status().configuration, voters(3));
}

/// A snapshot that arrives late, when the member has applied more than it holds, changes nothing.
TEST(Snapshot, ALateSnapshotTakesNothingBack) {
  OneMember member({.log = {1, 5, 5, 5}});
  member.append_from(2, 5, make_log({1, 5, 5, 5}), 4, 4, 4);
  member.apply();
  const Output output = member.hear(2, 5, chunk_of(make_log({1, 5}), 2, 0, true));
  EXPECT_TRUE(output.snapshot_stores.empty());
  EXPECT_EQ(member.status().applied, Index(4));
  EXPECT_EQ(member.log(), (Terms{1, 5, 5, 5}));
}

/// If the leader has cut off entries that a follower needs, it sends a snapshot, and then the
/// entries after it.
TEST(Snapshot, AFollowerThatNeedsCutEntriesGetsASnapshot) {
  Cluster cluster(3);
  const std::uint64_t leader = cluster.elect();
  cluster.run(10);
  const std::uint64_t behind = leader % 3 + 1;
  cluster.isolate(behind);
  for (int i = 0; i < 20; ++i) cluster.propose(leader, "x");
  cluster.run(50);
  for (const std::uint64_t id : {leader, behind % 3 + 1}) {
    cluster.cut_log(id, cluster.status(leader).commit.previous());
  }
  cluster.heal();
  cluster.run(300);
  EXPECT_TRUE(cluster.has_traced(behind, TraceKind::kSnapshotInstalled));
  EXPECT_EQ(cluster.status(behind).last, cluster.status(cluster.leader()).last);
  EXPECT_EQ(cluster.node(behind).applied_entries.size(),
            cluster.node(leader).applied_entries.size());
}

}  // namespace
}  // namespace raft::paper
