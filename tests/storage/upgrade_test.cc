// The cluster version in the state machine: how it rises, and what later versions change.
#include <gtest/gtest.h>

#include "kv/row.h"
#include "kv/scrub.h"
#include "kv/state_machine.h"
#include "storage/state/memory_engine.h"

namespace kv {
namespace {

class UpgradeTest : public testing::Test {
 protected:
  static constexpr Term kTerm{2};
  static constexpr SessionId kSession{1};

  UpgradeTest() {
    limits_.visited_bytes = 10'000;
    open();
    apply(OpenSession{kSession});
  }
  void open() {
    if (machine_ != nullptr) CHECK(machine_->flush().is_ok());
    machine_.reset();
    machine_ = StateMachine::open(engine(), limits_, 0).value();
  }
  std::unique_ptr<Engine> engine() { return std::make_unique<storage::MemoryEngine>(disk_); }
  base::Result<std::vector<Reply>> try_apply(Command command) {
    const AppliedEntry entry{machine_->position().applied.next(), kTerm, {}, {}, command, {}};
    return machine_->apply({&entry, 1}, {});
  }
  Reply apply(Command command) { return try_apply(std::move(command)).value().at(0); }
  base::Code run(std::vector<Operation> then, std::vector<Compare> compares = {}) {
    return apply(Write{kSession, ++sequence_, 0, {std::move(compares), std::move(then)}}).code;
  }
  ScrubDigests scrub() {
    ScrubReading reading(machine_->snapshot().value());
    while (reading.advance(SIZE_MAX).value()) continue;
    return reading.digests();
  }
  /// Changes the last outcome behind the back of the state machine.
  void alter_outcome(void (*alter)(Reply&)) {
    CHECK(machine_->flush().is_ok());
    machine_.reset();
    const std::string key = outcome_key(kSession, sequence_);
    Outcome outcome = decode_outcome(*engine()->get(Space::kSessions, key).value()).value();
    alter(outcome.reply);
    EngineBatch batch;
    batch.put(Space::kSessions, key, encode_outcome(outcome));
    const std::unique_ptr<Engine> behind = engine();
    CHECK(behind->commit(batch).is_ok() && behind->flush().is_ok());
    open();
  }
  /// What a leader would learn of the only lease after a restart.
  std::uint64_t left_ms_after_restart() {
    open();
    return machine_->take_lease_changes().at(1).left_ms;
  }
  LeaseGrant grant() {
    EXPECT_EQ(run({GrantOperation{LeaseId(7), 9000}}), base::Code::kOk);
    return {LeaseId(7), machine_->position().applied};
  }

