// gRPC's frames: whole, cut into pieces, and wrong.
#include "etcd/transport/grpc_stream.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "etcd/rpc.pb.h"
#include "net/loop.h"
#include "tests/etcd/gzipped.h"
#include "tests/etcd/no_member.h"

namespace etcd {
namespace {

/// Answers each message with the same key, and ends with the request.
class Echo final : public Call {
 public:
  explicit Echo(Reply& reply) : reply_(reply) {}
  void take(std::unique_ptr<Message> message) override { reply_.send(*message); }
  void ended() override { reply_.finish({}); }

 private:
  Reply& reply_;
};

/// Has enough to do after each message.
class Busy final : public Call {
 public:
  Busy(Reply& reply, bool& busy) : reply_(reply), busy_(busy) {}
  void take(std::unique_ptr<Message> message) override {
    busy_ = true;
    reply_.send(*message);
  }
  void ended() override { reply_.finish({}); }
  bool is_busy() const override { return busy_; }

 private:
  Reply& reply_;
  bool& busy_;
};

std::string framed(const std::string& key, char compressed = 0) {
  rpc::PutRequest request;
  request.set_key(key);
  const std::string body = request.SerializeAsString();
  return std::string{compressed, 0, 0, 0, static_cast<char>(body.size())} + body;
}

class GrpcStreamTest : public testing::Test {
 protected:
  GrpcStreamTest() {
    Method echo{.grpc_path = "/echo", .json_path = "", .streams = true};
    echo.request = [] { return std::make_unique<rpc::PutRequest>(); };
    echo.begin = [](Backend&, Reply& reply) { return std::make_unique<Echo>(reply); };
    state_.methods = {echo};
  }
  std::unique_ptr<GrpcStream> open(const std::string& path, RequestHead head = {}) {
    head.url = path;
    auto stream = std::make_unique<GrpcStream>(peer_, std::move(head), [this] { ++changes_; });
    stream->begin();
    return stream;
  }
  static std::string answer(GrpcStream& stream) {
    std::string text(1000, '\0');
    text.resize(stream.take_answer(reinterpret_cast<std::uint8_t*>(text.data()), text.size()));
    return text;
  }

