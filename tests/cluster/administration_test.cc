// What an operator's commands must not do to a cluster, and what they must tell.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

class Administration : public testing::Test {
 protected:
  explicit Administration(std::size_t count = 3)
      : nodes_(count, {}, [](Nodes& made) { made.members().options().etcd = true; }) {}
  void SetUp() override { ASSERT_TRUE(nodes_.wait_ready()); }

  void must(const std::vector<std::string>& words) {
    const Ended ended = nodes_.holdfast(words);
    ASSERT_EQ(ended.exit_code, 0) << words.front() << ": " << ended.err;
  }
  /// Runs `holdfast` with the endpoint of one member. The password of a user is "secret".
  Ended at(std::size_t member, std::vector<std::string> words) {
    words.insert(words.begin(), {holdfast_path(), "--endpoints", nodes_.client_address(member)});
    return run(words, {"HOLDFAST_PASSWORD=secret", "HOLDFAST_NEW_PASSWORD=secret"});
  }
  nlohmann::json post(const std::string& path, const nlohmann::json& body, std::size_t member = 0) {
    net::Loop loop;
    return JsonClient(loop, nodes_.members().node(member).etcd_port).post("/v3/" + path, body);
  }
  static bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
  }

  Nodes nodes_;
};

TEST_F(Administration, ASlipInANameTakesNoQuorumAway) {
  const std::size_t leader = nodes_.await_leader();
  const std::size_t dead = (leader + 1) % 3;
  const std::size_t alive = (leader + 2) % 3;
  const std::uint64_t id = nodes_.await_status(alive).header.member.value;
  nodes_.kill(dead);
  const Ended removed = nodes_.holdfast({"member", "remove", nodes_.name(alive)});
  ASSERT_EQ(removed.exit_code, 1) << removed.err;
  EXPECT_TRUE(has(removed.err, nodes_.name(dead) + " cannot be reached")) << removed.err;
  const std::string by_etcd =
      post("cluster/member/remove", {{"ID", std::to_string(id)}}, leader).dump();
  EXPECT_TRUE(has(by_etcd, "unhealthy cluster")) << by_etcd;
  must({"member", "remove", nodes_.name(dead)});
  must({"put", "k", "v"});
}

/// The member has the entry in its log and not in its state, as after any crash before a flush.
TEST_F(Administration, ACrashTakesNoChangeOfRightsBack) {
  must({"put", "k", "hidden"});
  ASSERT_EQ(at(0, {"--timeout", "20s", "user", "add", "root"}).exit_code, 0);
  const std::size_t victim = (nodes_.await_leader() + 1) % 3;
  const std::vector<std::string> get = {
      "--timeout", std::to_string(time_scale()) + "s", "get", "k", "--consistency", "s"};
  ASSERT_TRUE(wait_until([&] { return at(victim, get).out == "hidden\n"; }));
  ASSERT_EQ(nodes_.terminate(victim, kPatienceMs), 0);  // this flushes the key
  nodes_.start(victim);
  ASSERT_TRUE(nodes_.wait_ready());
  ASSERT_EQ(at(victim, {"fault", "stall-apply"}).exit_code, 0);
  must({"auth", "enable"});
  const Ended after =
      at((victim + 1) % 3, {"--timeout", "20s", "--user", "root", "-w", "json", "get", "k"});
  ASSERT_EQ(after.exit_code, 0) << after.err;
  const base::Index enabled(
      nlohmann::json::parse(after.out)["header"]["raft_applied_index"].get<std::uint64_t>());
  ASSERT_TRUE(wait_until([&] { return nodes_.await_status(victim).durable >= enabled; }));
  for (std::size_t i = 0; i < 3; ++i) nodes_.kill(i);
  nodes_.start(victim);
  ASSERT_TRUE(wait_until([&] { return nodes_.status(victim).has_value(); }));

  // First the watch: after a second without a leader, a member refuses watches in any case.
  const Ended watched = run({"timeout", "2", holdfast_path(), "--endpoints",
                             nodes_.client_address(victim), "watch", "k", "--rev", "1"});
  EXPECT_EQ(watched.out, "");
  Ended read;
  EXPECT_TRUE(wait_until([&] {  // a deadline in the middle of an attempt hides the reason
    read = at(victim, get);
    EXPECT_EQ(read.out, "");
    return has(read.err, "a change of users or roles");
  })) << read.err;
  const Scratch folder;
  const Ended saved = at(victim, {"--timeout", "1s", "snapshot", "save", folder.path() + "/copy",
                                  "--consistency", "s"});
  EXPECT_NE(saved.exit_code, 0) << saved.out;

  nodes_.start((victim + 1) % 3);
  EXPECT_TRUE(wait_until([&] {
    return at(victim, {"--user", "root", "get", "k", "--consistency", "s"}).out == "hidden\n";
  }));
  EXPECT_EQ(at(victim, get).exit_code, 1);
}

