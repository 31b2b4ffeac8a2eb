// The services Lock and Election of etcd's API. A real etcd gets the same calls and must give the
// same replies. `etcdctl lock`, which is Go's package `concurrency`, must share its locks with the
// service.
#include <gtest/gtest.h>

#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "cli/command/escape.h"
#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/socket.h"
#include "tests/runner/paths.h"

namespace cluster {
namespace {

using client::ctl::base64;
using nlohmann::json;

/// What a client of the JSON API sends, for a call whose answer nobody waits for yet.
std::string request_of(const std::string& path, const json& body) {
  const std::string text = body.dump();
  return "POST " + path + " HTTP/1.1\r\nHost: x\r\nContent-Length: " + std::to_string(text.size()) +
         "\r\n\r\n" + text;
}

class EtcdLockTest : public testing::Test {
 protected:
  void SetUp() override {
    nodes_.members().run_on(loop_.get());  // a thread can have only one loop
    ASSERT_TRUE(nodes_.wait_ready());
    ASSERT_TRUE(holdfast_->ready());
  }
  void TearDown() override { nodes_.members().run_on(nullptr); }
  std::uint16_t port() { return nodes_.members().node(0).etcd_port; }
  json call(const std::string& path, const json& body) { return holdfast_->post(path, body); }
  /// How many have or want the lock `job`.
  std::string places() {
    const json found =
        call("/v3/kv/range", {{"key", base64("job/")}, {"range_end", base64("job0")}});
    return found.value("count", "0");
  }
  /// Runs `script` while etcdctl holds the lock `job`.
  base::Status lock_with_etcdctl(client::ctl::Child& child, const std::string& script) {
    return child.start({paths::etcdctl(), "--endpoints", "127.0.0.1:" + std::to_string(port()),
                        "lock", "job", "--", "sh", "-c", script},
                       {{"ETCDCTL_API", "3"}});
  }

