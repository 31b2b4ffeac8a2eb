// Users and roles as people meet them: with `holdfast`, and with etcd's own client.
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <nlohmann/json.hpp>

#include "cli/command/child.h"
#include "tests/cluster/caller.h"
#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

class Users : public testing::Test {
 protected:
  Users() : nodes_(3, {}, [](Nodes& made) { made.members().options().etcd = true; }) {}
  void SetUp() override { ASSERT_TRUE(nodes_.wait_ready()); }

  /// Runs `holdfast` as this user, whose password is its name. Empty: as nobody.
  Ended as(const std::string& user, std::vector<std::string> words) {
    words.insert(words.begin(), {holdfast_path(), "--timeout", "20s"});
    std::vector<std::string> environment = {nodes_.environment(), "HOLDFAST_PASSWORD=" + user,
                                            "HOLDFAST_NEW_PASSWORD=" + words.back()};
    if (!user.empty()) environment.push_back("HOLDFAST_USER=" + user);
    return run(words, environment);
  }
  Ended etcdctl(std::size_t member, std::vector<std::string> words) {
    return cluster::etcdctl(nodes_.members().node(member).etcd_endpoint(), std::move(words));
  }
  Nodes nodes_;
};

TEST_F(Users, AreShownWithMorePermissionsThanAMessageHolds) {
  using Kind = kv::RightsOperation::Kind;
  constexpr int kPermissions = 900;  // of 4 KB each
  {
    Caller caller(nodes_);
    kv::Transaction changes{.then = {kv::RightsOperation{.kind = Kind::kAddUser, .user = "u"},
                                     kv::RightsOperation{.kind = Kind::kAddRole, .role = "large"}}};
    for (int i = 1; i <= kPermissions; ++i) {
      changes.then.emplace_back(kv::RightsOperation{
          .kind = Kind::kGrantPermission,
          .role = "large",
          .permission = {{std::to_string(i) + std::string(4000, 'k') + "@", ""}, true, false}});
      if (i % 100 != 0) continue;
      ASSERT_TRUE(caller.wait(caller.client().write(std::exchange(changes, {}))).status.is_ok());
    }
  }
  for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
           {"user", "get", "u"}, {"user", "list"}, {"role", "list"}, {"role", "get", "large"}}) {
    for (const Ended& ended : {as("", words), etcdctl(0, words)}) {
      EXPECT_EQ(ended.exit_code, 0) << words.at(0) << " " << words.at(1) << ": " << ended.err;
      EXPECT_EQ(std::ranges::count(ended.out, '@'), words.back() == "large" ? kPermissions : 0);
    }
  }
}

TEST_F(Users, AreMadeAndObeyed) {
  for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
           {"user", "add", "root"},
           {"user", "add", "alice"},
           {"role", "add", "app"},
           {"role", "grant-permission", "app", "readwrite", "--prefix", "app/"},
           {"user", "grant-role", "alice", "app"},
           {"auth", "enable"}}) {
    const Ended ended = as("", words);
    ASSERT_EQ(ended.exit_code, 0) << words.front() << ": " << ended.err;
  }
  EXPECT_EQ(as("alice", {"put", "app/k", "v"}).exit_code, 0);
  EXPECT_EQ(as("alice", {"get", "app/k"}).out, "v\n");
  const Ended denied = as("alice", {"get", "other"});
  EXPECT_EQ(denied.exit_code, 1);
  EXPECT_NE(denied.err.find("'alice' may not read 'other'"), std::string::npos) << denied.err;
  EXPECT_EQ(as("", {"get", "app/k"}).exit_code, 1);
  EXPECT_NE(as("", {"status"}).out.find("Authentication is on"), std::string::npos);
  EXPECT_EQ(as("", {"auth", "status"}).out, "Authentication Status: true\n");
  EXPECT_NE(as("root", {"role", "get", "root"}).out.find("everything"), std::string::npos);
  const Ended watch = as("", {"watch", "app/k"});
  EXPECT_EQ(watch.exit_code, 1) << "it should not go on for ever: " << watch.err;
  const Ended trace = as("alice", {"trace"});
  EXPECT_EQ(trace.exit_code, 1);
  EXPECT_NE(trace.err.find("'alice' may not administer the cluster"), std::string::npos)
      << trace.err;
  EXPECT_EQ(trace.err.find("c_str"), std::string::npos) << trace.err;
  EXPECT_EQ(run({holdfast_path(), "--user", "alice", "get", "app/k"},
                {nodes_.environment(), "HOLDFAST_PASSWORD=wrong"})
                .exit_code,
            1);
  EXPECT_EQ(run({holdfast_path(), "--user", "alice", "status"},
                {nodes_.environment(), "HOLDFAST_PASSWORD=wrong"})
                .exit_code,
            0)
      << "nobody should have to log in for it, since that takes a leader";
  // A refused change has a line in the audit, too.
  const Ended fault = run({holdfast_path(), "--endpoints", nodes_.client_address(0), "--user",
                           "alice", "fault", "slow-apply"},
                          {"HOLDFAST_PASSWORD=alice"});
  EXPECT_NE(fault.err.find("'alice' may not inject faults"), std::string::npos) << fault.err;
  const Ended argument = as("", {"--user", "alice:alice", "get", "app/k"});
  EXPECT_EQ(argument.exit_code, 2);
  EXPECT_NE(argument.err.find("HOLDFAST_PASSWORD"), std::string::npos) << argument.err;
  // The members go on to serve themselves, so each is ready.
  EXPECT_TRUE(nodes_.wait_ready());
  for (const char* what : {"user add alice", "log in as alice", "fault set slow-apply"})
    EXPECT_TRUE(nodes_.wait_logged(what)) << "no line of the audit: " << what;
}

