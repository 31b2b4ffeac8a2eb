// Scrub digests: hashes by which members compare their states. They must be equal wherever the same
// entries were applied, on both engines, and after compactions and restarts. If a single row
// differs, the digest of its range must differ.
#include "kv/scrub.h"

#include <gtest/gtest.h>

#include <memory>

#include "kv/row.h"
#include "storage/state/memory_engine.h"
#include "storage/state/rocks_engine.h"
#include "tests/conformance/scratch.h"
#include "tests/kv/generator.h"

namespace conformance {
namespace {

using kv::ScrubDigests;
using kv::Space;

ScrubDigests digests_of(kv::StateMachine& machine, std::size_t slice_bytes) {
  auto frozen = machine.snapshot();
  EXPECT_TRUE(frozen.is_ok());
  kv::ScrubReading reading(std::move(frozen).value());
  EXPECT_EQ(reading.index(), machine.position().applied);
  for (;;) {
    const auto more = reading.advance(slice_bytes);
    EXPECT_TRUE(more.is_ok()) << more.status().to_string();
    if (!more.is_ok() || !more.value()) return reading.digests();
  }
}

/// The names of the ranges whose digests differ.
std::string differing_ranges(const ScrubDigests& one, const ScrubDigests& other) {
  std::string text;
  for (std::size_t i = 0; i < kv::kScrubRanges; ++i) {
    if (one[i] != other[i]) text += (text.empty() ? "" : ", ") + kv::name_of_scrub_range(i);
  }
  return text;
}

class Scrubs : public testing::Test {
 protected:
  Scrubs() { reopen(); }
  void reopen() {
    rocks_.reset();
    memory_.reset();
    auto engine = storage::RocksEngine::open(scratch_.path() + "/state").value();
    rocks_engine_ = engine.get();
    rocks_ = kv::StateMachine::open(std::move(engine), kv::small_limits()).value();
    memory_ =
        kv::StateMachine::open(std::make_unique<storage::MemoryEngine>(disk_), kv::small_limits())
            .value();
  }
  void apply(std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i) {
      const kv::AppliedEntry entry = generator_.entry(base::Index(++index_));
      ASSERT_TRUE(rocks_->apply({&entry, 1}, {1, index_}).is_ok());
      ASSERT_TRUE(memory_->apply({&entry, 1}, {2, index_ * 3}).is_ok());
      if (index_ % 5 == 0) (void)rocks_->sweep(3000).is_ok();
    }
  }