  Nodes nodes_{1, {}, [](Nodes& made) { made.members().options().etcd = true; }};
  // gtest wants a destructor that does not throw, and those of these two may.
  std::unique_ptr<net::Loop> loop_ = std::make_unique<net::Loop>();
  std::unique_ptr<JsonClient> holdfast_ = std::make_unique<JsonClient>(*loop_, port());
  Scratch scratch_;
};

TEST_F(EtcdLockTest, AnswersAsEtcdDoes) {
  const Etcd process;
  ASSERT_TRUE(process.started().is_ok()) << "run scripts/setup tests";
  JsonClient etcd(*loop_, process.port());
  ASSERT_TRUE(etcd.ready());
  const std::string a = base64("a"), b = base64("b");
  const json leader = {{"name", a}, {"key", base64("a/7")}, {"rev", 2}, {"lease", 7}};
  for (const auto& [path, body] : std::vector<std::pair<std::string, json>>{
           {"/v3/lease/grant", {{"ID", 7}, {"TTL", 1000}}},
           {"/v3/election/leader", {{"name", a}}},
           {"/v3/election/campaign", {{"name", a}, {"lease", 7}, {"value", a}}},
           {"/v3/election/leader", {{"name", a}}},
           {"/v3/election/proclaim", {{"leader", leader}, {"value", b}}},
           {"/v3/election/leader", {{"name", a}}},
           {"/v3/election/campaign", {{"name", a}, {"lease", 7}, {"value", a}}},
           {"/v3/election/leader", {{"name", a}}},
           {"/v3/election/resign", {{"leader", leader}}},
           {"/v3/election/resign", {{"leader", leader}}},
           {"/v3/election/proclaim", {{"leader", leader}, {"value", b}}},
           {"/v3/election/leader", {{"name", a}}},
           {"/v3/lock/lock", {{"name", b}, {"lease", 7}}},
           {"/v3/lock/lock", {{"name", b}, {"lease", 7}}},
           {"/v3/lock/unlock", {{"key", base64("b/7")}}},
           {"/v3/lock/unlock", {{"key", base64("b/7")}}},
           {"/v3/lock/lock", {{"name", b}, {"lease", 99}}},
           {"/v3/kv/range", {{"key", a}, {"range_end", base64("z")}}}}) {
    json theirs = etcd.post(path, body), ours = call(path, body);
    for (json* each : {&theirs, &ours}) {
      if (each->contains("message")) *each = (*each)["message"];
      if (!each->is_object()) continue;
      for (const char* own : {"cluster_id", "member_id", "raft_term"}) (*each)["header"].erase(own);
    }
    EXPECT_EQ(ours, theirs) << path << " " << body;
  }
}

TEST_F(EtcdLockTest, SharesItsLocksWithEtcdctl) {
  const std::string told = scratch_.path() + "/told";
  client::ctl::Child first;
  const std::string seen = scratch_.path() + "/seen";
  const std::string until_seen = "until test -e " + seen + "; do sleep 0.05; done; ";
  ASSERT_TRUE(lock_with_etcdctl(first, until_seen + "sleep 1; echo first >" + told).is_ok());
  ASSERT_TRUE(wait_until([&] { return places() == "1"; })) << "run scripts/setup tests";
  std::ofstream(seen).close();
  const json locked = call("/v3/lock/lock", {{"name", base64("job")}});
  EXPECT_EQ(read_file(told), "first\n") << "two had the lock at once";
  ASSERT_TRUE(locked.contains("key")) << locked;

  client::ctl::Child second;
  ASSERT_TRUE(lock_with_etcdctl(second, "echo second >" + told).is_ok());
  ASSERT_TRUE(wait_until([&] { return places() == "2"; }));
  EXPECT_FALSE(wait_until(300, [&] { return read_file(told) != "first\n"; }));
  call("/v3/lock/unlock", {{"key", locked["key"]}});
  EXPECT_TRUE(wait_until([&] { return read_file(told) == "second\n"; }));
}

/// Otherwise it would get the lock, and nobody would give it back before its lease ends.
TEST_F(EtcdLockTest, AClientThatGoesAwayGivesUpItsPlace) {
  const json locked = call("/v3/lock/lock", {{"name", base64("job")}});
  {
    Socket waiting(port());
    ASSERT_TRUE(waiting.send(request_of("/v3/lock/lock", {{"name", base64("job")}})));
    ASSERT_TRUE(wait_until([&] { return places() == "2"; }));
  }
  EXPECT_TRUE(wait_until([&] { return places() == "1"; }));
  call("/v3/lock/unlock", {{"key", locked["key"]}});
  EXPECT_EQ(places(), "0");
}

TEST_F(EtcdLockTest, AnObserverHearsOfEachLeaderAndEachValue) {
  Socket observer(port());
  ASSERT_TRUE(observer.send(request_of("/v3/election/observe", {{"name", base64("job")}})));
  std::string told;
  const auto hears = [&](const std::string& value) {
    return wait_until([&] {
      told += observer.receive_until_closed(50);
      return told.find(base64(value)) != std::string::npos;
    });
  };
  const auto campaign = [&](const std::string& value) -> json {
    return call("/v3/election/campaign",
                {{"name", base64("job")}, {"value", base64(value)}})["leader"];
  };
  json leader = campaign("first");
  ASSERT_TRUE(hears("first")) << told;
  // The observer now also learns of leaders who give up before it can ask.
  for (const char* name : {"ann", "bob"}) {
    call("/v3/election/proclaim", {{"leader", leader}, {"value", base64(name)}});
    call("/v3/election/resign", {{"leader", leader}});
    leader = campaign(std::string("after ") + name);
  }
  ASSERT_TRUE(hears("after bob")) << told;
  std::size_t at = 0;
  for (const char* value : {"first", "ann", "after ann", "bob", "after bob"}) {
    at = told.find("\"" + base64(value) + "\"", at);
    ASSERT_NE(at, std::string::npos) << value << " is missing or comes too early in " << told;
  }
}

}  // namespace
}  // namespace cluster
