// Certificates: who may connect to whom. All of it runs on real sockets, on one loop. A listener
// keeps the certificates that the loop had when it was made, so the test can be somebody else
// afterwards.
#include "net/tls.h"

#include <filesystem>
#include <fstream>
#include <string>

#include <gtest/gtest.h>

#include "base/clock.h"
#include "base/identity.h"
#include "net/authority.h"
#include "net/peer/codec.h"
#include "net/peer/links.h"
#include "tests/net/echo.h"

namespace net {
namespace {

class TlsTest : public testing::Test {
 protected:
  TlsTest() {
    std::string pattern = testing::TempDir() + "tls-XXXXXX";
    CHECK(::mkdtemp(pattern.data()) != nullptr);
    folder_ = pattern;
  }
  ~TlsTest() override { std::filesystem::remove_all(folder_); }

  /// Writes a folder of certificates, and returns its path. An older one of that name is replaced.
  std::string issue(const CertificateTexts& authority, CertificateOptions options) {
    const auto made = make_certificate(authority, options);
    CHECK(made.is_ok(), made.status().to_string());
    const std::string path = folder_ + "/" + options.name;
    std::filesystem::create_directories(path);
    std::ofstream(path + "/ca.crt") << authority.certificate;
    std::ofstream(path + "/tls.crt") << made->certificate;
    std::ofstream(path + "/tls.key") << made->key;
    return path;
  }
  std::shared_ptr<Credentials> member(const std::string& name) {
    return Credentials::load(issue(authority_, {.is_member = true, .name = name})).value();
  }
  std::shared_ptr<Credentials> client(const std::string& name) {
    return Credentials::load(issue(authority_, {.name = name})).value();
  }

