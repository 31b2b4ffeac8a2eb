// A damaged log was replaced by a new one with everything that was readable, in two renames. If the
// process died between them, the next start found no log, and began with an empty one.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "storage/directory/data_directory.h"
#include "storage/log/identity.h"
#include "storage/log/rocks_log.h"
#include "tests/conformance/log_writer.h"
#include "tests/conformance/scratch.h"
#include "tests/storage/child.h"

namespace {

/// The process dies in place of the rename that finds a zero here.
std::atomic<int> renames_left{1 << 30};

/// As on OpenZFS before 2.2, and on NFS.
std::atomic<bool> exchanges{true};

/// What a file system does that only pretends to exchange.
enum class Pretence : std::uint8_t { kNone, kRenames, kDoesNothing };
std::atomic<Pretence> pretence{Pretence::kNone};

int rename_or_die(const char* from, const char* to, unsigned flags) {
  if (flags == RENAME_EXCHANGE && pretence == Pretence::kDoesNothing) return 0;
  if (pretence == Pretence::kRenames) flags = 0;
  if ((flags & RENAME_EXCHANGE) != 0 && !exchanges) {
    errno = EINVAL;
    return -1;
  }
  if (renames_left-- == 0) (void)::kill(::getpid(), SIGKILL);
  return static_cast<int>(::syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, flags));
}

}  // namespace

// These take the place of the C library's functions, also for RocksDB and std::filesystem. Nobody
// in this program names a directory by its descriptor, so those arguments are ignored.
extern "C" int rename(const char* from, const char* to) noexcept {
  return rename_or_die(from, to, 0);
}
extern "C" int renameat2(int, const char* from, int, const char* to, unsigned flags) noexcept {
  return rename_or_die(from, to, flags);
}

namespace storage_test {
namespace {

namespace fs = std::filesystem;
constexpr const char* kRenamesLeft = "HOLDFAST_RENAMES_LEFT";

std::unique_ptr<storage::RocksLog> open_log(const std::string& directory, bool initialised) {
  const auto before = storage::read_opening(directory);
  CHECK(before.is_ok(), before.status().to_string());
  const base::Opening opening{before.value().value_or(base::Opening()).epoch + 1, 5};
  CHECK(storage::write_opening(directory, opening).is_ok());
  auto log = storage::RocksLog::open({.member_directory = directory,
                                      .identity = {},
                                      .opening = opening,
                                      .initialised = initialised,
                                      .faults = nullptr});
  CHECK(log.is_ok(), log.status().to_string());
  return std::move(log).value();
}

/// Opens the log, and dies in place of one of the renames. Reports if it has met fewer of them.
void open_and_die() {
  renames_left = std::atoi(std::getenv(kRenamesLeft));
  { const auto log = open_log(child_directory(), true); }
  report("opened");
  ::_exit(0);
}

const auto* const kOpenRole =
    testing::AddGlobalTestEnvironment(new ChildRole("open-and-die", open_and_die));

/// A log of ten entries, of which the sixth is missing.
void make_damaged_log(const std::string& directory) {
  {
    const auto log = open_log(directory, false);
    conformance::LogWriter writer(*log);
    for (int i = 0; i < 10; ++i) {
      const raft::PersistRequest request = writer.append({"value"});
      CHECK(log->append({&request, 1}).is_ok());
    }
  }
  std::unique_ptr<storage::LogDatabase> rows;
  CHECK(storage::LogDatabase::open(directory + "/log", {}, &rows).ok());
  const storage::RowChange removal{storage::entry_key(base::Index(6)), std::nullopt,
                                   storage::entry_key(base::Index(7))};
  CHECK(rows->write({removal}, std::nullopt).ok());
}

TEST(ReplacedLog, HoldsWhatWasReadableWheneverTheProcessDies) {
  const conformance::ScratchDirectory original;
  make_damaged_log(original.path());
  bool opened = false;
  int renames = 0;
  for (; !opened && renames < 200; ++renames) {
    SCOPED_TRACE("died in place of rename " + std::to_string(renames + 1));
    const conformance::ScratchDirectory copy;
    fs::copy(original.path(), copy.path(), fs::copy_options::recursive);
    ::setenv(kRenamesLeft, std::to_string(renames).c_str(), 1);
    {
      Child child("open-and-die", copy.path());
      opened = child.next_line() == "opened";
    }
    const auto log = open_log(copy.path(), true);
    EXPECT_TRUE(log->contents().quarantine.has_value());
    EXPECT_EQ(log->contents().metas.size(), 5u);
    if (HasFailure()) break;
  }
  EXPECT_TRUE(opened);
  EXPECT_GT(renames, 5) << "no rename was met";
}

/// Some file systems cannot exchange two directories. A member ran there until it needed a
/// snapshot, and then said that its state was damaged.
TEST(FileSystemWithoutExchange, IsRefusedAtTheStart) {
  const conformance::ScratchDirectory scratch;
  const auto open = [&] {
    return storage::DataDirectory::open({.path = scratch.path() + "/data",
                                         .cluster = base::ClusterId(1),
                                         .member = base::MemberId(2)});
  };
  exchanges = false;
  const base::Status refused = open().status();
  exchanges = true;
  EXPECT_EQ(refused.code(), base::Code::kUnsupported) << refused.to_string();
  for (const char* words : {"mounted at /", "put the data directory on"}) {
    EXPECT_NE(refused.detail().find(words), std::string::npos) << refused.detail();
  }
  EXPECT_TRUE(open().is_ok());
}

TEST(FileSystemWithoutExchange, OpensWithAWarningIfItPretends) {
  const conformance::ScratchDirectory scratch;
  const std::string member = scratch.path() + "/member";
  for (const Pretence each : {Pretence::kRenames, Pretence::kDoesNothing, Pretence::kNone}) {
    for (const std::string left : {"", "/exchange.one/mark", "/exchange.other/mark"}) {
      fs::create_directories(member + left);
      pretence = each;
      const auto opened =
          storage::DataDirectory::open({scratch.path(), base::ClusterId(1), base::MemberId(2)});
      pretence = Pretence::kNone;
      ASSERT_TRUE(opened.is_ok()) << opened.status().to_string();
      const std::string& said = opened.value()->warning();
      EXPECT_TRUE(each == Pretence::kNone ? said.empty()
                                          : said.starts_with("the file system of " + member))
          << said;
      EXPECT_FALSE(fs::exists(member + "/exchange.one") || fs::exists(member + "/exchange.other"));
    }
  }
}

}  // namespace
}  // namespace storage_test
