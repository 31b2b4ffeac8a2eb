// Calls that the member answers later. A malformed request must leave nothing behind. When a client
// gives up a call, the member must forget it at once.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <cstring>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <capnp/any.h>
#include <capnp/message.h>
#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>

#include "base/clock.h"
#include "tests/server/running_node.h"

namespace server {
namespace {

using testing::Caller;
using testing::free_port;
using testing::http_get;
using testing::loopback_config;
using testing::RunningNode;
using testing::TemporaryDirectory;

// How long a test waits until no call is open. A damaged deadline may become the longest one that
// the member allows, and a write that was logged stays open until the disk has synced it.
constexpr std::uint64_t kWaitMs = 120'000;

/// The bytes that a client sends for a call of this method.
template <class Params, class Fill>
kj::Array<capnp::word> call_of(std::uint16_t method, Fill fill) {
  capnp::MallocMessageBuilder message;
  auto call = message.initRoot<capnp::rpc::Message>().initCall();
  call.setQuestionId(1);
  call.initTarget().initPromisedAnswer().setQuestionId(0);
  call.setInterfaceId(capnp::typeId<schema::Holdfast>());
  call.setMethodId(method);
  fill(call.initParams().getContent().initAs<Params>());
  return capnp::messageToFlatArray(message);
}

/// A plain connection that has asked for the member's interface, as every client does first.
class Wire {
 public:
  explicit Wire(std::uint16_t port) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons(port);
    EXPECT_EQ(::connect(fd_, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    capnp::MallocMessageBuilder message;
    message.initRoot<capnp::rpc::Message>().initBootstrap().setQuestionId(0);
    send(capnp::messageToFlatArray(message));
  }
  ~Wire() { ::close(fd_); }
  Wire(const Wire&) = delete;
  Wire& operator=(const Wire&) = delete;
  void send(kj::ArrayPtr<const capnp::word> words) const {
    const auto bytes = words.asBytes();
    EXPECT_EQ(::send(fd_, bytes.begin(), bytes.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(bytes.size()));
  }
  /// Waits for the answer to question 1. Returns whether it is an exception.
  bool is_refused() const {
    for (;;) {
      capnp::StreamFdMessageReader reader(fd_);
      const auto message = reader.getRoot<capnp::rpc::Message>();
      if (message.isReturn() && message.getReturn().getAnswerId() == 1)
        return message.getReturn().isException();
    }
  }

 private:
  const int fd_;
};

class OpenCalls : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(caller_.wait_for_status(
        [](auto status) { return status.getReady() && status.getRole() == "leader"; }));
  }
  std::string in_flight(const std::string& call) const {
    const std::string page = http_get(node_.http_port(), "/metrics");
    const std::string sample = "holdfast_door_calls_in_flight{call=\"" + call + "\"} ";
    const std::size_t at = page.find(sample);
    if (at == std::string::npos) return "no such sample";
    return page.substr(at + sample.size(), page.find('\n', at) - at - sample.size());
  }
  ::testing::AssertionResult becomes(const std::string& call, const std::string& count) const {
    std::string now;
    for (const std::uint64_t end_ms = base::boot_ms() + kWaitMs; base::boot_ms() < end_ms;) {
      now = in_flight(call);
      if (now == count) return ::testing::AssertionSuccess();
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    return ::testing::AssertionFailure() << call << " calls in flight: " << now;
  }
  /// Sends the call many times, each time with another word damaged in another way. Then waits
  /// until the deadlines have passed.
  void send_damaged(kj::ArrayPtr<const capnp::word> call) const {
    // Read as a pointer, these lead far beyond the message's end in both directions, into a segment
    // or to a capability that does not exist, or to a list without an end.
    constexpr std::uint64_t kDamages[] = {0x000000007ffffffc, 0x0000000080000000,
                                          0xfffffffffffffffa, 0xffffffff00000003,
                                          0xfffffff200000001, 0xffffffffffffffff};
    for (const std::uint64_t damage : kDamages) {
      std::vector<std::unique_ptr<Wire>> wires;
      for (std::size_t at = 1; at < call.size(); ++at) {  // word 0 is the message's header
        auto damaged = kj::heapArray<capnp::word>(call);
        kj::byte* bytes = damaged.asBytes().begin() + at * sizeof damage;
        std::uint64_t word = 0;
        std::memcpy(&word, bytes, sizeof word);
        word ^= damage;
        std::memcpy(bytes, &word, sizeof word);
        wires.push_back(std::make_unique<Wire>(node_.client_port()));
        wires.back()->send(damaged);
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(3 * kDeadlineMs));
    }
  }
  static constexpr std::uint32_t kDeadlineMs = 50;

  TemporaryDirectory directory_;
  RunningNode node_{loopback_config(0, {free_port()}, directory_.path() + "/data")};
  net::Loop loop_;
  Caller caller_{loop_, node_.client_port()};
};

kj::ArrayPtr<const kj::byte> bytes(const char* text) {
  return kj::StringPtr(text).asBytes();
}

TEST_F(OpenCalls, AMalformedRequestLeavesNothingBehind) {
  send_damaged(call_of<schema::Holdfast::EventsParams>(8, [](auto params) {
    params.setWaitMs(kDeadlineMs);
    params.initWatch().initRange().setBegin(bytes("a key"));
  }));
  EXPECT_TRUE(becomes("events", "0"));
  send_damaged(call_of<schema::Holdfast::SubmitParams>(0, [](auto params) {
    params.setDeadlineMs(kDeadlineMs);
    auto calls = params.initCalls(2);
    calls[0].initRead().initTransaction().initThen(1)[0].initRange().initRange().setBegin(
        bytes("a key"));
    auto put = calls[1].initWrite().initTransaction().initThen(1)[0].initPut();
    put.setKey(bytes("a key"));
    put.setValue(bytes("a value"));
  }));
  EXPECT_TRUE(becomes("submit", "0"));
  send_damaged(call_of<schema::Holdfast::LeasesParams>(6, [](auto params) {
    params.setDeadlineMs(kDeadlineMs);
    params.initIds(3).set(1, 5);
  }));
  EXPECT_TRUE(becomes("leases", "0"));
  send_damaged(call_of<schema::Holdfast::WatchParams>(7, [](auto) {}));
  EXPECT_EQ(caller_.get("a key").code, base::Code::kOk) << "other clients should still be served";
}

/// Cap'n Proto lets many pointers lead to the same bytes. The member would read those bytes for
/// each of a thousand calls.
TEST_F(OpenCalls, CallsThatShareTheirBytesAreRefusedAsAWhole) {
  constexpr unsigned kCalls = 1000;
  // A pointer to a struct says in its bits 2 to 31 how many words lie between the two.
  const auto point = [](kj::byte* from, const kj::byte* like) {
    std::uint32_t low = 0;
    std::memcpy(from, like, sizeof(capnp::word));
    std::memcpy(&low, from, sizeof low);
    low += static_cast<std::uint32_t>((like - from) / 8) << 2;
    std::memcpy(from, &low, sizeof low);
  };
  for (const bool shares : {false, true}) {
    capnp::MallocMessageBuilder message(1 << 16);  // one segment
    auto call = message.initRoot<capnp::rpc::Message>().initCall();
    call.setQuestionId(1);
    call.initTarget().initPromisedAnswer().setQuestionId(0);
    call.setInterfaceId(capnp::typeId<schema::Holdfast>());
    auto calls =
        call.initParams().getContent().initAs<schema::Holdfast::SubmitParams>().initCalls(kCalls);
    for (auto each : calls) each.initRead();
    calls[0].initRead().initTransaction().initThen(1)[0].initRange().initRange().initBegin(4000);
    const auto pointer = [&](unsigned i) {
      return capnp::AnyStruct::Builder(calls[i]).getDataSection().end();
    };
    for (unsigned i = 1; shares && i < kCalls; ++i) point(pointer(i), pointer(0));
    const Wire wire(node_.client_port());
    wire.send(capnp::messageToFlatArray(message));
    EXPECT_EQ(wire.is_refused(), shares);
  }
}

TEST_F(OpenCalls, AClientThatLeavesTakesItsCallsAlong) {
  const auto poll = call_of<schema::Holdfast::EventsParams>(8, [](auto params) {
    params.setWaitMs(60'000);
    params.initWatch().initRange().setBegin(bytes("a key"));
  });
  {
    const Wire wire(node_.client_port());
    wire.send(poll);
    EXPECT_TRUE(becomes("events", "1"));
  }
  EXPECT_TRUE(becomes("events", "0")) << "the call should be forgotten long before its deadline";
}

TEST_F(OpenCalls, ACallWhoseNumberIsUsedTwiceEndsWithItsConnection) {
  const auto poll = call_of<schema::Holdfast::EventsParams>(8, [](auto params) {
    params.setWaitMs(60'000);
    params.initWatch().initRange().setBegin(bytes("a key"));
  });
  const Wire wire(node_.client_port());
  wire.send(poll);
  EXPECT_TRUE(becomes("events", "1"));
  wire.send(poll);  // the member closes the connection, since this number is in use
  EXPECT_TRUE(becomes("events", "0")) << "the call should be forgotten long before its deadline";
}

TEST_F(OpenCalls, CallsOnAnAnswerThatHoldsNoCapabilityKeepNothingOpen) {
  const auto poll = call_of<schema::Holdfast::EventsParams>(8, [](auto params) {
    params.setWaitMs(60'000);
    params.initWatch().initRange().setBegin(bytes("a key"));
  });
  capnp::MallocMessageBuilder message;
  auto call = message.initRoot<capnp::rpc::Message>().initCall();
  call.setQuestionId(2);
  auto target = call.initTarget().initPromisedAnswer();
  target.setQuestionId(1);
  target.initTransform(1)[0].setGetPointerField(1);
  call.setInterfaceId(capnp::typeId<schema::Snapshot>());
  {
    const Wire wire(node_.client_port());
    wire.send(poll);
    wire.send(capnp::messageToFlatArray(message));
    EXPECT_TRUE(becomes("events", "1"));
  }
  EXPECT_TRUE(becomes("events", "0")) << "the call should be forgotten long before its deadline";
}

TEST_F(OpenCalls, ACancelledCallIsForgottenThoughItsConnectionStands) {
  const Wire wire(node_.client_port());
  wire.send(call_of<schema::Holdfast::EventsParams>(8, [](auto params) {
    params.setWaitMs(60'000);
    params.initWatch().initRange().setBegin(bytes("a key"));
  }));
  EXPECT_TRUE(becomes("events", "1"));
  capnp::MallocMessageBuilder finish;
  finish.initRoot<capnp::rpc::Message>().initFinish().setQuestionId(1);
  wire.send(capnp::messageToFlatArray(finish));
  EXPECT_TRUE(becomes("events", "0"));
}

}  // namespace
}  // namespace server
