// Sends the port for clients of etcd what no official client sends: odd orders, broken frames and
// random bytes.
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

#include "base/random.h"
#include "etcd/rpc.pb.h"
#include "tests/cluster/etcd.h"
#include "tests/cluster/http2.h"
#include "tests/cluster/lateness.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/socket.h"
#include "tests/cluster/writers.h"

namespace cluster {
namespace {

class EtcdHostile : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(nodes_.wait_ready()); }
  /// The member still runs and serves, and has never ended.
  void expect_well() {
    EXPECT_TRUE(nodes_.runs(0));
    EXPECT_EQ(nodes_.holdfast({"put", "after", "1"}).exit_code, 0);
  }
  std::uint16_t port() { return nodes_.members().node(0).etcd_port; }
  /// What a watch of the JSON API says, up to the end of the first message with events.
  std::string first_events(const std::string& request) {
    Socket socket(port());
    socket.send("POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: " +
                std::to_string(request.size()) + "\r\n\r\n" + request);
    std::string got;
    EXPECT_TRUE(wait_until([&] {
      got += socket.receive_until_closed(100);
      return got.find("}\n", got.find("\"events\"")) != std::string::npos;
    })) << got;
    return got;
  }

  Nodes nodes_{1, {}, [](Nodes& made) { made.members().options().etcd = true; }};
};

/// The first watch was never cancelled, and later told a call that was gone.
TEST_F(EtcdHostile, AWatchIsCancelledAndCreatedAgainAtOnce) {
  using namespace http2;
  etcd::rpc::WatchRequest create, cancel;
  create.mutable_create_request()->set_key("key");
  create.mutable_create_request()->set_watch_id(7);
  cancel.mutable_cancel_request()->set_watch_id(7);
  std::string got;
  const auto answers = [&] { return http2::answers_in(got); };
  {
    Socket socket(port());
    socket.send(greeting() + call(1, "/etcdserverpb.Watch/Watch") + message(1, create) +
                message(1, cancel) + message(1, create));
    ASSERT_TRUE(wait_until([&] {
      got += socket.receive_until_closed(100);
      return answers().size() >= 3;  // created, cancelled, created
    }));
    ASSERT_EQ(nodes_.holdfast({"put", "key", "1"}).exit_code, 0);
    ASSERT_TRUE(wait_until([&] {
      got += socket.receive_until_closed(100);
      return answers().size() >= 4;
    }));
    EXPECT_EQ(answers()[3].events_size(), 1);
  }
  for (int i = 0; i < 3; ++i) ASSERT_EQ(nodes_.holdfast({"put", "key", "2"}).exit_code, 0);
  expect_well();
}

/// Go programs learn why a watch is refused only if the first answer says it. The others go on.
TEST_F(EtcdHostile, AWatchThatCannotBeIsRefusedAtOnce) {
  using namespace http2;
  etcd::rpc::WatchRequest empty, negative, good;
  empty.mutable_create_request()->set_key("b");
  empty.mutable_create_request()->set_range_end("a");
  negative.mutable_create_request()->set_key("key");
  negative.mutable_create_request()->set_start_revision(-1);
  good.mutable_create_request()->set_key("key");
  Socket socket(port());
  socket.send(greeting() + call(1, "/etcdserverpb.Watch/Watch") + message(1, empty) +
              message(1, negative) + message(1, good));
  std::string got;
  ASSERT_TRUE(wait_until([&] {
    got += socket.receive_until_closed(100);
    return http2::answers_in(got).size() >= 3;
  }));
  const auto answers = http2::answers_in(got);
  for (int i = 0; i < 2; ++i)
    EXPECT_TRUE(answers[i].created() && answers[i].canceled() && answers[i].watch_id() == -1) << i;
  EXPECT_EQ(answers[0].cancel_reason(), "mvcc: watcher range is empty");
  EXPECT_EQ(answers[1].cancel_reason(), "etcdserver: mvcc: required revision has been compacted");
  EXPECT_TRUE(answers[2].created() && !answers[2].canceled());
}

