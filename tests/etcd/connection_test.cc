// Whole connections of the port, over real sockets, with methods that need no cluster.
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <string>
#include <vector>

#include "base/clock.h"
#include "etcd/require_leader.h"
#include "etcd/rpc.pb.h"
#include "etcd/transport/counted_socket.h"
#include "etcd/transport/grpc.h"
#include "etcd/transport/http1.h"
#include "net/connection.h"
#include "net/loop.h"
#include "tests/etcd/gzipped.h"
#include "tests/etcd/no_member.h"

namespace etcd {
namespace {

constexpr std::uint64_t kPatienceMs = 30'000;
enum FrameType : char {
  kData = 0,
  kHeaders = 1,
  kReset = 3,
  kSettings = 4,
  kPing = 6,
  kGoAway = 7,
  kWindowUpdate = 8
};
constexpr char kEndStream = 1, kAck = 1, kEndHeaders = 4;
constexpr int kProtocolError = 1, kRefusedStream = 7, kCancel = 8, kEnhanceYourCalm = 11;
using Fields = std::vector<std::pair<std::string, std::string>>;

std::string big_endian(std::uint64_t value, int bytes) {
  std::string text;
  for (int shift = 8 * (bytes - 1); shift >= 0; shift -= 8)
    text += static_cast<char>(value >> shift);
  return text;
}
std::uint32_t number_in(std::string_view bytes) {
  std::uint32_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}
std::string frame(FrameType type, char flags, std::uint32_t id, const std::string& payload) {
  return big_endian(payload.size(), 3) + static_cast<char>(type) + flags + big_endian(id, 4) +
         payload;
}
std::string headers_frame(std::uint32_t id, const Fields& headers, char flags = 0) {
  std::string block;
  for (const auto& [name, value] : headers) {
    block += '\0' + (static_cast<char>(name.size()) + name);
    block += static_cast<char>(value.size()) + value;
  }
  return frame(kHeaders, static_cast<char>(kEndHeaders | flags), id, block);
}
Fields request_of(const std::string& method, const std::string& path, const Fields& more = {}) {
  Fields all = {{":method", method}, {":scheme", "http"}, {":path", path}};
  all.insert(all.end(), more.begin(), more.end());
  return all;
}
std::string grpc_head(std::uint32_t id, const std::string& path, Fields more = {}) {
  more.emplace_back("content-type", "application/grpc");
  return headers_frame(id, request_of("POST", path, more));
}
std::string put_bytes(const std::string& key) {
  rpc::PutRequest request;
  request.set_key(key);
  return request.SerializeAsString();
}
std::string message_frame(std::uint32_t id, const std::string& bytes, char flags = 0,
                          char compressed = 0) {
  return frame(kData, flags, id, compressed + big_endian(bytes.size(), 4) + bytes);
}
std::string cancel_frame(std::uint32_t id) {
  return frame(kReset, 0, id, big_endian(kCancel, 4));
}

/// Answers each message with `answer`, and stays open.
class Answering final : public Call {
 public:
  Answering(Reply& reply, const rpc::PutRequest& answer, int& taken)
      : reply_(reply), answer_(answer), taken_(taken) {}
  void take(std::unique_ptr<Message>) override {
    ++taken_;
    reply_.send(answer_);
  }
  void ended() override {}

 private:
  Reply& reply_;
  const rpc::PutRequest& answer_;
  int& taken_;
};

/// The clock of the port moves only by pass().
class Connection : public testing::Test {
 protected:
  struct Frame {
    char type = 0, flags = 0;
    std::uint32_t id = 0;
    std::string payload;
  };

