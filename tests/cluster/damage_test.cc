// Damages the log of a stopped member and starts it again. A torn write at the end was never
// acknowledged, so the member starts as usual. If synced data is lost or altered, the member must
// notice that. It then goes into quarantine, where its vote does not count, until the others have
// repaired it. tests/storage tries the damage of every single byte.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <set>

#include "base/random.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/writers.h"
#include "tests/storage/log_host.h"

namespace cluster {
namespace {

namespace fs = std::filesystem;

/// The write-ahead files of RocksDB in which the Raft log is stored, oldest first.
std::vector<fs::path> wal_files(const std::string& data_dir) {
  std::vector<fs::path> files;
  for (const auto& entry : fs::directory_iterator(data_dir + "/member/log"))
    if (entry.path().extension() == ".log") files.push_back(entry.path());
  std::sort(files.begin(), files.end());
  return files;
}

void overwrite(const fs::path& path, const std::string& bytes) {
  std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
}

/// Writes to a cluster and kills one follower, the victim. The tests damage its log and start it
/// again.
class Damage : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(nodes_.wait_ready());
    Writers writers({.endpoints = nodes_.endpoints()});
    ASSERT_TRUE(wait_until([&] { return writers.acknowledged() >= 500; }));
    writers.stop();
    history_ = writers.history();
    const auto leader = nodes_.leader();
    ASSERT_TRUE(leader.has_value());
    victim_ = (*leader + 1) % nodes_.size();
    ASSERT_TRUE(nodes_.wait_caught_up());
    nodes_.kill(victim_);
    const auto files = wal_files(nodes_.data_dir(victim_));
    ASSERT_FALSE(files.empty());
    newest_ = files.back();
    bytes_ = read_file(newest_);
    used_ = storage_test::end_of_records(newest_);  // zeros follow, and a record may end in one
    ASSERT_GT(used_, 10'000u);
  }

  void restart() { nodes_.start(victim_); }

  void expect_well() {
    restart();
    EXPECT_TRUE(nodes_.wait_ready());
    const auto status = nodes_.status(victim_);
    ASSERT_TRUE(status.has_value());
    EXPECT_FALSE(status->quarantined) << status->reason;
    expect_that_the_cluster_goes_on();
  }

  /// Expects that the victim starts in quarantine and is repaired later. One of the two sound
  /// members is down meanwhile. So nobody can repair the victim yet, and the victim's vote would be
  /// needed for a majority.
  void expect_quarantine() {
    const std::set<std::string> before = evidence();
    nodes_.kill(other());
    restart();
    std::optional<client::MemberStatus> status;
    const bool answers = wait_until([&] {
      status = nodes_.status(victim_);
      return status.has_value() || !nodes_.runs(victim_);
    });
    ASSERT_TRUE(answers && status.has_value())
        << "a member that lost data should run, and say what it lost";
    EXPECT_TRUE(status->quarantined);
    EXPECT_FALSE(status->reason.empty());
    EXPECT_TRUE(nodes_.wait_logged(victim_, "quarantined"));
    const Page ready = http_get(nodes_.http_port(victim_), "/readyz");
    EXPECT_EQ(ready.code, 503);
    EXPECT_NE(ready.body.find("quarantined: "), std::string::npos) << ready.body;
    const auto lives = [&] { return http_get(nodes_.http_port(victim_), "/livez").code == 200; };
    EXPECT_TRUE(wait_until(lives)) << "a member in quarantine should count as alive";
    EXPECT_GT(evidence().size(), before.size()) << "the damaged log should be kept as evidence";
    expect_that_people_are_told();
    const Ended put = nodes_.holdfast_in_vain({"put", "without", "majority"});
    EXPECT_TRUE(put.exit_code == 4 || put.exit_code == 5) << put.exit_code;
    restart_and_expect_that_it_remembers();
    expect_repair();
  }

  std::size_t other() const { return (victim_ + 1) % nodes_.size(); }