/// The client would take such an answer for the progress of each watch. It would start the one from
/// revision 1000 anew from the present revision, and be told of changes that it did not ask for.
TEST_F(EtcdHostile, NoProgressIsToldWhileAWatchBeginsInTheFuture) {
  using namespace http2;
  etcd::rpc::WatchRequest create, progress, cancel;
  create.mutable_create_request()->set_key("key");
  create.mutable_create_request()->set_start_revision(1000);
  progress.mutable_progress_request();
  cancel.mutable_cancel_request();
  Socket socket(port());
  socket.send(greeting() + call(1, "/etcdserverpb.Watch/Watch") + message(1, create) +
              message(1, progress) + message(1, cancel));
  std::string got;
  ASSERT_TRUE(wait_until([&] {
    got += socket.receive_until_closed(100);
    return http2::answers_in(got).size() >= 2;
  }));
  EXPECT_TRUE(http2::answers_in(got)[0].created());
  EXPECT_TRUE(http2::answers_in(got)[1].canceled()) << http2::answers_in(got)[1].DebugString();
}

/// Kubernetes cannot use a delete without the value that it has removed. A member tells a watch at
/// most 1 MiB of these for each revision, so the port has to read the others.
TEST_F(EtcdHostile, AWatchHasAllPreviousValuesWhenALeaseEnds) {
  using namespace http2;
  constexpr int kKeys = 1800, kAtOnce = 120, kValueBytes = 1002;
  net::Loop loop;
  JsonClient gateway(loop, port());
  gateway.post("/v3/lease/grant", {{"ID", 77}, {"TTL", 600}});
  for (int i = 0; i < kKeys;) {
    nlohmann::json puts = nlohmann::json::array();
    // Eight digits are valid base64, and so is the value.
    for (const int end = i + kAtOnce; i < end; ++i)
      puts.push_back({{"request_put",
                       {{"key", std::to_string(10'000'000 + i)},
                        {"value", std::string(kValueBytes / 3 * 4, 'v')},
                        {"lease", 77}}}});
    ASSERT_TRUE(gateway.post("/v3/kv/txn", {{"success", puts}}).value("succeeded", false));
  }
  etcd::rpc::WatchRequest whole, in_parts;
  whole.mutable_create_request()->set_range_end(std::string(1, '\0'));
  whole.mutable_create_request()->set_prev_kv(true);
  in_parts = whole;
  in_parts.mutable_create_request()->set_fragment(true);
  Socket socket(port());
  socket.send(greeting() + frame(kSettings, 0, 0, number(4, 2) + number(16 << 20, 4)) +
              frame(kWindow, 0, 0, number(16 << 20, 4)) + call(1, "/etcdserverpb.Watch/Watch") +
              message(1, whole) + message(1, in_parts));
  std::string got;
  std::vector<etcd::rpc::WatchResponse> answers;
  const auto wait_for = [&](const std::function<bool()>& holds) {
    return wait_until([&] {
      got += socket.receive_until_closed(100);
      answers = http2::answers_in(got);
      return holds();
    });
  };
  ASSERT_TRUE(wait_for([&] { return answers.size() == 2; })) << "both are created";
  gateway.post("/v3/lease/revoke", {{"ID", 77}});
  const auto events = [&] {
    int count = 0;
    for (const auto& each : answers) count += each.events_size();
    return count;
  };
  ASSERT_TRUE(wait_for([&] { return events() >= 2 * kKeys; })) << events();
  int parts = 0;
  for (const auto& answer : answers) {
    if (answer.events_size() > 0) parts += answer.watch_id() == 1 ? 1 : 0;
    for (const etcd::rpc::Event& event : answer.events()) {
      ASSERT_EQ(event.type(), etcd::rpc::Event::DELETE);
      ASSERT_EQ(event.prev_kv().value().size(), kValueBytes) << event.kv().key();
    }
  }
  EXPECT_EQ(parts, 2) << "whoever wants parts gets no answer of much more than 1.5 MiB";
}

