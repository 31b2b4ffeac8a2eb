// What backup jobs, operators, alerts and long-lived clients do at the etcd port.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/socket.h"

namespace cluster {
namespace {

class EtcdOperators : public testing::Test {
 protected:
  using Json = nlohmann::json;

  explicit EtcdOperators(std::size_t members = 1)
      : nodes_(members, {}, [](Nodes& made) { made.members().options().etcd = true; }) {}
  void SetUp() override { ASSERT_TRUE(nodes_.wait_ready()); }

  std::uint16_t port(std::size_t i = 0) { return nodes_.members().node(i).etcd_port; }
  Ended etcdctl(std::vector<std::string> words, const std::string& input = "") {
    return cluster::etcdctl(nodes_.members().node(0).etcd_endpoint(), std::move(words), input);
  }
  /// An empty object if no answer comes.
  Json post(std::size_t i, const std::string& path, const std::string& body = "{}",
            const std::string& token = "") {
    const std::string url = "http://" + nodes_.members().node(i).etcd_endpoint() + "/v3/" + path;
    const Ended ended =
        run({"curl", "--silent", "--header", "Authorization: " + token, "--data", body, url});
    return ended.out.empty() ? Json::object() : Json::parse(ended.out);
  }
  static bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
  }

  Scratch scratch_;
  Nodes nodes_;
};

TEST_F(EtcdOperators, ANewMemberHasASizeAndTheMetricsAndChecksOfEtcd) {
  const Json status = post(0, "maintenance/status");
  EXPECT_GT(std::stoll(status.value("dbSize", "0")), 0) << "etcdctl divides by it";
  EXPECT_GT(std::stoll(status.value("dbSizeQuota", "0")), 1 << 20);
  for (const std::uint16_t each : {port(), nodes_.http_port(0)}) {
    EXPECT_EQ(metric(each, "etcd_server_has_leader"), 1);
    EXPECT_GT(metric(each, "etcd_disk_wal_fsync_duration_seconds_count"), 0);
    EXPECT_GT(metric(each, "etcd_server_quota_backend_bytes"),
              metric(each, "etcd_mvcc_db_total_size_in_bytes"));
    for (const char* path :
         {"/readyz/linearizable_read", "/readyz/serializable_read", "/readyz/data_corruption",
          "/readyz/non_learner", "/livez/serializable_read"})
      EXPECT_EQ(http_get(each, path).code, 200) << path;
    Socket socket(each);
    socket.send("OPTIONS / HTTP/1.0\r\n\r\n");
    EXPECT_TRUE(socket.receive_until_closed(kPatienceMs).starts_with("HTTP/1.1 200"));
  }
  EXPECT_EQ(metric(port(), R"(grpc_server_handled_total{grpc_code="OK",grpc_method="Status",)"
                           R"(grpc_service="etcdserverpb.Maintenance",grpc_type="unary"})"),
            1);
}

TEST_F(EtcdOperators, ASnapshotOfEtcdctlIsRestored) {
  const std::string value(1'000'000, 'v'), file = scratch_.path() + "/backup.db";
  for (const char* key : {"a", "b", "c"}) ASSERT_EQ(etcdctl({"put", key}, value).exit_code, 0);
  const Ended saved = etcdctl({"snapshot", "save", file});
  ASSERT_EQ(saved.exit_code, 0) << saved.err;
  EXPECT_EQ(run({"sh", "-c", R"(head -c -32 "$0" | sha256sum | cut -c -64)", file}).out,
            run({"sh", "-c", R"(tail -c 32 "$0" | od -An -v -tx1 | tr -d ' \n'; echo)", file}).out);
  Nodes restored(1, {}, [&](Nodes& made) {
    const Ended ended = made.holdfast({"snapshot", "restore", file, "--data-dir", made.data_dir(0),
                                       "--name", made.name(0), "--cluster-token", made.token(),
                                       "--initial-cluster", made.initial_cluster()});
    EXPECT_EQ(ended.exit_code, 0) << ended.err;
  });
  ASSERT_TRUE(restored.wait_ready());
  EXPECT_TRUE(restored.holdfast({"get", "c"}).out == value + "\n");
}

TEST_F(EtcdOperators, AMemberThatEtcdctlAddsVotesUnderItsOwnName) {
  const std::size_t joined = nodes_.join();
  nodes_.kill(joined);
  const std::string url = "http://" + nodes_.peer_address(joined);
  const Ended added = etcdctl({"member", "add", "n2", "--peer-urls", url});
  ASSERT_EQ(added.exit_code, 0) << added.err;
  EXPECT_TRUE(has(added.out, "n2=" + url)) << added.out;
  EXPECT_TRUE(has(etcdctl({"member", "list"}).out, "unstarted, , " + url + ", , false"));
  EXPECT_TRUE(has(etcdctl({"member", "add", "n3", "--peer-urls", url}).err, "already exists"));
  nodes_.start(joined);
  std::string list;
  EXPECT_TRUE(wait_until([&] {
    list = etcdctl({"member", "list"}).out;
    return !has(list, "unstarted") && http_get(port(joined), "/readyz/non_learner").code == 200;
  })) << list
      << nodes_.last_words();
  EXPECT_TRUE(has(nodes_.holdfast({"member", "list"}).out, nodes_.client_address(joined)));
}

TEST_F(EtcdOperators, AFewKeysAreSelectedFromMoreThanAnAnswerHolds) {
  const std::string value(1'500'000, 'v');
  for (int i = 0; i < 46; ++i)  // 69 MB; the key k16 is the newest
    ASSERT_EQ(etcdctl({"put", "k" + std::to_string(10 + (i + 7) % 46)}, value).exit_code, 0);
  const auto first = [&](const std::string& how) {
    const Json got =
        post(0, "kv/range", R"({"key":"aw==","range_end":"bA==","limit":1,)" + how + "}");
    const bool whole = got.value("more", false) && got.value("count", "") == "46";
    return whole ? got.at("kvs").at(0).value("key", "") : got.dump().substr(0, 200);
  };
  EXPECT_EQ(first(R"("sort_order":"ASCEND")"), "azEw");                       // k10
  EXPECT_EQ(first(R"("sort_order":"DESCEND","sort_target":"MOD")"), "azE2");  // k16
  EXPECT_EQ(first(R"("min_mod_revision":43)"), "azEy");                       // k12
}

TEST_F(EtcdOperators, ATokenEndsAfterADayUnlessItIsUsed) {
  for (const char* user : {"root", "idle"}) {
    ASSERT_EQ(etcdctl({"user", "add", user + std::string(":pw")}).exit_code, 0);
    ASSERT_EQ(etcdctl({"user", "grant-role", user, "root"}).exit_code, 0);
  }
  ASSERT_EQ(etcdctl({"auth", "enable"}).exit_code, 0);
  const auto log_in = [&](const std::string& user) {
    return post(0, "auth/authenticate", R"({"password":"pw","name":")" + user + "\"}")
        .value("token", "");
  };
  const std::string used = log_in("root"), unused = log_in("idle");
  const auto put = [&](const std::string& token) {
    return post(0, "kv/put", R"({"key":"aw=="})", token).value("message", "ok");
  };
  ASSERT_EQ(put(used), "ok");
  for (const char* by : {"by=13h", "by=26h"}) {
    const Ended set = run({holdfast_path(), "--user", "root", "fault", "clock-ahead", by},
                          {nodes_.environment(), "HOLDFAST_PASSWORD=pw"});
    ASSERT_EQ(set.exit_code, 0) << set.err;
    ASSERT_EQ(put(used), "ok");
    (void)wait_until(1200, [] { return false; });  // the leader looks at a token once a second
    for (int i = 0; i < 2; ++i) ASSERT_EQ(put(used), "ok");
  }
  nodes_.kill(0);  // and with it all connections that have shown the token
  nodes_.start(0);
  ASSERT_TRUE(nodes_.wait_ready());
  EXPECT_EQ(put(used), "ok");
  EXPECT_EQ(put(unused), "etcdserver: invalid auth token");
}

