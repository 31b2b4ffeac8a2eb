// The state of one real member cannot be opened, or cannot be read while the member runs. The
// member must set the state aside and get a new one from the others. It must keep its log, which
// may hold the only copy of an acknowledged write. If there are no others, it must keep the state.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

namespace fs = std::filesystem;

void put_rows(Nodes& nodes, const std::string& prefix, int count) {
  std::string value;
  for (int n = 0; n < 3000; ++n) value += std::to_string(n * n * (count + 7));
  for (int i = 0; i < count; ++i) {
    ASSERT_EQ(nodes.holdfast({"put", prefix + std::to_string(i), value}).exit_code, 0);
  }
}

std::vector<fs::path> tables_of(const std::string& member_directory) {
  std::vector<fs::path> files;
  for (const auto& file : fs::directory_iterator(member_directory + "/state")) {
    if (file.path().extension() == ".sst") files.push_back(file.path());
  }
  return files;
}

/// Damages the first blocks of all large files, which hold rows. RocksDB does not read them when it
/// opens the file. Returns how many files it has damaged.
int damage_rows(const std::string& member_directory) {
  int damaged = 0;
  for (const fs::path& file : tables_of(member_directory)) {
    if (fs::file_size(file) < 100'000) continue;
    std::fstream bytes(file, std::ios::in | std::ios::out | std::ios::binary);
    bytes.seekp(2000);
    bytes.write(std::string(60'000, '\x55').data(), 60'000);
    ++damaged;
  }
  return damaged;
}

class UnreadableState : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(nodes_.wait_ready());
    put_rows(nodes_, "a", 40);
    ASSERT_TRUE(nodes_.wait_caught_up());
    victim_ = (nodes_.leader().value() + 1) % nodes_.size();
  }
  std::string member() const { return nodes_.data_dir(victim_) + "/member"; }
  std::string keys() {
    return run({holdfast_path(), "--endpoints", nodes_.client_address(victim_), "get", "",
                "--prefix", "--count-only", "--consistency", "s"})
        .out;
  }
  void expect_whole(const std::string& count) {
    ASSERT_TRUE(nodes_.wait_ready()) << nodes_.log(victim_);
    EXPECT_TRUE(wait_until([&] { return keys() == count; })) << keys();
    EXPECT_TRUE(fs::exists(member() + "/discarded-state/REASON"));
    const auto status = nodes_.status(victim_);
    ASSERT_TRUE(status.has_value());
    EXPECT_FALSE(status->quarantined)
        << "the log is undamaged, so the member should not be in quarantine: " << status->reason;
  }

  Nodes nodes_{3};
  std::size_t victim_ = 0;
};

TEST_F(UnreadableState, ThatCannotBeOpenedComesAnewAtTheNextStart) {
  ASSERT_EQ(nodes_.terminate(victim_, 20000 * time_scale()), 0);
  const auto files = tables_of(member());
  ASSERT_FALSE(files.empty());
  for (const fs::path& file : files) fs::remove(file);
  nodes_.start(victim_);
  expect_whole("40\n");
  EXPECT_TRUE(nodes_.wait_logged(victim_, "the state cannot be used"));
}

TEST_F(UnreadableState, ThatCannotBeReadWhileItRunsComesAnewAfterOneEnd) {
  ASSERT_EQ(nodes_.terminate(victim_, 20000 * time_scale()), 0);
  ASSERT_GT(damage_rows(member()), 0);
  nodes_.start(victim_);
  ASSERT_TRUE(nodes_.wait_ready())
      << "the member should start, since nothing has read the damaged rows yet";
  (void)keys();
  (void)run({holdfast_path(), "--endpoints", nodes_.client_address(victim_), "get", "a", "--prefix",
             "--consistency", "s"});
  ASSERT_TRUE(wait_until([&] { return !nodes_.runs(victim_); }))
      << "the member still runs with a state that it cannot read";
  EXPECT_NE(nodes_.log(victim_).find("the state is set aside at the next start"), std::string::npos)
      << nodes_.log(victim_);
  nodes_.start(victim_);
  expect_whole("40\n");
}

/// Damages rows of the only member, and reads them until it ends.
void meet_damage(Nodes& nodes) {
  ASSERT_EQ(nodes.terminate(0, 20000 * time_scale()), 0);
  ASSERT_GT(damage_rows(nodes.data_dir(0) + "/member"), 0);
  nodes.start(0);
  ASSERT_TRUE(nodes.wait_ready());
  (void)run({holdfast_path(), "--endpoints", nodes.client_address(0), "get", "a", "--prefix",
             "--timeout", "2s"});
  ASSERT_TRUE(wait_until([&] { return !nodes.runs(0); })) << "nothing has read a damaged row";
}

/// Its log has everything since the beginning.
TEST(OnlyVoter, GetsItsStateBackFromAWholeLog) {
  Nodes nodes(1);
  ASSERT_TRUE(nodes.wait_ready());
  put_rows(nodes, "a", 40);
  const std::string member = nodes.data_dir(0) + "/member";
  ASSERT_NO_FATAL_FAILURE(meet_damage(nodes));
  nodes.start(0);
  ASSERT_TRUE(nodes.wait_ready()) << nodes.log(0);
  EXPECT_TRUE(fs::exists(member + "/discarded-state"));
  EXPECT_EQ(nodes.holdfast({"get", "a", "--prefix", "--count-only"}).out, "40\n");
}

/// Its log was cut, so the state cannot come anew from there. An empty state would end the cluster.
TEST(OnlyVoter, KeepsAStateThatCannotBeReadWhole) {
  Nodes nodes(1, {"--log-bytes-max", "65536"});
  ASSERT_TRUE(nodes.wait_ready());
  const std::string member = nodes.data_dir(0) + "/member";
  // Each round has keys of its own. A read of the latest values meets no damage in replaced ones.
  std::string prefix;
  int round = 0;
  ASSERT_TRUE(wait_until([&] {
    prefix = "a" + std::to_string(round++) + "/";
    put_rows(nodes, prefix, 40);
    const auto status = nodes.status(0);
    return status && status->first > base::Index(1);
  })) << "the log was never cut";
  ASSERT_NO_FATAL_FAILURE(meet_damage(nodes));
  EXPECT_NE(nodes.log(0).find("no other voter has a copy"), std::string::npos) << nodes.log(0);

  nodes.start(0);
  ASSERT_TRUE(nodes.wait_ready()) << "it does not lead any more: " << nodes.log(0);
  EXPECT_FALSE(fs::exists(member + "/discarded-state"));
  EXPECT_EQ(nodes.holdfast({"put", "b", "new"}).exit_code, 0);
  EXPECT_EQ(nodes.holdfast({"get", "b"}).out, "new\n");
  const Ended last = nodes.holdfast({"get", prefix + "39"});
  EXPECT_EQ(last.exit_code, 0) << "the value that was written last is not damaged: " << last.err;
}

}  // namespace
}  // namespace cluster
