// Injected faults of the links between members, over real sockets on one loop. Each fault must
// affect its own direction only. Messages that it holds back must arrive when it ends.
#include "net/link_faults.h"

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>
#include <unistd.h>

#include "lab/ports.h"
#include "net/peer/links.h"
#include "tests/net/echo.h"

namespace net::peer {
namespace {

using base::MemberId;
using std::chrono::steady_clock;

constexpr std::uint64_t kForever = base::FaultSwitch::kForever;
constexpr MemberId kA(1), kB(2);

struct Member {
  std::vector<raft::Message> received;
  int ups = 0, downs = 0;
  LinkFaults faults;
  std::unique_ptr<Links> links;
};

class LinkFaultsTest : public testing::Test {
 protected:
  LinkFaultsTest() {
    const auto ports = lab::free_ports(2, static_cast<std::uint64_t>(getpid())).value();
    ports_ = {{kA, ports[0]}, {kB, ports[1]}};
    start(kA, kB, a_);
    start(kB, kA, b_);
    EXPECT_TRUE(run_until(loop_, [&] { return a_.ups == 1 && b_.ups == 1; }));
    EXPECT_TRUE(both_ways()) << "the connections for entries must be up, too";
    // both_ways() repeats its messages. A test must not take one of those for its own.
    EXPECT_TRUE(run_until(loop_, [&] {
      return !a_.links->take_lanes().at(0).in_flight && !b_.links->take_lanes().at(0).in_flight;
    }));
  }
  void start(MemberId self, MemberId peer, Member& member) {
    LinksOptions options;
    options.cluster = base::ClusterId(77);
    options.self = self;
    options.listen = {"127.0.0.1", ports_.at(self)};
    options.peers = {{peer, {"127.0.0.1", ports_.at(peer)}}};
    options.silent_ms = 700;
    options.dial_timeout_ms = 200;
    options.faults = &member.faults;
    auto links = Links::start(
        loop_, options,
        {.message =
             [&member](raft::Message message) { member.received.push_back(std::move(message)); },
         .rows = {},
         .link_up = [&member](MemberId) { ++member.ups; },
         .link_down = [&member](MemberId) { ++member.downs; }});
    CHECK(links.is_ok(), links.status().to_string());
    member.links = std::move(links).value();
  }
  void send(Member& from, MemberId self, MemberId peer, std::size_t payload_bytes) {
    auto entry = std::make_shared<raft::Entry>();
    entry->index = base::Index(1);
    entry->payload = std::string(payload_bytes, 'p');
    raft::AppendEntries body;
    body.entries.push_back(entry);
    raft::Message message;
    message.from = self;
    message.to = peer;
    message.term = base::Term(3);
    message.body = body;
    from.links->send(message);
    if (!both_lanes_) return;
    message.body = raft::Heartbeat();
    from.links->send(message);
  }
  void a_sends(std::size_t payload_bytes = 10) { send(a_, kA, kB, payload_bytes); }
  void b_sends(std::size_t payload_bytes = 10) { send(b_, kB, kA, payload_bytes); }
  /// Whether a new message soon arrives at each member.
  bool both_ways() {
    const std::size_t at_a = a_.received.size(), at_b = b_.received.size();
    return run_until(loop_, [&] {
      if (a_.received.size() == at_a) b_sends();
      if (b_.received.size() == at_b) a_sends();
      return a_.received.size() > at_a && b_.received.size() > at_b;
    });
  }
  void pass(std::uint32_t ms) {
    loop_.wait(loop_.timer().afterDelay(ms * kj::MILLISECONDS), ms + 1000);
  }
  std::uint64_t hits(const Member& member, LinkFault fault) {
    std::uint64_t sum = 0;
    for (const auto& each : member.faults.list()) {
      if (each.fault == fault) sum += each.hits;
    }
    return sum;
  }