  net::Loop loop_;  // KJ's promises need one
  PortState state_{.timer = loop_.timer()};
  NoMember no_member_{loop_, state_};
  static constexpr std::size_t kMemoryBytes = 10'000;
  Peer peer_{state_, kMemoryBytes};
  int changes_ = 0;
};

/// One call could send requests faster than they were dealt with, until the member had no memory.
TEST_F(GrpcStreamTest, ABusyCallGetsNoMoreMessages) {
  bool busy = false;
  Method method{.grpc_path = "/busy", .json_path = "", .streams = true};
  method.request = [] { return std::make_unique<rpc::PutRequest>(); };
  method.begin = [&busy](Backend&, Reply& reply) { return std::make_unique<Busy>(reply, busy); };
  state_.methods = {method};
  auto stream = open("/busy");
  const std::string first = framed("first"), second = framed("second");
  stream->data(first + second);
  stream->request_complete();
  EXPECT_EQ(stream->handle_request(), first.size()) << "HTTP/2 opens its window by this much";
  EXPECT_EQ(answer(*stream), first);
  for (int look = 0; look < 10; ++look) EXPECT_FALSE(stream->is_abandoned()) << "it is our turn";
  busy = false;
  const int changes = changes_;
  stream->ready();
  EXPECT_GT(changes_, changes) << "the connection must look at this stream again";
  EXPECT_EQ(stream->handle_request(), second.size());
  busy = false;
  stream->handle_request();
  EXPECT_TRUE(stream->finished());
}

TEST_F(GrpcStreamTest, TakesMessagesHoweverTheyAreCut) {
  const std::string two = framed("first") + framed("second");
  for (std::size_t piece = 1; piece <= two.size(); ++piece) {
    auto stream = open("/echo");
    for (std::size_t at = 0; at < two.size(); at += piece) {
      stream->data(std::string_view(two).substr(at, piece));
      stream->handle_request();
    }
    stream->request_complete();
    stream->handle_request();
    EXPECT_EQ(answer(*stream), two) << "in pieces of " << piece;
    EXPECT_TRUE(stream->finished() && stream->status().is_ok());
  }
  EXPECT_GT(changes_, 0);
  EXPECT_EQ(state_.memory.bytes(), 0u);
}

TEST_F(GrpcStreamTest, RefusesWhatItCannotRead) {
  const auto code_after = [&](const std::string& bytes, bool ended) {
    auto stream = open("/echo");
    stream->data(bytes);
    if (ended) stream->request_complete();
    stream->handle_request();
    return stream->finished() ? stream->status().code : -1;
  };
  EXPECT_EQ(code_after(framed("key", 1), false), kInternal) << "compressed, but by nothing";
  EXPECT_EQ(code_after(std::string("\0\x7f\xff\xff\xff", 5), false), kResourceExhausted) << "large";
  EXPECT_EQ(code_after(std::string("\0\0\0\0\x02\x0a\x05", 7), false), kInternal) << "no message";
  EXPECT_EQ(code_after(framed("key").substr(0, 7), true), kInternal) << "cut off";
  EXPECT_EQ(code_after(framed("key").substr(0, 7), false), -1) << "the rest may still come";
  EXPECT_EQ(open("/nothing")->status().code, kUnimplemented);
  EXPECT_EQ(state_.memory.bytes(), 0u);
}

TEST_F(GrpcStreamTest, InflatesGzipUpToTheLimitOfARequest) {
  std::string answered;
  const auto code_of = [&](const std::string& bytes, const std::string& encoding = "gzip") {
    auto stream = open("/echo", {.grpc_encoding = encoding});
    stream->data(std::string{1, 0, 0, static_cast<char>(bytes.size() >> 8),
                             static_cast<char>(bytes.size())} +
                 bytes);
    stream->handle_request();
    answered = answer(*stream);
    return stream->status().code;
  };
  const std::string message = framed("key").substr(5), whole = gzipped(message);
  EXPECT_EQ(code_of(whole), kOk);
  EXPECT_EQ(answered, framed("key"));
  EXPECT_EQ(code_of(gzipped(message.substr(0, 2)) + gzipped(message.substr(2))), kOk);
  EXPECT_EQ(answered, framed("key"));
  EXPECT_EQ(code_of(whole.substr(0, whole.size() - 1)), kInternal);
  EXPECT_EQ(code_of(whole + "more"), kInternal);
  EXPECT_EQ(code_of(""), kInternal);
  EXPECT_EQ(code_of(whole, "snappy"), kUnimplemented);
  EXPECT_EQ(code_of(gzipped(std::string(PortState::kRequestBytes + 1, 'x'))), kResourceExhausted);
}

TEST_F(GrpcStreamTest, RefusesAtOnceWhoRequiresALeaderWhileThereIsNone) {
  state_.member = [] { return MemberView{.has_leader = false}; };
  const auto in_failover = open("/echo", {.requires_leader = true});
  in_failover->data(framed("key"));
  in_failover->handle_request();
  EXPECT_EQ(answer(*in_failover), framed("key"));
  in_failover->end_call();
  int refused = 0;
  state_.refused = [&refused](const Method&, const GrpcStatus&) { ++refused; };
  state_.member = [] { return MemberView{.has_leader = false, .leaderless = true}; };
  const auto asks = open("/echo", {.requires_leader = true});
  const auto silent = open("/echo", {.requires_leader = true});
  asks->handle_request();
  EXPECT_FALSE(asks->finished()) << "Go's client could not send its message, and would report EOF";
  asks->data(framed("key"));
  asks->handle_request();
  EXPECT_EQ(asks->status().text, "etcdserver: no leader");
  EXPECT_EQ(answer(*asks), "");
  for (int i = 0; i < 300 && !silent->finished(); ++i)
    (void)loop_.wait(loop_.timer().afterDelay(100 * kj::MILLISECONDS), 1000);
  EXPECT_EQ(silent->status().text, "etcdserver: no leader");
  EXPECT_EQ(refused, 2);
  EXPECT_FALSE(open("/echo")->finished());
}

TEST(WatchRedirects, OnlyAClientThatKeepsComingBackHearsNoLeader) {
  WatchRedirects redirects;
  kj::TimePoint now = kj::origin<kj::TimePoint>();
  for (const kj::Duration trip : {100 * kj::MILLISECONDS, 2 * kj::SECONDS}) {
    for (int round = 0; round < 4; ++round, now += trip) {
      for (int call = 0; call < 50; ++call)
        ASSERT_EQ(redirects.next(now).text, leader_changed().text);
    }
    EXPECT_EQ(redirects.next(now).text, no_leader().text);
    now += 1 * kj::MINUTES;
  }
}

TEST(WatchRedirects, AHostThatWaitsForEachLateGreetingHearsNoLeader) {
  HostRedirects redirects;
  kj::TimePoint now = kj::origin<kj::TimePoint>();
  for (int port = 0; port < 40; ++port, now += 40 * kj::MILLISECONDS)
    ASSERT_EQ(redirects.next("a:" + std::to_string(port), now).text, leader_changed().text);
  EXPECT_EQ(redirects.next("b:1", now).text, leader_changed().text);
  EXPECT_EQ(redirects.next("a:99", now).text, no_leader().text);
  EXPECT_EQ(redirects.next("a:99", now + 3 * kj::SECONDS).text, leader_changed().text);
}

TEST_F(GrpcStreamTest, RefusesNewCallsWhileTooMuchIsHeld) {
  auto slow = open("/echo");
  slow->data(framed("key").substr(0, 7));
  EXPECT_GE(state_.memory.bytes(), GrpcStream::kCallBytes + 7);
  EXPECT_LE(state_.memory.bytes(), GrpcStream::kCallBytes + 32) << "a string has some spare room";
  HeldBytes others(peer_.memory);
  others.set(kMemoryBytes);
  EXPECT_EQ(open("/echo")->status().code, kResourceExhausted);
  EXPECT_FALSE(slow->finished());
}

/// After any other code etcd's clients give up all watches of the call for good.
TEST_F(GrpcStreamTest, TellsAWatchToComeAgainWhileTooMuchIsHeld) {
  HeldBytes others(peer_.memory);
  others.set(kMemoryBytes + 1);
  Method watch{.grpc_path = kWatchPath, .json_path = "", .streams = true};
  watch.begin = [](Backend&, Reply& reply) { return std::make_unique<Echo>(reply); };
  state_.methods = {watch};
  EXPECT_EQ(open(kWatchPath)->status().code, kUnavailable);
  EXPECT_EQ(open("/echo")->status().code, kResourceExhausted);
}

TEST_F(GrpcStreamTest, ReadsTheHeadersOfEtcdsClients) {
  const std::string& token = no_member_.token;
  using Headers = std::vector<std::pair<std::string, std::string>>;
  const auto send = [&](const Headers& headers) {
    RequestHead head;
    for (const auto& [name, value] : headers) head.add(name, value);
    return open("/echo", head)->requires_leader();
  };
  EXPECT_TRUE(send({{"hasleader", "true"}, {"authorization", "a"}}));
  EXPECT_EQ(token, "a");
  EXPECT_FALSE(send({{"authorization", "a"}, {"token", "t"}}));
  EXPECT_EQ(token, "t");
  send({{"token", "t"}, {"authorization", "a"}});
  EXPECT_EQ(token, "t") << "etcd looks at `token` first";
}

/// Hundreds of large puts on one connection were refused with "too many requests".
TEST_F(GrpcStreamTest, ALargeRequestWaitsUntilOthersHaveMadeRoom) {
  Peer peer(state_);
  std::vector<std::unique_ptr<GrpcStream>> calls;
  for (int i = 0; i < 33; ++i) {
    calls.push_back(std::make_unique<GrpcStream>(peer, RequestHead{.url = "/echo"}, [] {}));
    calls.back()->begin();
    calls.back()->data(std::string("\0\0\x10\0\0", 5));  // 1 MiB will follow
    calls.back()->handle_request();
    EXPECT_EQ(calls.back()->needs_large_window(), i < 32) << i;
  }
  GrpcStream& last = *calls.back();
  EXPECT_TRUE(last.is_blocked());
  for (int look = 0; look < 10; ++look) EXPECT_FALSE(last.is_abandoned()) << "it is our turn";
  calls.front() = nullptr;
  last.handle_request();
  EXPECT_TRUE(last.needs_large_window());
  EXPECT_FALSE(last.finished());
}

/// A client may open thousands of calls, and send nothing in them.
TEST_F(GrpcStreamTest, CountsCallsWithoutARequest) {
  std::vector<std::unique_ptr<GrpcStream>> calls;
  while (calls.size() < 100 && (calls.empty() || !calls.back()->finished()))
    calls.push_back(open("/echo"));
  EXPECT_EQ(calls.back()->status().code, kResourceExhausted);
  EXPECT_LE(calls.size(), kMemoryBytes / GrpcStream::kCallBytes + 2);
  calls.clear();
  EXPECT_EQ(state_.memory.bytes(), 0u);
}

TEST_F(GrpcStreamTest, TellsWhenTheClientHasTakenTheAnswer) {
  auto stream = open("/echo");
  EXPECT_TRUE(loop_.wait(stream->drained(), 1000));
  rpc::PutRequest large;
  large.set_key(std::string(100'000, 'k'));
  stream->send(large);
  auto drained = stream->drained();
  EXPECT_FALSE(loop_.wait(kj::mv(drained), 10));
  while (!answer(*stream).empty()) {
  }
  EXPECT_TRUE(loop_.wait(stream->drained(), 1000));
}

/// Thousands of watches may tell the same change at once, to a client that reads nothing.
TEST_F(GrpcStreamTest, EndsWhenNobodyTakesItsAnswersAndMemoryIsFull) {
  auto stream = open("/echo");
  rpc::PutRequest large;
  large.set_key(std::string(100'000, 'k'));
  for (int i = 0; i < 100; ++i) stream->send(large);
  EXPECT_TRUE(stream->finished());
  EXPECT_EQ(stream->status().code, grpc_status_of({base::Code::kTimeout, ""}).code);
  EXPECT_LT(state_.memory.bytes(), 300'000u);
}

TEST_F(GrpcStreamTest, FragmentsFillTheMemoryAsOneMessageDoes) {
  auto stream = open("/echo");
  stream->send_encoded(std::vector<Rope>(100, Rope(std::string(100'000, 'k'))));
  EXPECT_FALSE(stream->finished());
  EXPECT_EQ(stream->waiting_bytes(), 100 * (5 + 100'000U));
  stream->send_encoded({Rope("more")});
  EXPECT_TRUE(stream->finished());
}

/// A request that was handed to its service is still in memory.
TEST_F(GrpcStreamTest, ARequestCountsUntilItIsAnswered) {
  struct Working final : Call {
    void take(std::unique_ptr<Message>) override {}
    void ended() override {}
  };
  Method slow{.grpc_path = "/slow", .json_path = ""};
  slow.request = [] { return std::make_unique<rpc::PutRequest>(); };
  slow.begin = [](Backend&, Reply&) { return std::make_unique<Working>(); };
  state_.methods = {slow};
  auto stream = open("/slow");
  const std::string request = framed("key");
  stream->data(request);
  stream->handle_request();
  // The head of the frame has gone.
  EXPECT_GE(state_.memory.bytes(), GrpcStream::kCallBytes + request.size() - 5);
  stream->finish({});
  EXPECT_EQ(state_.memory.bytes(), 0u);
}

/// A client may cancel a call as soon as it has sent it. The call may take effect all the same, and
/// the audit must know from where it came.
TEST_F(GrpcStreamTest, ACancelledCallIsToldOf) {
  std::vector<int> ended;
  state_.ended = [&](const Method&, const std::string&, const GrpcStatus& status) {
    ended.push_back(status.code);
  };
  (void)open("/echo");
  EXPECT_EQ(ended, std::vector<int>{}) << "it has asked for nothing";
  auto nonsense = open("/echo");
  nonsense->data(std::string("\1\0\0\0\0", 5));  // says that it is compressed
  nonsense = nullptr;
  EXPECT_EQ(ended, std::vector<int>{}) << "no service has got the message";
  auto stream = open("/echo");
  stream->data(framed("key"));
  stream->handle_request();
  stream = nullptr;
  EXPECT_EQ(ended, std::vector<int>{kCanceled});
}

TEST_F(GrpcStreamTest, PartsAreOneMessageAndKeepTheirPlace) {
  auto stream = open("/echo");
  rpc::PutRequest put;
  put.set_key("k");
  rpc::WatchResponse part;
  part.add_events()->mutable_kv()->set_key("a");
  const std::string encoded = stream->encode(part);
  stream->send(put);
  Rope both(encoded);
  both.append(encoded);
  stream->send_encoded({both});
  stream->send(put);
  const std::string expected = framed("k") +
                               std::string{0, 0, 0, 0, static_cast<char>(2 * encoded.size())} +
                               encoded + encoded + framed("k");
  EXPECT_EQ(stream->waiting_bytes(), expected.size());
  std::string all;
  for (int i = 0; i < 10; ++i) all += answer(*stream);
  EXPECT_EQ(all, expected);
  EXPECT_EQ(stream->waiting_bytes(), 0U);
}

}  // namespace
}  // namespace etcd