  /// Calls the server. Returns why that failed, from the view of both sides; empty if it worked.
  std::string call(const EchoServer& server, const std::string& awaited = "") {
    std::string why;
    try {
      auto rpc = connect(loop_, server.address());
      if (loop_.wait(deliver(rpc->bootstrap().castAs<schema::Peer>(), 300'000), kPatienceMs))
        return "";
    } catch (const kj::Exception& exception) {
      why = exception.getDescription().cStr();
    }
    // The server may find out a little later than this client.
    const auto both = [&] { return why + " / " + server.listener->counters().stranger; };
    (void)run_until(loop_, [&] { return both().find(awaited) != std::string::npos; });
    return both();
  }
  void expect_refusal(const EchoServer& server, const std::string& reason) {
    const std::string why = call(server, reason);
    EXPECT_NE(why.find(reason), std::string::npos) << why;
    EXPECT_EQ(server.counts->delivered, 0u);
  }

  const CertificateTexts authority_ = make_authority("demo", 30).value();
  std::string folder_;
  Loop loop_;
};

TEST_F(TlsTest, CallsOfAllSizesArriveEncrypted) {
  loop_.set_credentials(member("n1"));
  EchoServer server(loop_, {});
  loop_.set_credentials(client("alice"));
  auto rpc = connect(loop_, server.address());
  auto peer = rpc->bootstrap().castAs<schema::Peer>();
  std::uint64_t bytes = 0;
  for (const std::size_t size : {0u, 1u, 4096u, 65536u, 3000000u}) {
    ASSERT_TRUE(loop_.wait(deliver(peer, size), kPatienceMs)) << size;
    EXPECT_EQ(server.counts->body_bytes, bytes += size);
  }
  ASSERT_EQ(server.sockets.size(), 1u);
  const Identity* other = server.sockets[0].lock()->other();
  ASSERT_NE(other, nullptr);
  EXPECT_EQ(other->name, "alice");
  EXPECT_FALSE(other->is_member);
}

TEST_F(TlsTest, WhoHasNoCertificateOfTheClusterIsRefused) {
  loop_.set_credentials(member("n1"));
  EchoServer server(loop_, {});
  loop_.set_credentials(nullptr);
  expect_refusal(server, "does not use TLS");
  expect_refusal(server, "the port there speaks TLS: give certificates with --certs");

  const CertificateTexts other = make_authority("demo", 30).value();
  loop_.set_credentials(Credentials::load(issue(other, {.name = "mallory"})).value());
  expect_refusal(server, "was not accepted");

  loop_.set_credentials(Credentials::load(issue(authority_, {.name = "late", .days = 0})).value());
  expect_refusal(server, "'late' expired at ");
  loop_.set_credentials(client("alice"));
  EXPECT_EQ(call(server), "");
}

TEST_F(TlsTest, AClientCannotPassForAMember) {
  loop_.set_credentials(client("alice"));
  EchoServer server(loop_, {});
  loop_.set_credentials(member("n1"));
  expect_refusal(server, "the certificate of 'alice' was not accepted");
}

TEST_F(TlsTest, SomebodyWhoDoesNotUseTlsIsNamedAsSuch) {
  EchoServer server(loop_, {});
  loop_.set_credentials(client("alice"));
  expect_refusal(server, "the port there does not use TLS, and this side does");
}

TEST_F(TlsTest, ARevokedCertificateIsRefusedAlsoOnOpenConnections) {
  const auto credentials = member("n1");
  loop_.set_credentials(credentials);
  EchoServer server(loop_, {});
  std::vector<std::unique_ptr<RpcClient>> open;
  for (const auto& each : {client("alice"), client("bob"), member("n2"), member("n3")}) {
    loop_.set_credentials(each);
    open.push_back(connect(loop_, server.address()));
    ASSERT_TRUE(
        loop_.wait(deliver(open.back()->bootstrap().castAs<schema::Peer>(), 1), kPatienceMs));
  }
  Revocations revoked;
  revoked.add_certificate(server.sockets[1].lock()->other()->serial);
  revoked.add_member(base::member_id_of("demo", "n3"));
  credentials->refuse(Revocations(revoked.text()));
  EXPECT_TRUE(run_until(loop_, [&] { return server.open_connections() == 2; }));
  EXPECT_TRUE(server.sockets[0].lock()->open()) << "alice has done nothing";
  EXPECT_TRUE(server.sockets[2].lock()->open()) << "n2 is still a member";

  for (const auto& [name, reason] : {std::pair{"bob", "the certificate of 'bob' was revoked"},
                                     {"n3", "'n3' was removed from the cluster"}}) {
    loop_.set_credentials(Credentials::load(folder_ + "/" + name).value());
    EXPECT_NE(call(server, reason).find(reason), std::string::npos) << reason;
  }
  loop_.set_credentials(client("bob"));
  EXPECT_EQ(call(server), "") << "a new certificate for the same name should be accepted";
}

/// Credentials whose clock is so far ahead.
std::shared_ptr<Credentials> ahead(std::shared_ptr<Credentials> credentials,
                                   const std::int64_t& days) {
  credentials->read_time_with(
      [&days] { return base::wall_ms() + static_cast<std::uint64_t>(days * 86'400'000); });
  return credentials;
}

TEST_F(TlsTest, AnOpenConnectionEndsWithItsCertificate) {
  std::int64_t days = 0;
  loop_.set_credentials(ahead(member("n1"), days));
  EchoServer server(loop_, {});
  loop_.set_credentials(client("alice"));
  const auto open = connect(loop_, server.address());
  ASSERT_TRUE(loop_.wait(deliver(open->bootstrap().castAs<schema::Peer>(), 1), kPatienceMs));
  days = 300;
  (void)loop_.wait(loop_.timer().afterDelay(500 * kj::MILLISECONDS), kPatienceMs);
  EXPECT_EQ(server.open_connections(), 1u);
  days = 400;
  EXPECT_TRUE(run_until(loop_, [&] { return server.open_connections() == 0; }));
}

/// n3 takes valid certificates for expired, or for not valid yet. Both sides know with whom they do
/// not agree, whoever connects.
TEST_F(TlsTest, AWrongClockIsNoticedOnBothSides) {
  for (const std::int64_t days : {400, -400}) {
    const auto n1 = member("n1"), n3 = ahead(member("n3"), days);
    loop_.set_credentials(n1);
    EchoServer right(loop_, {});
    loop_.set_credentials(n3);
    EchoServer wrong(loop_, {});
    EXPECT_NE(call(right).find("by the clock of this machine it is"), std::string::npos);
    EXPECT_EQ(n3->disputes(Dispute::kExpired), std::vector<std::string>{"n1"});
    EXPECT_EQ(n1->disputes(Dispute::kTime), std::vector<std::string>{})
        << "n1 cannot know yet who refuses its certificate";
    loop_.set_credentials(n1);
    const std::string why = call(wrong);
    EXPECT_NE(why.find("one clock is wrong: 'n3' takes the certificate of 'n1' for expired"),
              std::string::npos)
        << why;
    EXPECT_EQ(n1->disputes(Dispute::kTime), std::vector<std::string>{"n3"});
  }
}

/// n2 has an expired certificate, or somebody shows it who has only found it. The clock of n2 is
/// right.
TEST_F(TlsTest, AnExpiredCertificateIsNoWrongClock) {
  const auto n1 = member("n1");
  const auto n2 =
      Credentials::load(issue(authority_, {.is_member = true, .name = "n2", .days = 0})).value();
  loop_.set_credentials(n1);
  EchoServer port_of_n1(loop_, {});
  loop_.set_credentials(n2);
  EchoServer port_of_n2(loop_, {});
  expect_refusal(port_of_n1, "'n2' expired at ");
  for (const Dispute about : {Dispute::kTime, Dispute::kExpired})
    EXPECT_EQ(n1->disputes(about), std::vector<std::string>{}) << "n1 cannot know who has called";
  EXPECT_EQ(n2->disputes(Dispute::kTime), std::vector<std::string>{});
  loop_.set_credentials(n1);
  expect_refusal(port_of_n2, "'n2' expired at ");
  EXPECT_EQ(n1->disputes(Dispute::kExpired), std::vector<std::string>{"n2"});
  EXPECT_EQ(n1->disputes(Dispute::kTime), std::vector<std::string>{});
}

TEST_F(TlsTest, ConnectionsThatSayNothingKeepNobodyOut) {
  loop_.set_credentials(member("n1"));
  EchoServer server(loop_, {});
  std::vector<std::unique_ptr<RawClient>> silent;
  for (int i = 0; i < 600; ++i) silent.push_back(std::make_unique<RawClient>(server.address()));
  loop_.set_credentials(client("alice"));
  EXPECT_EQ(call(server), "");
  EXPECT_EQ(server.listener->counters().refused, 0u);
  EXPECT_GE(server.listener->counters().strangers, 600u - 512u) << "all handshakes were kept";
}

TEST_F(TlsTest, AProbeThatSendsNoByteIsNoFailedHandshake) {
  loop_.set_credentials(member("n1"));
  EchoServer server(loop_, {});
  for (int i = 0; i < 5; ++i) const RawClient probe(server.address());
  EXPECT_EQ(call(server), "");
  EXPECT_EQ(server.listener->counters().strangers, 0u);
}

/// Another machine opens connections without end, and says nothing on them.
TEST_F(TlsTest, AFloodOfOneMachineIsOnlyInItsOwnWay) {
  loop_.set_credentials(member("n1"));
  EchoServer server(loop_, {});
  RawClient slow(server.address());  // has begun before the flood, and takes its time
  std::vector<std::unique_ptr<RawClient>> flood;
  for (int i = 0; i < 600; ++i)
    flood.push_back(std::make_unique<RawClient>(server.address(), "127.0.0.2"));
  ASSERT_TRUE(run_until(loop_, [&] { return server.listener->counters().strangers >= 600 - 512; }));
  EXPECT_FALSE(slow.closed());
  loop_.set_credentials(client("alice"));
  EXPECT_EQ(call(server), "");
}

TEST_F(TlsTest, AnInjectedFaultLetsAShareOfTheHandshakesFail) {
  base::FaultSwitch fault;
  const auto credentials = member("n1");
  credentials->meet(&fault);
  loop_.set_credentials(credentials);
  EchoServer server(loop_, {});
  loop_.set_credentials(client("alice"));
  fault.set(30, base::FaultSwitch::kForever);
  int failed = 0;
  for (int i = 0; i < 20; ++i) failed += call(server).empty() ? 0 : 1;
  EXPECT_NEAR(failed, 6, 1);
  EXPECT_EQ(fault.hits(), static_cast<std::uint64_t>(failed));
}

TEST_F(TlsTest, NewCertificatesAreTakenWhileConnectionsStay) {
  const auto credentials = member("n1");
  loop_.set_credentials(credentials);
  EchoServer server(loop_, {});
  loop_.set_credentials(client("alice"));
  auto old = connect(loop_, server.address());
  EXPECT_FALSE(credentials->refresh().value()) << "nothing has changed";
  const std::uint64_t expires_s = credentials->expires_s();
  issue(authority_, {.is_member = true, .name = "n1", .days = 2000});
  EXPECT_TRUE(credentials->refresh().value());
  EXPECT_GT(credentials->expires_s(), expires_s + 1000 * 86400);
  EXPECT_EQ(call(server), "");
  EXPECT_TRUE(loop_.wait(deliver(old->bootstrap().castAs<schema::Peer>(), 10), kPatienceMs));
  std::ofstream(folder_ + "/n1/tls.crt") << "half a file";
  EXPECT_FALSE(credentials->refresh().is_ok());
  EXPECT_EQ(call(server), "") << "the certificates from before should still be in use";

  issue(authority_, {.is_member = true, .name = "n2"});
  for (const char* file : {"/tls.crt", "/tls.key"}) {
    std::filesystem::copy_file(folder_ + "/n2" + file, folder_ + "/n1" + file,
                               std::filesystem::copy_options::overwrite_existing);
  }
  EXPECT_EQ(credentials->refresh().status().code(), base::Code::kInvalidArgument);
  EXPECT_EQ(credentials->own().name, "n1") << "a member never becomes another one";
}

/// A client such as `holdfast lock` may run for longer than its certificate lasts.
TEST_F(TlsTest, AClientTakesItsNewCertificateByItself) {
  loop_.set_credentials(member("n1"));
  EchoServer server(loop_, {});
  const auto alice = Credentials::load(issue(authority_, {.name = "alice", .days = 0})).value();
  issue(authority_, {.name = "alice"});
  loop_.set_credentials(alice);
  expect_refusal(server, "'alice' expired at ");
  alice->refresh_by_itself();
  EXPECT_EQ(call(server), "");
}

/// One message of a valid member that claims to come from another one.
TEST_F(TlsTest, AMemberSpeaksOnlyForItself) {
  const auto id = [](const std::string& name) { return base::member_id_of("demo", name); };
  loop_.set_credentials(member("n1"));
  std::vector<base::MemberId> heard;
  peer::LinksOptions options;
  options.cluster = base::cluster_id_of("demo");
  options.self = id("n1");
  options.listen = {"127.0.0.1", 0};
  const auto links =
      peer::Links::start(loop_, options,
                         {.message = [&](raft::Message message) { heard.push_back(message.from); },
                          .rows = {},
                          .link_up = [](base::MemberId) {},
                          .link_down = [](base::MemberId) {}});
  ASSERT_TRUE(links.is_ok()) << links.status().to_string();
  loop_.set_credentials(member("n2"));
  auto rpc = connect(loop_, {"127.0.0.1", links.value()->port()});
  auto peer = rpc->bootstrap().castAs<schema::Peer>();
  for (const char* claimed : {"n3", "n2"}) {
    raft::Message message;
    message.from = id(claimed);
    message.to = id("n1");
    message.term = base::Term(5);
    message.body = raft::TimeoutNow{};
    auto request = peer.deliverRequest();
    peer::encode(message, options.cluster, request.initEnvelope());
    ASSERT_TRUE(loop_.wait(request.send().ignoreResult(), kPatienceMs));
  }
  EXPECT_EQ(heard, std::vector{id("n2")});
  EXPECT_EQ(links.value()->refused_from_strangers(), 1u);

  loop_.set_credentials(client("alice"));
  EXPECT_THROW(
      {
        auto stranger = connect(loop_, {"127.0.0.1", links.value()->port()});
        loop_.wait(deliver(stranger->bootstrap().castAs<schema::Peer>(), 1), kPatienceMs);
      },
      kj::Exception);
  EXPECT_TRUE(run_until(loop_, [&] {
    return links.value()->refused_certificate().find("'alice' is not a member") !=
           std::string::npos;
  })) << links.value()->refused_certificate();
}

/// Of two members only one has certificates. The one that dials says why they do not connect.
TEST_F(TlsTest, MembersSayThatOnlyOneOfThemSpeaksTls) {
  const peer::Links::Callbacks callbacks{.message = [](raft::Message) {},
                                         .rows = {},
                                         .link_up = [](base::MemberId) {},
                                         .link_down = [](base::MemberId) {}};
  peer::LinksOptions options;
  options.cluster = base::cluster_id_of("demo");
  options.listen = {"127.0.0.1", 0};
  for (const bool dials_plain : {true, false}) {
    const auto credentials = member("n1");
    loop_.set_credentials(dials_plain ? credentials : nullptr);
    options.self = base::member_id_of("demo", "n1");
    options.peers = {};
    const auto n1 = peer::Links::start(loop_, options, callbacks);
    ASSERT_TRUE(n1.is_ok());
    loop_.set_credentials(dials_plain ? nullptr : member("n2"));
    options.peers = {{options.self, {"127.0.0.1", n1.value()->port()}}};
    options.self = base::member_id_of("demo", "n2");
    const auto n2 = peer::Links::start(loop_, options, callbacks);
    ASSERT_TRUE(n2.is_ok());
    const char* const why = dials_plain ? "speaks TLS: give certificates" : "does not use TLS";
    EXPECT_TRUE(run_until(loop_, [&] {
      return n2.value()->refused_certificate().find(why) != std::string::npos;
    })) << n2.value()->refused_certificate();
  }
}

TEST(Authority, RefusesWhatCannotBeInACertificate) {
  EXPECT_FALSE(make_authority("", 1).is_ok());
  EXPECT_FALSE(make_authority(std::string(65, 'x'), 1).is_ok());
  const CertificateTexts authority = make_authority("demo", 1).value();
  for (const char* host : {"", "a,IP:10.0.0.1", "a b", "@section"})
    EXPECT_FALSE(make_certificate(authority, {.name = "n", .hosts = {host}}).is_ok()) << host;
  EXPECT_TRUE(
      make_certificate(authority, {.name = "n", .hosts = {"db-1.example.org", "::1"}}).is_ok());
  EXPECT_FALSE(make_certificate({"", ""}, {.name = "n"}).is_ok());
}

}  // namespace
}  // namespace net
