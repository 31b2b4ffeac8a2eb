// A member whose state cannot be read does not need that state: it can get everything again from
// the log and the leader. The bug: the process ended at each start, for ever. Now the damaged state
// is moved aside with a file that gives the reason, and the member begins with an empty one.
//
// The mend had two bugs of its own. The second I/O error in the life of a member cost it a state
// that could be read. And once an I/O error had passed, damage that was found later was ignored.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>

#include "base/check.h"
#include "base/random.h"
#include "kv/row.h"
#include "storage/directory/discard.h"
#include "storage/state/rocks_engine.h"
#include "storage/volume/files.h"
#include "tests/conformance/scratch.h"

namespace storage {
namespace {

namespace fs = std::filesystem;
using base::Code;
using base::Index;
using base::Term;

constexpr base::MemberId kSelf(1);

class UnreadableState : public testing::Test {
 protected:
  /// Makes a state of a hundred entries, and closes it.
  void SetUp() override {
    auto opened = open();
    CHECK(opened.is_ok(), opened.status().to_string());
    std::vector<kv::AppliedEntry> entries;
    for (std::uint64_t i = 1; i <= 100; ++i) {
      kv::AppliedEntry entry;
      entry.index = Index(i);
      entry.term = Term(1);
      entry.hash = base::ChainHash{i};
      entry.command = kv::OpenSession();
      entries.push_back(std::move(entry));
    }
    CHECK(opened->machine->apply(entries, {}).is_ok());
    CHECK(opened->machine->flush().is_ok());
    position_ = opened->machine->position();
  }
  base::Result<OpenedState> open() { return open_state(member(), kSelf, &faults_); }
  std::string member() const { return scratch_.path(); }
  bool is_marked() const { return fs::exists(member() + "/DISCARD-STATE"); }
  fs::path state() const { return member() + "/state"; }

