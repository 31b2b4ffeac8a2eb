// Every member serves clients of etcd: it forwards their writes, and reads from its own state.
// Answers are whole, however large they are.
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "cli/command/escape.h"
#include "tests/cluster/etcd.h"
#include "tests/cluster/http2.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/socket.h"

namespace cluster {
namespace {

class EtcdPipeline : public testing::Test {
 protected:
  using Json = nlohmann::json;

  explicit EtcdPipeline(std::size_t members = 3)
      : nodes_(members, {}, [](Nodes& made) {
          made.members().options().etcd = true;
          made.make_patient();
        }) {}
  void SetUp() override {
    ASSERT_TRUE(nodes_.wait_ready());
    leader_ = nodes_.leader().value();
    follower_ = (leader_ + 1) % nodes_.size();
  }
  std::uint16_t port(std::size_t i) { return nodes_.members().node(i).etcd_port; }
  static Json post(std::uint16_t at, const std::string& path, const Json& body) {
    net::Loop loop;
    Json reply = JsonClient(loop, at).post("/v3/kv/" + path, body);
    EXPECT_FALSE(reply.contains("error")) << reply;
    return reply;
  }
  Json post(const std::string& path, const Json& body) { return post(port(follower_), path, body); }
  static std::string b64(const std::string& text) { return client::ctl::base64(text); }
  static Json pair(const std::string& key, const std::string& value) {
    return {{"key", b64(key)}, {"value", b64(value)}};
  }
  static Json range(const std::string& begin, const std::string& end, Json more = Json::object()) {
    more.update({{"key", b64(begin)}, {"range_end", b64(end)}});
    return more;
  }
  void fault(std::size_t i, std::vector<std::string> words) {
    words.insert(words.begin(), {"--endpoints", nodes_.client_address(i), "fault"});
    const Ended ended = nodes_.holdfast(words);
    ASSERT_EQ(ended.exit_code, 0) << ended.err;
  }
  /// Starts the follower again, and asks it for a serializable read.
  Json read_alone() {
    nodes_.start(follower_);
    nodes_.await_status(follower_);
    net::Loop loop;
    return JsonClient(loop, port(follower_))
        .post("/v3/kv/range", {{"key", b64("k")}, {"serializable", true}});
  }
  double calls_at(std::size_t i) {
    return metric(nodes_.http_port(i), "holdfast_door_calls_total").value();
  }

