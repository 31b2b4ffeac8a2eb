// The port for clients of etcd gives all that a request asks for, or says why not.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "cli/command/escape.h"
#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/socket.h"

namespace cluster {
namespace {

class EtcdWholeAnswers : public testing::Test {
 protected:
  using Json = nlohmann::json;

  void SetUp() override {
    ASSERT_TRUE(nodes_.wait_ready());
    loop_ = std::make_unique<net::Loop>();
    client_ = std::make_unique<JsonClient>(*loop_, port_);
  }
  static std::string encoded(const std::string& text) { return client::ctl::base64(text); }
  Json post(const std::string& path, const Json& body) {
    Json reply = client_->post("/v3/" + path, body);
    EXPECT_FALSE(reply.contains("error")) << reply;
    return reply;
  }
  /// The first `count` messages of a watch.
  std::vector<Json> watch(const Json& create, std::size_t count) {
    const std::string body = Json{{"create_request", create}}.dump();
    Socket socket(port_);
    socket.send("POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: " +
                std::to_string(body.size()) + "\r\n\r\n" + body);
    std::string got;
    std::vector<Json> messages;
    EXPECT_TRUE(wait_until([&] {
      got += socket.receive_until_closed(100);
      messages = messages_in(got);
      return messages.size() >= count;
    }));
    return messages;
  }
  static std::vector<Json> messages_in(const std::string& http) {
    std::string body;
    for (std::size_t at = std::min(http.find("\r\n\r\n"), http.size()) + 4;;) {
      const std::size_t end = http.find("\r\n", at);
      if (end == std::string::npos) break;
      const std::size_t size = std::stoul(http.substr(at, end - at), nullptr, 16);
      body += http.substr(end + 2, size);
      at = end + size + 4;
    }
    std::vector<Json> messages;
    for (std::size_t at = 0, end = 0; (end = body.find('\n', at)) != std::string::npos;
         at = end + 1)
      messages.push_back(Json::parse(body.substr(at, end - at)).at("result"));
    return messages;
  }

