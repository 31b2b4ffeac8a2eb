// The default budget of memory follows the limits of the cgroups.
#include "server/process/machine_limits.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "tests/conformance/scratch.h"

namespace server {
namespace {

class MemoryLimit : public ::testing::Test {
 protected:
  void write(const std::string& name, const std::string& text) {
    const std::filesystem::path path = root_.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }
  std::uint64_t limit() {
    std::istringstream groups(groups_);
    return memory_limit(root_.path(), groups);
  }

  const conformance::ScratchDirectory root_;
  std::string groups_;
};

TEST_F(MemoryLimit, IsTheMachinesWithoutALimit) {
  const std::uint64_t machine = limit();
  EXPECT_GT(machine, 100'000'000u);
  groups_ = "4:memory:/a\n0::/a\n";
  write("/a/memory.max", "max\n");
  write("/memory/a/memory.limit_in_bytes", "9223372036854771712\n");
  EXPECT_EQ(limit(), machine);
}

TEST_F(MemoryLimit, IsTheLowestOfTheGroupsAbove) {
  groups_ = "0::/system.slice/holdfast:1.service\n";
  write("/system.slice/holdfast:1.service/memory.max", "9000\n");
  EXPECT_EQ(limit(), 9000u);
  write("/system.slice/memory.max", "7000\n");
  write("/user.slice/memory.max", "10\n");
  EXPECT_EQ(limit(), 7000u);
  write("/system.slice/memory.high", "6000\n");
  EXPECT_EQ(limit(), 6000u);
}

TEST_F(MemoryLimit, IsFoundInAContainerThatSeesOnlyItsOwnGroup) {
  groups_ = "5:cpu,cpuacct:/docker/abc\n4:memory:/docker/abc\n";
  write("/memory/memory.limit_in_bytes", "5000\n");
  EXPECT_EQ(limit(), 5000u);
  groups_ = "0::/\n";
  write("/memory.max", "6000\n");
  EXPECT_EQ(limit(), 6000u);
}

TEST(DefaultBudget, IsModestAndYieldsToTheFlag) {
  EXPECT_EQ(memory_budget(0, std::uint64_t{1} << 40).bytes, 128u << 20);
  EXPECT_EQ(memory_budget(0, 512 << 20).bytes, 64u << 20);
  EXPECT_EQ(memory_budget(0, 100 << 20).bytes, 32u << 20);
  EXPECT_EQ(memory_budget(300 << 20, 512 << 20).bytes, 300u << 20);
}

}  // namespace
}  // namespace server