  Connection() {
    answer_.set_key("k");
    using Put = std::unique_ptr<rpc::PutRequest>;
    Method stream{.grpc_path = "/stream", .json_path = "/stream", .streams = true};
    stream.request = [] { return std::make_unique<rpc::PutRequest>(); };
    stream.begin = [this](Backend&, Reply& to) {
      return std::make_unique<Answering>(to, answer_, taken_);
    };
    state_.methods = {
        stream,
        method<rpc::PutRequest>("/echo", "/echo",
                                [](Backend&, Put put) -> kj::Promise<Answer> {
                                  return Answer{{}, std::move(put)};
                                }),
        method<rpc::PutRequest>("/long", "",
                                [this](Backend&, Put) -> kj::Promise<Answer> {
                                  return Answer{{}, std::make_unique<rpc::PutRequest>(answer_)};
                                }),
        method<rpc::PutRequest>(
            "/slow", "", [](Backend&, Put) -> kj::Promise<Answer> { return kj::NEVER_DONE; })};
    for (const char* path : {"/write", "/etcdserverpb.Maintenance/Status"}) {
      state_.methods.push_back(method<rpc::PutRequest>(path, path, [this](Backend&, Put put) {
        changes_ += put->key() == "changes";
        return refuse(put->key() == "unknown" ? grpc_status_of({base::Code::kTimeout, ""})
                                              : no_leader());
      }));
    }
    state_.changes_of = [this](const Origin&) { return changes_; };
    state_.member = [this] { return member_; };
    state_.page = [](const std::string& url) -> kj::Promise<Page> {
      return Page{url == "/well" ? 200U : url == "/ill" ? 503U : 404U, "the page"};
    };
    listener_ = net::Listener::listen(loop_, {"127.0.0.1", 0}, 100, [this](auto socket) {
                  served_ = socket;
                }).value();
  }
  ~Connection() noexcept override {}

  void connect(bool http2, bool is_late = false) {
    serving_ = nullptr;
    served_ = nullptr;
    got_.clear();
    ASSERT_TRUE(loop_.wait(
        net::dial(loop_, {"127.0.0.1", listener_->port()}, kPatienceMs).then([this](auto socket) {
          client_ = socket;
        }),
        kPatienceMs));
    ASSERT_TRUE(until([&] { return served_ != nullptr; }));
    reading_ = read().eagerlyEvaluate([](kj::Exception&&) {});
    if (!http2) {
      serving_ = serve_http1(state_, served_).eagerlyEvaluate([](kj::Exception&&) {});
      return;
    }
    auto connection = kj::heap<GrpcConnection>(state_, served_, is_late);
    connection_ = connection.get();
    serving_ = connection->run().attach(kj::mv(connection)).eagerlyEvaluate([](kj::Exception&&) {});
    send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(kSettings, 0, 0, "") +
         frame(kSettings, kAck, 0, ""));
  }
  kj::Promise<void> read() {
    return client_->fill(1).then([this](bool more) -> kj::Promise<void> {
      if (!more) return kj::READY_NOW;
      got_.append(client_->data(), client_->available());
      client_->consume(client_->available());
      return read();
    });
  }
  void send(const std::string& bytes) { client_->write(bytes.data(), bytes.size()); }
  bool until(const std::function<bool()>& holds) {
    const std::uint64_t end_ms = base::boot_ms() + kPatienceMs;
    while (!holds() && base::boot_ms() < end_ms) turn();
    return holds();
  }
  void turn() { (void)loop_.wait(loop_.timer().afterDelay(1 * kj::MILLISECONDS), kPatienceMs); }
  void pass(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      timer_.advanceTo(timer_.now() + 1 * kj::SECONDS);
      turn();
    }
  }
  bool has(const std::string& text) const { return got_.find(text) != std::string::npos; }
  bool comes(const std::string& text) {
    return until([&] { return has(text); });
  }
  std::vector<Frame> frames(FrameType type, std::uint32_t id) const {
    std::vector<Frame> all;
    for (std::string_view rest = got_; rest.size() >= 9;) {
      const std::size_t size = number_in(rest.substr(0, 3));
      if (rest.size() < 9 + size) break;
      if (rest[3] == type && number_in(rest.substr(5, 4)) == id)
        all.push_back({rest[3], rest[4], id, std::string(rest.substr(9, size))});
      rest.remove_prefix(9 + size);
    }
    return all;
  }
  /// The payload of the first such frame, once it has come.
  std::string first(FrameType type, std::uint32_t id) {
    return until([&] { return !frames(type, id).empty(); }) ? frames(type, id)[0].payload : "none";
  }
  int reset_code(std::uint32_t id) { return static_cast<int>(number_in(first(kReset, id))); }
  /// Whether a call on this stream is answered. Then the port has seen all that was sent before.
  bool serves(std::uint32_t id) {
    send(grpc_head(id, "/echo") + message_frame(id, put_bytes("echo"), kEndStream));
    return first(kData, id).ends_with("echo");
  }
  int tcp_option(int name) {
    int value = -1;
    socklen_t size = sizeof value;
    ::getsockopt(served_->descriptor(), IPPROTO_TCP, name, &value, &size);
    return value;
  }
  int send_timeout_ms() { return tcp_option(TCP_USER_TIMEOUT); }