  Limits limits_;
  std::shared_ptr<storage::MemoryStateDisk> disk_ = std::make_shared<storage::MemoryStateDisk>();
  std::unique_ptr<StateMachine> machine_;
  std::uint64_t sequence_ = 0;
};

TEST_F(UpgradeTest, TheVersionRisesAfterItsGateAndNeverFalls) {
  EXPECT_EQ(encode_position(machine_->position())[0], 4) << "as 0.1.0 writes it";
  std::vector<ClusterVersion> gated;
  machine_->before_upgrade([&](ClusterVersion version) {
    EXPECT_EQ(machine_->position().cluster_version, 1u);
    gated.push_back(version);
    return base::Status::ok();
  });
  for (const ClusterVersion version : {1, 2, 2, 1, 0}) apply(Upgrade{version});
  EXPECT_EQ(gated, std::vector<ClusterVersion>{2});
  open();
  EXPECT_EQ(machine_->position().cluster_version, 2u);
  EXPECT_EQ(encode_position(machine_->position())[0], 5) << "0.1.0 refuses this";
}

TEST_F(UpgradeTest, NothingOfTheNewVersionIsStoredIfTheGateFails) {
  machine_->before_upgrade([](ClusterVersion) { return base::Status(base::Code::kDiskFull, ""); });
  EXPECT_EQ(try_apply(Upgrade{2}).status().code(), base::Code::kDiskFull);
  EXPECT_FALSE(machine_->flush().is_ok());
  machine_.reset();
  open();
  EXPECT_EQ(machine_->position().cluster_version, 1u);
}

TEST_F(UpgradeTest, ScrubsSkipTheTextOfARefusalButNotItsCode) {
  for (const ClusterVersion version : {1, 2}) {
    apply(Upgrade{version});
    ASSERT_EQ(run({RevokeOperation{LeaseId(9)}}), base::Code::kLeaseNotFound);
    const ScrubDigests before = scrub();
    alter_outcome([](Reply& reply) { reply.detail = "better words"; });
    EXPECT_EQ(scrub() == before, version == 2);
    alter_outcome([](Reply& reply) { reply.code = base::Code::kFenced; });
    EXPECT_NE(scrub(), before);
  }
}

TEST_F(UpgradeTest, AWriteMayVisitOnlySoManyBytes) {
  for (const char* key : {"a", "b"}) run({PutOperation{key, std::string(2000, 'v')}});
  const Compare in_range{.key = "a", .result = CompareResult::kGreater, .end = "c"};
  const Compare of_value{"a", CompareTarget::kValue, CompareResult::kNotEqual};
  const RangeOperation count{.range = {"a", "c"}, .count_only = true};
  const auto keep = [](const char* key) { return PutOperation{.key = key, .keep_value = true}; };
  const PutOperation put{"z", "v"};
  for (const ClusterVersion version : {1, 2}) {
    apply(Upgrade{version});
    const auto beyond = version == 1 ? base::Code::kOk : base::Code::kTooLarge;
    EXPECT_EQ(run({put}, {2, in_range}), base::Code::kOk);
    EXPECT_EQ(run({put}, {4, in_range}), beyond);
    EXPECT_EQ(run({put}, {7, of_value}), beyond);
    EXPECT_EQ(run({count, count, count, count, put}), beyond);
    EXPECT_EQ(run({keep("a")}), base::Code::kOk);
    EXPECT_EQ(run({keep("a"), keep("b")}), beyond);
  }
}

TEST_F(UpgradeTest, OfLargeValuesAWriteVisitsOnlyThoseThatItReads) {
  apply(Upgrade{kValuesOnce});
  for (const char* key : {"a", "b"}) run({PutOperation{key, std::string(2000, 'v')}});
  const Compare of_versions{.key = "a", .result = CompareResult::kGreater, .end = "c"};
  const Compare of_values{
      .key = "a", .target = CompareTarget::kValue, .result = CompareResult::kNotEqual, .end = "c"};
  const RangeOperation all{.range = {"a", "c"}}, count{.range = {"a", "c"}, .count_only = true};
  const PutOperation put{"z", "v"};
  EXPECT_EQ(run({put}, {4, of_versions}), base::Code::kOk);
  EXPECT_EQ(run({put}, {4, of_values}), base::Code::kTooLarge);
  EXPECT_EQ(run({count, count, count, count, put}), base::Code::kOk);
  EXPECT_EQ(run({all, all, all, all, put}), base::Code::kTooLarge);
}

/// Otherwise a member that has swept them would run a write that another one refuses.
TEST_F(UpgradeTest, BytesThatAreLeftToSweepDoNotCount) {
  for (const ClusterVersion version : {2, 3}) {
    apply(Upgrade{version});
    for (int i = 0; i < 200; ++i) run({PutOperation{"hot", "v"}});
    const Revision compacted = machine_->position().revision;
    ASSERT_EQ(run({CompactOperation{compacted}}), base::Code::kOk);
    const RangeOperation past{.range = {"a", "i"}, .revision = compacted};
    EXPECT_EQ(run({past, PutOperation{"z", "v"}}), base::Code::kOk);
  }
}

TEST_F(UpgradeTest, AWriteThatSeeksMeetsItsLimitAtTheSamePointAfterASweep) {
  apply(Upgrade{kWritesSkipVersions});
  for (int i = 0; i < 40; ++i) {
    run({PutOperation{"hot", "v"}, PutOperation{"gone", "v"}, PutOperation{"cold", "v"}});
    run({DeleteOperation{{"gone", ""}}});
  }
  const Revision compacted = machine_->position().revision;
  ASSERT_EQ(run({CompactOperation{compacted}}), base::Code::kOk);
  for (int i = 0; i < 40; ++i) run({PutOperation{"hot", "w"}});
  const auto fitting_ranges = [&] {
    std::vector<Operation> operations{PutOperation{"z", "v"}};
    while (run(operations) == base::Code::kOk)
      operations.emplace_back(RangeOperation{.range = {"a", "i"}, .revision = compacted});
    return operations.size() - 2;
  };
  const std::size_t unswept = fitting_ranges();
  ASSERT_GT(unswept, 10U);
  ASSERT_LT(unswept, Limits().operations - 1) << "another limit came first";
  while (machine_->sweep(1 << 20, compacted).value().more) {
  }
  EXPECT_EQ(fitting_ranges(), unswept);
}

TEST_F(UpgradeTest, ACheckpointLastsUntilItIsCleared) {
  const LeaseGrant lease = grant();
  EXPECT_EQ(apply(Checkpoint{kTerm, {{lease, 3000}}}).code, base::Code::kSuperseded);
  EXPECT_EQ(left_ms_after_restart(), 0u);
  apply(Upgrade{2});
  apply(Checkpoint{kTerm, {{lease, 3000}}});
  run({PutOperation{.key = "k", .lease = lease.lease}});
  EXPECT_EQ(left_ms_after_restart(), 3000u);
  apply(Checkpoint{Term(1), {{lease, 1}}});
  apply(Checkpoint{kTerm, {{{lease.lease, Index(1)}, 1}, {{LeaseId(8), lease.granted}, 1}}});
  EXPECT_EQ(left_ms_after_restart(), 3000u) << "another term, grant or lease";
  apply(Checkpoint{kTerm, {{lease, 0}}});
  EXPECT_EQ(left_ms_after_restart(), 0u);
}

TEST_F(UpgradeTest, ARestoreKeepsTheVersionAndDropsCheckpoints) {
  apply(Upgrade{2});
  apply(Checkpoint{kTerm, {{grant(), 3000}}});
  ASSERT_TRUE(machine_->flush().is_ok());
  const Position next = next_generation(machine_->position(), base::ClusterId(1), "", 0, 0);
  machine_.reset();
  ASSERT_TRUE(write_position(*engine(), next).is_ok());
  EXPECT_EQ(left_ms_after_restart(), 0u);
  EXPECT_EQ(machine_->position().cluster_version, 2u);
}

}  // namespace
}  // namespace kv