  Nodes nodes_{1, {}, [](Nodes& made) { made.members().options().etcd = true; }};
  const std::uint16_t port_ = nodes_.members().node(0).etcd_port;
  /// Made once the member is ready: to wait for that needs a loop too, and a thread has only one.
  std::unique_ptr<net::Loop> loop_;
  std::unique_ptr<JsonClient> client_;
};

TEST_F(EtcdWholeAnswers, ARevisionWithManyPreviousValuesIsOneMessageOrFragments) {
  constexpr std::size_t kKeys = 8;
  const std::string value = encoded(std::string(900'000, 'v'));
  for (std::size_t i = 0; i < kKeys; ++i)
    post("kv/put", {{"key", encoded("k" + std::to_string(i))}, {"value", value}});
  Json create = {{"key", encoded("k")}, {"range_end", encoded("l")}};
  create["start_revision"] = post("kv/deleterange", create)["header"]["revision"];
  create["prev_kv"] = true;
  const Json events = watch(create, 2).at(1)["events"];
  ASSERT_EQ(events.size(), kKeys);
  for (const Json& each : events) EXPECT_TRUE(each["prev_kv"]["value"] == value);

  create["fragment"] = true;
  Json joined = Json::array();
  for (std::size_t i = 1; joined.size() < kKeys; ++i) {
    const Json part = watch(create, i + 1).at(i);
    for (const Json& each : part["events"]) joined.push_back(each);
    ASSERT_EQ(part.contains("fragment"), joined.size() < kKeys);
  }
  EXPECT_TRUE(joined == events);
}

/// Two lists take turns, skip pages and go back, while keys come and go.
TEST_F(EtcdWholeAnswers, EachPageCountsWhatRemainsAtItsRevision) {
  const auto key = [](int i) { return encoded("k" + std::to_string(100 + i)); };
  Json puts = Json::array();
  for (int i = 0; i < 100; ++i) puts.push_back({{"request_put", {{"key", key(i)}}}});
  post("kv/txn", {{"success", puts}});
  const auto page = [&](int from, int end, const Json& revision) {
    return post(
        "kv/range",
        {{"key", key(from)}, {"range_end", key(end)}, {"limit", 7}, {"revision", revision}});
  };
  const Json before = page(0, 100, 0)["header"]["revision"];
  post("kv/deleterange", {{"key", key(5)}, {"range_end", key(10)}});
  post("kv/deleterange", {{"key", key(95)}});
  const Json after = page(0, 100, 0)["header"]["revision"];
  for (const int from : {12, 19, 47, 33, 33, 80}) {
    EXPECT_EQ(page(from, 100, before)["count"], std::to_string(100 - from));
    EXPECT_EQ(page(from, 100, after)["count"], std::to_string(99 - from));
    EXPECT_EQ(page(from, 90, before)["count"], std::to_string(90 - from));
  }
  const Json last = page(93, 100, before);
  EXPECT_EQ(last["count"], "7");
  EXPECT_EQ(last["kvs"].size(), 7u);
  EXPECT_FALSE(last.contains("more"));
}

/// Events are encoded once, but not for watches that want them differently.
TEST_F(EtcdWholeAnswers, WatchesOfOneEventGetItAsEachHasAsked) {
  post("kv/put", {{"key", encoded("k")}, {"value", encoded("old")}});
  Json create = {{"key", encoded("k")}};
  create["start_revision"] =
      post("kv/put", {{"key", encoded("k")}, {"value", encoded("new")}})["header"]["revision"];
  for (const bool previous : {false, true, false, true}) {
    create["prev_kv"] = previous;
    const Json event = watch(create, 2).at(1)["events"].at(0);
    EXPECT_EQ(event["kv"]["value"], encoded("new"));
    EXPECT_EQ(event.contains("prev_kv"), previous);
  }
}

TEST_F(EtcdWholeAnswers, AFilterLeavesOutPutsOrDeletes) {
  const Json key = {{"key", encoded("k")}};
  for (const char* path : {"kv/put", "kv/deleterange", "kv/put"}) post(path, key);
  const auto first_revision = [&](const char* filter, int from) {
    Json create = key;
    create.update({{"filters", {filter}}, {"start_revision", from}});
    return watch(create, 2).at(1)["events"].at(0)["kv"].value("mod_revision", "");
  };
  EXPECT_EQ(first_revision("NOPUT", 2), "3");
  EXPECT_EQ(first_revision("NODELETE", 3), "4");
}

TEST_F(EtcdWholeAnswers, AWatchIsRefusedForWhatItWouldIgnore) {
  for (const Json& field : {Json{{"filters", {7}}}, Json{{"watch_id", -1}}}) {
    Json create = {{"key", encoded("k")}};
    create.update(field);
    EXPECT_TRUE(watch(create, 1).at(0).contains("cancel_reason")) << field;
  }
}

TEST_F(EtcdWholeAnswers, ALeaseListsAllItsKeys) {
  constexpr std::size_t kKeys = 600;
  post("lease/grant", {{"ID", 1}, {"TTL", 600}});
  Json keys = Json::array();
  for (std::size_t i = 0; i < 2 * kKeys;) {
    Json puts = Json::array();
    for (; puts.size() < 100; ++i) {
      const std::string key = encoded(std::to_string(10'000 + i) + std::string(4000, 'k'));
      puts.push_back({{"request_put", {{"key", key}, {"lease", i % 2}}}});
      if (i % 2 == 1) keys.push_back(key);
    }
    post("kv/txn", {{"success", puts}});
  }
  const Json listed = post("lease/timetolive", {{"ID", 1}, {"keys", true}})["keys"];
  EXPECT_EQ(listed.size(), kKeys);
  EXPECT_TRUE(listed == keys);
}

TEST_F(EtcdWholeAnswers, ProclaimTakesTheLeaseOfTheLeaderKey) {
  for (const int id : {1, 2}) post("lease/grant", {{"ID", id}, {"TTL", 600}});
  Json leader = post("election/campaign", {{"name", encoded("e")}, {"lease", 1}})["leader"];
  leader["lease"] = 2;
  post("election/proclaim", {{"leader", leader}, {"value", encoded("v")}});
  EXPECT_EQ(post("election/leader", {{"name", encoded("e")}})["kv"]["lease"], "2");
}

}  // namespace
}  // namespace cluster