/// A token is valid at every member, and the texts of errors are those of etcd.
TEST_F(Users, OfEtcdctlAreTheSame) {
  const auto good = [&](std::vector<std::string> words) {
    const Ended ended = etcdctl(0, words);
    EXPECT_EQ(ended.exit_code, 0) << words[0] << " " << words[1] << ": " << ended.err;
    return ended.out;
  };
  EXPECT_EQ(good({"user", "add", "root:secret"}), "User root created\n");
  good({"user", "add", "alice:pw"});
  good({"role", "add", "app"});
  good({"role", "grant-permission", "app", "--prefix=true", "read", "app/"});
  good({"role", "grant-permission", "app", "read", "aaa"});
  const std::string role = good({"role", "get", "app"});
  EXPECT_LT(role.find("aaa"), role.find("app/")) << "in the order of the keys: " << role;
  const Ended reversed = etcdctl(0, {"role", "grant-permission", "app", "read", "b", "a"});
  EXPECT_NE(reversed.err.find("etcdserver: invalid auth management"), std::string::npos)
      << reversed.err;
  good({"user", "grant-role", "alice", "app"});
  EXPECT_NE(good({"role", "get", "root"}).find("Role root"), std::string::npos);
  EXPECT_EQ(good({"auth", "enable"}), "Authentication Enabled\n");
  EXPECT_TRUE(nodes_.wait_logged(0, "what=\"etcd /etcdserverpb.Auth/UserAdd\""))
      << "only the member that was asked knows from where";
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const std::string key = "app/" + std::to_string(i);
    EXPECT_EQ(etcdctl(i, {"--user", "root:secret", "put", key, "v"}).out, "OK\n");
    EXPECT_EQ(etcdctl(i, {"--user", "alice:pw", "get", key}).out, key + "\nv\n");
    const auto says = [&](const std::vector<std::string>& words, const std::string& text) {
      const Ended ended = etcdctl(i, words);
      EXPECT_NE(ended.exit_code, 0);
      EXPECT_NE(ended.err.find(text), std::string::npos) << ended.err;
    };
    says({"--user", "alice:pw", "put", key, "w"}, "etcdserver: permission denied");
    says({"--user", "alice:wrong", "get", key},
         "etcdserver: authentication failed, invalid user ID or password");
    says({"get", key}, "etcdserver: user name is empty");
    says({"--user", "root:secret", "user", "add", "alice:pw"},
         "etcdserver: user name already exists");
    says({"--user", "alice:pw", "user", "list"}, "etcdserver: permission denied");
    says({"watch", key}, "etcdserver: user name is empty");
    says({"--user", "alice:pw", "watch", "other"}, "etcdserver: permission denied");
  }
  // The JSON gateway takes the token in a header.
  const std::string url = "http://" + nodes_.members().node(1).etcd_endpoint() + "/v3/";
  const auto post = [&](const std::string& path, const std::string& token, const char* body) {
    return run({"curl", "--silent", "--header", "Authorization: " + token, "--data", body,
                url + path})
        .out;
  };
  EXPECT_NE(post("auth/status", "", "{}").find("\"enabled\":true"), std::string::npos);
  const std::string login = post("auth/authenticate", "", R"({"name":"alice","password":"pw"})");
  const std::string token = nlohmann::json::parse(login).value("token", "");
  const char* const range = R"({"key":"YXBwLzA="})";
  EXPECT_NE(post("kv/range", token, range).find("YXBwLzA="), std::string::npos) << login;
  EXPECT_NE(post("kv/range", "Bearer " + token, range).find("YXBwLzA="), std::string::npos);
  EXPECT_NE(post("kv/range", "wrong.1", range).find("etcdserver: invalid auth token"),
            std::string::npos);
  EXPECT_EQ(etcdctl(1, {"--user", "root:secret", "auth", "disable"}).exit_code, 0);

  // Any web page can send a form to this port, from the browser of whoever looks at the page.
  const Ended form = run({"curl", "--silent", "--header", "Origin: https://example.org", "--header",
                          "Content-Type: text/plain", "--data", range, url + "kv/deleterange"});
  EXPECT_NE(form.out.find("web pages may not call this port"), std::string::npos) << form.out;
  EXPECT_EQ(etcdctl(2, {"get", "app/0"}).out, "app/0\nv\n");
}

