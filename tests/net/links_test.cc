// net::peer::Links: the connections between members, over real sockets. In most tests all members
// run on one loop.
#include "net/peer/links.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <gtest/gtest.h>
#include <unistd.h>

#include "lab/ports.h"
#include "net/names.h"
#include "net/peer/codec.h"
#include "net/peer/identify.h"
#include "tests/net/echo.h"

namespace net::peer {
namespace {

using base::MemberId;

constexpr base::ClusterId kLinkedCluster(77);

struct Linked {
  std::vector<raft::Message> received;
  std::vector<std::string> events;
  std::vector<std::pair<MemberId, std::string>> rows;
  std::optional<std::uint64_t> generation;
  std::unique_ptr<Links> links;
};

class LinksTest : public testing::Test {
 protected:
  LinksTest() {
    const auto ports = lab::free_ports(3, static_cast<std::uint64_t>(::getpid())).value();
    for (std::uint64_t id = 1; id <= 3; ++id) ports_[MemberId(id)] = ports[id - 1];
  }
  LinksOptions options(std::uint64_t id, base::ClusterId cluster) const {
    LinksOptions out;
    out.cluster = cluster;
    out.self = MemberId(id);
    out.listen = out.reached_at = {"127.0.0.1", ports_.at(out.self)};
    out.seed = id;
    out.process = process_;
    out.queue_bytes = queue_bytes_;
    out.silent_ms = silent_ms_;
    out.dial_timeout_ms = dial_timeout_ms_;
    if (backoff_ms_ > 0) out.backoff_ms = out.backoff_max_ms = backoff_ms_;
    for (const auto& [peer, port] : ports_) {
      if (peer != out.self)
        out.peers.push_back({peer, {peer == named_ ? "pod.test" : "127.0.0.1", port}});
    }
    return out;
  }
  Linked& start(std::uint64_t id, base::ClusterId cluster = kLinkedCluster) {
    auto member = std::make_unique<Linked>();
    Linked* raw = member.get();
    auto links = Links::start(
        loop_, options(id, cluster),
        {.message = [raw](raft::Message message) { raw->received.push_back(std::move(message)); },
         .rows = [raw](MemberId from,
                       std::string rows) { raw->rows.emplace_back(from, std::move(rows)); },
         .link_up =
             [raw](MemberId peer) { raw->events.push_back("up " + std::to_string(peer.value)); },
         .link_down =
             [raw](MemberId peer) { raw->events.push_back("down " + std::to_string(peer.value)); },
         .generation = [raw] { return raw->generation; },
         .superseded = [raw](const PeerAddress&,
                             std::uint64_t) { raw->events.emplace_back("superseded"); }});
    CHECK(links.is_ok(), links.status().to_string());
    member->links = std::move(links).value();
    return *(members_[id] = std::move(member));
  }
  static raft::Message message(std::uint64_t from, std::uint64_t to, raft::MessageBody body) {
    raft::Message out;
    out.from = MemberId(from);
    out.to = MemberId(to);
    out.term = base::Term(3);
    out.body = std::move(body);
    return out;
  }
  static raft::AppendEntries append(std::size_t payload_bytes) {
    auto entry = std::make_shared<raft::Entry>();
    entry->index = base::Index(1);
    entry->payload = std::string(payload_bytes, 'p');
    raft::AppendEntries body;
    body.entries.push_back(entry);
    return body;
  }
  static bool has(const Linked& member, const std::string& event) {
    for (const auto& each : member.events) {
      if (each == event) return true;
    }
    return false;
  }

  /// Waits until the first reason why `member` does not reach member 2 has this text.
  bool fails_with(const Linked& member, const std::string& text) {
    return run_until(loop_, [&] {
      const Reach reach = member.links->reach(MemberId(2));
      return !reach.failures.empty() && reach.failures[0].reason.find(text) != std::string::npos;
    });
  }