  Nodes nodes_;
  std::size_t leader_ = 0, follower_ = 0;
};

TEST_F(EtcdPipeline, AFollowerWritesWithoutTheClientPortOfItsLeader) {
  fault(leader_, {"cut-link", "peer=clients"});
  post("put", pair("k", "v"));
  EXPECT_EQ(post("range", {{"key", b64("k")}})["kvs"][0]["value"], b64("v"));
}

TEST_F(EtcdPipeline, AFollowerReadsFromItsOwnStateUnlessThatLags) {
  post("put", pair("k", "old"));
  const double before = calls_at(leader_);
  for (int i = 0; i < 200; ++i) post("range", range("k", "l"));
  EXPECT_LT(calls_at(leader_) - before, 100);
  fault(follower_, {"stall-apply"});
  post(port(leader_), "put", pair("k", "new"));
  EXPECT_EQ(post("range", {{"key", b64("k")}})["kvs"][0]["value"], b64("new"));
  EXPECT_EQ(post("range", range("k", "l"))["kvs"][0]["value"], b64("new"));
}

/// As in etcd, where a member answers a write once it has applied it.
TEST_F(EtcdPipeline, ASerializableReadSeesTheWritesOfItsPort) {
  for (int i = 0; i < 50; ++i) {
    post("put", pair("k", std::to_string(i)));
    EXPECT_EQ(post("range", {{"key", b64("k")}, {"serializable", true}})["kvs"][0]["value"],
              b64(std::to_string(i)));
  }
}

TEST_F(EtcdPipeline, AfterACrashASerializableReadFailsIfTheLogLacksAWriteOfItsPort) {
  // Its state is on the disk, and has all writes of its log.
  post("range", {{"key", b64("k")}});
  EXPECT_EQ(nodes_.terminate(follower_, 60'000), 0);
  nodes_.start(follower_);
  ASSERT_TRUE(nodes_.wait_ready());
  fault(leader_, {"drop-large", "peer=" + nodes_.name(follower_), "direction=out"});
  post("put", pair("k", std::string(5000, 'v')));
  for (std::size_t i = 0; i < nodes_.size(); ++i) nodes_.kill(i);
  EXPECT_TRUE(read_alone().contains("error"));
  EXPECT_EQ(http_get(port(follower_), "/readyz/serializable_read").code, 503);
}

TEST_F(EtcdPipeline, AfterAShutdownASerializableReadNeedsNoLeader) {
  post("put", pair("k", "v"));
  post("range", {{"key", b64("k")}});
  EXPECT_EQ(nodes_.terminate(follower_, 60'000), 0);
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    if (i != follower_) nodes_.kill(i);
  EXPECT_EQ(read_alone()["kvs"][0]["value"], b64("v"));
}

TEST_F(EtcdPipeline, AWriteIsAppliedOnceOverAFailover) {
  std::atomic<int> acknowledged = 0;
  std::atomic<bool> ends = false;
  std::vector<std::thread> writers;
  for (int i = 0; i < 8; ++i) {
    writers.emplace_back([&, at = port(follower_)] {
      for (; !ends; ++acknowledged) post(at, "put", pair("k", "v"));
    });
  }
  EXPECT_TRUE(wait_until([&] { return acknowledged > 100; }));
  nodes_.kill(leader_);
  EXPECT_TRUE(
      wait_until([&, at_kill = acknowledged.load()] { return acknowledged > at_kill + 100; }));
  ends = true;
  for (std::thread& each : writers) each.join();
  EXPECT_EQ(post("range", {{"key", b64("k")}})["kvs"][0]["version"], std::to_string(acknowledged));
}

/// They shared one answer of 3 MiB, and those without room heard "request timed out".
TEST_F(EtcdPipeline, LargeResultsOfManyWritersAllArrive) {
  const std::string large(900'000, 'v');
  post("put", pair("large", large));
  const Json txn = {
      {"success",
       {{{"request_put", pair("k", "v")}}, {{"request_range", {{"key", b64("large")}}}}}}};
  std::vector<std::thread> writers;
  for (int i = 0; i < 12; ++i) {
    writers.emplace_back([&, at = port(follower_)] {
      for (int round = 0; round < 2; ++round) {
        Json reply = post(at, "txn", txn);
        EXPECT_TRUE(reply["responses"][1]["response_range"]["kvs"][0]["value"] == b64(large));
      }
    });
  }
  for (std::thread& each : writers) each.join();
}

class EtcdLongAnswers : public EtcdPipeline {
 protected:
  EtcdLongAnswers() : EtcdPipeline(1) {}

  static std::string key(int i) { return "k" + std::to_string(100 + i); }
  static std::string value(int i) { return std::string(400'000, static_cast<char>('a' + i % 26)); }
  void fill(int count) {
    for (int i = 0; i < count; ++i) post("put", pair(key(i), value(i)));
  }
  /// The numbers of these items. One whose value is not its own is -1.
  static std::vector<int> numbers(const Json& items) {
    std::vector<int> all;
    for (const Json& each : items) {
      int i = 0;
      while (i < 900 && each["key"] != b64(key(i))) ++i;
      all.push_back(each["value"] == b64(value(i)) ? i : -1);
    }
    return all;
  }
  /// The frames of a call that reads all keys from "k" on.
  static std::string list_call(std::uint32_t stream) {
    etcd::rpc::RangeRequest request;
    request.set_key("k");
    request.set_range_end("l");
    return http2::call(stream, "/etcdserverpb.KV/Range") + http2::message(stream, request) +
           http2::frame(http2::kData, http2::kEndStream, stream, "");
  }
  /// Until a client sends this, it takes only 64 KiB.
  static std::string open_windows() {
    using namespace http2;
    constexpr std::uint32_t kAll = 0x7fff0000;
    return frame(kSettings, 0, 0, number(4, 2) + number(kAll, 4)) +
           frame(kWindow, 0, 0, number(kAll, 4));
  }
  double lists_served() {
    return metric(port(0), R"(grpc_server_handled_total{grpc_code="OK",grpc_method="Range",)"
                           R"(grpc_service="etcdserverpb.KV",grpc_type="unary"})")
        .value_or(0);
  }
  Ended etcdctl(std::vector<std::string> words) {
    return cluster::etcdctl(nodes_.members().node(0).etcd_endpoint(), std::move(words));
  }
};

/// More than is kept between the two passes, and more than the port once refused.
TEST_F(EtcdLongAnswers, ARangeOfAnySizeComesOverGrpcInAnyOrder) {
  constexpr int kKeys = 180;
  fill(kKeys);
  std::string rising, falling;
  for (int i = 0; i < kKeys; ++i) rising += key(i) + "\n" + value(i) + "\n";
  for (int i = kKeys - 1; i >= 100; --i) falling += key(i) + "\n" + value(i) + "\n";
  const Ended all = etcdctl({"get", "--prefix", "k"});
  EXPECT_TRUE(all.out == rising) << all.out.size() << all.err;
  const Ended last =
      etcdctl({"get", "--prefix", "k", "--sort-by=MODIFY", "--order=DESCEND", "--limit=80"});
  EXPECT_TRUE(last.out == falling) << last.out.size() << last.err;
}

TEST_F(EtcdLongAnswers, AFilterAndALimitHoldOverManyPages) {
  fill(12);  // at the revisions from 2 on
  Json reply = post("range", range("k", "l", {{"min_mod_revision", 5}, {"limit", 6}}));
  EXPECT_EQ(numbers(reply["kvs"]), (std::vector{3, 4, 5, 6, 7, 8}));
  EXPECT_EQ(reply["count"], "12");
  EXPECT_EQ(reply["more"], true);
  reply = post("range", range("k", "l", {{"limit", 12}}));
  EXPECT_EQ(reply["kvs"].size(), 12u);
  EXPECT_FALSE(reply.contains("more"));
}

/// No revision shows that state.
TEST_F(EtcdLongAnswers, ARangeBetweenTwoWritesSeesTheFirstAndNotTheSecond) {
  fill(10);
  Json reply = post("txn", {{"success",
                             {{{"request_delete_range", range(key(2), key(4))}},
                              {{"request_put", pair(key(20), value(20))}},
                              {{"request_range", range("k", "l")}},
                              {{"request_put", pair(key(8), "later")}},
                              {{"request_put", pair(key(15), "later")}}}}});
  EXPECT_EQ(numbers(reply["responses"][2]["response_range"]["kvs"]),
            (std::vector{0, 1, 4, 5, 6, 7, 8, 9, 20}));
}

TEST_F(EtcdLongAnswers, AllPreviousValuesAreReturned) {
  fill(10);
  Json put = pair(key(9), "new");
  put["prev_kv"] = true;
  Json reply =
      post("txn", {{"success",
                    {{{"request_delete_range", range(key(0), key(2))}},
                     {{"request_delete_range", range(key(1), key(6), {{"prev_kv", true}})}},
                     {{"request_put", put}}}}});
  EXPECT_EQ(numbers(reply["responses"][1]["response_delete_range"]["prev_kvs"]),
            (std::vector{2, 3, 4, 5}));
  EXPECT_EQ(numbers(Json::array({reply["responses"][2]["response_put"]["prev_kv"]})),
            std::vector{9});
  const Ended deleted = etcdctl({"del", "--prev-kv", key(6), key(9)});
  std::string expected = "3\n";
  for (const int i : {6, 7, 8}) expected += key(i) + "\n" + value(i) + "\n";
  EXPECT_TRUE(deleted.out == expected) << deleted.out.size() << deleted.err;
}

TEST_F(EtcdLongAnswers, ACompactionDoesNotHarmARangeThatIsUnderWay) {
  constexpr int kKeys = 100;  // more than is kept between the two passes
  fill(kKeys);
  Socket reader(port(0));
  reader.send(http2::greeting() + list_call(1));
  std::string got;
  ASSERT_TRUE(wait_until([&] { return (got += reader.receive_until_closed(10)).size() > 10'000; }));
  post("compaction", {{"revision", post("deleterange", range("k", "l"))["header"]["revision"]}});
  reader.send(open_windows());
  std::vector<etcd::rpc::RangeResponse> answers;
  ASSERT_TRUE(wait_until([&] {
    answers = http2::answers_in<etcd::rpc::RangeResponse>(got += reader.receive_until_closed(200));
    return !answers.empty();
  }));
  ASSERT_EQ(answers[0].kvs_size(), kKeys);
  for (int i = 0; i < kKeys; ++i) ASSERT_TRUE(answers[0].kvs(i).value() == value(i)) << i;
}

TEST_F(EtcdLongAnswers, ManyLargeReadsWaitTheirTurnAndHoldUpNoOtherConnection) {
  constexpr std::uint32_t kCalls = 300;
  fill(6);
  Socket greedy(port(0));
  std::string calls = http2::greeting();
  for (std::uint32_t i = 0; i < kCalls; ++i) calls += list_call(2 * i + 1);
  greedy.send(calls);
  std::size_t bytes = 0;
  ASSERT_TRUE(
      wait_until([&] { return (bytes += greedy.receive_until_closed(10).size()) > 10'000; }));
  post("put", pair("modest", "v"));
  EXPECT_EQ(post("range", range("k", "l"))["kvs"].size(), 6u);
  EXPECT_LT(lists_served(), kCalls / 2);
  greedy.send(open_windows());
  EXPECT_TRUE(wait_until([&] {
    greedy.receive_until_closed(200);
    return lists_served() == kCalls + 1;
  })) << lists_served()
      << " were served, and none may be refused";
}

}  // namespace
}  // namespace cluster
