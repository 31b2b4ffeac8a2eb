// A cluster loses its quorum for good, and an operator lets one survivor go on (`holdfast
// recover`). The survivor keeps its data and begins a new generation. Members of the old generation
// must be shut out.
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <regex>

#include "base/hash.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/writers.h"

namespace cluster {
namespace {

namespace fs = std::filesystem;

constexpr const char* kConsent = "--i-accept-the-loss-of-unreplicated-writes";

class Recovery : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(nodes_.wait_ready());
    ASSERT_TRUE(nodes_.wait_caught_up());
  }

  Ended recover(std::size_t i, std::vector<std::string> more) {
    std::vector<std::string> words = {"recover", "--data-dir", nodes_.data_dir(i)};
    words.insert(words.end(), more.begin(), more.end());
    return nodes_.holdfast(words);
  }
  Ended recover_with_consent(std::size_t i) {
    return recover(i, {kConsent, "--reason", "the others burnt", "-w", "json"});
  }
  /// Chooses the survivor as the manual says. That need not be the leader, whose own disk may lag
  /// behind a majority.
  std::size_t with_longest_log() {
    std::map<std::uint64_t, std::size_t> by_last_index;
    const std::string words = "above index ";
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      const std::string plan = recover(i, {}).out;
      by_last_index[std::stoull(plan.substr(plan.find(words) + words.size()))] = i;
    }
    return by_last_index.rbegin()->second;
  }
  Ended add(std::size_t i) {
    return nodes_.holdfast({"member", "add", nodes_.name(i), "--peer-address",
                            nodes_.peer_address(i), "--client-address", nodes_.client_address(i),
                            "--wait", "--timeout", std::to_string(30 * time_scale()) + "s"},
                           60000);
  }
  bool leads_alone(std::size_t i) {
    return wait_until([&] {
      const auto status = nodes_.status(i);
      return status && status->leads() && status->ready && status->header.generation == 1;
    });
  }
  void lose(std::size_t i) {
    nodes_.kill(i);
    fs::remove_all(nodes_.data_dir(i));
  }
  std::string audit(std::size_t i) { return read_file(nodes_.data_dir(i) + "/member/AUDIT"); }
  std::string get(std::size_t i, const std::string& key) {
    return nodes_.holdfast({"get", key, "--endpoints", nodes_.client_address(i)}).out;
  }
  /// Whether the member has logged that it refuses a member of this generation.
  bool refuses(std::size_t i, int generation) {
    return nodes_.log(i).find("its data directory is of generation " +
                              std::to_string(generation)) != std::string::npos;
  }

  /// Expects that the recovered cluster and a member of the old generation refuse each other. This
  /// must hold for a member that kept running, after its restart, and also after `member add` with
  /// its name.
  void refuse_an_old_member(std::size_t survivor, std::size_t old, base::Index last) {
    EXPECT_TRUE(wait_until([&] { return nodes_.log(old).find("is fenced") != std::string::npos; }));
    const Ended put =
        nodes_.holdfast({"put", "after", "it", "--endpoints", nodes_.client_address(survivor)});
    EXPECT_EQ(put.exit_code, 0) << put.err;
    EXPECT_EQ(
        nodes_
            .holdfast({"member", "add", nodes_.name(old), "--peer-address",
                       nodes_.peer_address(old), "--client-address", nodes_.client_address(old)})
            .exit_code,
        0);
    nodes_.kill(old);
    nodes_.start(old);
    EXPECT_TRUE(wait_until([&] { return refuses(old, 1); })) << nodes_.log(old);
    std::optional<client::MemberStatus> status;
    ASSERT_TRUE(wait_until([&] {
      status = nodes_.status(old);
      return status.has_value();
    }));
    EXPECT_FALSE(status->leads());
    EXPECT_EQ(status->header.generation, 0u);
    EXPECT_LE(status->last, last) << "the old member received entries of the new generation";
    status = nodes_.status(survivor);
    ASSERT_TRUE(status.has_value());
    EXPECT_TRUE(status->leads());
    for (const auto& peer : status->peers) EXPECT_EQ(peer.match, base::Index()) << peer.name;
  }

  Nodes nodes_{5};
};

