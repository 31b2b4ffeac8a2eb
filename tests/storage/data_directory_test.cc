// DataDirectory: a member's files are created once, opened by one process at a time, and refused
// if they are damaged or belong to another member.
#include "storage/directory/data_directory.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <map>
#include <memory>
#include <string>

#include "kv/state_machine.h"
#include "storage/directory/discard.h"
#include "storage/directory/scratch_copy.h"
#include "storage/log/identity.h"
#include "storage/state/rocks_engine.h"
#include "tests/storage/log_host.h"

namespace storage_test {
namespace {

using base::ClusterId;
using base::Code;
using base::MemberId;
using base::Term;
using conformance::LogWriter;
using storage::DataDirectory;

class DataDirectoryTest : public testing::Test {
 protected:
  base::Result<std::unique_ptr<DataDirectory>> open(ClusterId cluster = ClusterId(1),
                                                    MemberId member = MemberId(2)) {
    return DataDirectory::open({.path = path(), .cluster = cluster, .member = member});
  }
  std::unique_ptr<DataDirectory> open_well() {
    auto directory = open();
    CHECK(directory.is_ok(), directory.status().to_string());
    return std::move(directory).value();
  }
  void expect_refused(Code code, const std::string& words, ClusterId cluster = ClusterId(1),
                      MemberId member = MemberId(2)) {
    auto directory = open(cluster, member);
    ASSERT_FALSE(directory.is_ok());
    EXPECT_EQ(directory.status().code(), code) << directory.status().to_string();
    EXPECT_NE(directory.status().detail().find(words), std::string::npos)
        << directory.status().detail();
    EXPECT_NE(directory.status().detail().find(path()), std::string::npos)
        << "the error must name the directory";
  }
  std::string path() const { return scratch_.path() + "/data"; }
  std::string member() const { return path() + "/member"; }

