// A directory must come back exactly as it was copied, except for the files that the copy shares.
#include "jepsen/nodes/disk_image.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <fstream>

#include "jepsen/user_command.h"

namespace jepsen {
namespace {

namespace fs = std::filesystem;

class Image : public testing::Test {
 protected:
  void SetUp() override { fs::create_directories(folder_ / "below"); }
  void TearDown() override { fs::remove_all(folder_.parent_path()); }
  void write(const std::string& name, const std::string& text) const {
    std::ofstream(folder_ / name) << text;
  }
  std::string read(const std::string& name) const {
    const auto text = lab::read_file(folder_ / name);
    return text ? text.value() : "missing";
  }
  void copy() const {
    UserCommand copier(image_.command(), {}, folder_.parent_path() / "log", /*is_bound=*/false);
    while (!copier.has_exited()) usleep(1000);
    ASSERT_EQ(copier.failure(), "");
  }

  const fs::path folder_ =
      testing::TempDir() + "holdfast-image-" + std::to_string(getpid()) + "/n 1";
  const DiskImage image_{folder_};
};

TEST_F(Image, TakesBackEachChangeAndCountsItsBytes) {
  EXPECT_FALSE(has_file(folder_));
  for (const char* name : {".grown", "changed", "removed", "below/same"}) write(name, "abc");
  EXPECT_TRUE(has_file(folder_));
  copy();
  write(".grown", "abcde"), write("changed", "aXc"), write("below/new", "1234");
  fs::resize_file(folder_ / "below/new", 1 << 20);
  fs::remove(folder_ / "removed");
  EXPECT_EQ(image_.restore().value(), 2U + 1 + 4);
  for (const char* name : {".grown", "changed", "removed", "below/same"})
    EXPECT_EQ(read(name), "abc") << name;
  EXPECT_EQ(read("below/new"), "missing");
}

TEST_F(Image, KeepsWhatIsWrittenToASharedFileUnderEachOfItsNames) {
  write("log", "old"), write("table", "old"), write("../outside", "old");
  fs::create_hard_link(folder_ / "log", folder_ / "below/link");
  copy();
  EXPECT_EQ(image_.share({folder_ / "log", folder_ / "../outside"})->size(), 2U);
  write("log", "new"), write("table", "new");
  fs::remove(folder_ / "log");
  EXPECT_EQ(image_.restore().value(), 3U);
  EXPECT_EQ(read("log") + read("below/link") + read("table"), "newnewold");
}

}  // namespace
}  // namespace jepsen
