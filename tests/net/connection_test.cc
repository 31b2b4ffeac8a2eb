// Connections: dialling, listening, and Cap'n Proto RPC over them.
#include "net/connection.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/clock.h"
#include "tests/net/echo.h"

namespace net {
namespace {

TEST(Address, ParsesHostAndPort) {
  EXPECT_EQ(parse_address("127.0.0.1:7400")->to_string(), "127.0.0.1:7400");
  EXPECT_EQ(parse_address("[::1]:1")->host, "::1");
  EXPECT_EQ(parse_address("[::1]:1")->to_string(), "[::1]:1") << "others must be able to read it";
  for (const char* bad : {"", "host", ":1", "host:", "host:x", "host:65536", "host:-1", "::1:5"}) {
    EXPECT_FALSE(parse_address(bad).is_ok()) << bad;
  }
}

TEST(Address, KnowsAWildcardInAnySpelling) {
  for (const char* host : {"0.0.0.0", "0", "::", "::0", "0:0:0:0:0:0:0:0"})
    EXPECT_EQ((Address{host, 1}.local_host()), "127.0.0.1") << host;
  for (const char* host : {"10.0.0.0", "::1", "n0"})
    EXPECT_EQ((Address{host, 1}.local_host()), host);
}

TEST(Rpc, CallsOfAllSizesArrive) {
  Loop loop;
  EchoServer server(loop, {});
  auto client = connect(loop, server.address());
  auto peer = client->bootstrap().castAs<schema::Peer>();
  std::uint64_t bytes = 0;
  for (const std::size_t size : {0u, 1u, 7u, 8u, 4096u, 65536u, 300000u, 3000000u}) {
    ASSERT_TRUE(loop.wait(deliver(peer, size), kPatienceMs)) << size;
    bytes += size;
    EXPECT_EQ(server.counts->body_bytes, bytes);
  }
}

TEST(Rpc, ManyPipelinedCallsAreAllAnswered) {
  Loop loop;
  EchoServer server(loop, {});
  auto client = connect(loop, server.address());
  auto peer = client->bootstrap().castAs<schema::Peer>();
  for (int round = 0; round < 5; ++round) {
    auto calls = kj::heapArrayBuilder<kj::Promise<void>>(1000);
    for (int i = 0; i < 1000; ++i) calls.add(deliver(peer, 300));
    ASSERT_TRUE(loop.wait(kj::joinPromises(calls.finish()), kPatienceMs));
  }
  EXPECT_EQ(server.counts->delivered, 5000u);
}

TEST(Rpc, AMessageAboveTheLimitEndsThatConnectionOnly) {
  Loop loop;
  EchoServer server(loop, {.message_bytes = 1 << 20});
  auto big = connect(loop, server.address(), {.message_bytes = 8 << 20});
  auto small = connect(loop, server.address());
  auto big_peer = big->bootstrap().castAs<schema::Peer>();
  EXPECT_THROW(loop.wait(deliver(big_peer, 2 << 20), kPatienceMs), kj::Exception);
  EXPECT_EQ(server.counts->body_bytes, 0u);
  EXPECT_TRUE(loop.wait(deliver(small->bootstrap().castAs<schema::Peer>(), 100), kPatienceMs));
}

TEST(Rpc, CallsInFlightFailWhenTheServerGoes) {
  Loop loop;
  auto server = std::make_unique<EchoServer>(loop, ConnectionLimits{});
  server->counts->hold = true;
  auto client = connect(loop, server->address());
  auto call = deliver(client->bootstrap().castAs<schema::Peer>(), 10);
  ASSERT_TRUE(run_until(loop, [&] { return server->counts->delivered == 1; }));
  server.reset();
  EXPECT_THROW(loop.wait(kj::mv(call), kPatienceMs), kj::Exception);
  EXPECT_TRUE(loop.wait(client->on_disconnect(), kPatienceMs));
}

TEST(Rpc, AClientMayGoWithCallsInFlight) {
  Loop loop;
  EchoServer server(loop, {});
  server.counts->hold = true;
  for (int i = 0; i < 20; ++i) {
    auto client = connect(loop, server.address());
    auto peer = client->bootstrap().castAs<schema::Peer>();
    auto call = deliver(peer, 1000).eagerlyEvaluate([](kj::Exception&&) {});
    if (i % 2 == 0) loop.wait(loop.timer().afterDelay(2 * kj::MILLISECONDS), kPatienceMs);
    if (i % 3 == 0) {
      auto dropped_first = kj::mv(call);
    }
    client.reset();
  }
  EXPECT_TRUE(run_until(loop, [&] { return server.open_connections() == 0; }));
}

TEST(Rpc, ACallAboveOurOwnLimitFailsAlone) {
  Loop loop;
  EchoServer server(loop, {});
  auto client = connect(loop, server.address(), {.message_bytes = 1 << 20});
  auto peer = client->bootstrap().castAs<schema::Peer>();
  EXPECT_THROW(loop.wait(deliver(peer, 2 << 20), kPatienceMs), kj::Exception);
  EXPECT_TRUE(loop.wait(deliver(peer, 900'000), kPatienceMs));
}

TEST(Rpc, AStockClientIsServed) {
  Loop loop;
  EchoServer server(loop, {});
  auto stream = connect_bytes(loop, server.address());
  capnp::TwoPartyClient client(*stream);
  auto peer = client.bootstrap().castAs<schema::Peer>();
  for (const std::size_t size : {0u, 3u, 100000u, 3000000u}) {
    EXPECT_TRUE(loop.wait(deliver(peer, size), kPatienceMs)) << size;
  }
  EXPECT_EQ(server.counts->body_bytes, 3100003u);
}

TEST(Rpc, AStockServerIsCalled) {
  Loop loop;
  auto counts = std::make_shared<CountingPeer::Counts>();
  capnp::TwoPartyServer server(kj::heap<CountingPeer>(counts));
  auto listener = Listener::listen(loop, {"127.0.0.1", 0}, 1, [&](std::shared_ptr<Socket> socket) {
    server.accept(byte_stream(std::move(socket)));
  });
  auto client = connect(loop, {"127.0.0.1", listener.value()->port()});
  auto peer = client->bootstrap().castAs<schema::Peer>();
  for (const std::size_t size : {0u, 3u, 100000u, 3000000u}) {
    EXPECT_TRUE(loop.wait(deliver(peer, size), kPatienceMs)) << size;
  }
  EXPECT_EQ(counts->body_bytes, 3100003u);
}

TEST(Rpc, CallsOfOneTurnLeaveInOneWrite) {
  Loop loop;
  EchoServer server(loop, {});
  std::shared_ptr<Socket> socket;
  ASSERT_TRUE(
      loop.wait(dial(loop, server.address(), kPatienceMs).then([&](std::shared_ptr<Socket> s) {
        socket = s;
      }),
                kPatienceMs));
  auto client = RpcClient::make(loop, socket, {});
  auto peer = client->bootstrap().castAs<schema::Peer>();
  ASSERT_TRUE(loop.wait(deliver(peer, 10), kPatienceMs));
  // Nothing of the first call is left to be sent.
  ASSERT_TRUE(run_until(loop, [&] { return socket->queued_bytes() == 0; }));
  const std::uint64_t before = socket->flushes();
  kj::Vector<kj::Promise<void>> calls;
  for (int i = 0; i < 100; ++i) calls.add(deliver(peer, 200));
  ASSERT_TRUE(run_until(loop, [&] { return server.counts->delivered == 101; }));
  // One write for the calls, and perhaps another one when the first answers have arrived.
  EXPECT_LE(socket->flushes() - before, 3u);
  EXPECT_TRUE(loop.wait(kj::joinPromises(calls.releaseAsArray()), kPatienceMs));
}

std::shared_ptr<Socket> bare_socket(Loop& loop, const EchoServer& server) {
  std::shared_ptr<Socket> socket;
  const auto keep = [&](std::shared_ptr<Socket> dialled) { socket = std::move(dialled); };
  CHECK(loop.wait(dial(loop, server.address(), kPatienceMs).then(keep), kPatienceMs));
  return socket;
}

/// One call follows the other, each in a turn of its own. Its Finish does not cost a second write.
TEST(Rpc, ReceiptsLeaveWithTheNextCallOrSoonAfter) {
  constexpr std::uint64_t kCalls = 200;
  Loop loop;
  EchoServer server(loop, {});
  const auto socket = bare_socket(loop, server);
  auto client = RpcClient::make(loop, socket, {});
  auto peer = client->bootstrap().castAs<schema::Peer>();
  const std::uint64_t began_us = base::boot_us();
  for (std::uint64_t i = 0; i < kCalls; ++i) {
    ASSERT_TRUE(loop.wait(deliver(peer, 10), kPatienceMs));
    ASSERT_TRUE(loop.wait(loop.timer().afterDelay(50 * kj::MICROSECONDS), kPatienceMs));
  }
  EXPECT_TRUE(run_until(loop, [&] { return socket->queued_bytes() == 0; })) << "the last Finish";
  const std::uint64_t by_timer = (base::boot_us() - began_us) / Socket::kLaterUs;
  EXPECT_LE(socket->flushes(), kCalls + by_timer + 2);
}

void expect_no_writes_for_receipts(std::size_t call_bytes, std::uint32_t gap_ms) {
  constexpr std::uint64_t kCalls = 12;
  const ConnectionLimits link{.holds_receipts = true};
  Loop loop;
  EchoServer server(loop, link);
  const auto socket = bare_socket(loop, server);
  auto client = RpcClient::make(loop, socket, link);
  auto peer = client->bootstrap().castAs<schema::Peer>();
  auto calls = kj::heapArrayBuilder<kj::Promise<void>>(kCalls);
  for (std::uint64_t i = 0; i < kCalls; ++i) {
    calls.add(deliver(peer, call_bytes).eagerlyEvaluate(nullptr));
    ASSERT_TRUE(loop.wait(loop.timer().afterDelay(gap_ms * kj::MILLISECONDS), kPatienceMs));
  }
  ASSERT_TRUE(run_until(loop, [&] { return server.counts->delivered == kCalls; }));
  const auto served = server.sockets.at(0).lock();
  EXPECT_LE(served->flushes(), kCalls / 2);
  served->release_old_held();
  EXPECT_GT(served->held_bytes(), 0u) << "they may still leave with an answer";
  served->release_old_held();
  EXPECT_TRUE(loop.wait(kj::joinPromises(calls.finish()), kPatienceMs)) << "the last Return";
  EXPECT_LE(socket->flushes(), kCalls + 1);
}

TEST(Rpc, ReceiptsOfALinkCostNoWritesOfTheirOwn) {
  expect_no_writes_for_receipts(10, 50);
  expect_no_writes_for_receipts(5000, 25);
}

TEST(Rpc, ReceiptsThatWaitDoNotKeepTheirSocket) {
  Loop loop;
  EchoServer server(loop, {});
  auto socket = bare_socket(loop, server);
  socket->write("x", 1, Socket::Leave::kLater);
  const std::weak_ptr<Socket> weak = std::exchange(socket, nullptr);
  EXPECT_TRUE(weak.expired()) << "it would outlive the loop that its promises belong to";
}

TEST(Rpc, ManyReceiptsLeaveAtOnce) {
  Loop loop;
  EchoServer server(loop, {});
  const auto socket = bare_socket(loop, server);
  const std::string receipts(4096, '\0');
  socket->write(receipts.data(), receipts.size(), Socket::Leave::kLater);
  ASSERT_TRUE(loop.wait(kj::evalLast([] {}).then([] { return kj::evalLast([] {}); }), kPatienceMs));
  EXPECT_EQ(socket->flushes(), 1u);
}

TEST(Rpc, ADeadlineEndsTheCallAndNotTheConnection) {
  Loop loop;
  EchoServer server(loop, {});
  server.counts->hold = true;
  auto client = connect(loop, server.address());
  auto peer = client->bootstrap().castAs<schema::Peer>();
  bool late = false;
  auto call = deliver(peer, 10).exclusiveJoin(
      loop.timer().afterDelay(50 * kj::MILLISECONDS).then([&] { late = true; }));
  EXPECT_TRUE(loop.wait(kj::mv(call), kPatienceMs));
  EXPECT_TRUE(late);
  server.counts->hold = false;
  EXPECT_TRUE(loop.wait(deliver(peer, 10), kPatienceMs));
}

TEST(Rpc, LargeBuffersAreReleasedOnceEmpty) {
  Loop loop;
  const ConnectionLimits limits{.message_bytes = 32 << 20};
  EchoServer server(loop, limits);
  auto client = connect(loop, server.address(), limits);
  auto peer = client->bootstrap().castAs<schema::Peer>();
  ASSERT_TRUE(loop.wait(deliver(peer, 20 << 20), kPatienceMs));
  const auto socket = server.sockets.at(0).lock();
  ASSERT_NE(socket, nullptr);
  EXPECT_LE(socket->buffer_bytes(), std::size_t{5} << 20);
}

/// The parts of a call under way (client, server, promise and so on) are destroyed in every
/// possible order. The sanitizers show whether that is safe.
TEST(Rpc, ThePartsOfACallMayGoInAnyOrder) {
  std::vector<int> order = {0, 1, 2, 3, 4};
  do {
    for (const bool hold : {true, false}) {
      Loop loop;
      auto server = std::make_unique<EchoServer>(loop, ConnectionLimits{});
      server->counts->hold = hold;
      auto client = connect(loop, server->address());
      kj::Maybe<schema::Peer::Client> peer = client->bootstrap().castAs<schema::Peer>();
      kj::Maybe<kj::Promise<void>> call = deliver(KJ_ASSERT_NONNULL(peer), 1000);
      kj::Maybe<kj::Promise<std::shared_ptr<Socket>>> dialling =
          dial(loop, server->address(), kPatienceMs);
      for (const int part : order) {
        if (part == 0) server.reset();
        if (part == 1) client.reset();
        if (part == 2) peer = nullptr;
        if (part == 3) call = nullptr;
        if (part == 4) dialling = nullptr;
        loop.wait(kj::evalLast([] {}), kPatienceMs);
      }
    }
  } while (std::next_permutation(order.begin(), order.end()));
}

TEST(ByteStream, CarriesBytesBothWaysAndTheirEnd) {
  Loop loop;
  kj::Own<kj::AsyncIoStream> taken;
  auto listener = Listener::listen(loop, {"127.0.0.1", 0}, 1, [&](std::shared_ptr<Socket> socket) {
    taken = byte_stream(std::move(socket));
  });
  auto stream = connect_bytes(loop, {"127.0.0.1", listener.value()->port()});
  ASSERT_TRUE(run_until(loop, [&] { return taken.get() != nullptr; }));
  const std::string sent(5 << 20, 'b');
  auto sending = stream->write(sent.data(), sent.size())
                     .then([&] { stream->shutdownWrite(); })
                     .eagerlyEvaluate(nullptr);
  std::string got;
  auto reading = taken->readAllText().then([&](kj::String text) { got = text.cStr(); });
  EXPECT_TRUE(loop.wait(kj::joinPromises(kj::arr(kj::mv(sending), kj::mv(reading))), kPatienceMs));
  EXPECT_TRUE(got == sent) << got.size();
  // The kernel has the written bytes. So they arrive even though the stream is destroyed.
  ASSERT_TRUE(loop.wait(taken->write("answer", 6), kPatienceMs));
  taken = nullptr;
  EXPECT_TRUE(loop.wait(stream->readAllText().then([&](kj::String text) { got = text.cStr(); }),
                        kPatienceMs));
  EXPECT_EQ(got, "answer");
}

/// A socket fails if it is given more than 64 MiB at once. An answer in JSON may be longer.
TEST(ByteStream, WritesMoreThanASocketHolds) {
  Loop loop;
  kj::Own<kj::AsyncIoStream> taken;
  auto listener = Listener::listen(loop, {"127.0.0.1", 0}, 1, [&](std::shared_ptr<Socket> socket) {
    taken = byte_stream(std::move(socket));
  });
  auto stream = connect_bytes(loop, {"127.0.0.1", listener.value()->port()});
  ASSERT_TRUE(run_until(loop, [&] { return taken.get() != nullptr; }));
  const std::string head = "head", body(65 << 20, 'b'), end = "end";
  const auto bytes_of = [](const std::string& text) {
    return kj::arrayPtr(reinterpret_cast<const kj::byte*>(text.data()), text.size());
  };
  const kj::ArrayPtr<const kj::byte> pieces[] = {bytes_of(head), bytes_of(body), bytes_of(end)};
  auto sending = stream->write(pieces)
                     .then([&] { return stream->write(body.data(), body.size()); })
                     .then([&] { stream->shutdownWrite(); })
                     .eagerlyEvaluate(nullptr);
  std::string got;
  auto reading = taken->readAllText().then([&](kj::String text) { got = text.cStr(); });
  EXPECT_TRUE(loop.wait(kj::joinPromises(kj::arr(kj::mv(sending), kj::mv(reading))), kPatienceMs));
  EXPECT_TRUE(got == head + body + end + body) << got.size();
}

TEST(Dial, FailsInTimeAndNamesTheAddress) {
  Loop loop;
  std::uint16_t free_port;
  {
    EchoServer gone(loop, {});
    free_port = gone.address().port;
  }
  try {
    loop.wait(
        dial(loop, {"127.0.0.1", free_port}, kPatienceMs).then([](std::shared_ptr<Socket>) {}),
        kPatienceMs);
    FAIL() << "dialled a port on which nobody listens";
  } catch (const kj::Exception& exception) {
    EXPECT_EQ(exception.getType(), kj::Exception::Type::DISCONNECTED);
    EXPECT_NE(std::string(exception.getDescription().cStr()).find(std::to_string(free_port)),
              std::string::npos);
  }
}

/// A dial picks a free local port. If it dials a free port of this machine, it may pick that same
/// port, about once in ten thousand times. TCP then connects the socket to itself, and nobody else
/// can listen on that port.
TEST(Dial, IsNeverConnectedToItself) {
  Loop loop;
  // The system picks even local ports from this range. Other programs may be using some of them.
  Address nobody{"127.0.0.1", 40000};
  while (!Listener::listen(loop, nobody, 1, [](std::shared_ptr<Socket>) {}).is_ok()) {
    nobody.port += 2;
    ASSERT_LT(nobody.port, 50000) << "every port is taken";
  }
  int connected = 0, refused = 0;
  for (int round = 0; round < 400; ++round) {
    kj::Vector<kj::Promise<void>> dials;
    for (int i = 0; i < 100; ++i) {
      dials.add(dial(loop, nobody, kPatienceMs)
                    .then([&](std::shared_ptr<Socket>) { ++connected; },
                          [&](kj::Exception&&) { ++refused; }));
    }
    ASSERT_TRUE(loop.wait(kj::joinPromises(dials.releaseAsArray()), kPatienceMs));
  }
  EXPECT_EQ(connected, 0);
  EXPECT_EQ(refused, 40000);
}

TEST(Listener, SaysWhichPortIsTaken) {
  Loop loop;
  EchoServer server(loop, {});
  auto second = Listener::listen(loop, server.address(), 1, [](std::shared_ptr<Socket>) {});
  ASSERT_FALSE(second.is_ok());
  EXPECT_NE(second.status().detail().find(server.address().to_string()), std::string::npos);
}

TEST(Listener, ClosesConnectionsAboveItsBoundAndTakesOthersLater) {
  Loop loop;
  EchoServer server(loop, {}, 2);
  auto first = std::make_unique<RawClient>(server.address());
  RawClient second(server.address());
  ASSERT_TRUE(run_until(loop, [&] { return server.sockets.size() == 2; }));
  RawClient third(server.address());
  EXPECT_TRUE(run_until(loop, [&] { return third.closed(); }));
  EXPECT_EQ(server.listener->counters().refused, 1u);
  EXPECT_FALSE(second.closed());
  first.reset();
  ASSERT_TRUE(run_until(loop, [&] { return server.open_connections() == 1; }));
  RawClient fourth(server.address());
  EXPECT_TRUE(run_until(loop, [&] { return server.sockets.size() == 3; }));
  EXPECT_FALSE(fourth.closed());
}

TEST(Listener, AnIdleConnectionGivesItsPlaceToANewOne) {
  Loop loop;
  EchoServer server(loop, {}, 2);
  RawClient first(server.address());
  ASSERT_TRUE(run_until(loop, [&] { return server.sockets.size() == 1; }));
  RawClient second(server.address());
  ASSERT_TRUE(run_until(loop, [&] { return server.sockets.size() == 2; }));
  // Silent for a second, it may go.
  (void)loop.wait(loop.timer().afterDelay(1100 * kj::MILLISECONDS), kPatienceMs);
  RawClient third(server.address());
  ASSERT_TRUE(run_until(loop, [&] { return server.sockets.size() == 3; }));
  EXPECT_TRUE(run_until(loop, [&] { return first.closed(); }));
  EXPECT_FALSE(second.closed());
  EXPECT_FALSE(third.closed());
  EXPECT_EQ(server.listener->counters().displaced, 1u);
}

/// All places are busy. Who comes from another machine gets one all the same, and keeps it.
TEST(Listener, WhereAnybodyMayConnectOneMachineKeepsNobodyOut) {
  Loop loop;
  std::vector<std::shared_ptr<Socket>> taken;
  const auto listening = Listener::listen(
      loop, {"127.0.0.1", 0}, 2,
      [&](std::shared_ptr<Socket> socket) { taken.push_back(std::move(socket)); },
      Admits::kAnybody);
  const Listener& listener = *listening.value();
  const Address address{"127.0.0.1", listener.port()};
  const auto connects = [&](std::size_t count) {
    return run_until(loop, [&] { return taken.size() + listener.counters().refused == count; });
  };
  RawClient busy(address, "127.0.0.2"), second(address, "127.0.0.2");
  ASSERT_TRUE(connects(2));
  RawClient probe(address);
  ASSERT_TRUE(connects(3));
  RawClient third(address, "127.0.0.2"), fourth(address, "127.0.0.2");
  ASSERT_TRUE(connects(5));
  EXPECT_EQ(listener.counters().refused, 0u);
  EXPECT_FALSE(probe.closed());
  EXPECT_FALSE(fourth.closed());
  EXPECT_TRUE(run_until(loop, [&] { return busy.closed() && second.closed() && third.closed(); }));
}

}  // namespace
}  // namespace net