  void alter(const std::function<void(kv::EngineBatch&)>& change) {
    auto engine = RocksEngine::open(state());
    CHECK(engine.is_ok());
    kv::EngineBatch batch;
    change(batch);
    CHECK(engine.value()->commit(batch).is_ok() && engine.value()->flush().is_ok());
  }
  void stand_at(const std::function<void(kv::Position&)>& change) {
    kv::Position position = position_;
    change(position);
    auto engine = RocksEngine::open(state());
    CHECK(engine.is_ok() && kv::write_position(*engine.value(), position).is_ok());
  }
  /// Damages a block in the middle of a large file, which a usual start does not read.
  void damage_a_block() {
    base::Random random(5);
    alter([&](kv::EngineBatch& batch) {
      for (int i = 0; i < 100; ++i) {
        batch.put(kv::Space::kLatest, "key" + std::to_string(i), noise(random, 4000));
      }
    });
    const auto tables = files(".sst");
    const fs::path rows = *std::max_element(
        tables.begin(), tables.end(),
        [](const fs::path& a, const fs::path& b) { return fs::file_size(a) < fs::file_size(b); });
    CHECK(fs::file_size(rows) > 300'000);
    damage(rows, 200'000);
    EXPECT_EQ(open()->set_aside_reason, "") << "a usual start does not read the damaged block";
  }
  /// Random bytes, since RocksDB may compress others.
  static std::string noise(base::Random& random, std::size_t bytes) {
    std::string text(bytes, ' ');
    for (char& byte : text) byte = static_cast<char>(random.next());
    return text;
  }
  static void damage(const fs::path& file, std::streamoff at) {
    std::fstream bytes(file, std::ios::in | std::ios::out | std::ios::binary);
    bytes.seekp(at);
    bytes.write(std::string(64, '\x55').data(), 64);
  }
  std::vector<fs::path> files(const std::string& part_of_name) const {
    std::vector<fs::path> found;
    for (const auto& file : fs::directory_iterator(state())) {
      if (file.path().filename().string().find(part_of_name) != std::string::npos) {
        found.push_back(file.path());
      }
    }
    CHECK(!found.empty(), part_of_name);
    return found;
  }

  void expect_set_aside(const std::string& what) {
    auto opened = open();
    ASSERT_TRUE(opened.is_ok()) << what << ": " << opened.status().to_string();
    EXPECT_NE(opened->set_aside_reason, "") << what;
    EXPECT_EQ(opened->machine->position(), kv::Position()) << what << ": it comes anew";
    const auto reason = read_file(member() + "/discarded-state/REASON");
    EXPECT_EQ(reason->value_or("-"), opened->set_aside_reason + "\n") << what;
    opened = base::Status(Code::kInternal, "closed");
    EXPECT_EQ(open()->set_aside_reason, "") << what << ": once";
  }

  conformance::ScratchDirectory scratch_;
  VolumeFaults faults_;
  kv::Position position_;
};

TEST_F(UnreadableState, ASoundOneStays) {
  auto opened = open();
  ASSERT_TRUE(opened.is_ok());
  EXPECT_EQ(opened->set_aside_reason, "");
  EXPECT_EQ(opened->machine->position(), position_);
}

TEST_F(UnreadableState, IsSetAsideWhenItCannotBeOpened) {
  for (const fs::path& rows : files(".sst")) fs::remove(rows);
  expect_set_aside("files of rows are missing");
}

TEST_F(UnreadableState, IsSetAsideWhenItsListOfFilesIsDamaged) {
  for (const fs::path& list : files("MANIFEST")) std::ofstream(list) << "something else";
  expect_set_aside("the list of files is damaged");
}

TEST_F(UnreadableState, IsSetAsideWhenItIsNoDirectory) {
  fs::remove_all(state());
  std::ofstream(state()) << "a file";
  expect_set_aside("a file stands in its place");
}

TEST_F(UnreadableState, IsSetAsideWhenItsRowsCannotBeRead) {
  for (const fs::path& rows : files(".sst")) damage(rows, 0);
  expect_set_aside("blocks are damaged");
}

TEST_F(UnreadableState, IsSetAsideWhenItsPositionIsMissingOrDamaged) {
  alter([](kv::EngineBatch& batch) {
    batch.put(kv::Space::kMeta, std::string(kv::kPositionKey), "");
  });
  expect_set_aside("the position cannot be decoded");
  SetUp();
  alter([](kv::EngineBatch& batch) {
    batch.remove(kv::Space::kMeta, std::string(kv::kPositionKey));
  });
  expect_set_aside("the position is missing");
}

/// The log is emptied if it ends below the state. So a state with an impossible position must not
/// be believed.
TEST_F(UnreadableState, IsSetAsideWhenItsPositionIsImpossible) {
  stand_at([](kv::Position& at) { at.applied = Index(~std::uint64_t{0} - 7); });
  expect_set_aside("far beyond every log");
  const std::function<void(kv::Position&)> impossible[] = {
      [](kv::Position& at) { at.applied = Index(); }, [](kv::Position& at) { at.term = Term(); },
      [](kv::Position& at) { at.generation = 3; },
      [](kv::Position& at) { at.configuration = "nobody"; }};
  for (const auto& change : impossible) {
    kv::Position position = position_;
    change(position);
    EXPECT_TRUE(why_impossible(position).has_value());
  }
  EXPECT_FALSE(why_impossible(position_).has_value());
  kv::Position leases_ended = position_;
  leases_ended.revision = base::Revision(position_.applied.value + 127);
  EXPECT_FALSE(why_impossible(leases_ended).has_value()) << "one entry ends up to 128 leases";
  EXPECT_FALSE(why_impossible(kv::Position()).has_value());
  EXPECT_FALSE(
      why_impossible(kv::next_generation(position_, base::ClusterId(1), "", 0, 0)).has_value());
}

TEST_F(UnreadableState, StaysWhenTheDiskItselfFails) {
  faults_.fail_write.set(1, base::FaultSwitch::kForever);
  const auto refused = open();
  ASSERT_FALSE(refused.is_ok());
  EXPECT_EQ(refused.status().code(), Code::kIo);
  EXPECT_NE(refused.status().detail().find("check the disk"), std::string::npos)
      << refused.status().detail();
  EXPECT_FALSE(fs::exists(member() + "/DISCARD-STATE"));
  faults_.fail_write.clear();
  EXPECT_EQ(open()->machine->position(), position_)
      << "the state must still be there when the disk works again";
}

/// An older version cannot judge what a newer one wrote.
TEST_F(UnreadableState, StaysWhenANewerVersionWroteIt) {
  alter([&](kv::EngineBatch& batch) {
    batch.put(kv::Space::kMeta, std::string(kv::kPositionKey), "\x63 from the future");
  });
  const auto refused = open();
  ASSERT_FALSE(refused.is_ok());
  EXPECT_EQ(refused.status().code(), Code::kNewerFormat) << refused.status().to_string();
  EXPECT_FALSE(fs::exists(member() + "/discarded-state"));
}

TEST_F(UnreadableState, IsMarkedWhileItRuns) {
  StateGuard guard(member(), &faults_);
  EXPECT_EQ(guard.judge({Code::kDiskFull, "no room"}).code(), Code::kDiskFull);
  EXPECT_FALSE(is_marked()) << "a full disk does not mean that the state is damaged";
  const base::Status verdict = guard.judge({Code::kCorrupt, "a block is damaged"});
  EXPECT_EQ(verdict.code(), Code::kCorrupt);
  EXPECT_NE(verdict.detail().find("set aside at the next start"), std::string::npos);
  EXPECT_EQ(read_file(member() + "/DISCARD-STATE")->value_or("-"), "a block is damaged\n");
  EXPECT_FALSE(fs::exists(member() + "/state.trial"));
}

/// If all members share a disk, its errors hit all of them. They must not lose all states at once.
TEST_F(UnreadableState, StaysHoweverOftenAnIoErrorPasses) {
  for (int month = 0; month < 3; ++month) {
    StateGuard guard(member(), &faults_);
    EXPECT_EQ(guard.judge({Code::kIo, "cannot read the state"}).code(), Code::kIo);
    EXPECT_FALSE(is_marked()) << "the state was given up in month " << month;
    const auto opened = open();
    ASSERT_TRUE(opened.is_ok()) << opened.status().to_string();
    EXPECT_EQ(opened->set_aside_reason, "");
    EXPECT_EQ(opened->machine->position(), position_);
  }
}

TEST_F(UnreadableState, IsReadWholeByTheStartAfterAnIoError) {
  damage_a_block();
  (void)StateGuard(member(), &faults_).judge({Code::kIo, "cannot read the state"});
  expect_set_aside("a block in the middle of a file is damaged");
}

/// A third bug: a member that was the only voter set its state aside, too. Nobody could send it
/// another one, so it never led again.
TEST_F(UnreadableState, OfTheOnlyVoterIsNeverMarked) {
  StateGuard guard(member(), &faults_, [] { return true; });
  const base::Status damaged(Code::kCorrupt, "a block is damaged");
  const base::Status verdict = guard.judge(damaged);
  EXPECT_EQ(verdict.code(), Code::kCorrupt);
  EXPECT_NE(verdict.detail().find("no other voter has a copy"), std::string::npos);
  EXPECT_EQ(guard.judge({Code::kIo, "cannot read the state"}).code(), Code::kIo);
  for (int scrub = 0; scrub < 3; ++scrub) EXPECT_TRUE(guard.judge_repeatable(damaged).is_ok());
  EXPECT_FALSE(is_marked());
  EXPECT_FALSE(fs::exists(member() + "/SUSPECT-STATE"));
}

/// A reader found this one: a voter had lost its state and waited for a snapshot, and the third one
/// was far behind. The leader then met a damaged block while it read the snapshot, and set its own
/// state aside. Nobody could lead any more.
TEST_F(UnreadableState, OfALeaderStaysWhileNobodyElseCouldLead) {
  raft::CoreStatus core;
  core.role = raft::Role::kLeader;
  core.commit = Index(50'000);
  core.configuration.voters = {raft::Member{kSelf}, raft::Member{base::MemberId(8)},
                               raft::Member{base::MemberId(9)}};
  core.peers.resize(2);
  core.peers[0].id = base::MemberId(8);
  core.peers[0].match = Index(50'000);
  core.peers[0].progress.needs_snapshot = true;
  core.peers[1].id = base::MemberId(9);
  core.peers[1].match = Index(4'000);
  EXPECT_TRUE(holds_only_usable_copy(core));
  core.peers[1].match = Index(49'990);
  EXPECT_FALSE(holds_only_usable_copy(core)) << "the third voter has nearly all by now";
  core.peers[1].silent_ticks = 500;
  EXPECT_TRUE(holds_only_usable_copy(core)) << "nobody has heard it for long";
  core.role = raft::Role::kFollower;
  EXPECT_FALSE(holds_only_usable_copy(core)) << "its leader has a state";
}

TEST_F(UnreadableState, OfTheOnlyVoterIsUsedAsFarAsItCanBeRead) {
  stand_at([](kv::Position& at) {
    at.configuration = raft::encode(raft::Configuration{{raft::Member{kSelf}}});
  });
  damage_a_block();
  // As if it had lost the other voters only after this error.
  (void)StateGuard(member(), &faults_).judge({Code::kIo, "cannot read the state"});
  const auto opened = open();
  ASSERT_TRUE(opened.is_ok()) << opened.status().to_string();
  EXPECT_EQ(opened->set_aside_reason, "");
  EXPECT_NE(opened->damage, "");
  EXPECT_EQ(opened->machine->position().applied, position_.applied);
  EXPECT_FALSE(fs::exists(member() + "/discarded-state"));
}

/// RocksDB 7.8 loses the error if a scan goes on from one file of a level to the next, and that one
/// cannot be read. The state then seemed to end there, also in snapshots for other members.
TEST_F(UnreadableState, EndsNoScanWithoutAnError) {
  constexpr int kRows = 400, kRowBytes = 100'000;  // two and a half of the largest files
  base::Random random(7);
  std::vector<fs::path> large;  // in the order of their keys
  {
    const auto instance = RocksInstance::open(state(), nullptr, {}).value();
    const auto family = instance->family(kv::Space::kLatest);
    // Left to itself, RocksDB would spread the files over two levels, sooner or later.
    CHECK(instance->db->SetOptions(family, {{"disable_auto_compactions", "true"}}).ok());
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    for (int i = 0; i < kRows; ++i) {
      const std::string key = "key" + std::to_string(1000 + i);
      CHECK(instance->db->Put(options, family, key, noise(random, kRowBytes)).ok());
    }
    rocksdb::CompactRangeOptions into_one_level;
    into_one_level.change_level = true;
    into_one_level.target_level = 2;
    CHECK(instance->db->CompactRange(into_one_level, family, nullptr, nullptr).ok());
    rocksdb::ColumnFamilyMetaData layout;
    instance->db->GetColumnFamilyMetaData(family, &layout);
    for (const auto& file : layout.levels.at(2).files) large.emplace_back(file.db_path + file.name);
  }
  ASSERT_GE(large.size(), 2u) << "a single file shows nothing";
  for (std::size_t i = 1; i < large.size(); ++i) damage(large[i], 0);

  const auto engine = RocksEngine::open(state()).value();
  int seen = 0;
  const base::Status scanned =
      engine->scan(kv::Space::kLatest, "", "", [&](std::string_view, std::string_view) {
        ++seen;
        return true;
      });
  EXPECT_FALSE(scanned.is_ok()) << "the scan ended after " << seen << " of " << kRows << " rows";
  EXPECT_GT(seen, 0) << "the first file is sound";
  const auto snapshot = engine->snapshot().value();
  base::Status read;
  for (std::optional<kv::EngineCursor> from = kv::EngineCursor(); from && read.is_ok();) {
    const auto page = snapshot->read(*from, 1 << 20);
    read = page.status();
    from = page.is_ok() ? page->next : std::nullopt;
  }
  EXPECT_FALSE(read.is_ok()) << "a snapshot would lack rows";
}

TEST_F(UnreadableState, IsMarkedAlsoAfterAnIoErrorHasPassed) {
  StateGuard guard(member(), &faults_);
  EXPECT_EQ(guard.judge({Code::kIo, "cannot read the state"}).code(), Code::kIo);
  EXPECT_EQ(guard.judge({Code::kCorrupt, "a block is damaged"}).code(), Code::kCorrupt);
  EXPECT_TRUE(is_marked());
}

TEST_F(UnreadableState, EndsTheMemberOnlyIfReadingFailsAgain) {
  const base::Status io(Code::kIo, "cannot read a snapshot of the state");
  StateGuard guard(member(), &faults_);
  EXPECT_TRUE(guard.judge_repeatable({Code::kUnavailable, "another state was installed"}).is_ok());
  EXPECT_TRUE(guard.judge_repeatable(io).is_ok()) << "the first I/O error may pass";
  faults_.fail_write.set(1, base::FaultSwitch::kForever);
  EXPECT_TRUE(guard.judge_repeatable(io).is_ok())
      << "while the disk fails, a new start would not help";
  faults_.fail_write.clear();
  EXPECT_EQ(guard.judge_repeatable(io).code(), Code::kIo);
  EXPECT_FALSE(is_marked()) << "an I/O error alone does not mean that the state is damaged";
  EXPECT_EQ(open()->set_aside_reason, "");
}

}  // namespace
}  // namespace storage
