// Moves from Debian's etcd to a member and back, through snapshot files. Debian's etcdctl is the
// judge of both stores.
#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

class EtcdMove : public testing::Test {
 protected:
  using Words = std::vector<std::string>;

  void SetUp() override { start_etcd(""); }
  void start_etcd(const std::string& snapshot) {
    etcd_ = std::make_unique<Etcd>("", snapshot);
    at_ = etcd_at_ = "127.0.0.1:" + std::to_string(etcd_->port());
    ASSERT_TRUE(wait_until([&] {
      return try_to({"get", "k"}).exit_code == 0;
    })) << "run scripts/setup tests";
  }
  /// At the store to which the data has moved last.
  Ended try_to(Words words, const std::string& input = "") {
    if (!user_.empty()) words.push_back("--user=" + user_);
    return etcdctl(at_, words, input);
  }
  std::string ask(const Words& words, const std::string& input = "") {
    const Ended ended = try_to(words, input);
    EXPECT_EQ(ended.exit_code, 0) << words[0] << ": " << ended.err;
    return ended.out;
  }
  nlohmann::json all() { return nlohmann::json::parse(ask({"get", "", "--prefix", "-w", "json"})); }
  std::uint64_t revision() { return all()["header"]["revision"]; }
  /// Saves the store, and converts the file into made_.
  Ended convert(const std::string& verb, const Words& flags = {}) {
    const std::string saved = scratch_.path() + "/" + std::to_string(++files_);
    ask({"snapshot", "save", saved});
    made_ = saved + ".made";
    Words words = {holdfast_path(), "snapshot", verb, saved, made_};
    words.insert(words.end(), flags.begin(), flags.end());
    return run(words);
  }
  void restore() {
    nodes_.reset();
    nodes_ = std::make_unique<Nodes>(1, Words(), [this](Nodes& made) {
      made.members().options().etcd = true;
      const Ended ended = made.holdfast(
          {"snapshot", "restore", made_, "--data-dir", made.data_dir(0), "--name", made.name(0),
           "--cluster-token", made.token(), "--initial-cluster", made.initial_cluster()});
      EXPECT_EQ(ended.exit_code, 0) << ended.err;
    });
    ASSERT_TRUE(nodes_->wait_ready());
    at_ = nodes_->members().node(0).etcd_endpoint();
  }
  std::string move(const std::string& verb) {
    const Ended ended = convert(verb);
    EXPECT_EQ(ended.exit_code, 0) << ended.err;
    verb == "to-etcd" ? start_etcd(made_) : restore();
    return ended.out;
  }
  static bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
  }

  const Scratch scratch_;
  std::unique_ptr<Etcd> etcd_;
  std::unique_ptr<Nodes> nodes_;
  std::string at_, etcd_at_, user_, made_;
  int files_ = 0;
};

TEST_F(EtcdMove, KeysKeepRevisionsVersionsAndLeasesThereAndBack) {
  std::string puts = "\nput \"zero\\x00byte\" v\n";
  for (int i = 0; i < 100; ++i)
    puts += "put many/" + std::to_string(i) + " " + std::string(300, 'm') + "\n";
  for (int i = 0; i < 3; ++i) ask({"txn"}, puts + "\n\n");
  ask({"put", "empty", ""});
  for (const std::size_t bytes : {1023, 1024, 1'500'000})
    ask({"put", "of/" + std::to_string(bytes)}, std::string(bytes, 'v'));
  ask({"del", "many/1", "--prefix"});
  ask({"put", "many/1", "again"});
  const std::string lease = ask({"lease", "grant", "600"}).substr(6, 16);
  ask({"put", "held", "1", "--lease", lease});
  ask({"del", "many/2"});
  ask({"compact", "--physical", std::to_string(revision())});  // now no row has the last revision

  int round = 0;
  for (const char* verb : {"from-etcd", "to-etcd", "from-etcd"}) {
    const nlohmann::json before = all();
    move(verb);
    EXPECT_TRUE(all()["kvs"] == before["kvs"]) << verb;
    EXPECT_GT(revision(), before["header"]["revision"]) << verb;
    EXPECT_TRUE(has(try_to({"get", "held", "--rev", before["header"]["revision"].dump()}).err,
                    "compacted"));
    EXPECT_TRUE(has(ask({"lease", "timetolive", lease, "--keys"}), "TTL(600s)"));
    ask({"put", "many/" + std::to_string(++round), "moved"});
    ask({"del", "many/5" + std::to_string(round)});
  }
  ask({"lease", "revoke", lease});
  EXPECT_EQ(ask({"get", "held"}), "");
}