class AdministrationOfOne : public Administration {
 protected:
  AdministrationOfOne() : Administration(1) {}
};

TEST_F(AdministrationOfOne, AWaitForALearnerEndsOnceItIsHeard) {
  const std::size_t joined = nodes_.join();
  must({"member", "add", nodes_.name(joined), "--peer-address", nodes_.peer_address(joined),
        "--learner", "--wait", "--timeout", "30s"});
}

TEST_F(AdministrationOfOne, AWaitInVainDoesNotDenyTheChange) {
  const Ended added = at(0, {"--timeout", std::to_string(2 * time_scale()) + "s", "-w", "json",
                             "member", "add", "n2", "--peer-address", "127.0.0.1:1", "--wait"});
  EXPECT_EQ(added.exit_code, 5) << added.err;
  EXPECT_TRUE(has(added.out, "\"n2\"")) << added.out;
}

TEST_F(AdministrationOfOne, TheAuditHasAddressesAndCopiesOfTheState) {
  const Scratch folder;
  must({"snapshot", "save", folder.path() + "/copy"});
  must({"-w", "json", "member", "add", "n2", "--peer-address", "127.0.0.1:1", "--learner"});
  must({"member", "update", "n2", "--client-address", "127.0.0.1:2", "--force"});
  for (const char* what : {"snapshot save", "member add n2 --peer-address 127.0.0.1:1 --learner",
                           "member update n2 --client-address 127.0.0.1:2 --force"}) {
    const std::string line = "what=\"" + std::string(what) + "\" outcome=\"ok\"";
    EXPECT_TRUE(nodes_.wait_logged(0, line)) << line;
  }
}

TEST_F(AdministrationOfOne, FieldsOfEtcdAreHonouredOrRefused) {
  constexpr int kInvalid = 3;
  constexpr int kUnimplemented = 12;
  const auto code = [&](const std::string& path, const nlohmann::json& body) {
    return post(path, body).value("code", 0);
  };
  EXPECT_EQ(code("maintenance/alarm", {{"action", "ACTIVATE"}, {"alarm", "NOSPACE"}}),
            kUnimplemented);
  EXPECT_EQ(code("maintenance/alarm", {{"action", 7}}), kInvalid);
  EXPECT_EQ(code("maintenance/alarm", {{"action", "DEACTIVATE"}, {"alarm", "NOSPACE"}}), 0);
  EXPECT_EQ(post("cluster/member/list", {{"linearizable", true}})["members"].size(), 1U);
  EXPECT_EQ(code("auth/role/add", {{"name", "app"}}), 0);
  EXPECT_EQ(
      code("auth/role/grant", {{"name", "app"}, {"perm", {{"permType", 7}, {"key", "aw=="}}}}),
      kInvalid);

  EXPECT_EQ(code("auth/user/add", {{"name", "eve"}, {"hashedPassword", "JDJh"}}), kUnimplemented);
  for (const char* name : {"root", "bob"})
    EXPECT_EQ(code("auth/user/add", {{"name", name}, {"password", "old"}}), 0);
  EXPECT_EQ(code("auth/user/changepw", {{"name", "root"}, {"hashedPassword", "JDJh"}}),
            kUnimplemented);
  EXPECT_EQ(code("auth/user/changepw", {{"name", "bob"}}), 0);
  must({"auth", "enable"});
  for (const char* name : {"root", "bob", "eve"})
    EXPECT_EQ(code("auth/authenticate", {{"name", name}, {"password", ""}}), kInvalid) << name;
  EXPECT_EQ(code("auth/authenticate", {{"name", "bob"}, {"password", "old"}}), kInvalid);
  EXPECT_EQ(code("auth/authenticate", {{"name", "root"}, {"password", "old"}}), 0);
}

}  // namespace
}  // namespace cluster
