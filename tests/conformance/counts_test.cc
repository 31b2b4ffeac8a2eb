// A count that is derived from an earlier one (kv/counts.h) is the same as that of a walk.
#include "kv/counts.h"

#include <gtest/gtest.h>

#include <deque>

#include "base/random.h"
#include "kv/state_machine.h"
#include "storage/state/memory_engine.h"

namespace conformance {
namespace {

using base::Revision;

std::unique_ptr<kv::StateMachine> new_machine() {
  const auto disk = std::make_shared<storage::MemoryStateDisk>();
  return kv::StateMachine::open(std::make_unique<storage::MemoryEngine>(disk)).value();
}

/// `leader_` is never told a count, so it always walks. `member_` derives what it can.
class DerivedCounts : public testing::TestWithParam<std::uint64_t> {
 protected:
  DerivedCounts() { apply(kv::OpenSession{}); }

  kv::Reply apply(kv::Command command) {
    const kv::AppliedEntry entry{
        leader_->position().applied.next(), base::Term(1), {}, {}, std::move(command), {}};
    if (!is_cut_off_) {
      EXPECT_TRUE(member_->apply({&entry, 1}, {}).is_ok());
    }
    return leader_->apply({&entry, 1}, {}).value().at(0);
  }
  kv::Reply write(std::vector<kv::Operation> then) {
    ++sequence_;
    return apply(kv::Write{base::SessionId(1), sequence_, sequence_, {.then = std::move(then)}});
  }
  std::string key() { return "k" + std::to_string(10 + random_.below(80)); }
  base::LeaseId lease() { return base::LeaseId(1 + random_.below(3)); }
  /// Also one that is compacted, and one that is not reached yet.
  Revision recent_revision() {
    const std::uint64_t next = leader_->position().revision.next().value;
    return Revision(next - random_.below(std::min<std::uint64_t>(next, 30)));
  }

  void write_something() {
    const std::uint64_t kind = random_.below(40);
    if (kind == 0) {
      write({kv::CompactOperation{recent_revision()}});
      ASSERT_TRUE(member_->sweep(SIZE_MAX).is_ok());
    } else if (kind == 1) {
      write({kv::DeleteOperation{{key(), key()}}});
    } else if (kind == 2) {
      write({kv::RevokeOperation{lease()}});
    } else if (kind < 6) {
      const base::LeaseId id = lease();
      if (write({kv::GrantOperation{id, 1000}}).code == base::Code::kOk)
        grant_ = {id, leader_->position().applied};
    } else if (kind == 6) {
      apply(kv::Expire{base::Term(1), {grant_}});
    } else {
      // If the lease is missing, the transaction is refused after its first two operations.
      write({kv::PutOperation{key()}, kv::DeleteOperation{{key(), ""}},
             kv::PutOperation{.key = key(), .lease = lease()}});
    }
  }

  void install_snapshot() {
    is_cut_off_ = true;
    for (int i = 0; i < 5; ++i) write_something();
    is_cut_off_ = false;
    auto incoming = member_->begin_install().value();
    ASSERT_TRUE(incoming->add(leader_->snapshot()->rows->read({}, SIZE_MAX)->rows).is_ok());
    ASSERT_TRUE(kv::adopt_rows(*incoming).is_ok() && incoming->finish().is_ok());
    ASSERT_TRUE(member_->install(std::move(incoming)).is_ok());
  }

  void compare_a_count() {
    static const kv::KeyRange kRanges[] = {{"k", "l"}, {"k3", "k6"}, {"k5", {'\0'}}};
    kv::RangeOperation range{.range = kRanges[random_.below(3)], .limit = random_.below(3) * 4};
    range.count_only = random_.below(2) == 0;
    if (random_.below(3) == 0) range.revision = recent_revision();
    const kv::Transaction asked{.then = {kv::RangeOperation{{key(), ""}}, range, range}};
    const auto walked = leader_->read(asked);
    auto begun = member_->begin_read(asked, 1);
    base::Status status = begun.status();
    bool walks = false;
    if (begun) {
      begun.value()->tell_count([&](kv::RangeCount count) {
        walks = true;
        told_.push_back(std::move(count));
      });
    }
    while (status.is_ok() && !begun.value()->done()) {
      if (random_.below(10) == 0) write_something();
      status = begun.value()->advance(random_.between(1, 2000));
    }
    ASSERT_EQ(status.code(), walked.status().code());
    if (!status.is_ok()) return;
    ASSERT_EQ(begun.value()->take(), walked.value());
    ++(walks ? walks_ : derived_);
  }

  base::Random random_{GetParam()};
  std::unique_ptr<kv::StateMachine> leader_ = new_machine(), member_ = new_machine();
  bool is_cut_off_ = false;
  std::uint64_t sequence_ = 0;
  kv::LeaseGrant grant_;
  std::deque<kv::RangeCount> told_;  // on their way from the reader thread
  int walks_ = 0, derived_ = 0;
};

TEST_P(DerivedCounts, AreThoseOfAWalk) {
  for (int round = 0; round < 1000; ++round) {
    write_something();
    ASSERT_NO_FATAL_FAILURE(compare_a_count()) << "round " << round;
    if (random_.below(50) == 0) install_snapshot();
    for (; !told_.empty() && random_.below(2) == 0; told_.pop_front())
      member_->remember(std::move(told_.front()));
  }
  EXPECT_GT(walks_, 20);
  EXPECT_GT(derived_, 500);
}

INSTANTIATE_TEST_SUITE_P(Seeds, DerivedCounts, testing::Range<std::uint64_t>(1, 6));

const kv::KeyRange kRange{"a", "b"};

TEST(Counts, ACountLastsWhileItIsAskedForAndItsChangesFit) {
  const std::string key(1000, 'a');
  kv::Counts counts;
  Revision now(5);
  counts.record_from(now);
  counts.remember({kRange, now, 5});
  const auto create = [&](std::size_t bytes) {
    for (std::size_t i = 0; i < bytes / key.size(); ++i) counts.add(now = now.next(), key, true);
  };
  for (int round = 0; round < 5; ++round) {
    create(kv::Counts::kMaxBytes / 2);
    ASSERT_EQ(counts.derive(kRange, now), now.value);
    counts.record_from(now);
  }
  EXPECT_EQ(counts.derive(kRange, Revision(5)), std::nullopt);
  create(kv::Counts::kMaxBytes);
  EXPECT_EQ(counts.derive(kRange, now), std::nullopt);
}

TEST(Counts, ARevisionThatDoesNotFitEndsAllCounts) {
  kv::Counts counts;
  counts.record_from(Revision(5));
  counts.remember({kRange, Revision(5), 0});
  for (std::size_t i = 0; i < kv::Counts::kMaxBytes / 8; ++i) counts.add(Revision(6), "a", true);
  counts.record_from(Revision(6));
  counts.remember({kRange, Revision(5), 0});  // of a walk that has taken long
  EXPECT_EQ(counts.derive(kRange, Revision(6)), std::nullopt);
}

TEST(Counts, TheLeastRecentlyUsedRangeMakesRoom) {
  const Revision now(5);
  kv::Counts counts;
  counts.record_from(now);
  counts.remember({kRange, now, 7});
  for (std::size_t i = 0; i < kv::Counts::kMaxRanges; ++i) {
    counts.remember({{std::to_string(i), "z"}, now, i});
    ASSERT_EQ(counts.derive(kRange, now), 7u);
  }
  EXPECT_EQ(counts.derive({"0", "z"}, now), std::nullopt);
  EXPECT_EQ(counts.derive({"1", "z"}, now), 1u);
}

}  // namespace
}  // namespace conformance