  ScratchDirectory scratch_;
  std::shared_ptr<storage::MemoryStateDisk> disk_ = std::make_shared<storage::MemoryStateDisk>();
  kv::Generator generator_{4711};
  kv::Engine* rocks_engine_ = nullptr;
  std::unique_ptr<kv::StateMachine> rocks_, memory_;
  std::uint64_t index_ = 0;
};

TEST_F(Scrubs, OfTheSameEntriesAreTheSame) {
  ScrubDigests before{};
  for (int i = 0; i < 40 && !HasFailure(); ++i) {
    apply(250);
    const ScrubDigests one = digests_of(*rocks_, 1 << 20);
    EXPECT_EQ(one, digests_of(*memory_, 700)) << differing_ranges(one, digests_of(*memory_, 1));
    EXPECT_NE(one, before);
    before = one;
    if (i % 10 == 9) {
      ASSERT_TRUE(rocks_->flush().is_ok() && memory_->flush().is_ok());
      reopen();
    }
  }
  EXPECT_TRUE(memory_->position().compacted) << "no compaction happened, so it was not tested";
}

TEST_F(Scrubs, AnAlteredRowIsSeenInItsRange) {
  apply(2000);
  ASSERT_TRUE(rocks_->flush().is_ok());  // the rows to be altered must be in the engine
  const ScrubDigests sound = digests_of(*memory_, 1 << 20);
  for (const Space space :
       {Space::kLatest, Space::kHistory, Space::kVersions, Space::kSessions, Space::kLeases}) {
    kv::EngineRow last;
    bool found = false;
    // Of the versions, take the newest, since an older one may be left out of the digest after a
    // compaction. The key of a version ends with a number that is lower for newer ones.
    const auto age = [&](std::string_view key) {
      return space == Space::kVersions ? key.substr(key.size() - 8) : std::string_view();
    };
    const base::Status scanned = rocks_engine_->scan(space, "", "", [&](auto key, auto value) {
      if (!found || age(key) <= age(last.key)) {
        last = {space, std::string(key), std::string(value)};
      }
      found = true;
      return true;
    });
    ASSERT_TRUE(scanned.is_ok() && found) << static_cast<int>(space);
    kv::EngineBatch rot;
    std::string altered = last.value;
    altered.back() = static_cast<char>(altered.back() ^ 1);
    rot.put(space, last.key, altered);
    ASSERT_TRUE(rocks_engine_->commit(rot).is_ok());
    const std::string where = differing_ranges(digests_of(*rocks_, 1 << 20), sound);
    EXPECT_NE(where, "");
    EXPECT_EQ(where.find(','), std::string::npos) << where << " are two ranges";
    kv::EngineBatch lost;
    lost.remove(space, last.key);
    ASSERT_TRUE(rocks_engine_->commit(lost).is_ok());
    EXPECT_EQ(differing_ranges(digests_of(*rocks_, 1 << 20), sound), where)
        << "a missing row must be seen in the same range";
    kv::EngineBatch mended;
    mended.put(space, last.key, last.value);
    ASSERT_TRUE(rocks_engine_->commit(mended).is_ok());
    EXPECT_EQ(digests_of(*rocks_, 1 << 20), sound);
  }
}

/// Its event is the only copy, and compacted history is in no digest.
TEST(ScrubOfLargeValues, CoversThoseBelowTheCompactedRevision) {
  auto owned =
      std::make_unique<storage::MemoryEngine>(std::make_shared<storage::MemoryStateDisk>());
  kv::Engine& engine = *owned;
  const auto machine = kv::StateMachine::open(std::move(owned), kv::Limits(), 0).value();
  const auto apply = [&](kv::Command command) {
    const kv::AppliedEntry entry{
        machine->position().applied.next(), base::Term(1), {}, {}, std::move(command), {}};
    ASSERT_EQ(machine->apply({&entry, 1}, {}).value().at(0).code, base::Code::kOk);
  };
  const base::SessionId session(1);
  apply(kv::OpenSession{session});
  apply(kv::Upgrade{kv::kValuesOnce});
  const std::string value(kv::kLargeValueBytes, 'v');
  apply(kv::Write{
      session, 1, 1, {.then = {kv::PutOperation{"a", value}, kv::PutOperation{"b", value}}}});
  const base::Revision revision = machine->position().revision;
  apply(kv::Write{session, 2, 2, {.then = {kv::CompactOperation{revision}}}});
  const ScrubDigests sound = digests_of(*machine, 1 << 20);
  EXPECT_EQ(digests_of(*machine, 500), sound);

  const std::string event = kv::history_key(revision, 1);
  std::string altered = engine.get(Space::kHistory, event).value().value();
  altered.back() = 'w';
  kv::EngineBatch damage;
  damage.put(Space::kHistory, event, altered);
  ASSERT_TRUE(engine.commit(damage).is_ok());
  EXPECT_EQ(differing_ranges(digests_of(*machine, 500), sound), "keys 60..6f");
  damage.remove(Space::kHistory, event);
  ASSERT_TRUE(engine.commit(damage).is_ok());
  EXPECT_EQ(differing_ranges(digests_of(*machine, 500), sound), "keys 60..6f");
}

TEST(ScrubRanges, HaveNames) {
  EXPECT_EQ(kv::name_of_scrub_range(6), "keys 60..6f");
  EXPECT_EQ(kv::name_of_scrub_range(kv::kScrubRanges - 1), "leases");
  EXPECT_EQ(kv::name_of_scrub_range(15), "keys f0..ff");
  EXPECT_EQ(kv::name_of_scrub_range(16), "history");
}

}  // namespace
}  // namespace conformance