class EtcdOperatorsOfThree : public EtcdOperators {
 protected:
  EtcdOperatorsOfThree() : EtcdOperators(3) {}
};

TEST_F(EtcdOperatorsOfThree, AfterAFailoverAnIdlePortHasTheNewTermAndNoErrors) {
  const std::size_t old = nodes_.leader().value(), busy = (old + 1) % 3, idle = (old + 2) % 3;
  const std::string lease = R"({"ID":7,"TTL":600})";
  ASSERT_TRUE(post(idle, "lease/grant", lease).contains("header"));
  nodes_.kill(old);
  Json written, renewed;
  ASSERT_TRUE(wait_until([&] {
    written = post(busy, "kv/put", R"({"key":"aw=="})");
    return written.contains("header");
  }));
  EXPECT_TRUE(wait_until([&] {
    renewed = post(idle, "lease/keepalive", R"({"ID":7})")["result"]["header"];
    return renewed["revision"] == written["header"]["revision"] &&
           std::stoll(renewed.value("raft_term", "0")) >=
               std::stoll(written["header"].value("raft_term", ""));
  })) << written
      << renewed;
  ASSERT_TRUE(wait_until([&] {
    const auto status = nodes_.status(idle);
    return status && status->ready && !status->conditions.empty() &&
           !post(idle, "maintenance/status").contains("errors");
  })) << post(idle, "maintenance/status");
}

}  // namespace
}  // namespace cluster