TEST_F(EtcdMove, UsersKeepPasswordsAndPermissionsThereAndBack) {
  for (const Words& words : {Words{"user", "add", "root:toor"},
                             {"user", "add", "ann:pass word"},
                             {"role", "add", "root"},
                             {"role", "add", "app"},
                             {"role", "grant-permission", "app", "--prefix", "readwrite", "app/"},
                             {"role", "grant-permission", "app", "read", "shared"},
                             {"user", "grant-role", "root", "root"},
                             {"user", "grant-role", "ann", "app"},
                             {"auth", "enable"}})
    ask(words);
  for (const std::string verb : {"from-etcd", "to-etcd"}) {
    SCOPED_TRACE(verb);
    user_ = "root:toor";
    EXPECT_EQ(has(move(verb), "passwords were set in Holdfast: bob"), verb == "to-etcd");
    if (verb == "from-etcd") ask({"user", "add", "bob:new"});
    user_ = "ann:pass word";
    ask({"put", "app/1", verb});
    ask({"get", "shared"});
    EXPECT_TRUE(has(try_to({"put", "shared", "1"}).err, "permission denied"));
    EXPECT_TRUE(has(try_to({"get", "other"}).err, "permission denied"));
    for (const char* wrong : {"ann:pass", "ann:toor", "bob:other", ""}) {
      user_ = wrong;
      EXPECT_NE(try_to({"get", "app/1"}).exit_code, 0) << wrong;
    }
  }
}

TEST_F(EtcdMove, NoFileIsMadeAtWhichRootCouldNotLogIn) {
  move("from-etcd");
  for (const Words& words : {Words{"user", "add", "root:toor"},
                             {"user", "grant-role", "root", "root"},
                             {"auth", "enable"}})
    ask(words);
  user_ = "root:toor";
  const Ended refused = convert("to-etcd");
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_TRUE(has(refused.err, "holdfast auth disable")) << refused.err;
  EXPECT_FALSE(std::filesystem::exists(made_));
}

TEST_F(EtcdMove, EachLiveKeyBeyondTheLimitsIsNamed) {
  for (const char letter : {'x', 'y', 'z'}) ask({"put", std::string(5000, letter), "1"});
  ask({"del", "y", "--prefix"});
  const Ended refused = convert("from-etcd");
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_TRUE(has(refused.err, "xxx") && has(refused.err, "zzz") && !has(refused.err, "yyy"))
      << refused.err;
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(scratch_.path()), {}), 1);
}

TEST_F(EtcdMove, TheInputIsNeverThePlaceOfThePartialOutput) {
  ASSERT_EQ(convert("from-etcd").exit_code, 0);
  const std::string out = scratch_.path() + "/out", bytes = read_file(made_);
  std::filesystem::rename(made_, out + ".partial");
  EXPECT_EQ(run({holdfast_path(), "snapshot", "to-etcd", out + ".partial", out}).exit_code, 1);
  EXPECT_TRUE(read_file(out + ".partial") == bytes);
}

TEST_F(EtcdMove, TheVerificationSeesEachDifference) {
  for (const char* key : {"a", "b", "c"}) ask({"put", key, "v"});
  move("from-etcd");
  const std::string restored = std::to_string(revision());
  ask({"put", "later", "1"});
  const auto verify = [&](const std::string& revision) {
    return nodes_->holdfast({"import", "etcd", etcd_at_, "--verify-at", revision});
  };
  const auto expect_difference = [&](const std::string& revision, const std::string& words) {
    const Ended ended = verify(revision);
    EXPECT_EQ(ended.exit_code, 1);
    EXPECT_TRUE(has(ended.err, words)) << ended.err;
  };
  const Ended same = verify(restored);
  EXPECT_EQ(same.exit_code, 0) << same.err;
  EXPECT_TRUE(has(same.out, "verified 3 keys")) << same.out;
  expect_difference(std::to_string(revision()), "later is only in Holdfast");
  expect_difference("4", "compacted");
  etcdctl(etcd_at_, {"put", "d", "v"});
  expect_difference(restored, "d is only in etcd");
  etcdctl(etcd_at_, {"put", "c", "v"});
  expect_difference(restored, "c has another mod revision");
  etcdctl(etcd_at_, {"put", "b", "w"});
  expect_difference(restored, "b has another value");
  const Words earlier = {"import", "etcd", etcd_at_, "--verify-at", restored, "--etcd-rev", "4"};
  EXPECT_EQ(nodes_->holdfast(earlier).exit_code, 0);
  EXPECT_EQ(nodes_->holdfast({"import", "etcd", etcd_at_, "--verify-at", restored, "--overwrite"})
                .exit_code,
            2);
}

TEST_F(EtcdMove, ARewindUndoesADeleteAndLetsNobodyInAgain) {
  ask({"put", "a", "1"});
  ask({"user", "add", "gone:password"});
  move("from-etcd");
  ask({"put", "b", "2"});
  const nlohmann::json before = all();
  ask({"del", "", "--prefix"});
  ask({"user", "delete", "gone"});
  const std::uint64_t last = revision();
  EXPECT_EQ(convert("rewind").exit_code, 2);
  EXPECT_TRUE(has(convert("rewind", {"--to", "-1h"}).err, ", from ")) << "that is before the move";
  EXPECT_TRUE(has(convert("rewind", {"--to-rev", "1"}).err, "to " + std::to_string(last)));
  const Ended ended = convert("rewind", {"--to-rev", before["header"]["revision"].dump()});
  ASSERT_TRUE(has(ended.out, "without 2 later changes")) << ended.out << ended.err;
  restore();
  EXPECT_EQ(all()["kvs"], before["kvs"]);
  EXPECT_GT(revision(), last);
  EXPECT_EQ(ask({"user", "list"}), "");
}

}  // namespace
}  // namespace cluster