/// Somebody tries passwords for `root` through the port for clients of etcd, as fast as he can.
TEST_F(Users, AFloodOfLoginsKeepsNobodyOutWhoComesFromAnotherMachine) {
  ASSERT_EQ(etcdctl(0, {"user", "add", "root:secret"}).exit_code, 0);
  ASSERT_EQ(etcdctl(0, {"auth", "enable"}).exit_code, 0);
  client::ctl::Child flood;
  const std::string url = "http://" + nodes_.members().node(0).etcd_endpoint();
  const std::string tries =
      "while :; do curl --silent --output /dev/null --interface 127.0.0.2 --parallel "
      "--parallel-max 300 --data '{\"name\":\"root\",\"password\":\"guess\"}' '" +
      url + "/v3/auth/authenticate?[1-3000]'; done 2>/dev/null";
  ASSERT_TRUE(flood.start({"sh", "-c", tries}, {}, client::ctl::Child::Group::kOwn).is_ok());
  ASSERT_TRUE(nodes_.wait_logged("log in as root"));
  for (int i = 0; i < 3; ++i) {
    const Ended ended = etcdctl(0, {"--user", "root:secret", "put", "k", "v"});
    EXPECT_EQ(ended.out, "OK\n") << ended.err;
  }
  flood.signal(SIGKILL);
}

/// Members tell some things to everybody, and etcd only to its users. So the port asks for more.
TEST_F(Users, OfEtcdctlNeedTheRightsThatTheyNeedInEtcd) {
  const auto good = [&](const std::vector<std::string>& words) {
    const Ended ended = etcdctl(0, words);
    EXPECT_EQ(ended.exit_code, 0) << words[0] << " " << words[1] << ": " << ended.err;
    return ended.out;
  };
  const auto says = [&](std::size_t member, const std::vector<std::string>& words,
                        const std::string& text) {
    const Ended ended = etcdctl(member, words);
    EXPECT_NE(ended.exit_code, 0) << words.back();
    EXPECT_NE(ended.err.find(text), std::string::npos) << words.back() << ": " << ended.err;
  };
  for (const std::vector<std::string>& words :
       std::vector<std::vector<std::string>>{{"user", "add", "root:secret"},
                                             {"user", "add", "alice:pw"},
                                             {"role", "add", "app"},
                                             {"role", "grant-permission", "app", "readwrite", "k"},
                                             {"user", "grant-role", "alice", "app"},
                                             {"auth", "enable"}})
    good(words);
  // The other members may hear of it later.
  for (const std::size_t other : {1, 2})
    says(other, {"--user", "alice:wrong", "get", "k"}, "etcdserver: authentication failed");

  const std::string nameless = "etcdserver: user name is empty", denied = "permission denied";
  says(0, {"endpoint", "status"}, nameless);
  says(0, {"alarm", "list"}, nameless);
  says(0, {"defrag"}, nameless);
  good({"--user", "alice:pw", "endpoint", "status"});
  says(0, {"--user", "alice:pw", "defrag"}, denied);
  good({"--user", "root:secret", "defrag"});
  says(0, {"--user", "alice:pw", "compaction", "1"}, denied);
  EXPECT_EQ(good({"--user", "root:secret", "compaction", "1"}), "compacted revision 1\n");

  // The list of leases is for those who may read all of their keys.
  const auto lease_with = [&](const std::string& key) {  // lease 5a1c… granted with TTL(600s)
    const std::string lease =
        good({"--user", "root:secret", "lease", "grant", "600"}).substr(6, 16);
    good({"--user", "root:secret", "put", key, "v", "--lease", lease});
    return lease;
  };
  const std::string readable = lease_with("k"), other = lease_with("other");
  says(0, {"--user", "alice:pw", "lease", "list"}, denied);
  EXPECT_NE(good({"--user", "root:secret", "lease", "list"}).find(other), std::string::npos);
  good({"--user", "root:secret", "lease", "revoke", other});
  EXPECT_EQ(good({"--user", "alice:pw", "lease", "list"}), "found 1 leases\n" + readable + "\n");
}

}  // namespace
}  // namespace cluster
