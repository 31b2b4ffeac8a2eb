// Clients that send nonsense, send too slowly, announce huge messages or never read the answers.
// They must cost the server little, and lose their connection.
#include "net/message_stream.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <capnp/any.h>
#include <capnp/message.h>
#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include "base/random.h"
#include "tests/net/echo.h"

namespace net {
namespace {

TEST(Abuse, RandomBytesCloseTheConnectionAndNothingElse) {
  Loop loop;
  EchoServer server(loop, {.incomplete_message_ms = 200});
  base::Random random(7);
  for (int round = 0; round < 30; ++round) {
    RawClient raw(server.address());
    std::string bytes(random.below(4000) + 1, '\0');
    for (char& each : bytes) each = static_cast<char>(random.below(256));
    raw.send(bytes);
    EXPECT_TRUE(run_until(loop, [&] { return raw.closed(); })) << round;
  }
  auto client = connect(loop, server.address());
  EXPECT_TRUE(loop.wait(deliver(client->bootstrap().castAs<schema::Peer>(), 10), kPatienceMs));
}

TEST(Abuse, ATableThatClaimsAGigabyteIsRefusedAtOnce) {
  Loop loop;
  EchoServer server(loop, {.incomplete_message_ms = 10 * kPatienceMs});
  RawClient raw(server.address());
  raw.send(std::string("\0\0\0\0\0\0\0\x08", 8));  // announces one segment of 2^27 words
  EXPECT_TRUE(run_until(loop, [&] { return raw.closed(); }));
}

TEST(Abuse, HalfAMessageIsClosedAfterItsTime) {
  Loop loop;
  EchoServer server(loop, {.incomplete_message_ms = 100});
  RawClient waits(server.address());
  waits.send(std::string("\0\0\0\0\x10\0\0\0half", 12));
  EXPECT_TRUE(run_until(loop, [&] { return waits.closed(); }));
  EchoServer patient(loop, {.incomplete_message_ms = 10 * kPatienceMs});
  RawClient ends(patient.address());
  ends.send(std::string("\0\0\0\0\x10\0\0\0half", 12));
  ends.socket.shutdown(asio::ip::tcp::socket::shutdown_send);
  EXPECT_TRUE(run_until(loop, [&] { return ends.closed(); }));
}

TEST(Abuse, AnIdleConnectionIsNotClosed) {
  Loop loop;
  EchoServer server(loop, {.incomplete_message_ms = 50});
  auto client = connect(loop, server.address());
  auto peer = client->bootstrap().castAs<schema::Peer>();
  ASSERT_TRUE(loop.wait(deliver(peer, 10), kPatienceMs));
  loop.wait(loop.timer().afterDelay(200 * kj::MILLISECONDS), kPatienceMs);
  EXPECT_TRUE(loop.wait(deliver(peer, 10), kPatienceMs));
}

TEST(Abuse, ATrickleDoesNotKeepHalfAMessageAlive) {
  Loop loop;
  EchoServer server(loop, {.incomplete_message_ms = 150});
  RawClient raw(server.address());
  raw.send(std::string("\0\0\0\0\0\x10\0\0", 8));  // announces 4096 words
  EXPECT_TRUE(run_until(loop, [&] {
    raw.send("x");
    return raw.closed();
  }));
}

TEST(Abuse, AMessageThatGrowsMayTakeLongerThanItsTime) {
  Loop loop;
  EchoServer server(loop, {.incomplete_message_ms = 500});
  RawClient raw(server.address());
  raw.send(std::string("\0\0\0\0\0\0\x07\0", 8));  // announces 3.5 MiB
  for (int i = 0; i < 24 && !raw.closed(); ++i) {
    raw.send(std::string(70'000, 'x'));
    loop.wait(kj::NEVER_DONE, 50);
  }
  EXPECT_FALSE(raw.closed());
}

TEST(Abuse, AClaimedLengthCostsNothingUntilTheBytesCome) {
  Loop loop;
  EchoServer server(loop, {.incomplete_message_ms = 60000});
  std::vector<std::unique_ptr<RawClient>> clients;
  for (int i = 0; i < 50; ++i) {
    clients.push_back(std::make_unique<RawClient>(server.address()));
    clients.back()->send(std::string("\0\0\0\0\0\0\x07\0half", 12));  // announces 3.5 MiB
  }
  // Wait until each connection has its first bytes in its buffer.
  ASSERT_TRUE(run_until(loop, [&] {
    std::size_t read = 0;
    for (const auto& socket : server.sockets) read += socket.lock()->available() == 12 ? 1 : 0;
    return read == clients.size();
  }));
  for (const auto& socket : server.sockets) EXPECT_LE(socket.lock()->buffer_bytes(), 256 * 1024u);
}

/// The bytes of one message of Cap'n Proto's RPC.
std::string raw(const std::function<void(capnp::rpc::Message::Builder)>& fill) {
  capnp::MallocMessageBuilder message;
  fill(message.initRoot<capnp::rpc::Message>());
  const auto words = capnp::messageToFlatArray(message);
  return {words.asChars().begin(), words.asChars().size()};
}

/// Calls a method that does not exist. The error that answers it is longer than the call.
void fill_call(capnp::rpc::Call::Builder call, std::uint32_t id) {
  call.setQuestionId(id);
  call.initTarget().initPromisedAnswer().setQuestionId(0);
  call.setInterfaceId(capnp::typeId<schema::Peer>());
  call.setMethodId(77);
  call.initParams();
}

/// The bytes of `count` such calls. With `finishes`, each is finished while later ones are sent.
std::string raw_calls(std::uint32_t count, bool finishes) {
  constexpr std::uint32_t kLater = 1000;
  std::string bytes = raw([](auto message) { message.initBootstrap().setQuestionId(0); });
  for (std::uint32_t i = 1; i <= count; ++i) {
    bytes += raw([&](auto message) { fill_call(message.initCall(), i); });
    if (!finishes || i <= kLater) continue;
    bytes += raw([&](auto message) { message.initFinish().setQuestionId(i - kLater); });
  }
  return bytes;
}

/// Sends these bytes to a server on the same loop, and reads its answers. Returns false if the
/// server closes the connection, and true if it has read everything.
bool takes_all(Loop& loop, EchoServer& server, const std::string& bytes) {
  const std::size_t before = server.sockets.size();
  RawClient client(server.address());
  std::size_t sent = 0;
  int quiet = 0;  // for how many rounds the server had nothing to read or to answer
  bool closed = false;
  EXPECT_TRUE(run_until(loop, [&] {
    closed = client.closed();
    if (closed || server.sockets.size() == before) return closed;
    asio::error_code full;
    sent += client.socket.write_some(asio::buffer(bytes.data() + sent, bytes.size() - sent), full);
    const auto socket = server.sockets.back().lock();
    const bool idle = sent == bytes.size() && socket != nullptr && socket->available() == 0 &&
                      socket->queued_bytes() == 0;
    quiet = idle ? quiet + 1 : 0;
    return quiet == 20;
  }));
  return !closed;
}

TEST(Abuse, OnlySoManyCallsMayBeUnfinished) {
  constexpr std::uint32_t kCalls = 20'000;
  Loop loop;
  EchoServer server(loop, {});
  EXPECT_TRUE(takes_all(loop, server, raw_calls(kCalls, true))) << "an honest client is cut off";
  EXPECT_FALSE(takes_all(loop, server, raw_calls(kCalls, false)));
  std::string bootstraps;
  for (std::uint32_t i = 0; i < kCalls; ++i)
    bootstraps += raw([&](auto message) { message.initBootstrap().setQuestionId(i); });
  EXPECT_FALSE(takes_all(loop, server, bootstraps));
}

/// So a server that bounds the memory of all connections together sees them.
TEST(Abuse, UnfinishedCallsCountAsMemoryOfTheirConnection) {
  Loop loop;
  EchoServer server(loop, {});
  RawClient client(server.address());
  const std::string calls = raw_calls(10'000, false);
  std::size_t sent = 0;
  EXPECT_TRUE(run_until(loop, [&] {
    EXPECT_FALSE(client.closed());
    asio::error_code full;
    sent += client.socket.write_some(asio::buffer(calls.data() + sent, calls.size() - sent), full);
    const auto socket = server.sockets.empty() ? nullptr : server.sockets[0].lock();
    return socket != nullptr && socket->buffer_bytes() > 4'000'000;
  }));
}

/// Cap'n Proto would keep the results of any size, without sending them.
TEST(Abuse, ResultsCannotBeLeftAtTheServer) {
  Loop loop;
  EchoServer server(loop, {});
  const std::string begin = raw([](auto message) { message.initBootstrap().setQuestionId(0); });
  for (const bool leaves : {false, true}) {
    const std::string call = raw([&](auto message) {
      fill_call(message.initCall(), 1);
      if (leaves) message.getCall().getSendResultsTo().setYourself();
    });
    EXPECT_EQ(takes_all(loop, server, begin + call), !leaves);
  }
}

/// A list of empty structs needs no bytes, however long it is. Its reader would still do work for
/// each element. This list is one that Cap'n Proto's RPC reads itself.
TEST(Abuse, ASmallMessageCannotClaimALongList) {
  Loop loop;
  EchoServer server(loop, {});
  const std::string begin = raw([](auto message) { message.initBootstrap().setQuestionId(0); });
  for (const unsigned elements : {10u, 100'000u}) {
    const std::string call = raw([&](auto message) {
      fill_call(message.initCall(), 1);
      capnp::AnyStruct::Builder payload = message.getCall().getParams();
      payload.getPointerSection()[1].initAsListOfAnyStruct(0, 0, elements);  // capTable
    });
    ASSERT_LT(call.size(), 200u);
    EXPECT_EQ(takes_all(loop, server, begin + call), elements == 10);
  }
}

TEST(Abuse, AClientThatNeverReadsRepliesCannotMakeTheServerQueueThem) {
  Loop loop;
  const std::string calls = raw_calls(60000, true);
  ConnectionLimits limits;
  limits.write_buffer_bytes = 64 * 1024;
  EchoServer server(loop, limits);
  RawClient raw(server.address(), nullptr, 4096);
  raw.socket.non_blocking(true);
  std::size_t most_queued = 0, sent = 0;
  int stuck = 0;
  // Sends until the server has read nothing for 100 rounds: it must stop reading when too many
  // answers wait.
  EXPECT_TRUE(run_until(loop, [&] {
    asio::error_code error;
    const std::size_t wrote =
        raw.socket.write_some(asio::buffer(calls.data() + sent, calls.size() - sent), error);
    sent += wrote;
    stuck = wrote == 0 ? stuck + 1 : 0;
    if (auto held = server.sockets.empty() ? nullptr : server.sockets[0].lock()) {
      most_queued = std::max(most_queued, held->queued_bytes());
    }
    return stuck == 100 || sent == calls.size();
  }));
  EXPECT_LT(sent, calls.size())
      << "the server has read everything, though its answers were not read";
  // The server stops above 64 KiB, and goes on below half of that. In between, the kernel may still
  // take some of the answers.
  EXPECT_GT(most_queued, 32 * 1024u);
  // The calls of the last read may still be answered.
  EXPECT_LT(most_queued, 64 * 1024 + 512 * 1024u);
}

TEST(Socket, FailsAboveItsHardLimitInsteadOfGrowing) {
  Loop loop;
  std::shared_ptr<Socket> taken;
  auto listener = Listener::listen(loop, {"127.0.0.1", 0}, 1,
                                   [&](std::shared_ptr<Socket> socket) { taken = socket; });
  RawClient raw({"127.0.0.1", listener.value()->port()});
  ASSERT_TRUE(run_until(loop, [&] { return taken != nullptr; }));
  taken->set_hard_limit(1 << 20);
  const std::string chunk(64 * 1024, 'x');
  for (int i = 0; i < 1000 && taken->open(); ++i) {
    taken->write(chunk.data(), chunk.size());
    ASSERT_LE(taken->queued_bytes(), std::size_t{1} << 20);
  }
  EXPECT_FALSE(taken->open());
}

TEST(Socket, APartialWriteCountsAsDrained) {
  constexpr std::size_t kBytes = 120'000;
  Loop loop;
  std::shared_ptr<Socket> taken;
  auto listener = Listener::listen(loop, {"127.0.0.1", 0}, 1,
                                   [&](std::shared_ptr<Socket> socket) { taken = socket; });
  RawClient raw({"127.0.0.1", listener.value()->port()});
  ASSERT_TRUE(run_until(loop, [&] { return taken != nullptr; }));
  const int least = 1;
  ASSERT_EQ(setsockopt(taken->descriptor(), SOL_SOCKET, SO_SNDBUF, &least, sizeof least), 0);
  raw.socket.set_option(asio::socket_base::receive_buffer_size(least));
  taken->write(std::string(kBytes, 'x').data(), kBytes);
  EXPECT_TRUE(loop.wait(taken->drained_to(kBytes - 1), kPatienceMs));
  EXPECT_GT(taken->queued_bytes(), 0u) << "the kernel has taken all of it";
}

}  // namespace
}  // namespace net