TEST_F(Recovery, OneOfFiveGoesOnAndTheOthersComeBackWithNewDirectories) {
  Writers writers({.endpoints = nodes_.endpoints()});
  ASSERT_TRUE(wait_until([&] { return writers.acknowledged() > 1000; }));
  writers.stop();
  // Waits until the survivor has every acknowledged write. Then the others lose their disks.
  const std::size_t survivor = 0, old = 1;
  ASSERT_TRUE(nodes_.wait_caught_up());
  const auto before = nodes_.status(survivor);
  ASSERT_TRUE(before.has_value());
  for (std::size_t i = 2; i < 5; ++i) lose(i);
  EXPECT_EQ(nodes_.holdfast_in_vain({"put", "nobody", "decides"}).exit_code, 4);
  EXPECT_EQ(recover_with_consent(survivor).exit_code, 1)
      << "recover should refuse a directory that holdfastd uses";
  nodes_.kill(survivor);
  // Before that, the two remaining members may have exchanged entries that no majority holds. So
  // the old member's last index is read only now.
  const auto alone = nodes_.status(old);
  ASSERT_TRUE(alone.has_value());
  const Ended recovered = recover_with_consent(survivor);
  ASSERT_EQ(recovered.exit_code, 0) << recovered.err;
  nodes_.start(survivor);
  ASSERT_TRUE(leads_alone(survivor)) << nodes_.last_words();
  for (const auto& wrong :
       compare_with_cluster(writers.history(), "w/", {nodes_.client_address(survivor)}))
    ADD_FAILURE() << wrong;
  for (const auto& wrong :
       compare_registers(writers.registers(), "w/", {nodes_.client_address(survivor)}))
    ADD_FAILURE() << wrong;
  EXPECT_GT(nodes_.await_status(survivor).header.revision, before->header.revision);

  refuse_an_old_member(survivor, old, alone->last);
  if (HasFatalFailure()) return;

  // With new directories all old members can join again.
  lose(old);
  for (std::size_t i = 1; i < 5; ++i) {
    nodes_.let_join(i);
    nodes_.start(i);
    const Ended added = add(i);
    ASSERT_EQ(added.exit_code, 0) << added.err << nodes_.last_words();
  }
  ASSERT_TRUE(nodes_.wait_ready());
  nodes_.kill(survivor);
  nodes_.kill(1);
  EXPECT_EQ(nodes_.holdfast({"put", "both", "may fail"}).exit_code, 0)
      << "the new members should form a majority without the survivor";
  EXPECT_EQ(nodes_.holdfast({"get", "after"}).out, "it\n");
}

/// Entries in the survivor's log may have been acknowledged although the survivor does not know
/// that they were committed. So they must be kept.
TEST_F(Recovery, WhatIsOnlyInTheLogIsKept) {
  Writers writers({.endpoints = nodes_.endpoints()});
  ASSERT_TRUE(wait_until([&] { return writers.acknowledged() > 200; }));
  // All members stop at once while clients write.
  for (std::size_t i = 0; i < 5; ++i) nodes_.signal(i, SIGSTOP);
  for (std::size_t i = 0; i < 5; ++i) nodes_.kill(i);
  writers.stop();
  const std::size_t survivor = with_longest_log();
  const Ended plan = recover(survivor, {});
  EXPECT_EQ(plan.exit_code, 2) << "recover should do nothing without the operator's consent";
  EXPECT_NE(plan.out.find("lost"), std::string::npos) << plan.out;
  EXPECT_EQ(audit(survivor), "");
  EXPECT_EQ(recover(survivor, {kConsent}).exit_code, 2)
      << "recover should do nothing without a reason";
  ASSERT_EQ(recover_with_consent(survivor).exit_code, 0);
  nodes_.start(survivor);
  ASSERT_TRUE(leads_alone(survivor)) << nodes_.last_words();
  for (const auto& wrong :
       compare_with_cluster(writers.history(), "w/", {nodes_.client_address(survivor)}))
    ADD_FAILURE() << wrong;
}

TEST_F(Recovery, IsWrittenDownAndKeepsTheOldDirectory) {
  ASSERT_EQ(nodes_.holdfast({"put", "key", "value"}).exit_code, 0);
  ASSERT_TRUE(nodes_.wait_caught_up());
  for (std::size_t i = 0; i < 5; ++i) nodes_.kill(i);
  for (std::uint64_t generation = 1; generation <= 2; ++generation) {
    const Ended recovered = recover_with_consent(0);
    ASSERT_EQ(recovered.exit_code, 0) << recovered.err;
    const auto document = nlohmann::json::parse(recovered.out, nullptr, false);
    EXPECT_EQ(document["generation"], generation);
    EXPECT_GT(document["index"], document["last_index"]);
    EXPECT_TRUE(fs::exists(document["old_directory"].get<std::string>() + "/member/IDENTITY"));
    for (const char* words :
         {"warn", "recovered from the loss of a quorum", "the others burnt", "above index"})
      EXPECT_NE(recovered.err.find(words), std::string::npos) << words << recovered.err;
  }
  const std::string written = audit(0);
  for (const char* words :
       {"recover\n", "by: ", "reason: the others burnt", "lost: ", "generation 1", "generation 2"})
    EXPECT_NE(written.find(words), std::string::npos) << words << " in " << written;
  EXPECT_LT(written.find("generation 1"), written.find("to: generation 2"))
      << "the file should list the oldest recovery first";
  nodes_.start(0);
  ASSERT_TRUE(wait_until([&] { return get(0, "key") == "value\n"; }));
  const auto status = nodes_.status(0);
  ASSERT_TRUE(status.has_value());
  EXPECT_EQ(status->header.generation, 2u);
}

