// The file that a command writes gets its name only once it is complete.
#include "base/partial_file.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

namespace base {
namespace {

namespace fs = std::filesystem;

class PartialFiles : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = fs::temp_directory_path() / "holdfast-partial-XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    folder_ = pattern;
  }
  void TearDown() override { fs::remove_all(folder_); }
  std::string path() const { return folder_ + "/a.snap"; }
  std::string text() const {
    std::ifstream in(path(), std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  std::string folder_;
};

TEST_F(PartialFiles, AppearWhenTheyAreCommitted) {
  PartialFile file(path());
  ASSERT_TRUE(file.open().is_ok());
  ASSERT_TRUE(file.append("thrown away").is_ok());
  ASSERT_TRUE(file.open().is_ok()) << "open() should begin anew, for another member's snapshot";
  ASSERT_TRUE(file.append("one ").is_ok());
  ASSERT_TRUE(file.append("two").is_ok());
  EXPECT_FALSE(fs::exists(path()));
  EXPECT_TRUE(fs::exists(path() + ".partial"));
  ASSERT_TRUE(file.commit().is_ok());
  EXPECT_EQ(text(), "one two");
  EXPECT_FALSE(fs::exists(path() + ".partial"));
  EXPECT_EQ(fs::status(path()).permissions() & fs::perms::others_all, fs::perms::none);
}

TEST_F(PartialFiles, LeaveNothingOtherwiseAndWhatWasThereStays) {
  std::ofstream(path()) << "an older one";
  {
    PartialFile file(path());
    ASSERT_TRUE(file.open().is_ok());
    ASSERT_TRUE(file.append("half").is_ok());
  }
  EXPECT_EQ(text(), "an older one");
  EXPECT_FALSE(fs::exists(path() + ".partial"));
}

/// `snapshot save /dev/null` once put a file in the place of the device. A folder was refused only
/// after the whole download.
TEST_F(PartialFiles, ReplaceOnlyFiles) {
  fs::create_directory(folder_ + "/folder");
  ASSERT_EQ(::mkfifo((folder_ + "/pipe").c_str(), 0600), 0);
  std::ofstream(path()) << "an older one";
  fs::create_symlink(path(), folder_ + "/link");  // as /dev/stdout is one
  for (const char* name : {"/folder", "/pipe", "/link"}) {
    PartialFile file(folder_ + name);
    const auto status = file.open();
    EXPECT_NE(status.detail().find("is no regular file"), std::string::npos) << name;
    EXPECT_FALSE(fs::exists(folder_ + name + ".partial")) << name;
  }
}

/// In a folder like /tmp, somebody else can guess the name of the file that will be written.
TEST_F(PartialFiles, GoToNobodyWhoWaitsForThem) {
  for (const bool by_a_link : {false, true}) {
    std::ofstream(folder_ + "/spy");
    fs::remove(path() + ".partial");
    by_a_link ? fs::create_symlink(folder_ + "/spy", path() + ".partial")
              : fs::create_hard_link(folder_ + "/spy", path() + ".partial");
    PartialFile file(path());
    ASSERT_TRUE(file.open().is_ok());
    ASSERT_TRUE(file.append("secret").is_ok());
    ASSERT_TRUE(file.commit().is_ok());
    EXPECT_EQ(text(), "secret");
    EXPECT_EQ(fs::file_size(folder_ + "/spy"), 0u) << by_a_link;
  }
}

TEST_F(PartialFiles, SayWhatCannotBeWritten) {
  PartialFile file(folder_ + "/missing/a.snap");
  const auto status = file.open();
  ASSERT_FALSE(status.is_ok());
  EXPECT_NE(status.detail().find("/missing/a.snap"), std::string::npos);
}

TEST_F(PartialFiles, ASecondWriterIsRefusedAndDoesNoHarm) {
  PartialFile first(path());
  ASSERT_TRUE(first.open().is_ok() && first.append("whole").is_ok());
  EXPECT_TRUE(write_file(path(), "second").detail().starts_with("another command writes"));
  ASSERT_TRUE(first.commit().is_ok());
  EXPECT_EQ(text(), "whole");
  EXPECT_TRUE(write_file(path(), "second").is_ok());
}

/// Older releases take no lock.
TEST_F(PartialFiles, TheFileOfAnotherWriterIsNeitherCommittedNorRemoved) {
  std::ofstream(path()) << "an older one";
  {
    PartialFile file(path());
    ASSERT_TRUE(file.open().is_ok());
    fs::remove(file.partial_path());
    std::ofstream(file.partial_path()) << "half";
    EXPECT_FALSE(file.commit().is_ok());
  }
  EXPECT_EQ(text(), "an older one");
  EXPECT_TRUE(fs::exists(path() + ".partial"));
}

}  // namespace
}  // namespace base