  net::Loop loop_;
  kj::TimerImpl timer_{kj::origin<kj::TimePoint>()};
  PortState state_{.timer = timer_};
  NoMember no_member_{loop_, state_};
  MemberView member_;
  rpc::PutRequest answer_;
  int taken_ = 0;  // messages at /stream
  std::uint64_t changes_ = 0;
  GrpcConnection* connection_ = nullptr;
  std::unique_ptr<net::Listener> listener_;
  std::shared_ptr<net::Socket> client_, served_;
  std::string got_;
  kj::Promise<void> reading_ = nullptr, serving_ = nullptr;
};

TEST_F(Connection, TakesTheAuthorityOfGosClient350) {
  connect(true);
  send(grpc_head(1, "/echo", {{":authority", "#initially=[127.0.0.1:2379;127.0.0.2:2379]"}}) +
       message_frame(1, put_bytes("key"), kEndStream));
  EXPECT_TRUE(first(kData, 1).ends_with("key"));
}

TEST_F(Connection, OnlyThePingThatSizesAWindowWaitsAndOnlyWhileAnswersAreSmall) {
  const std::string sizing = frame(kPing, 0, 0, "\x02\x04\x10\x10\x09\x0e\x07\x07");
  connect(true);
  send(sizing + frame(kPing, 0, 0, "is there"));
  ASSERT_TRUE(serves(1));
  ASSERT_EQ(frames(kPing, 0).size(), 1U);
  EXPECT_EQ(first(kPing, 0), "is there");
  pass(1);
  ASSERT_TRUE(until([&] { return frames(kPing, 0).size() == 2; }));
  answer_.set_key(std::string(40'000, 'k'));
  send(sizing + grpc_head(3, "/long") + message_frame(3, put_bytes("k"), kEndStream));
  ASSERT_TRUE(until([&] { return frames(kData, 3).size() >= 2; }));
  EXPECT_EQ(frames(kPing, 0).size(), 3U);
  send(sizing);
  EXPECT_TRUE(until([&] { return frames(kPing, 0).size() == 4; }));
}

TEST_F(Connection, ResetsMalformedRequests) {
  connect(true);
  std::uint32_t id = 1;
  for (const Fields& more : std::vector<Fields>{{{":path", "/twice"}},
                                                {{":status", "200"}},
                                                {{"a", "b"}, {":authority", "late"}},
                                                {{"Upper", "case"}},
                                                {{"a", "b\r\nc: d"}},
                                                {{"connection", "close"}},
                                                {{"te", "gzip"}},
                                                {{"content-length", "-1"}},
                                                {{"content-length", "3"}},
                                                {{"content-length", "300"}}}) {
    send(grpc_head(id, "/slow", more) + message_frame(id, put_bytes("key"), kEndStream));
    EXPECT_EQ(reset_code(id), kProtocolError) << more[0].first << ": " << more[0].second;
    id += 2;
  }
  send(headers_frame(id, {{":method", "POST"}, {":scheme", "http"}}));
  EXPECT_EQ(reset_code(id), kProtocolError) << "no path";
  EXPECT_TRUE(serves(id + 2));
}

TEST_F(Connection, WithoutTlsHttp2IsOnlyForGrpc) {
  connect(true);
  send(headers_frame(1, request_of("GET", "/well"), kEndStream));
  const std::string head = first(kHeaders, 1);
  EXPECT_TRUE(head.find("415") != std::string::npos) << "three digits are not worth a Huffman code";
  EXPECT_NE(first(kData, 1), "the page");
}

TEST_F(Connection, WithTlsHttp2HasThePagesAndJson) {
  state_.has_tls = true;
  connect(true);
  send(headers_frame(1, request_of("GET", "/well"), kEndStream));
  EXPECT_EQ(first(kData, 1), "the page");
  const std::string body = R"({"key":"aw=="})";
  send(headers_frame(3, request_of("POST", "/echo")) + frame(kData, 0, 3, body.substr(0, 5)) +
       frame(kData, kEndStream, 3, body.substr(5)));
  EXPECT_EQ(first(kData, 3), body);
  send(headers_frame(5, request_of("POST", "/stream")) + frame(kData, kEndStream, 5, body));
  EXPECT_EQ(first(kData, 5), "{\"result\":" + body + "}\n");
  send(headers_frame(7, request_of("POST", "/echo", {{"origin", "https://a"}})) +
       frame(kData, kEndStream, 7, body));
  EXPECT_NE(first(kData, 7).find("web pages may not"), std::string::npos);
  send(headers_frame(9, request_of("POST", "/echo")));
  for (int i = 0; i < 129; ++i) send(frame(kData, 0, 9, std::string(16 << 10, ' ')));
  EXPECT_NE(first(kData, 9).find("too large"), std::string::npos);
  send(cancel_frame(5));
  EXPECT_TRUE(until([&] { return state_.memory.bytes() == 0; }));
}

/// As KeepAliveOnce of Go's client does it.
TEST_F(Connection, AnyNumberOfAnsweredCallsMayBeCancelled) {
  connect(true);
  constexpr std::uint32_t kAtOnce = 1000;
  std::uint32_t id = 1;
  for (int round = 0; round < 12; ++round, id += 2 * kAtOnce) {
    for (std::uint32_t i = 0; i < 2 * kAtOnce; i += 2)
      send(grpc_head(id + i, "/stream") + message_frame(id + i, ""));
    ASSERT_NE(first(kData, id + 2 * kAtOnce - 2), "none") << "round " << round;
    got_.clear();
    for (std::uint32_t i = 0; i < 2 * kAtOnce; i += 2) send(cancel_frame(id + i));
    answer_.clear_key();  // so the answers fit the window
  }
  EXPECT_TRUE(frames(kGoAway, 0).empty());
}

TEST_F(Connection, RapidResetsEndTheConnection) {
  connect(true);
  std::uint32_t id = 1;
  const auto cancel = [&](int calls) {
    for (int i = 0; i < calls; ++i, id += 2)
      send(grpc_head(id, "/slow") + message_frame(id, "") + cancel_frame(id));
  };
  cancel(9000);
  EXPECT_TRUE(serves(id)) << "a client may give up all its calls";
  id += 2;
  cancel(2000);
  EXPECT_EQ(number_in(first(kGoAway, 0).substr(4)), kEnhanceYourCalm);
}

TEST_F(Connection, FramesAfterTheEndCauseNoReset) {
  connect(true);
  send(frame(kGoAway, 0, 0, big_endian(0, 8)));
  ASSERT_TRUE(loop_.wait(kj::mv(reading_), kPatienceMs)) << "the client reads the end";
  ASSERT_TRUE(served_->open());
  const std::uint64_t received = served_->received_bytes();
  send(grpc_head(1, "/stream") + message_frame(1, ""));
  ASSERT_TRUE(until([&] { return served_->received_bytes() > received; }));
  pass(2);
  EXPECT_TRUE(until([&] { return !served_->open(); })) << "the client does not close";
  EXPECT_EQ(taken_, 0);
}

TEST_F(Connection, ACallWithoutEffectIsTurnedAwayAndThoseThatHaveBegunGoOn) {
  connect(true);
  member_.sends_clients_on = true;
  send(grpc_head(1, "/stream") + grpc_head(3, "/write") + grpc_head(5, "/slow") +
       message_frame(5, "", kEndStream) + message_frame(3, "", kEndStream));
  EXPECT_EQ(reset_code(3), kRefusedStream);
  const std::string go_away =
      frame(kGoAway, 0, 0, big_endian(5, 4) + big_endian(0, 4) + no_leader().text);
  EXPECT_LT(got_.find(go_away), got_.find(frame(kReset, 0, 3, big_endian(kRefusedStream, 4))));
  send(grpc_head(7, "/stream") + message_frame(7, "") + message_frame(1, ""));
  EXPECT_NE(first(kData, 1), "none");
  EXPECT_EQ(taken_, 1);
  EXPECT_TRUE(frames(kReset, 5).empty() && frames(kHeaders, 3).empty());
}

TEST_F(Connection, TheLastCallThatAGoAwayNamesMayStillBeTurnedAway) {
  connect(true);
  member_.sends_clients_on = true;
  send(grpc_head(1, "/write") + grpc_head(3, "/write") + message_frame(1, "", kEndStream));
  EXPECT_EQ(reset_code(1), kRefusedStream);
  send(message_frame(3, "", kEndStream));
  EXPECT_EQ(reset_code(3), kRefusedStream);
}

TEST_F(Connection, OtherCallsAreAnsweredAtAMemberThatSendsItsClientsOn) {
  connect(true);
  std::uint32_t id = 1;
  const auto is_answered = [&](const std::string& path, const std::string& key, Fields more = {}) {
    id += 2;
    send(grpc_head(id, path, std::move(more)) + message_frame(id, put_bytes(key), kEndStream));
    return until([&] { return frames(kHeaders, id).size() + frames(kGoAway, 0).size() > 0; }) &&
           frames(kGoAway, 0).empty();
  };
  EXPECT_TRUE(is_answered("/write", "k")) << "nobody else can serve";
  member_.sends_clients_on = true;
  EXPECT_TRUE(is_answered("/echo", "k"));
  EXPECT_TRUE(is_answered("/etcdserverpb.Maintenance/Status", "k"));
  EXPECT_TRUE(is_answered("/write", "unknown"));
  EXPECT_TRUE(is_answered("/write", "changes")) << "an earlier step has had an effect";
  EXPECT_TRUE(is_answered("/write", "k", {{"hasleader", "true"}}));
  member_.is_left_out = true;
  EXPECT_FALSE(is_answered("/write", "k", {{"hasleader", "true"}}));
  EXPECT_EQ(number_in(first(kGoAway, 0).substr(0, 4)), id - 2) << "the last one that has ended";
}

TEST_F(Connection, AfterALateGreetingTheGoAwayWaitsForTheFirstCalls) {
  member_.sends_clients_on = true;
  connect(true, true);
  send(grpc_head(1, "/write") + message_frame(1, "", kEndStream));
  ASSERT_TRUE(serves(3) && serves(5));
  EXPECT_TRUE(frames(kGoAway, 0).empty());
  pass(1);
  EXPECT_EQ(reset_code(1), kRefusedStream);
}

/// The client repeats such a call, so a write would be applied twice.
TEST_F(Connection, NoCallBeginsBehindAGoAwayThatWaitsToBeSent) {
  connect(true);
  answer_.set_key(std::string(30'000'000, 'k'));
  reading_ = nullptr;
  constexpr std::uint32_t kWindow = 1 << 30;
  send(frame(kSettings, 0, 0, big_endian(4, 2) + big_endian(kWindow, 4)) +
       frame(kWindowUpdate, 0, 0, big_endian(kWindow, 4)) + grpc_head(1, "/long") +
       message_frame(1, "", kEndStream));
  std::uint64_t sent = 0;
  ASSERT_TRUE(until([&] {
    for (int i = 0; i < 100; ++i) turn();
    const std::uint64_t before = std::exchange(sent, served_->sent_bytes());
    return before == sent && served_->queued_bytes() > 0;
  }));
  connection_->drain();
  const std::uint64_t received = served_->received_bytes();
  send(grpc_head(3, "/stream") + message_frame(3, ""));
  ASSERT_TRUE(
      until([&] { return served_->received_bytes() > received && served_->available() == 0; }));
  EXPECT_EQ(taken_, 0);
}

TEST_F(Connection, CompressedMessagesAreInflatedAtABoundedRate) {
  connect(true);
  const std::string small = gzipped(put_bytes(std::string(1 << 20, 'k')));
  send(grpc_head(1, "/stream", {{"grpc-encoding", "gzip"}}));
  for (int i = 0; i < 20; ++i) send(message_frame(1, small, 0, 1));
  EXPECT_TRUE(serves(3)) << "other calls do not wait";
  EXPECT_EQ(taken_, 8);
  EXPECT_TRUE(until([&] {
    pass(1);
    return taken_ == 20;
  }));
}

TEST_F(Connection, APausedClientKeepsItsStreamsUntilMemoryIsShort) {
  connect(true);
  answer_.set_key(std::string(300'000, 'k'));
  send(grpc_head(1, "/stream") + message_frame(1, "") + grpc_head(3, "/long") +
       message_frame(3, "", kEndStream));
  ASSERT_NE(first(kHeaders, 3), "none");
  pass(100);
  EXPECT_EQ(reset_code(3), kEnhanceYourCalm) << "it may be a write, so it must not be repeated";
  EXPECT_TRUE(frames(kReset, 1).empty());
  EXPECT_EQ(send_timeout_ms(), 0);
  HeldBytes others(state_.memory);
  others.set(PortState::kHeldBytes / 2);
  pass(11);
  EXPECT_EQ(reset_code(1), kRefusedStream);
  EXPECT_GT(send_timeout_ms(), 0);
}

TEST_F(Connection, AnIdleOneHoldsNoBufferHoweverOftenItPings) {
  for (const bool http2 : {true, false}) {
    connect(http2);
    Memory memory(SIZE_MAX);
    const CountedSocket counted(memory, served_);
    const std::string key(60'000, 'k'), json = R"({"key":")" + key + "\"}";
    const std::string call = put_bytes(key.substr(0, 16'000));
    send(http2 ? grpc_head(1, "/echo") + message_frame(1, call, kEndStream) +
                     frame(kPing, 0, 0, "the ping")
               : "POST /echo HTTP/1.1\r\nContent-Length: " + std::to_string(json.size()) +
                     "\r\n\r\n" + json);
    ASSERT_TRUE(comes(http2 ? call : json));
    ASSERT_TRUE(!http2 || comes("the ping"));
    EXPECT_TRUE(until([&] { return served_->buffer_bytes() + memory.bytes() == 0; }));
  }
}

TEST_F(Connection, OneWhoseClientTakesNothingIsCountedAndClosedOnDemand) {
  connect(false);
  Memory memory(SIZE_MAX);
  CountedSocket counted(memory, served_);
  for (int i = 0; i <= Standstill::kStalledLooks; ++i) counted.close_if_stalled();
  ASSERT_TRUE(served_->open()) << "nothing waits for this client";
  reading_ = nullptr;
  answer_.set_key(std::string(30'000'000, 'k'));
  send("POST /stream HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}");
  ASSERT_TRUE(until([&] { return served_->queued_bytes() > 0; }));
  EXPECT_GE(memory.bytes(), served_->queued_bytes());
  EXPECT_LT(memory.bytes(), 300'000U) << "the socket copies only a part";
  EXPECT_TRUE(until([&] {
    counted.close_if_stalled();
    return !served_->open();
  }));
}

TEST_F(Connection, AWaitingCallHasTenMinutesOfSilence) {
  connect(true);
  send(grpc_head(1, "/slow") + message_frame(1, "", kEndStream));
  ASSERT_TRUE(serves(3));
  pass(6);
  EXPECT_EQ(send_timeout_ms(), 0);
  EXPECT_EQ(tcp_option(TCP_KEEPCNT) * tcp_option(TCP_KEEPINTVL), 600);
  send(cancel_frame(1));
  ASSERT_TRUE(serves(5));
  pass(6);
  EXPECT_GT(send_timeout_ms(), 0);
}

TEST_F(Connection, AStreamThatRequiresALeaderOutlastsAnElectionButNoOutage) {
  connect(false);
  const std::string request =
      "POST /stream HTTP/1.1\r\nGrpc-Metadata-Hasleader: true\r\nContent-Length: 2\r\n\r\n{}";
  send(request);
  ASSERT_TRUE(comes("result"));
  for (const bool has_leader : {false, true, false, true}) {
    member_.has_leader = has_leader;
    pass(2);
  }
  EXPECT_FALSE(has("no leader"));
  EXPECT_EQ(send_timeout_ms(), 0) << "its client may pause";
  member_ = {.has_leader = false, .leaderless = true};
  pass(4);
  EXPECT_TRUE(comes("etcdserver: no leader"));
  connect(false);
  send(request);
  EXPECT_TRUE(comes("HTTP/1.1 503"));
}

TEST_F(Connection, Http1StaysOpenWhileIdleAndKnowsHeadAndOptions) {
  connect(false);
  for (const auto& [line, status] : Fields{{"HEAD /well", "200"},
                                           {"HEAD /ill", "503"},
                                           {"OPTIONS /ill", "503"},
                                           {"OPTIONS /", "200"}}) {
    got_.clear();
    send(line + " HTTP/1.1\r\n\r\n");
    ASSERT_TRUE(comes("\r\n\r\n")) << line;
    pass(20);
    EXPECT_TRUE(got_.starts_with("HTTP/1.1 " + status) && got_.ends_with("\r\n\r\n")) << got_;
  }
}

TEST_F(Connection, Http1TakesChunksAfterItHasSaidContinue) {
  connect(false);
  for (int request = 0; request < 2; ++request) {
    got_.clear();
    send("POST /echo HTTP/1.1\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n");
    ASSERT_TRUE(comes("HTTP/1.1 100 Continue\r\n\r\n"));
    for (const char byte :
         std::string("004;a=b\r\n{\"ke\r\nA\r\ny\":\"aw==\"}\r\n0\r\nA: b\r\n\r\n")) {
      send({byte});
      if (request == 0) turn();
    }
    EXPECT_TRUE(comes(R"({"key":"aw=="})")) << got_;
  }
}

TEST_F(Connection, Http1RefusesChunksThatTwoParsersCouldReadDifferently) {
  for (const std::string& chunks : std::vector<std::string>{
           "-2\r\n{}\r\n", "0x2\r\n{}\r\n", " 2\r\n{}\r\n", "10000000000000002\r\n{}\r\n",
           "2\r\n{}XX\r\n", "2\n{}\r\n", "2;a\nb\r\n{}\r\n", "\r\n", "200001\r\n",
           "0\r\nno header\r\n",
           "1;" + std::string(9000, 'a') + "\r\n{\r\n1;" + std::string(9000, 'a') + "\r\n}\r\n",
           "100000\r\n" + std::string(1 << 20, ' ') + "\r\n100001\r\n"}) {
    connect(false);
    send("POST /echo HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks + "0\r\n\r\n");
    ASSERT_TRUE(comes("\r\n"));
    EXPECT_TRUE(got_.starts_with("HTTP/1.1 400") && comes("in chunks")) << chunks.substr(0, 30);
  }
}

TEST_F(Connection, Http1TakesAnEmptyLineAndAnAbsoluteTarget) {
  connect(false);
  send("\r\nGET HTTP://host:1/well HTTP/1.1\r\n\r\n\r\nGET https://[::1]/ill HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(comes("HTTP/1.1 503"));
  EXPECT_TRUE(has("HTTP/1.1 200"));
}

TEST_F(Connection, Http10GetsAStreamWithoutChunks) {
  connect(false);
  send("POST /stream HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}");
  EXPECT_TRUE(comes("\r\n\r\n{\"result\""));
  EXPECT_FALSE(has("chunked"));
}

TEST_F(Connection, ALongAnswerThatIsCutShortDoesNotEndWell) {
  const auto fails = [this](Reply& reply, const Message&) {
    reply.begin_long(100);
    reply.send_piece("the beginning");
    return timer_.afterDelay(1 * kj::SECONDS).then([] { return GrpcStatus{kUnavailable, "gone"}; });
  };
  state_.methods.push_back(
      method<rpc::PutRequest>("/cut", "/cut", [fails](Backend&, auto put) -> kj::Promise<Answer> {
        return Answer{{}, std::move(put), fails};
      }));
  for (const std::string version : {"1.0", "1.1"}) {
    connect(false);
    send("POST /cut HTTP/" + version + "\r\nContent-Length: 2\r\n\r\n{}");
    ASSERT_TRUE(comes("the beginning"));
    pass(1);
    EXPECT_TRUE(until([&] { return !client_->open(); })) << "no reset in HTTP/" << version;
    EXPECT_FALSE(has("\r\n0\r\n"));
  }
  state_.has_tls = true;
  connect(true);
  send(headers_frame(1, request_of("POST", "/cut")) + frame(kData, kEndStream, 1, "{}"));
  ASSERT_TRUE(comes("the beginning"));
  pass(1);
  EXPECT_EQ(reset_code(1), 2) << "INTERNAL_ERROR";
  EXPECT_TRUE(serves(3));
}

}  // namespace
}  // namespace etcd