/// Patroni reads its keys at the newest revision, and watches from there. It overlooks that a watch
/// was refused. So that must not happen, or at least the call must end.
TEST_F(EtcdHostile, AWatchMayBeginAtTheNewestRevisionThatWasCompacted) {
  for (const char* value : {"1", "2"})
    ASSERT_EQ(nodes_.holdfast({"put", "key", value}).exit_code, 0);
  ASSERT_EQ(nodes_.holdfast({"compact", "3"}).exit_code, 0);
  const std::string newest =
      first_events(R"({"create_request":{"key":"a2V5","start_revision":3}})");
  EXPECT_NE(newest.find(R"("value":"Mg==")"), std::string::npos) << newest;
  const Ended older =
      run({"curl", "--silent", "--data", R"({"create_request":{"key":"a2V5","start_revision":2}})",
           "http://" + nodes_.members().node(0).etcd_endpoint() + "/v3/watch"});
  EXPECT_EQ(older.exit_code, 0) << "the call should end with its only watch";
  EXPECT_NE(older.out.find(R"("compact_revision":")"), std::string::npos) << older.out;
}

/// Kubernetes learns from the missing value that its watch began too early. The value must be
/// missing also while the member has not yet removed it from its disk.
TEST_F(EtcdHostile, AWatchFromTheCompactedRevisionGetsNoValueFromBeforeIt) {
  for (const char* value : {"1", "2"})
    ASSERT_EQ(nodes_.holdfast({"put", "key", value}).exit_code, 0);
  ASSERT_EQ(nodes_.holdfast({"compact", "3"}).exit_code, 0);
  const std::string told =
      first_events(R"({"create_request":{"key":"a2V5","start_revision":3,"prev_kv":true}})");
  EXPECT_NE(told.find(R"("value":"Mg==")"), std::string::npos) << told;
  EXPECT_EQ(told.find("prev_kv"), std::string::npos) << told;
}

TEST_F(EtcdHostile, AProgressRequestDoesNotWaitForTheNextMark) {
  using namespace http2;
  constexpr std::size_t kRounds = 30;  // which would take half a second each
  etcd::rpc::WatchRequest create, progress;
  create.mutable_create_request()->set_key("quiet");
  progress.mutable_progress_request();
  Socket socket(port());
  socket.send(greeting() + call(1, "/etcdserverpb.Watch/Watch") + message(1, create));
  std::string got;
  const auto hears = [&](std::size_t count) {
    return wait_until([&] {
      got += socket.receive_until_closed(1);
      return answers_in(got).size() == count;
    });
  };
  ASSERT_TRUE(hears(1));
  std::uint64_t waited_ms = 0;
  for (std::size_t round = 1; round <= kRounds; ++round) {
    ASSERT_EQ(nodes_.holdfast({"put", "other", "v"}).exit_code, 0);
    const std::uint64_t began_ms = now_ms();
    socket.send(message(1, progress));
    ASSERT_TRUE(hears(1 + round));
    waited_ms += now_ms() - began_ms;
    EXPECT_EQ(answers_in(got).back().header().revision(), 1 + round);
  }
  EXPECT_LT(waited_ms, kRounds * 250 * time_scale()) << kLate;
}

TEST_F(EtcdHostile, TheServiceHealthAnswers) {
  using namespace http2;
  using Health = etcd::rpc::HealthCheckResponse;
  for (const char* method : {"Check", "Watch"}) {
    Socket socket(port());
    socket.send(greeting() + call(1, std::string("/grpc.health.v1.Health/") + method) +
                message(1, etcd::rpc::HealthCheckRequest()));
    std::string got;
    ASSERT_TRUE(wait_until([&] {
      got += socket.receive_until_closed(100);
      return !answers_in<Health>(got).empty();
    })) << method;
    EXPECT_EQ(answers_in<Health>(got)[0].status(), Health::SERVING);
  }
}

/// Kubernetes relies on it. Nobody was told anything while the store was quiet.
TEST_F(EtcdHostile, AWatchHearsThatNothingHappens) {
  using namespace http2;
  etcd::rpc::WatchRequest create;
  create.mutable_create_request()->set_key("key");
  create.mutable_create_request()->set_progress_notify(true);
  Socket socket(port());
  socket.send(greeting() + call(1, "/etcdserverpb.Watch/Watch") + message(1, create));
  std::string got;
  ASSERT_TRUE(wait_until([&] {
    got += socket.receive_until_closed(100);
    return http2::answers_in(got).size() >= 3;  // created, and twice that nothing has happened
  }));
  EXPECT_EQ(http2::answers_in(got)[2].events_size(), 0);
  EXPECT_EQ(http2::answers_in(got)[2].header().revision(), 1);
}

/// Kubernetes asks for progress before it answers a list from its cache. A quiet watch heard
/// nothing while another client of the port had a busy one.
TEST_F(EtcdHostile, AQuietWatchHearsOfProgressBesideABusyOne) {
  using namespace http2;
  const Writers writers({.endpoints = nodes_.endpoints(), .prefix = "busy/"});
  etcd::rpc::WatchRequest busy, quiet, ask;
  busy.mutable_create_request()->set_key("busy/");
  busy.mutable_create_request()->set_range_end("busy0");
  quiet.mutable_create_request()->set_key("quiet");
  ask.mutable_progress_request();
  const auto open = [&](Socket& socket, const etcd::rpc::WatchRequest& create) {
    socket.send(greeting() + frame(kSettings, 0, 0, number(4, 2) + number(256 << 20, 4)) +
                frame(kWindow, 0, 0, number(256 << 20, 4)) + call(1, "/etcdserverpb.Watch/Watch") +
                message(1, create));
  };
  Socket one(port()), other(port());
  open(one, busy);
  open(other, quiet);
  std::string events, got;
  const auto progress = [&] {
    events += one.receive_until_closed(20);
    got += other.receive_until_closed(20);
    const auto answers = http2::answers_in(got);
    return !answers.empty() && answers.back().watch_id() == -1;
  };
  ASSERT_TRUE(wait_until([&] {
    (void)progress();
    return http2::answers_in(events).size() > 10 && !http2::answers_in(got).empty();
  }));
  other.send(message(1, ask));
  EXPECT_TRUE(wait_until(progress));
}

/// A reply of Holdfast holds 1 MiB, so these 3 MB come in several parts.
TEST_F(EtcdHostile, ALongRangeComesInParts) {
  using namespace http2;
  constexpr int kKeys = 30;
  for (int i = 0; i < kKeys; ++i) {
    ASSERT_EQ(nodes_.holdfast({"put", "k" + std::to_string(100 + i), std::string(100'000, 'v')})
                  .exit_code,
              0);
  }
  etcd::rpc::RangeRequest request;
  request.set_key("k");
  request.set_range_end("l");
  request.set_limit(kKeys - 1);
  Socket socket(port());
  socket.send(greeting() + frame(kSettings, 0, 0, number(4, 2) + number(16 << 20, 4)) +
              frame(kWindow, 0, 0, number(16 << 20, 4)) + call(1, "/etcdserverpb.KV/RangeStream") +
              message(1, request));
  std::string got;
  etcd::rpc::RangeResponse all;
  ASSERT_TRUE(wait_until([&] {
    got += socket.receive_until_closed(100);
    all.Clear();
    for (const auto& part : answers_in<etcd::rpc::RangeStreamResponse>(got))
      all.MergeFrom(part.range_response());
    return all.has_header();
  }));
  EXPECT_GT(answers_in<etcd::rpc::RangeStreamResponse>(got).size(), 2u);
  ASSERT_EQ(all.kvs_size(), kKeys - 1);
  for (int i = 0; i < all.kvs_size(); ++i)
    EXPECT_EQ(all.kvs(i).key(), "k" + std::to_string(100 + i));
  EXPECT_EQ(all.count(), kKeys);
  EXPECT_TRUE(all.more());
  EXPECT_EQ(all.header().revision(), 1 + kKeys);
}

TEST_F(EtcdHostile, RandomAndDamagedFramesHarmNobody) {
  using namespace http2;
  base::Random random(20261223);
  const auto noise = [&](std::size_t most) {
    std::string bytes(random.below(most), '\0');
    for (char& each : bytes) each = static_cast<char>(random.below(256));
    return bytes;
  };
  static constexpr const char* kPaths[] = {"/etcdserverpb.KV/Range", "/etcdserverpb.KV/Txn",
                                           "/etcdserverpb.Watch/Watch",
                                           "/etcdserverpb.Lease/LeaseKeepAlive", "/nothing"};
  for (int i = 0; i < 1000; ++i) {
    std::string bytes = greeting();
    for (std::uint32_t stream = 1; stream < 2 * random.below(20); stream += 2) {
      bytes += call(stream, kPaths[random.below(5)]);
      const std::string body = noise(60);
      const std::uint64_t size = random.chance(3) ? random.below(UINT32_MAX) : body.size();
      bytes += frame(kData, random.chance(3) ? kEndStream : 0, stream,
                     std::string(1, random.chance(9)) + number(size, 4) + body);
      if (random.chance(4)) bytes += frame(kReset, 0, stream, number(8, 4));
    }
    if (random.chance(3)) bytes.resize(random.below(bytes.size()));
    if (random.chance(3)) bytes[random.below(bytes.size())] ^= 1 << random.below(8);
    Socket socket(port());
    socket.send(random.chance(10) ? noise(3000) : bytes);
  }
  expect_well();
}

/// A member that has lost the two others.
class EtcdCutOff : public testing::Test {
 protected:
  /// Calls a method with one message. Returns the headers, the answer and the trailers.
  std::string call(const std::string& method, const google::protobuf::Message& request,
                   const std::string& header = "x: y") {
    const std::string path = scratch_.path() + "/request", body = request.SerializeAsString();
    std::ofstream(path) << '\0' << http2::number(body.size(), 4) << body;
    return run({"curl", "--silent", "--include", "--http2-prior-knowledge", "--header",
                "content-type: application/grpc", "--header", header, "--data-binary", "@" + path,
                "http://" + nodes_.members().node(0).etcd_endpoint() + "/etcdserverpb." + method})
        .out;
  }

  Scratch scratch_;
  Nodes nodes_{3, {}, [](Nodes& made) { made.members().options().etcd = true; }};
};

/// Only a client that asks for it hears "no leader". Other watches wait, since some clients never
/// start them again.
TEST_F(EtcdCutOff, SaysSoAndStillTellsItsStatus) {
  ASSERT_TRUE(nodes_.wait_ready());
  nodes_.kill(1);
  nodes_.kill(2);
  const auto has = [](const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
  };
  // Nobody has used the port before.
  std::string status;
  EXPECT_TRUE(wait_until([&] {
    status = call("Maintenance/Status", etcd::rpc::StatusRequest());
    return has(status, "grpc-status: 0");
  })) << status;
  etcd::rpc::WatchRequest watch;
  watch.mutable_create_request()->set_key("key");
  EXPECT_TRUE(wait_until(
      [&] { return has(call("Watch/Watch", watch, "hasleader: true"), "etcdserver: no leader"); }));
  const std::uint16_t port = nodes_.members().node(0).etcd_port;
  Socket waiting(port);
  waiting.send(http2::greeting() + http2::call(1, "/etcdserverpb.Watch/Watch") +
               http2::message(1, watch));
  std::string got = waiting.receive_until_closed(5500);

  EXPECT_EQ(http_get(port, "/health").code, 503);
  EXPECT_EQ(http_get(port, "/readyz").code, 503);
  EXPECT_EQ(http_get(port, "/livez").code, 200) << "a restart would not help";
  EXPECT_EQ(http_get(port, "/health?exclude=NOSPACE&serializable=true").code, 200);
  EXPECT_EQ(http_get(port, "/readyz/linearizable_read").code, 503);
  EXPECT_EQ(http_get(port, "/readyz?exclude=linearizable_read").code, 200);

  nodes_.start(1);
  // A member that has not caught up since its start creates the watch only now, perhaps after a
  // put.
  EXPECT_TRUE(wait_until([&] {
    EXPECT_EQ(nodes_.holdfast({"put", "key", "after the outage"}).exit_code, 0);
    got += waiting.receive_until_closed(10);
    return has(got, "after the outage");
  }));
}

}  // namespace
}  // namespace cluster