  bool both_lanes_ = false;  // also send heartbeats, whose connection the ups and downs are about
  Loop loop_;
  std::map<MemberId, std::uint16_t> ports_;
  Member a_, b_;
};

TEST_F(LinkFaultsTest, ACutIsOfOneDirectionAndSilent) {
  a_.faults.set(LinkFault::kCut, kB, Direction::kOut, 0, kForever);
  const std::size_t at_a = a_.received.size(), at_b = b_.received.size();
  a_sends();
  b_sends();
  ASSERT_TRUE(run_until(loop_, [&] { return a_.received.size() > at_a; }));
  pass(300);
  EXPECT_EQ(b_.received.size(), at_b) << "no message may pass in the cut direction";
  EXPECT_EQ(a_.received.size(), at_a + 1) << "messages in the other direction must arrive";
  EXPECT_EQ(a_.downs + b_.downs, 0) << "a cut must not close the connection";
  EXPECT_GE(hits(a_, LinkFault::kCut), 1u);
  a_.faults.clear(std::nullopt);
  ASSERT_TRUE(run_until(loop_, [&] { return b_.received.size() > at_b; }))
      << "the held messages must arrive when the cut ends";
  EXPECT_TRUE(both_ways());
}

/// The message takes 2 s, which is three times silent_ms.
TEST_F(LinkFaultsTest, ALargeMessageOnANarrowLinkArrivesAndBothSidesSeeItMove) {
  a_.faults.set(LinkFault::kRate, kB, Direction::kOut, 100'000, kForever);
  a_sends(200'000);
  EXPECT_TRUE(a_.links->take_lanes().at(0).in_flight);
  bool sending = false, receiving = false;
  ASSERT_TRUE(run_until(loop_, [&] {
    sending = a_.links->take_lanes().at(0).sending || sending;
    receiving = b_.links->take_lanes().at(0).receiving || receiving;
    return !a_.links->take_lanes().at(0).in_flight;
  }));
  EXPECT_GT(raft::size_bytes(b_.received.back()), 200'000u);
  EXPECT_TRUE(sending && receiving);
}

TEST_F(LinkFaultsTest, ALargeMessageThatIsLostDoesNotMove) {
  a_.faults.set(LinkFault::kLargeLost, kB, Direction::kOut, 0, kForever);
  a_sends(200'000);
  EXPECT_TRUE(run_until(loop_, [&] {
    const raft::BulkLane lane = a_.links->take_lanes().at(0);
    EXPECT_FALSE(lane.sending);
    return !lane.in_flight;
  }));
}

TEST_F(LinkFaultsTest, ACutAtTheReceiverWorksAsWell) {
  b_.faults.set(LinkFault::kCut, kA, Direction::kIn, 0, kForever);
  const std::size_t at_a = a_.received.size(), at_b = b_.received.size();
  for (int i = 0; i < 5; ++i) {
    a_sends();
    b_sends();
    pass(50);
  }
  EXPECT_EQ(b_.received.size(), at_b);
  EXPECT_GT(a_.received.size(), at_a);
  b_.faults.clear(std::nullopt);
  EXPECT_TRUE(both_ways());
}

/// The cut also holds for connections that are made while it lasts.
TEST_F(LinkFaultsTest, ACutOutlastsItsConnections) {
  a_.faults.set(LinkFault::kCut, kB, Direction::kOut, 0, kForever);
  a_.faults.set(LinkFault::kCut, kB, Direction::kIn, 0, kForever);
  const std::size_t at_a = a_.received.size(), at_b = b_.received.size();
  both_lanes_ = true;
  for (int i = 0; i < 60; ++i) {
    a_sends();
    b_sends();
    pass(50);
  }
  EXPECT_EQ(a_.received.size(), at_a);
  EXPECT_EQ(b_.received.size(), at_b);
  EXPECT_GE(b_.downs, 1) << "a link that is silent for long must be given up";
  EXPECT_EQ(b_.ups, 1) << "a new connection must not come up during the cut";
  a_.faults.clear(std::nullopt);
  EXPECT_TRUE(both_ways());
  EXPECT_TRUE(run_until(loop_, [&] { return a_.ups > a_.downs && b_.ups > b_.downs; }));
}

TEST_F(LinkFaultsTest, ADelayIsFelt) {
  a_.faults.set(LinkFault::kDelay, kB, Direction::kOut, 200, kForever);
  const std::size_t at_b = b_.received.size();
  const auto begin = steady_clock::now();
  a_sends();
  ASSERT_TRUE(run_until(loop_, [&] { return b_.received.size() > at_b; }));
  EXPECT_GE(steady_clock::now() - begin, std::chrono::milliseconds(200));
  EXPECT_GE(hits(a_, LinkFault::kDelay), 1u);
}

TEST_F(LinkFaultsTest, ANarrowLinkTakesItsTime) {
  a_.faults.set(LinkFault::kRate, kB, Direction::kOut, 50'000, kForever);
  const std::size_t at_b = b_.received.size();
  const auto begin = steady_clock::now();
  a_sends(20'000);
  ASSERT_TRUE(run_until(loop_, [&] { return b_.received.size() > at_b; }));
  EXPECT_GE(steady_clock::now() - begin, std::chrono::milliseconds(350));
}

TEST_F(LinkFaultsTest, LargePacketsAreLostAndSmallOnesPass) {
  a_.faults.set(LinkFault::kLargeLost, kB, Direction::kOut, 0, kForever);
  const std::size_t at_b = b_.received.size();
  a_sends(10);
  ASSERT_TRUE(run_until(loop_, [&] { return b_.received.size() > at_b; }));
  a_sends(50'000);
  pass(300);
  EXPECT_EQ(b_.received.size(), at_b + 1);
}

TEST_F(LinkFaultsTest, LargePacketsAreLostAtTheReceiverToo) {
  b_.faults.set(LinkFault::kLargeLost, kA, Direction::kIn, 0, kForever);
  const std::size_t at_b = b_.received.size();
  a_sends(10);
  ASSERT_TRUE(run_until(loop_, [&] { return b_.received.size() > at_b; }))
      << "a small message must arrive";
  a_sends(50'000);
  pass(300);
  EXPECT_EQ(b_.received.size(), at_b + 1);
}

TEST_F(LinkFaultsTest, AfterAResetTheLinkComesBack) {
  a_.faults.set(LinkFault::kReset, kB, Direction::kOut, 0, kForever);
  ASSERT_TRUE(run_until(loop_, [&] { return a_.downs > 0; }))
      << "the reset must be noticed even if nothing is sent";
  EXPECT_GE(hits(a_, LinkFault::kReset), 1u);
  a_.faults.clear(std::nullopt);
  EXPECT_TRUE(both_ways());
}

/// An altered message must be refused, or must end its connection. It must never be taken for a
/// right one.
TEST_F(LinkFaultsTest, CorruptFramesAreRefused) {
  a_.faults.set(LinkFault::kCorrupt, kB, Direction::kOut, 0, kForever);
  const std::size_t at_b = b_.received.size();
  for (int i = 0; i < 100; ++i) {
    a_sends(1000);
    pass(5);
  }
  for (std::size_t i = at_b; i < b_.received.size(); ++i) {
    const auto* body = std::get_if<raft::AppendEntries>(&b_.received[i].body);
    ASSERT_NE(body, nullptr);
    EXPECT_EQ(body->entries.at(0)->payload, std::string(1000, 'p'));
  }
  EXPECT_GE(hits(a_, LinkFault::kCorrupt), 1u);
  a_.faults.clear(std::nullopt);
  // After an altered length, the receiver may wait for megabytes before it can refuse the message.
  EXPECT_TRUE(run_until(loop_, [&, before = b_.received.size()] {
    a_sends(50'000);
    return b_.received.size() > before;
  }));
  EXPECT_TRUE(both_ways());
}

/// While a fault is on, a new connection is held back until its sender is known. After the fault
/// has ended, it must not be held back.
TEST_F(LinkFaultsTest, AFaultThatHasEndedHoldsNobodyBack) {
  a_.faults.set(LinkFault::kCut, MemberId(9), Direction::kOut, 0, 20);
  EXPECT_TRUE(a_.faults.any());
  pass(50);
  EXPECT_FALSE(a_.faults.any());
  b_.links.reset();
  start(kB, kA, b_);
  EXPECT_TRUE(run_until(loop_, [&] { return b_.ups == 2; }))
      << "the new connection must come up before it has sent a message";
}

TEST_F(LinkFaultsTest, OthersAreNotTouched) {
  for (const auto fault : {LinkFault::kCut, LinkFault::kReset, LinkFault::kDelay}) {
    a_.faults.set(fault, MemberId(9), Direction::kOut, 5000, kForever);
    a_.faults.set(fault, MemberId(9), Direction::kIn, 5000, kForever);
  }
  EXPECT_TRUE(both_ways());
  EXPECT_EQ(a_.downs + b_.downs, 0);
}

}  // namespace
}  // namespace net::peer