/// For every file and folder of a directory: its kind, size, owner, mode, times and a hash of its
/// contents.
std::map<std::string, std::string> all_of(const std::string& directory) {
  std::map<std::string, std::string> all;
  for (const auto& entry : fs::recursive_directory_iterator(directory)) {
    struct stat of {};
    EXPECT_EQ(lstat(entry.path().c_str(), &of), 0) << entry.path();
    std::string text;
    for (const auto number : {std::int64_t{of.st_mode}, std::int64_t{of.st_size},
                              std::int64_t{of.st_uid}, std::int64_t{of.st_gid},
                              std::int64_t{of.st_mtim.tv_sec}, std::int64_t{of.st_mtim.tv_nsec},
                              std::int64_t{of.st_ctim.tv_sec}, std::int64_t{of.st_ctim.tv_nsec}})
      text += std::to_string(number) + " ";
    if (entry.is_regular_file()) text += std::to_string(base::hash64(read_file(entry.path())));
    all[entry.path()] = text;
  }
  return all;
}

TEST_F(Recovery, WithoutConsentNothingOfTheDirectoryChanges) {
  for (int i = 0; i < 20; ++i)
    ASSERT_EQ(nodes_.holdfast({"put", "key" + std::to_string(i), "value"}).exit_code, 0);
  for (std::size_t i = 0; i < 5; ++i) nodes_.kill(i);
  const auto before = all_of(nodes_.data_dir(0));
  ASSERT_GT(before.size(), 10u);
  const Ended plan = recover(0, {});
  EXPECT_EQ(plan.exit_code, 2) << plan.err;
  EXPECT_NE(plan.out.find("generation 1"), std::string::npos) << plan.out;
  EXPECT_EQ(all_of(nodes_.data_dir(0)), before);
  const auto ageless = [](const std::string& text) {
    return std::regex_replace(text, std::regex(", [0-9]+ m?s ago"), "");
  };
  EXPECT_NE(ageless(plan.out), plan.out);
  EXPECT_EQ(ageless(recover(0, {}).out), ageless(plan.out))
      << "a second plan should be the same as the first";
}

/// An administrator runs `recover` as root, while the service runs as another user. The new files
/// must belong to that user.
TEST_F(Recovery, WhatRootWritesBelongsToTheMembersUser) {
  // Only root can give files to another user. Otherwise the service's user is the one who recovers.
  const bool is_root = geteuid() == 0;
  const uid_t service = is_root ? 12345 : geteuid();
  const gid_t group = is_root ? 12345 : getegid();
  for (std::size_t i = 0; i < 5; ++i) nodes_.kill(i);
  const std::string directory = nodes_.data_dir(0);
  ASSERT_EQ(chown(directory.c_str(), service, group), 0);
  for (const auto& entry : fs::recursive_directory_iterator(directory))
    ASSERT_EQ(lchown(entry.path().c_str(), service, group), 0);
  ASSERT_EQ(recover_with_consent(0).exit_code, 0);
  for (const auto& entry : fs::recursive_directory_iterator(directory)) {
    struct stat of {};
    ASSERT_EQ(lstat(entry.path().c_str(), &of), 0);
    EXPECT_EQ(of.st_uid, service) << entry.path();
    EXPECT_EQ(of.st_gid, group) << entry.path();
  }
}

/// A failed attempt once left its unfinished directory under the name that a backup has.
TEST_F(Recovery, ThatFailsLeavesNothing) {
  std::string value;
  for (int n = 0; n < 10'000; ++n) value += std::to_string(n * n);
  for (int i = 0; i < 10; ++i)
    ASSERT_EQ(nodes_.holdfast({"put", "key" + std::to_string(i), value}).exit_code, 0);
  ASSERT_TRUE(nodes_.wait_caught_up());
  ASSERT_EQ(nodes_.terminate(0, 20000 * time_scale()), 0);
  for (std::size_t i = 1; i < 5; ++i) nodes_.kill(i);
  int damaged = 0;
  for (const auto& file : fs::directory_iterator(nodes_.data_dir(0) + "/member/state")) {
    if (file.path().extension() != ".sst" || file.file_size() < 100'000) continue;
    std::fstream bytes(file.path(), std::ios::in | std::ios::out | std::ios::binary);
    bytes.seekp(2000);  // what RocksDB reads only with the rows
    bytes.write(std::string(1000, '\x55').data(), 1000);
    ++damaged;
  }
  ASSERT_GT(damaged, 0);
  const Ended failed = recover_with_consent(0);
  EXPECT_EQ(failed.exit_code, 1) << failed.out;
  for (const auto& left : fs::directory_iterator(nodes_.data_dir(0)))
    EXPECT_EQ(left.path().filename(), "member");
}

TEST_F(Recovery, NoDirectoryNoRecovery) {
  const std::string nowhere = nodes_.data_dir(0) + "/nothing";
  const Ended ended =
      nodes_.holdfast({"recover", "--data-dir", nowhere, "--reason", "r", kConsent});
  EXPECT_EQ(ended.exit_code, 1);
  EXPECT_NE(ended.err.find("no data directory"), std::string::npos) << ended.err;
  const Ended plan = nodes_.holdfast({"recover", "--data-dir", nowhere});
  EXPECT_EQ(plan.exit_code, 1);
  EXPECT_NE(plan.err.find("no data directory"), std::string::npos) << plan.err;
  EXPECT_FALSE(fs::exists(nowhere));
}

}  // namespace
}  // namespace cluster
