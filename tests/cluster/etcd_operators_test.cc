// What backup jobs, operators, alerts and long-lived clients do at the etcd port.
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/socket.h"

namespace cluster {
namespace {

class EtcdOperators : public testing::Test {
 protected:
  using Json = nlohmann::json;

  explicit EtcdOperators(std::size_t members = 1, std::vector<std::string> flags = {})
      : nodes_(members, std::move(flags),
               [](Nodes& made) { made.members().options().etcd = true; }) {}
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
  /// The body of a call about this member.
  std::string id_of(std::size_t i) {
    return Json{{"ID", nodes_.await_status(i).header.member.value}}.dump();
  }
  void inject(std::size_t at, std::vector<std::string> words) {
    words.insert(words.begin(), {"--endpoints", nodes_.client_address(at), "fault"});
    const Ended ended = nodes_.holdfast(words);
    ASSERT_EQ(ended.exit_code, 0) << ended.err;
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
  for (const char* user : {"root", "idle", "late"}) {
    ASSERT_EQ(etcdctl({"user", "add", user + std::string(":pw")}).exit_code, 0);
    ASSERT_EQ(etcdctl({"user", "grant-role", user, "root"}).exit_code, 0);
  }
  ASSERT_EQ(etcdctl({"auth", "enable"}).exit_code, 0);
  const auto log_in = [&](const std::string& user) {
    return post(0, "auth/authenticate", R"({"password":"pw","name":")" + user + "\"}")
        .value("token", "");
  };
  const std::string used = log_in("root"), unused = log_in("idle"), late = log_in("late");
  const auto put = [&](const std::string& token) {
    return post(0, "kv/put", R"({"key":"aw=="})", token).value("message", "ok");
  };
  ASSERT_EQ(put(used), "ok");
  ASSERT_EQ(put(late), "ok");
  const auto time_ms = [&] { return nodes_.await_status(0).header.time.milliseconds(); };
  ASSERT_TRUE(wait_until([&] { return time_ms() > 0; }));
  for (const char* by : {"by=13h", "by=26h"}) {
    const std::uint64_t before_ms = time_ms();
    const Ended set = run({holdfast_path(), "--user", "root", "fault", "clock-ahead", by},
                          {nodes_.environment(), "HOLDFAST_PASSWORD=pw"});
    ASSERT_EQ(set.exit_code, 0) << set.err;
    ASSERT_TRUE(wait_until([&] { return time_ms() > before_ms + 3'600'000; }));
    for (int i = 0; i < 2; ++i) ASSERT_EQ(put(used), "ok");
  }
  for (int i = 0; i < 2; ++i) put(late);  // this member still knows it, and must not renew it
  nodes_.kill(0);                         // and with it all connections that have shown the token
  nodes_.start(0);
  ASSERT_TRUE(nodes_.wait_ready());
  EXPECT_EQ(put(used), "ok");
  ASSERT_TRUE(wait_until([&] {
    const auto status = nodes_.await_status(0);
    return status.header.applied == status.last;
  }));
  EXPECT_EQ(put(unused), "etcdserver: invalid auth token");
  EXPECT_EQ(put(late), "etcdserver: invalid auth token");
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

TEST_F(EtcdOperators, ASnapshotSaysHowMuchIsLeft) {
  for (const char* key : {"a", "b", "c"})
    ASSERT_EQ(etcdctl({"put", key}, std::string(1'000'000, 'v')).exit_code, 0);
  std::istringstream lines(
      run({"curl", "--silent", "--data", "{}",
           nodes_.members().node(0).etcd_endpoint() + "/v3/maintenance/snapshot"})
          .out);
  std::uint64_t sent = 0, total = 0;
  for (std::string line; std::getline(lines, line);) {
    const Json part = Json::parse(line).at("result");
    sent += (part.value("blob", "").find_last_not_of('=') + 1) * 3 / 4;
    const std::uint64_t left = std::stoull(part.value("remaining_bytes", "0"));
    if (total == 0) total = sent + left;
    ASSERT_EQ(sent + left, total);
  }
  EXPECT_EQ(sent, total);
  EXPECT_GT(total, 3'000'000u);
}

TEST_F(EtcdOperators, ARestoreBelongsToTheOwnerOfItsParent) {
  const std::string file = scratch_.path() + "/backup", parent = scratch_.path() + "/service";
  ASSERT_EQ(etcdctl({"snapshot", "save", file}).exit_code, 0);
  ASSERT_EQ(::mkdir(parent.c_str(), 0700), 0);
  const uid_t owner = ::chown(parent.c_str(), 65534, 65534) == 0 ? 65534 : ::geteuid();
  ASSERT_EQ(
      nodes_
          .holdfast({"snapshot", "restore", file, "--data-dir", parent + "/n1", "--name", "n1",
                     "--cluster-token", "next", "--initial-cluster", nodes_.initial_cluster()})
          .exit_code,
      0);
  for (const auto& each : std::filesystem::recursive_directory_iterator(parent)) {
    struct stat found {};
    ASSERT_EQ(::stat(each.path().c_str(), &found), 0);
    ASSERT_EQ(found.st_uid, owner) << each.path();
  }
}

TEST_F(EtcdOperators, AJsonStreamTakesSeveralRequests) {
  const std::string answers =
      run({"curl", "--silent", "--http1.0", "--data", R"({"ID":7} {"ID":8})",
           nodes_.members().node(0).etcd_endpoint() + "/v3/lease/keepalive"})
          .out;
  EXPECT_TRUE(has(answers, R"("ID":"7")") && has(answers, R"("ID":"8")") &&
              answers.ends_with("}}\n"))
      << answers;
  EXPECT_EQ(post(0, "kv/put", R"({"key":"aw=="} {"key":"bA=="})").value("code", 0), 3);
}

/// kubeadm promotes a learner by the id that it got when it added it.
TEST_F(EtcdOperators, TheOnlyMemberIsReplacedByALearner) {
  const std::size_t joined = nodes_.join();
  const Json request = {{"peerURLs", {"http://" + nodes_.peer_address(joined)}},
                        {"isLearner", true}};
  const Json id = {{"ID", post(0, "cluster/member/add", request.dump()).at("member").at("ID")}};
  ASSERT_TRUE(wait_until([&] {
    return http_get(port(joined), "/readyz?exclude=non_learner").code == 200 &&
           !has(etcdctl({"member", "list"}).out, "unstarted");
  }));
  EXPECT_EQ(http_get(port(joined), "/readyz").code, 503);
  Json promoted;
  ASSERT_TRUE(wait_until([&] {
    promoted = post(0, "cluster/member/promote", id.dump());
    return !has(promoted.value("message", ""), "in sync");
  }));
  ASSERT_TRUE(promoted.contains("members") && !has(promoted.dump(), "isLearner")) << promoted;
  const Json removed = post(joined, "cluster/member/remove", id_of(0));
  EXPECT_EQ(removed.value("members", Json()).size(), 1u) << removed;
}

TEST_F(EtcdOperators, AMemberGetsAnotherAddressIfThatIsFreeAndTheLastVoterStays) {
  const Json request = {{"peerURLs", {"http://127.0.0.1:1"}}, {"isLearner", true}};
  const Json id = post(0, "cluster/member/add", request.dump()).at("member").at("ID");
  const auto update = [&](const std::string& url) {
    return post(0, "cluster/member/update", Json{{"ID", id}, {"peerURLs", {url}}}.dump())
        .value("message", "");
  };
  EXPECT_EQ(update("nonsense"), "etcdserver: given member URLs are invalid");
  EXPECT_EQ(update("http://" + nodes_.peer_address(0)), "etcdserver: Peer URLs already exists");
  EXPECT_EQ(update("http://127.0.0.1:2"), "");
  const std::string list = etcdctl({"member", "list"}).out;
  EXPECT_TRUE(has(list, "unstarted, , http://127.0.0.1:2, , true")) << list;
  EXPECT_EQ(post(0, "cluster/member/remove", id_of(0)).value("message", ""),
            "etcdserver: re-configuration failed due to not enough started members");
}

TEST_F(EtcdOperatorsOfThree, AFollowerTakesALeadershipTransfer) {
  const std::size_t old = nodes_.leader().value(), next = (old + 1) % 3;
  const Json target = {{"targetID", nodes_.await_status(next).header.member.value}};
  const Json moved = post((old + 2) % 3, "maintenance/transfer-leadership", target.dump());
  ASSERT_FALSE(moved.contains("message")) << moved;
  EXPECT_TRUE(wait_until([&] { return nodes_.leader() == next; }));
}

TEST_F(EtcdOperatorsOfThree, AnAddAtTheAddressOfARemovedMemberNamesNobody) {
  const std::string id = id_of(2), url = "http://" + nodes_.peer_address(2);
  nodes_.kill(2);
  ASSERT_TRUE(nodes_.wait_ready());
  ASSERT_TRUE(post(0, "cluster/member/remove", id).contains("members"));
  ASSERT_TRUE(wait_until([&] { return nodes_.await_status(0).peers.size() == 1; }));
  ASSERT_EQ(etcdctl({"member", "add", "n4", "--peer-urls", url}).exit_code, 0);
  EXPECT_TRUE(has(etcdctl({"member", "list"}).out, "unstarted, , " + url));
  EXPECT_TRUE(wait_until([&] {
    return has(nodes_.holdfast({"health"}).out, "unreachable  " + nodes_.peer_address(2));
  }));
}

TEST_F(EtcdOperatorsOfThree, WithoutAMajorityAMemberStillListsAndSaves) {
  ASSERT_TRUE(nodes_.wait_caught_up());
  nodes_.kill(2);
  ASSERT_TRUE(nodes_.wait_ready());
  const Json refused = post(0, "cluster/member/remove", id_of(1));
  EXPECT_EQ(refused.value("code", 0), 14);
  EXPECT_EQ(refused.value("message", ""), "etcdserver: unhealthy cluster");
  nodes_.kill(1);
  EXPECT_EQ(etcdctl({"snapshot", "save", scratch_.path() + "/backup"}).exit_code, 0);
  EXPECT_EQ(post(0, "cluster/member/list").value("members", Json()).size(), 3u);
}

TEST_F(EtcdOperatorsOfThree, AMemberThatLagsSavesNoSnapshotAndBlamesNoDisk) {
  ASSERT_TRUE(nodes_.wait_caught_up());
  inject(0, {"stall-apply"});
  ASSERT_EQ(nodes_.holdfast({"put", "k", "v"}).exit_code, 0);
  const Ended saved = etcdctl({"snapshot", "save", scratch_.path() + "/backup"});
  EXPECT_TRUE(saved.exit_code != 0 && has(saved.err, "lags behind")) << saved.err;
  EXPECT_TRUE(wait_until([&] {
    return has(nodes_.holdfast({"health", "n1"}).out, "not healthy  disk healthy");
  }));
}

TEST_F(EtcdOperators, AFounderThatLostItsDiskHearsTheCure) {
  for (int added = 0; added < 2; ++added) {
    const std::size_t i = nodes_.join();
    ASSERT_EQ(
        nodes_
            .holdfast({"member", "add", nodes_.name(i), "--peer-address", nodes_.peer_address(i),
                       "--client-address", nodes_.client_address(i), "--wait"})
            .exit_code,
        0);
  }
  ASSERT_EQ(nodes_.holdfast({"put", "k", "v"}).exit_code, 0);
  ASSERT_TRUE(nodes_.wait_caught_up());
  nodes_.kill(0);
  std::filesystem::remove_all(nodes_.data_dir(0));
  nodes_.let_know(0, 1);
  nodes_.await_leader();
  nodes_.start(0);
  ASSERT_TRUE(wait_until([&] { return has(nodes_.await_status(0).reason, "member replace n1"); }));
  ASSERT_EQ(nodes_.holdfast({"member", "replace", "n1"}).exit_code, 0);
  EXPECT_TRUE(wait_until([&] {
    if (!nodes_.runs(0)) nodes_.start(0);  // it ends to discard a log of its own
    return post(0, "kv/range", R"({"key":"aw==","serializable":true})").contains("kvs") &&
           http_get(port(), "/readyz").code == 200;
  })) << nodes_.last_words();
}

class EtcdQuota : public EtcdOperators {
 protected:
  EtcdQuota() : EtcdOperators(1, {"--quota-bytes", "16777216"}) {}
};

TEST_F(EtcdQuota, TheUsualStepsEndTheAlarm) {
  base::Random random(1);
  std::string value(1 << 20, '\0');
  for (char& each : value) each = static_cast<char>(random.between(1, 255));
  ASSERT_TRUE(wait_until([&] { return has(etcdctl({"put", "k"}, value).err, "space exceeded"); }));
  ASSERT_TRUE(wait_until([&] { return has(etcdctl({"alarm", "list"}).out, "NOSPACE"); }));
  const std::string revision = post(0, "kv/range", R"({"key":"YQ=="})").at("header").at("revision");
  using Words = std::vector<std::string>;
  for (const Words& step : {Words{"compact", revision}, Words{"defrag"}, Words{"alarm", "disarm"},
                            Words{"put", "k", "v"}})
    EXPECT_EQ(etcdctl(step).exit_code, 0) << step[0];
}

}  // namespace
}  // namespace cluster