  /// Starts the third member again and writes. Expects that the victim gets back what it lost and
  /// counts again.
  void expect_repair() {
    Writers writers({.endpoints = nodes_.endpoints(), .prefix = "later/"});
    nodes_.start(other());
    const auto well = [&] {
      const auto now = nodes_.status(victim_);
      return now && now->ready && !now->quarantined;
    };
    EXPECT_TRUE(wait_until(well)) << "the member stays in quarantine";
    writers.stop();
    EXPECT_TRUE(nodes_.wait_logged(victim_, "quarantine-ended"));
    expect_that_the_cluster_goes_on();
    nodes_.kill(other());
    expect_that_the_cluster_goes_on();
    for (const auto& wrong : compare_with_cluster(writers.history(), "later/", nodes_.endpoints()))
      ADD_FAILURE() << wrong;
  }

  /// The files of the damaged log, which the member keeps for people to look at.
  std::set<std::string> evidence() const {
    std::set<std::string> files;
    std::error_code none;
    for (fs::recursive_directory_iterator
             entry(nodes_.data_dir(victim_) + "/member/evidence", none),
         end;
         !none && entry != end; entry.increment(none))
      if (entry->is_regular_file()) files.insert(entry->path());
    return files;
  }

  void expect_that_people_are_told() {
    const Ended told = nodes_.holdfast({"status", "-w", "json"});
    const auto document = nlohmann::json::parse(told.out, nullptr, false);
    ASSERT_FALSE(document.is_discarded()) << told.out << told.err;
    for (const auto& member : document["members"]) {
      if (member["name"] == nodes_.name(other())) continue;  // it is down
      const bool damaged = member["name"] == nodes_.name(victim_);
      EXPECT_EQ(member["quarantined"].get<bool>(), damaged) << told.out;
      EXPECT_TRUE(!damaged || member["reason"] != "") << told.out;
    }
  }

  void expect_that_the_cluster_goes_on() {
    // Without a leader, a write fails until the members have elected one.
    Ended put;
    (void)wait_until([&] {
      put = nodes_.holdfast({"put", "after", "damage"});
      return put.exit_code == 0;
    });
    EXPECT_EQ(put.exit_code, 0) << put.err;
    EXPECT_EQ(nodes_.holdfast({"get", "after"}).out, "damage\n");
    for (const auto& wrong : compare_with_cluster(history_, "w/", nodes_.endpoints()))
      ADD_FAILURE() << wrong;
  }

  void restart_and_expect_that_it_remembers() {
    nodes_.kill(victim_);
    restart();
    std::optional<client::MemberStatus> status;
    ASSERT_TRUE(wait_until([&] {
      status = nodes_.status(victim_);
      return status.has_value();
    }));
    EXPECT_TRUE(status->quarantined) << "a restart must not end the quarantine";
  }

  Nodes nodes_{3};
  std::size_t victim_ = 0;
  History history_;
  fs::path newest_;
  std::string bytes_;  // the contents of the newest file
  std::size_t used_ = 0;
};

TEST_F(Damage, NoneIsNoAlarm) {
  expect_well();
}

TEST_F(Damage, ATornTailThatWasNeverSyncedStarts) {
  base::Random random(7);
  std::string torn = bytes_.substr(0, used_);
  for (int i = 0; i < 300; ++i) torn.push_back(static_cast<char>(random.below(255) + 1));
  overwrite(newest_, torn);
  expect_well();
}

TEST_F(Damage, AByteThatRottedIsNoticedAndRepaired) {
  bytes_[used_ / 2] = static_cast<char>(bytes_[used_ / 2] ^ 0x20);
  overwrite(newest_, bytes_);
  expect_quarantine();
}

TEST_F(Damage, AZeroedBlockIsNoticedAndRepaired) {
  const std::size_t block = used_ / 2 / 4096 * 4096;
  std::fill_n(bytes_.begin() + static_cast<std::ptrdiff_t>(block), 4096, '\0');
  overwrite(newest_, bytes_);
  expect_quarantine();
}

TEST_F(Damage, ATruncatedFileIsNoticedAndRepaired) {
  overwrite(newest_, bytes_.substr(0, used_ / 2));
  expect_quarantine();
}

TEST_F(Damage, AMissingFileIsNoticedAndRepaired) {
  fs::remove(newest_);
  expect_quarantine();
}

TEST_F(Damage, AMissingWatermarkIsNoticedAndRepaired) {
  ASSERT_TRUE(fs::remove(nodes_.data_dir(victim_) + "/member/watermark"));
  expect_quarantine();
}

}  // namespace
}  // namespace cluster