  Loop loop_;
  std::map<MemberId, std::uint16_t> ports_;
  std::map<std::uint64_t, std::unique_ptr<Linked>> members_;
  raft::ProcessId process_;  // of the next member that starts
  MemberId named_;           // the others know it by a host name
  std::size_t queue_bytes_ = 16 << 20;
  std::uint32_t silent_ms_ = 2000;
  std::uint32_t dial_timeout_ms_ = LinksOptions().dial_timeout_ms;
  std::uint32_t backoff_ms_ = 0;  // 0: the defaults
};

TEST_F(LinksTest, AMemberWhoseNameLeadsNowhereIsFoundWhereItCallsFrom) {
  named_ = MemberId(2);
  dial_timeout_ms_ = 30'000;  // after a dial that times out, the link comes up in another way
  for (const bool is_stale : {true, false}) {
    members_.clear();
    loop_.names().resolve_with([is_stale](const std::string&, std::uint16_t port) {
      if (!is_stale) return Names::Answer{asio::error::host_not_found, {}};
      return Names::Answer{{}, {{asio::ip::make_address("127.0.0.9"), port}}};
    });
    Linked &one = start(1), &two = start(2);
    ASSERT_TRUE(run_until(
        loop_, [&] { return has(two, "up 1") && !one.links->reach(named_).failures.empty(); }));
    EXPECT_FALSE(has(one, "up 2"));
    two.links->introduce(MemberId(1));
    EXPECT_TRUE(run_until(loop_, [&] {
      one.links->send(message(1, 2, append(10)));
      return has(one, "up 2") && !two.received.empty();
    }));
    EXPECT_EQ(one.links->reach(named_).via, "127.0.0.1");
    EXPECT_FALSE(one.links->reach(named_).moved_to);
  }
}

TEST_F(LinksTest, NothingOfACopyArrivesAndAMemberThatHasMovedComesBack) {
  process_ = {base::Incarnation(9), 1};
  Linked& one = start(1);
  start(2);
  ASSERT_TRUE(run_until(loop_, [&] { return has(one, "up 2"); }));
  auto original = std::move(members_[2]);
  ports_[MemberId(2)] = ports_[MemberId(3)];
  process_.nonce = 2;
  Linked& copy = start(2);
  const auto speak = [](Linked& member) {
    member.links->introduce(MemberId(1));
    member.links->send(message(2, 1, raft::Heartbeat{}));
    member.links->send_rows(MemberId(1), "rows");
  };
  ASSERT_TRUE(run_until(loop_, [&] {
    speak(copy);
    return !copy.links->original().empty();
  }));
  EXPECT_EQ(one.links->reach(MemberId(2)).copy_at,
            "127.0.0.1:" + std::to_string(copy.links->port()));
  EXPECT_EQ(original->links->original(), "");
  EXPECT_FALSE(has(one, "down 2"));
  original.reset();
  ASSERT_TRUE(fails_with(one, "refused"));
  EXPECT_TRUE(one.received.empty() && one.rows.empty());

  members_.erase(2);
  process_.nonce = 3;
  Linked& moved = start(2);
  EXPECT_TRUE(run_until(loop_, [&] {
    speak(moved);
    return one.links->reach(MemberId(2)).moved_to && !one.received.empty();
  }));
}

TEST_F(LinksTest, ALinkLeavesAnotherDirectoryWhenTheBoundOneIsBack) {
  const MemberId two(2);
  const std::uint16_t stored = ports_[two];
  Linked& one = start(1);
  one.links->set_peers({{two, {"127.0.0.1", stored}, base::Incarnation(9)}});
  const auto is_reached = [&](Linked& member) {
    return run_until(loop_, [&] {
      member.links->introduce(MemberId(1));
      one.links->send(message(1, 2, append(10)));
      return !member.received.empty();
    });
  };
  const auto others = lab::free_ports(1, 7).value();
  ports_[two] = ports_[MemberId(3)];
  process_ = {base::Incarnation(8), 1};
  ASSERT_TRUE(is_reached(start(2)));
  const auto stranger = std::move(members_[2]);
  ports_[two] = others[0];
  process_ = {base::Incarnation(9), 2};
  EXPECT_TRUE(is_reached(start(2)));
  ASSERT_TRUE(run_until(loop_, [&] {
    return one.links->reach(two).moved_to == Address{"127.0.0.1", others[0]};
  }));
  ASSERT_TRUE(run_until(loop_, [&] {
    stranger->links->send_rows(MemberId(1), "rows");
    stranger->links->send(message(2, 1, raft::Heartbeat{}));
    return one.received.size() > 1;
  }));
  EXPECT_TRUE(one.rows.empty()) << "its health reports would pass for those of the member";
}

TEST_F(LinksTest, OnlyANewerGenerationSupersedesAMemberWithData) {
  const std::optional<std::uint64_t> generations[] = {std::nullopt, 0, 1, 7};
  for (const auto own : generations) {
    for (const auto other : generations) {
      members_.clear();
      Linked& one = start(1);
      one.generation = own;
      start(2).generation = other;
      ASSERT_TRUE(run_until(loop_, [&] { return !one.events.empty(); }));
      EXPECT_EQ(one.events[0], own && other && *other > *own ? "superseded" : "up 2");
    }
  }
}

TEST_F(LinksTest, AnEmptyPeerIsAskedForItsGenerationAgain) {
  Linked &one = start(1), &two = start(2);
  one.generation = 0;
  ASSERT_TRUE(run_until(loop_, [&] {
    one.links->send(message(1, 2, append(10)));
    return has(one, "up 2") && !two.received.empty();
  }));
  two.generation = 1;
  one.links->introduce(MemberId(2));
  EXPECT_TRUE(run_until(loop_, [&] { return has(one, "superseded") && has(one, "down 2"); }));
}

TEST_F(LinksTest, ANewerGenerationAtAnotherAddressSupersedesNobody) {
  Linked& one = start(1);
  one.generation = 0;
  ports_[MemberId(2)] = ports_[MemberId(3)];
  Linked& copy = start(2);
  copy.generation = 1;
  ASSERT_TRUE(run_until(loop_, [&] {
    copy.links->introduce(MemberId(1));
    const Reach reach = one.links->reach(MemberId(2));
    return reach.failures.size() == 2 &&
           reach.failures[1].reason.find("newer generation") != std::string::npos;
  }));
  EXPECT_TRUE(one.events.empty());
}

TEST_F(LinksTest, AFlippedBitMakesNoGeneration) {
  struct Flipping final : schema::Peer::Server {
    explicit Flipping(std::uint64_t bit) : flipped(bit) {}
    kj::Promise<void> identify(IdentifyContext context) override {
      auto results = context.getResults();
      results.setCluster(kLinkedCluster.value);
      results.setMember(2);
      results.setGeneration(flipped);
      results.setGenerationChecksum(generation_checksum(MemberId(2), 0));
      return kj::READY_NOW;
    }
    std::uint64_t flipped;
  };
  const LinksOptions own = options(1, kLinkedCluster);
  for (int bit = 0; bit <= 64; ++bit) {
    schema::Peer::Client callee = kj::heap<Flipping>(bit < 64 ? std::uint64_t{1} << bit : 0);
    ASSERT_TRUE(loop_.wait(identify(callee, own, MemberId(2), false).then([&](Identified&& found) {
      EXPECT_EQ(found.generation.has_value(), bit == 64) << bit;
    }),
                           30'000));
  }
}

TEST_F(LinksTest, MessagesOfBothLanesArrive) {
  Linked& a = start(1);
  Linked& b = start(2);
  ASSERT_TRUE(run_until(loop_, [&] { return has(a, "up 2") && has(b, "up 1"); }));
  // The connection for entries may come up a little later than the one for heartbeats.
  ASSERT_TRUE(run_until(loop_, [&] {
    a.links->send(message(1, 2, append(1000)));
    a.links->send(message(1, 2, raft::Heartbeat{}));
    bool bulk = false, liveness = false;
    for (const auto& each : b.received) {
      (std::holds_alternative<raft::AppendEntries>(each.body) ? bulk : liveness) = true;
    }
    return bulk && liveness;
  }));
  for (const auto& each : b.received) {
    EXPECT_EQ(each.from, MemberId(1));
    EXPECT_EQ(each.term, base::Term(3));
    if (const auto* body = std::get_if<raft::AppendEntries>(&each.body)) {
      EXPECT_EQ(body->entries.at(0)->payload, std::string(1000, 'p'));
    }
  }
}

TEST_F(LinksTest, RowsArriveAsTheyWere) {
  Linked& a = start(1);
  Linked& b = start(2);
  ASSERT_TRUE(run_until(loop_, [&] { return has(a, "up 2") && has(b, "up 1"); }));
  const std::string rows("any\0bytes", 9);
  a.links->send_rows(MemberId(2), rows);
  a.links->send_rows(MemberId(2), "");
  a.links->send_rows(MemberId(9), "to nobody");
  ASSERT_TRUE(run_until(loop_, [&] { return b.rows.size() == 2; }));
  EXPECT_EQ(b.rows[0], std::pair(MemberId(1), rows));
  EXPECT_EQ(b.rows[1], std::pair(MemberId(1), std::string()));
}

TEST_F(LinksTest, RowsOfAnotherClusterAreRefusedAndCounted) {
  Linked& a = start(1);
  auto client = connect(loop_, {"127.0.0.1", a.links->port()});
  auto request = client->bootstrap().castAs<schema::Peer>().observeRequest();
  request.setCluster(78);
  request.setFrom(2);
  request.setTo(1);
  request.setChecksum(rows_checksum(""));
  ASSERT_TRUE(loop_.wait(request.send().ignoreResult(), kPatienceMs));
  EXPECT_EQ(a.links->counters(MemberId(2)).refused, 1u);
  EXPECT_TRUE(a.rows.empty());
}

TEST_F(LinksTest, ALostPeerIsReportedOnceAndComesBack) {
  Linked& a = start(1);
  start(2);
  ASSERT_TRUE(run_until(loop_, [&] { return has(a, "up 2"); }));
  members_.erase(2);
  ASSERT_TRUE(run_until(loop_, [&] { return has(a, "down 2"); }));
  start(2);
  ASSERT_TRUE(run_until(loop_, [&] { return a.events.size() >= 3; }));
  EXPECT_EQ(a.events, (std::vector<std::string>{"up 2", "down 2", "up 2"}));
}

/// A restarted member heard from the others only after their backoff. A rolling restart then
/// stopped the next one while this one still got no entries.
TEST_F(LinksTest, APeerThatConnectsIsDialledAtOnceOnBothLanes) {
  backoff_ms_ = 3'600'000;
  Linked& a = start(1);
  (void)loop_.wait(kj::NEVER_DONE, 200);  // its first dials fail
  Linked& b = start(2);
  ASSERT_TRUE(run_until(loop_, [&] { return has(b, "up 1"); }));
  b.links->introduce(MemberId(1));
  ASSERT_TRUE(run_until(loop_, [&] { return has(a, "up 2"); }));
  EXPECT_TRUE(run_until(loop_, [&] {
    a.links->send(message(1, 2, append(10)));
    return !b.received.empty();
  }));
}

/// A member has moved while this one was down. So this one has its old address, and can only learn
/// the new one from the member itself.
TEST_F(LinksTest, AMemberIsAlsoTriedWhereItSaysThatItIs) {
  Linked& moved = start(2);
  std::swap(ports_[MemberId(2)], ports_[MemberId(3)]);  // nobody listens there
  Linked& old = start(1);
  std::swap(ports_[MemberId(2)], ports_[MemberId(3)]);
  ASSERT_TRUE(run_until(loop_, [&] { return has(moved, "up 1"); }));
  EXPECT_FALSE(has(old, "up 2"));
  moved.links->introduce(MemberId(1));
  EXPECT_TRUE(run_until(loop_, [&] { return has(old, "up 2"); }));
}

TEST_F(LinksTest, AnotherClustersMessagesAreRefusedAndCounted) {
  Linked& a = start(1);
  auto client = connect(loop_, {"127.0.0.1", a.links->port()});
  auto peer = client->bootstrap().castAs<schema::Peer>();
  for (const std::uint64_t from : {2, 9}) {
    auto request = peer.deliverRequest();
    encode(message(from, 1, raft::Heartbeat{}), base::ClusterId(78), request.initEnvelope());
    ASSERT_TRUE(loop_.wait(request.send().ignoreResult(), kPatienceMs));
  }
  EXPECT_EQ(a.links->counters(MemberId(2)).refused, 1u);
  EXPECT_EQ(a.links->refused_from_strangers(), 1u);
  EXPECT_TRUE(a.received.empty());
}

TEST_F(LinksTest, ADamagedEnvelopeIsRefusedAndCounted) {
  Linked& a = start(1);
  auto client = connect(loop_, {"127.0.0.1", a.links->port()});
  auto peer = client->bootstrap().castAs<schema::Peer>();
  const auto send = [&](bool damaged) {
    auto request = peer.deliverRequest();
    auto envelope = request.initEnvelope();
    encode(message(2, 1, append(100)), kLinkedCluster, envelope);
    if (damaged) envelope.getBody()[150] ^= 1;
    return loop_.wait(request.send().ignoreResult(), kPatienceMs);
  };
  ASSERT_TRUE(send(false));
  EXPECT_EQ(a.received.size(), 1u);
  ASSERT_TRUE(send(true));
  EXPECT_EQ(a.received.size(), 1u);
  EXPECT_EQ(a.links->counters(MemberId(2)).received, 1u);
  EXPECT_EQ(a.links->counters(MemberId(2)).refused, 1u);
}

/// Accepts connections and never answers, as the kernel does for a stopped process.
class DeafListener {
 public:
  DeafListener(Loop& loop, std::uint16_t port, bool drops = false) {
    auto listening = Listener::listen(loop, {"127.0.0.1", port}, 1000,
                                      [this, drops](std::shared_ptr<Socket> socket) {
                                        if (!drops) held_.push_back(std::move(socket));
                                      });
    CHECK(listening.is_ok(), listening.status().to_string());
    listener_ = std::move(listening).value();
  }
  std::uint64_t accepted() const { return listener_->counters().accepted; }

 private:
  std::vector<std::shared_ptr<Socket>> held_;
  std::unique_ptr<Listener> listener_;
};

TEST_F(LinksTest, ADeafPeerIsNotUpAndPinsNoMoreThanTheBound) {
  queue_bytes_ = 256 * 1024;
  silent_ms_ = 300;
  DeafListener deaf(loop_, ports_[MemberId(2)]);
  Linked& a = start(1);
  const auto counters = [&] { return a.links->counters(MemberId(2)); };
  const auto send = [&] { a.links->send(message(1, 2, append(16 * 1024))); };
  ASSERT_TRUE(run_until(loop_, [&] {
    send();
    return counters().sent > 0;
  }));
  for (int i = 0; i < 200; ++i) send();
  EXPECT_LE(counters().sent * 16 * 1024, queue_bytes_);
  // Both connections are given up and dialled again, twice.
  ASSERT_TRUE(run_until(loop_, [&] { return deaf.accepted() >= 6; }));
  EXPECT_TRUE(a.events.empty());
}

TEST_F(LinksTest, EachFailureToReachAPeerHasItsReason) {
  silent_ms_ = 300;
  const std::uint16_t port = ports_[MemberId(2)];
  Linked& a = start(1);
  EXPECT_TRUE(fails_with(a, "refused"));
  EXPECT_EQ(a.links->reach(MemberId(2)).failures.at(0).address.port, port);
  for (const bool drops : {true, false}) {
    const DeafListener other(loop_, port, drops);
    EXPECT_TRUE(fails_with(a, drops ? "hangs up" : "does not answer"));
  }
  start(2, base::ClusterId(78));
  EXPECT_TRUE(fails_with(a, "another cluster"));
  members_.erase(2);
  std::swap(ports_[MemberId(2)], ports_[MemberId(3)]);
  start(3);
  EXPECT_TRUE(fails_with(a, "another member"));
  members_.erase(3);
  EXPECT_TRUE(a.events.empty());
  std::swap(ports_[MemberId(2)], ports_[MemberId(3)]);
  start(2);
  ASSERT_TRUE(run_until(loop_, [&] { return has(a, "up 2"); }));
  EXPECT_TRUE(a.links->reach(MemberId(2)).failures.empty());
}

TEST_F(LinksTest, ThePortOfAPeerThatHasAnsweredIsNotDoubted) {
  const std::uint16_t port = ports_[MemberId(2)];
  Linked& a = start(1);
  {
    const DeafListener other(loop_, port, true);
    EXPECT_TRUE(fails_with(a, "peer port"));
  }
  start(2);
  ASSERT_TRUE(run_until(loop_, [&] { return has(a, "up 2"); }));
  members_.erase(2);
  const DeafListener other(loop_, port, true);
  ASSERT_TRUE(fails_with(a, "hangs up"));
  EXPECT_EQ(a.links->reach(MemberId(2)).failures.at(0).reason, "it hangs up without an answer");
}

TEST_F(LinksTest, APeerIsFoundAtItsFirstAddressIfAnotherHasTakenTheStoredOne) {
  Linked& a = start(1);
  start(3);
  a.links->set_peers({{MemberId(2), {"127.0.0.1", ports_[MemberId(3)]}}});
  ASSERT_TRUE(run_until(loop_, [&] { return a.links->reach(MemberId(2)).failures.size() == 2; }));
  start(2);
  ASSERT_TRUE(run_until(loop_, [&] { return has(a, "up 2"); }));
  EXPECT_EQ(a.links->reach(MemberId(2)).moved_to, (Address{"127.0.0.1", ports_[MemberId(2)]}));
}

TEST_F(LinksTest, APeerThatAnswersAtBothAddressesHasNotMoved) {
  Linked& a = start(1);
  a.links->set_peers({{MemberId(2), {"localhost", ports_[MemberId(2)]}}});
  for (std::size_t failures : {1, 2}) {  // so the next dial goes to each of the two
    ASSERT_TRUE(
        run_until(loop_, [&] { return a.links->reach(MemberId(2)).failures.size() >= failures; }));
    start(2);
    ASSERT_TRUE(run_until(loop_, [&] { return !a.events.empty() && a.events.back() == "up 2"; }));
    EXPECT_FALSE(a.links->reach(MemberId(2)).moved_to);
    members_.erase(2);
  }
}

TEST_F(LinksTest, APeerThatDropsConnectionsIsNotDialledWithoutPause) {
  DeafListener drops(loop_, ports_[MemberId(2)], true);
  const auto begin = std::chrono::steady_clock::now();
  Linked& a = start(1);
  ASSERT_TRUE(run_until(loop_, [&] { return drops.accepted() >= 4; }));
  loop_.wait(kj::NEVER_DONE, 1000);
  const std::chrono::duration<double> took_s = std::chrono::steady_clock::now() - begin;
  // Each of the two connections pauses for 20, 40, 80 and so on up to 500 ms, with some jitter.
  // Without growing pauses there would be a hundred dials a second.
  EXPECT_LE(static_cast<double>(drops.accepted()), 20 + 9 * took_s.count());
  EXPECT_TRUE(a.events.empty());
}

/// The resolver never answers, so each dial takes all of its time. With 100 ms each, and pauses of
/// 1 ms, the two connections would be dialled twenty times a second.
TEST_F(LinksTest, ADialThatTimesOutGetsUpToFourTimesAsLong) {
  NameFaults faults;
  faults.hang.set(0, base::FaultSwitch::kForever);
  loop_.names().meet(&faults);
  LinksOptions far = options(1, kLinkedCluster);
  far.peers = {{MemberId(2), {"far.test", 1}}};
  far.dial_timeout_ms = 100;
  far.backoff_ms = far.backoff_max_ms = 1;
  const auto begin = std::chrono::steady_clock::now();
  const auto links = Links::start(loop_, far, {});
  ASSERT_TRUE(run_until(loop_, [&] { return faults.hang.hits() >= 10; }));
  EXPECT_GE(std::chrono::steady_clock::now() - begin, std::chrono::milliseconds(1000));
}

TEST_F(LinksTest, OnlySilenceWithSomethingUnderWayEndsALink) {
  silent_ms_ = 300;
  auto peer = std::make_unique<EchoServer>(loop_, ConnectionLimits{.reads_packed = true}, 100,
                                           ports_[MemberId(2)]);
  Linked& a = start(1);
  ASSERT_TRUE(run_until(loop_, [&] { return has(a, "up 2"); }));
  loop_.wait(kj::NEVER_DONE, 700);
  EXPECT_EQ(a.events, (std::vector<std::string>{"up 2"}))
      << "silence must not end a link while no answer is expected";
  peer->counts->hold = true;
  a.links->send(message(1, 2, raft::Heartbeat{}));
  const auto begin = std::chrono::steady_clock::now();
  ASSERT_TRUE(run_until(loop_, [&] { return has(a, "down 2"); }));
  EXPECT_GE(std::chrono::steady_clock::now() - begin, std::chrono::milliseconds(200));
}

TEST_F(LinksTest, ALoopThatSleptBlamesNobody) {
  silent_ms_ = 300;
  Linked& a = start(1);
  Linked& b = start(2);
  ASSERT_TRUE(run_until(loop_, [&] { return has(a, "up 2"); }));
  a.links->send(message(1, 2, raft::Heartbeat{}));
  std::this_thread::sleep_for(std::chrono::milliseconds(700));  // like a process that was paused
  ASSERT_TRUE(run_until(loop_, [&] { return b.received.size() == 1; }));
  loop_.wait(kj::NEVER_DONE, 200);
  EXPECT_FALSE(has(a, "down 2"));
}

TEST_F(LinksTest, FailedCallsMakeRoomInTheQueue) {
  queue_bytes_ = 256 * 1024;
  silent_ms_ = 60000;  // so that the connection is not replaced
  EchoServer peer(loop_, ConnectionLimits{.reads_packed = true}, 100, ports_[MemberId(2)]);
  peer.counts->fail = true;
  Linked& a = start(1);
  for (std::uint64_t i = 1; i <= 40; ++i) {
    ASSERT_TRUE(run_until(loop_, [&] {
      if (peer.counts->delivered >= i) return true;
      if (a.links->counters(MemberId(2)).sent < i) {
        a.links->send(message(1, 2, append(100 * 1024)));
      }
      return false;
    })) << i;
  }
}

TEST_F(LinksTest, AMemberMayGoWithMessagesUnderWay) {
  for (int round = 0; round < 6; ++round) {
    Linked& a = start(1);
    Linked& b = start(2);
    ASSERT_TRUE(run_until(loop_, [&] { return has(a, "up 2") && has(b, "up 1"); }));
    for (int i = 0; i < 20; ++i) {
      a.links->send(message(1, 2, append(10'000)));
      b.links->send(message(2, 1, raft::Heartbeat{}));
    }
    if (round % 2 == 0) loop_.wait(kj::evalLast([] {}), kPatienceMs);
    members_.erase(round % 3 == 0 ? 1 : 2);
    if (round % 2 == 0) loop_.wait(kj::evalLast([] {}), kPatienceMs);
    members_.clear();
  }
}

/// A member with its own thread and loop.
class ThreadMember {
 public:
  explicit ThreadMember(LinksOptions options) : options_(std::move(options)) {
    thread_ = std::thread([this] { run(); });
    await([this] { return loop_ != nullptr; });
  }
  ~ThreadMember() {
    loop_->stop();
    thread_.join();
  }
  bool await(const std::function<bool()>& condition) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::milliseconds(kPatienceMs), condition);
  }
  int ups(std::uint64_t peer) { return count(ups_, peer); }
  int downs(std::uint64_t peer) { return count(downs_, peer); }
  int received(std::uint64_t peer) { return count(received_, peer); }
  void send(raft::Message message) {
    loop_->post([this, message = std::move(message)] { links_->send(message); });
  }

 private:
  void run() {
    Loop loop;
    const auto note = [this](std::map<std::uint64_t, int>& counts) {
      return [this, &counts](MemberId peer) {
        std::lock_guard lock(mutex_);
        ++counts[peer.value];
        changed_.notify_all();
      };
    };
    auto links = Links::start(
        loop, options_,
        {.message = [note = note(received_)](raft::Message message) { note(message.from); },
         .rows = {},
         .link_up = note(ups_),
         .link_down = note(downs_)});
    CHECK(links.is_ok(), links.status().to_string());
    links_ = std::move(links).value();
    {
      std::lock_guard lock(mutex_);
      loop_ = &loop;
      changed_.notify_all();
    }
    loop.run();
    links_.reset();
  }

  /// May also be called in the condition of await(), which already holds the lock.
  int count(std::map<std::uint64_t, int>& counts, std::uint64_t peer) {
    std::lock_guard lock(mutex_);
    return counts[peer];
  }

  const LinksOptions options_;
  std::unique_ptr<Links> links_;
  std::recursive_mutex mutex_;
  std::condition_variable_any changed_;
  Loop* loop_ = nullptr;
  std::map<std::uint64_t, int> ups_, downs_, received_;
  std::thread thread_;
};

TEST_F(LinksTest, ThreeLoopsLoseOneAndFindItAgain) {
  std::map<std::uint64_t, std::unique_ptr<ThreadMember>> members;
  for (std::uint64_t id = 1; id <= 3; ++id) {
    members[id] = std::make_unique<ThreadMember>(options(id, kLinkedCluster));
  }
  for (auto& [id, member] : members) {
    ASSERT_TRUE(member->await([&] {
      int up = 0;
      for (std::uint64_t peer = 1; peer <= 3; ++peer) up += member->ups(peer);
      return up == 2;
    }));
  }
  auto& first = *members[1];
  auto& second = *members[2];
  auto quickest = std::chrono::steady_clock::duration::max();
  for (int round = 1; round <= 3; ++round) {
    const auto begin = std::chrono::steady_clock::now();
    members[3].reset();
    ASSERT_TRUE(first.await([&] { return first.downs(3) == round; }));
    ASSERT_TRUE(second.await([&] { return second.downs(3) == round; }));
    quickest = std::min(quickest, std::chrono::steady_clock::now() - begin);
    members[3] = std::make_unique<ThreadMember>(options(3, kLinkedCluster));
    // Both other members must have found it again, or they could not lose it in the next round.
    ASSERT_TRUE(first.await([&] { return first.ups(3) == round + 1; }));
    ASSERT_TRUE(second.await([&] { return second.ups(3) == round + 1; }));
    first.send(message(1, 3, raft::Heartbeat{}));
    ASSERT_TRUE(members[3]->await([&] { return members[3]->received(1) == 1; }));
  }
  // The end of the connection was noticed at once, though nothing was being sent.
  EXPECT_LT(quickest, std::chrono::milliseconds(1000));
  EXPECT_EQ(first.downs(2), 0);
  EXPECT_EQ(second.downs(1), 0);
}

}  // namespace
}  // namespace net::peer