  conformance::ScratchDirectory scratch_;
};

TEST_F(DataDirectoryTest, MakesAPrivateDirectory) {
  open_well();
  for (const std::string& each : {path(), member(), member() + "/IDENTITY", member() + "/LOCK"}) {
    struct stat found {};
    ASSERT_EQ(::stat(each.c_str(), &found), 0) << each;
    EXPECT_EQ(found.st_mode & 077, 0u) << each;
  }
  EXPECT_EQ(read(member() + "/FORMAT"), "holdfast 3\n");
}

TEST_F(DataDirectoryTest, KeepsItsIncarnationAndRaisesItsEpoch) {
  const auto first = open_well()->log().identity();
  EXPECT_EQ(first.cluster, ClusterId(1));
  EXPECT_EQ(first.member, MemberId(2));
  auto again = open_well();
  EXPECT_EQ(again->log().identity(), first);
  EXPECT_EQ(again->log().opening().epoch, 2u);
}

TEST_F(DataDirectoryTest, IsOpenOnce) {
  auto held = open_well();
  expect_refused(Code::kLocked, "LOCK");
  held.reset();
  EXPECT_TRUE(open().is_ok());
}

TEST_F(DataDirectoryTest, BelongsToOneMemberOfOneCluster) {
  open_well();
  expect_refused(Code::kWrongCluster, "--cluster-token", ClusterId(9));
  expect_refused(Code::kWrongMember, "--name", ClusterId(1), MemberId(9));
  EXPECT_TRUE(open().is_ok());
}

TEST_F(DataDirectoryTest, ANewerFormatIsRefused) {
  open_well();
  write(member() + "/FORMAT", "holdfast 7\n");
  expect_refused(Code::kNewerFormat, "newer");
}

TEST_F(DataDirectoryTest, AnUpgradeRaisesTheFormatForGood) {
  ASSERT_TRUE(open_well()->log().upgrade(2).is_ok());
  EXPECT_EQ(read(member() + "/FORMAT"), "holdfast 4\n");
  ASSERT_TRUE(open_well()->log().upgrade(1).is_ok());
  EXPECT_EQ(open_well()->log().cluster_version(), 2u);

  const std::string epoch = read(member() + "/EPOCH");
  const auto held_back = DataDirectory::open(
      {.path = path(), .cluster = ClusterId(1), .member = MemberId(2), .max_cluster_version = 1});
  EXPECT_EQ(held_back.status().code(), Code::kNewerFormat);
  EXPECT_EQ(read(member() + "/EPOCH"), epoch);
}

TEST_F(DataDirectoryTest, DamagedOrMissingSmallFilesAreRefused) {
  open_well();
  const std::string identity = read(member() + "/IDENTITY"), epoch = read(member() + "/EPOCH");
  for (std::size_t at = 0; at < identity.size(); ++at) {
    flip(member() + "/IDENTITY", at, 0);
    expect_refused(Code::kCorrupt, "IDENTITY");
    write(member() + "/IDENTITY", identity);
  }
  write(member() + "/EPOCH", "");
  expect_refused(Code::kCorrupt, "EPOCH");
  fs::remove(member() + "/EPOCH");
  expect_refused(Code::kCorrupt, "EPOCH");
  write(member() + "/EPOCH", epoch);
  write(member() + "/FORMAT", "something else");
  expect_refused(Code::kCorrupt, "FORMAT");
  fs::remove(member() + "/FORMAT");
  expect_refused(Code::kCorrupt, "FORMAT");
}

TEST_F(DataDirectoryTest, ALogWithoutIdentityIsNotANewDirectory) {
  {
    auto directory = open_well();
    LogWriter writer(directory->log());
    append(directory->log(), writer.vote(Term(1), MemberId(1)));
  }
  fs::remove(member() + "/IDENTITY");
  expect_refused(Code::kCorrupt, "IDENTITY is missing");
}

TEST_F(DataDirectoryTest, ACreationThatWasCutShortIsDoneAgain) {
  // The crash came before the last step, which writes IDENTITY.
  open_well();
  fs::remove(member() + "/IDENTITY");
  EXPECT_EQ(open_well()->log().contents().quarantine, std::nullopt);
  // The crash came right after the beginning.
  fs::remove_all(path());
  fs::create_directories(member());
  EXPECT_EQ(open_well()->log().contents().quarantine, std::nullopt);
  EXPECT_EQ(open_well()->log().contents().quarantine, std::nullopt);
}

TEST_F(DataDirectoryTest, AMissingWatermarkIsAShortfall) {
  open_well();
  fs::remove(member() + "/watermark");
  EXPECT_NE(open_well()->log().contents().quarantine, std::nullopt);
}

/// A log is discarded after a majority has decided against its entries
/// (docs/rationale.md). Term and vote must be kept, or the member could
/// vote twice in one term.
TEST_F(DataDirectoryTest, ADiscardedLogKeepsTermAndVote) {
  {
    auto directory = open_well();
    LogWriter writer(directory->log());
    append(directory->log(), writer.vote(Term(7), MemberId(1)));
    append(directory->log(), writer.append({"outvoted"}));
    ASSERT_TRUE(directory->log().quarantine("outvoted").is_ok());
    ASSERT_TRUE(storage::mark_log_for_discard(member(), "outvoted").is_ok());
  }
  const auto directory = open_well();
  const storage::LogContents& contents = directory->log().contents();
  EXPECT_TRUE(contents.metas.empty());
  EXPECT_EQ(contents.hard_state.term, Term(7));
  EXPECT_EQ(contents.hard_state.vote, MemberId(1));
  EXPECT_NE(contents.quarantine, std::nullopt);
  EXPECT_EQ(read(member() + "/discarded-log/REASON"), "outvoted\n");
}

TEST_F(DataDirectoryTest, ALaterOpeningFencesTheLog) {
  auto directory = open_well();
  LogWriter writer(directory->log());
  append(directory->log(), writer.vote(Term(1), MemberId(1)));
  // Another process has opened the directory despite the lock, perhaps on another machine.
  ASSERT_TRUE(storage::write_opening(member(), {2, 99}).is_ok());
  const auto request = writer.append({"too late"});
  const base::Status status = directory->log().append({&request, 1});
  EXPECT_EQ(status.code(), Code::kLocked);
  EXPECT_EQ(directory->log().append({&request, 1}).code(), Code::kLocked)
      << "after an error the log must accept nothing more";
}

TEST_F(DataDirectoryTest, ADirectoryThatCannotBeMadeIsAnError) {
  write(scratch_.path() + "/data", "a file");
  auto directory = open();
  EXPECT_EQ(directory.status().code(), Code::kIo);
}

TEST_F(DataDirectoryTest, TheEngineSurvivesWithTheDirectory) {
  {
    auto directory = open_well();
    auto engine = storage::RocksEngine::open(directory->member_directory() + "/state").value();
    kv::EngineBatch batch;
    batch.put(kv::Space::kLatest, "k", "v");
    ASSERT_TRUE(engine->commit(batch).is_ok());
  }
  auto directory = open_well();
  auto engine = storage::RocksEngine::open(directory->member_directory() + "/state").value();
  EXPECT_EQ(engine->get(kv::Space::kLatest, "k").value(), "v");
}

TEST_F(DataDirectoryTest, AScratchCopyReadsItsTablesAndChangesNoFile) {
  {
    const auto running = open_well();
    LogWriter writer(running->log());
    append(running->log(), writer.vote(Term(1), MemberId(2)));
    fill(running->log(), writer, 20);
    EXPECT_EQ(storage::ScratchCopy::make(path()).status().code(), Code::kLocked);
  }
  open_well();  // the entries are in a table now
  const auto files = [&] {
    std::map<fs::path, std::string> all;
    for (const auto& each : fs::recursive_directory_iterator(path()))
      if (each.is_regular_file()) all[each.path()] = read(each.path());
    return all;
  };
  const auto before = files();
  {
    const auto copy = storage::ScratchCopy::make(path());
    ASSERT_TRUE(copy.is_ok()) << copy.status().to_string();
    EXPECT_EQ(open().status().code(), Code::kLocked);
    const auto opened = DataDirectory::open({copy->path(), ClusterId(1), MemberId(2)}).value();
    EXPECT_EQ(opened->log().contents().metas.size(), 20u);
    LogWriter writer(opened->log());
    fill(opened->log(), writer, 1);
  }
  EXPECT_TRUE(files() == before);
}

}  // namespace
}  // namespace storage_test
