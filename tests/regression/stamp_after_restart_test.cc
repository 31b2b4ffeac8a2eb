// The log begins anew right after the state if the state is ahead of it. The bug: the member then
// forgot the timestamp of the last applied entry. As leader, with a wall clock that was behind, it
// gave new entries earlier timestamps than committed ones. But timestamps must grow along the log.
//
// Found by holdfast-sim (seeds 74 and 196 of its first version).
#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "raft/core.h"
#include "storage/directory/data_directory.h"
#include "storage/log/memory_log.h"

namespace {

constexpr base::MemberId kSelf(1);

raft::Options options_of(const storage::LogStore& log) {
  raft::Options options;
  options.self = kSelf;
  options.incarnation = log.identity().incarnation;
  options.opening = log.opening();
  return options;
}

/// Steps the core, and completes each write that it asks for.
void step(raft::Core& core, raft::Input input, std::vector<raft::EntryPtr>& written) {
  const raft::Output output = core.step(std::move(input));
  for (const auto& request : output.persist) {
    written.insert(written.end(), request.entries.begin(), request.entries.end());
    step(core, raft::Persisted{request.ordinal}, written);
  }
}

/// Returns all entries that a single member writes until it leads and has accepted one proposal.
std::vector<raft::EntryPtr> entries_of_a_new_leader(raft::Core& core) {
  std::vector<raft::EntryPtr> written;
  for (int tick = 0; tick < 100 && core.status().role != raft::Role::kLeader; ++tick) {
    step(core, raft::Tick{1}, written);
  }
  raft::Proposal proposal;
  proposal.id = 1;
  proposal.stamp = base::HybridTime(1'000, 0);
  step(core, raft::Propose{{proposal}}, written);
  return written;
}

TEST(StampAfterRestart, NewEntriesAreStampedAfterTheAppliedOne) {
  auto disk = std::make_shared<storage::MemoryLogDisk>(
      storage::Identity{base::ClusterId(9), kSelf, base::Incarnation(5)});
  auto log = storage::MemoryLog::open(disk, 1);
  ASSERT_TRUE(log.is_ok());
  // The state is ahead of the log: entry 7 was applied before this member's own disk had it.
  kv::Position position;
  position.applied = base::Index(7);
  position.hash = base::ChainHash{77};
  position.time = base::HybridTime(900'000, 3);
  raft::Configuration alone;
  alone.voters = {{kSelf, base::Incarnation(5)}};
  auto recovered = storage::reconcile(*log.value(), position, alone);
  ASSERT_TRUE(recovered.is_ok()) << recovered.status().to_string();
  ASSERT_EQ(recovered->first(), base::Index(8)) << "the log must begin right after the state";

  raft::Core core(options_of(*log.value()), recovered.value());
  const auto written = entries_of_a_new_leader(core);
  ASSERT_GE(written.size(), 2u) << "the first entry of the term and the proposal must be written";
  base::HybridTime last = position.time;
  for (const auto& entry : written) {
    EXPECT_GT(entry->time, last) << "index " << entry->index.value;
    last = entry->time;
  }
}

}  // namespace
