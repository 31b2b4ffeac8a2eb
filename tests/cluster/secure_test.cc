// A cluster whose members and clients have certificates.
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>

#include "net/authority.h"
#include "net/connection.h"
#include "net/socket.h"
#include "net/tls.h"
#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/socket.h"

namespace cluster {
namespace {

/// The programs that this test starts get the certificate of a client by HOLDFAST_CERTS. The test
/// itself uses the same one.
class Secure : public testing::Test {
 protected:
  void SetUp() override {
    nodes_ = std::make_unique<Nodes>(3, std::vector<std::string>{"--certs", certs_},
                                     [this](Nodes& nodes) { issue(nodes); });
    ASSERT_TRUE(nodes_->wait_ready());
  }
  void TearDown() override {
    ::unsetenv("HOLDFAST_CERTS");
    net::set_process_credentials(nullptr);
  }
  static Ended cert(std::vector<std::string> words) {
    words.insert(words.begin(), {holdfast_path(), "cert"});
    return run(words);
  }
  void issue(Nodes& nodes) {
    nodes.members().options().etcd = true;
    Ended made = cert({"ca", "--cluster-token", nodes.token(), "--dir", certs_});
    for (std::size_t i = 0; i < nodes.size() && made.exit_code == 0; ++i)
      made = cert({"member", nodes.name(i), "--dir", certs_});
    if (made.exit_code == 0) made = cert({"client", "alice", "--dir", certs_});
    ASSERT_EQ(made.exit_code, 0) << made.err;
    const std::string own = certs_ + "/alice";
    ::setenv("HOLDFAST_CERTS", own.c_str(), 1);
    net::set_process_credentials(net::Credentials::load(own).value());
  }

  const Scratch scratch_;
  const std::string certs_ = scratch_.path() + "/certs";
  std::unique_ptr<Nodes> nodes_;
};

TEST_F(Secure, WhoHasNoCertificateReadsAndWritesNothing) {
  ASSERT_EQ(nodes_->holdfast({"put", "k", "secret"}).exit_code, 0);
  EXPECT_EQ(nodes_->holdfast({"get", "k"}).out, "secret\n");
  const Ended without = run({holdfast_path(), "--timeout", "50s", "get", "k"},
                            {nodes_->environment(), "HOLDFAST_CERTS="});
  EXPECT_EQ(without.exit_code, 1) << without.err;
  EXPECT_EQ(without.err.find("try again"), std::string::npos) << without.err;
  EXPECT_EQ(without.out, "");
  EXPECT_NE(without.err.find("speaks TLS: give certificates with --certs"), std::string::npos)
      << without.err;
  EXPECT_LT(without.took_ms, 20'000u) << "it should not wait until its time is over";
  const Page page = http_get(nodes_->http_port(0), "/readyz");
  EXPECT_EQ(page.code, 400);
  EXPECT_NE(page.body.find("use https://"), std::string::npos) << page.body;
}

/// Connections that say nothing, as a program holds them that only wants to be in the way.
TEST_F(Secure, SilentConnectionsKeepNeitherClientsNorOperatorsOut) {
  std::vector<Socket> silent;
  for (int i = 0; i < 400; ++i) {
    for (std::size_t member = 0; member < nodes_->size(); ++member)
      silent.emplace_back(nodes_->client_port(member));
  }
  EXPECT_EQ(nodes_->holdfast({"put", "k", "v"}).exit_code, 0);
  const Ended operates = run({holdfast_path(), "--endpoints", nodes_->client_address(0), "fault"});
  EXPECT_EQ(operates.exit_code, 0) << operates.err;
}

TEST_F(Secure, ClientsOfEtcdUseTheSameCertificates) {
  const std::string address = "127.0.0.1:" + std::to_string(nodes_->members().node(0).etcd_port);
  const std::string own = certs_ + "/alice/";
  ASSERT_EQ(nodes_->holdfast({"put", "k", "v"}).exit_code, 0);
  const Ended got = etcdctl(address, {"--cacert", own + "ca.crt", "--cert", own + "tls.crt",
                                      "--key", own + "tls.key", "get", "k"});
  EXPECT_EQ(got.out, "k\nv\n") << got.err << " (run scripts/setup tests)";
  // curl offers both protocols, as proxies do. It gets HTTP/2, and the pages in that.
  std::vector<std::string> curl = {"curl",     "--silent",     "--show-error",
                                   "--cacert", own + "ca.crt", "https://" + address + "/version"};
  EXPECT_NE(run(curl).exit_code, 0) << "a client without a certificate was served";
  curl.insert(curl.end(), {"--cert", own + "tls.crt", "--key", own + "tls.key"});
  curl.insert(curl.end(), {"--write-out", " HTTP/%{http_version}"});
  const Ended version = run(curl);
  EXPECT_TRUE(version.out.ends_with(" HTTP/2")) << version.out;
  EXPECT_NE(version.out.find("etcdserver"), std::string::npos) << version.out << version.err;
}

TEST_F(Secure, ARenewedCertificateKeepsItsHosts) {
  const auto hosts = [&] { return net::hosts_of(read_file(certs_ + "/n9/tls.crt")); };
  ASSERT_EQ(cert({"member", "n9", "--host", "db9.example,10.0.0.9", "--dir", certs_}).exit_code, 0);
  ASSERT_EQ(cert({"member", "n9", "--dir", certs_}).exit_code, 0);
  using Hosts = std::vector<std::string>;
  EXPECT_EQ(hosts(), (Hosts{"db9.example", "10.0.0.9", "localhost", "127.0.0.1", "::1"}));
  ASSERT_EQ(cert({"member", "n9", "--host", "other", "--dir", certs_}).exit_code, 0);
  EXPECT_EQ(hosts(), (Hosts{"other", "localhost", "127.0.0.1", "::1"}));
}

/// The name in a certificate is that of a user, for `holdfast` and for clients of etcd.
TEST_F(Secure, ACertificateNamesItsUser) {
  for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
           {"user", "add", "root", "--no-password"},
           {"user", "add", "alice", "--no-password"},
           {"role", "add", "app"},
           {"role", "grant-permission", "app", "read", "--prefix", "app/"},
           {"user", "grant-role", "alice", "app"},
           {"put", "app/k", "v"},
           {"auth", "enable"}}) {
    const Ended ended = nodes_->holdfast(words);
    ASSERT_EQ(ended.exit_code, 0) << words[0] << " " << words[1] << ": " << ended.err;
  }
  EXPECT_EQ(nodes_->holdfast({"get", "app/k"}).out, "v\n");
  const Ended denied = nodes_->holdfast({"put", "app/k", "w"});
  EXPECT_NE(denied.err.find("'alice' may not write"), std::string::npos) << denied.err;
  const std::string own = certs_ + "/alice/";
  const auto etcdctl = [&](std::vector<std::string> words) {
    words.insert(words.begin(),
                 {"--cacert", own + "ca.crt", "--cert", own + "tls.crt", "--key", own + "tls.key"});
    return cluster::etcdctl(nodes_->members().node(1).etcd_endpoint(), words);
  };
  // The etcd port asks who calls only once its member has applied `auth enable`.
  ASSERT_TRUE(wait_until([&] {
    const auto status = nodes_->status(1);
    return status && status->authentication;
  }));
  const Ended got = etcdctl({"get", "app/k"});
  EXPECT_EQ(got.out, "app/k\nv\n") << got.err;
  EXPECT_NE(etcdctl({"put", "app/k", "w"}).err.find("permission denied"), std::string::npos);
  ASSERT_EQ(cert({"client", "root", "--dir", certs_}).exit_code, 0);
  const std::string root = certs_ + "/root";
  ::setenv("HOLDFAST_CERTS", root.c_str(), 1);
  EXPECT_EQ(nodes_->holdfast({"put", "app/k", "w"}).exit_code, 0);
  EXPECT_TRUE(nodes_->wait_ready()) << "the members go on to serve themselves";
}

/// One member after another gets a new certificate under load. Some writers keep their connection,
/// and one makes a new connection for each write.
TEST_F(Secure, NewCertificatesAreTakenUnderLoadWithoutAFailedCall) {
  const std::string program = holdfast_path(), stop = scratch_.path() + "/stop";
  const auto until_stop = [&](const std::string& command) {
    return std::async(std::launch::async, [&, command] {
      return run({"sh", "-ec", "until test -e " + stop + "; do " + program + command + "; done"},
                 {nodes_->environment()}, 4 * kPatienceMs);
    });
  };
  auto connecting = until_stop(" put k v");
  auto connected = until_stop(" bench put --clients 8 --rate 500 --duration 6s -w json");
  for (std::size_t i = 0; i < nodes_->size(); ++i) {
    EXPECT_EQ(cert({"member", nodes_->name(i), "--dir", certs_}).exit_code, 0);
    EXPECT_TRUE(nodes_->wait_logged(i, "new connections use the new certificates"));
  }
  std::ofstream(stop).close();
  const Ended each = connecting.get(), bench = connected.get();
  EXPECT_EQ(each.exit_code, 0) << each.err;
  EXPECT_NE(each.out, "");
  EXPECT_NE(bench.out.find(R"("errors":{})"), std::string::npos) << bench.out << bench.err;
  EXPECT_EQ(bench.out.find(R"("errors":{")"), std::string::npos) << bench.out;
  // After a restart, the connections between members are made with the new certificates, too.
  const std::size_t leader = nodes_->await_leader();
  nodes_->kill(leader);
  nodes_->start(leader);
  nodes_->kill((leader + 1) % nodes_->size());
  EXPECT_EQ(nodes_->holdfast({"put", "k", "after"}).exit_code, 0);
}

/// Looks at logs, pages, traces, command lines and data directories.
TEST_F(Secure, NoSecretIsShown) {
  const std::string password = "horse-battery-staple", wrong = "horse-battery-stable";
  const auto as_root = [&](const std::string& with, std::vector<std::string> words) {
    words.insert(words.begin(), {holdfast_path(), "--user", "root"});
    return run(words, {nodes_->environment(), "HOLDFAST_PASSWORD=" + with});
  };
  ASSERT_EQ(run({holdfast_path(), "user", "add", "root"},
                {nodes_->environment(), "HOLDFAST_NEW_PASSWORD=" + password})
                .exit_code,
            0);
  ASSERT_EQ(nodes_->holdfast({"auth", "enable"}).exit_code, 0);
  ASSERT_EQ(as_root(password, {"put", "k", "v"}).exit_code, 0);
  std::string shown = as_root(wrong, {"put", "k", "v"}).err;
  for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
           {"status"}, {"why"}, {"health"}, {"trace"}, {"user", "get", "root"}}) {
    const Ended told = as_root(password, words);
    EXPECT_NE(told.out + told.err, "") << words[0];
    shown += told.out + told.err;
  }
  std::vector<std::string> secrets = {password, wrong, "PRIVATE KEY"};
  for (std::size_t i = 0; i < nodes_->size(); ++i) {
    const std::string url = "https://127.0.0.1:" + std::to_string(nodes_->http_port(i));
    const Ended pages = run({"curl", "--silent", "--cacert", certs_ + "/ca.crt", url + "/metrics",
                             url + "/health?verbose"});
    EXPECT_NE(pages.out.find("holdfast_"), std::string::npos);
    shown += pages.out;
    shown += read_file("/proc/" + std::to_string(nodes_->pid(i)) + "/cmdline");
    // Once it has ended, its log is complete, and RocksDB removes no more files.
    ASSERT_EQ(nodes_->terminate(i, kPatienceMs), 0);
    shown += nodes_->log(i);
    for (const auto& file : std::filesystem::recursive_directory_iterator(nodes_->data_dir(i)))
      if (file.is_regular_file() && file.file_size() < 4 << 20) shown += read_file(file.path());
    const std::string key = read_file(certs_ + "/" + nodes_->name(i) + "/tls.key");
    secrets.push_back(key.substr(key.find('\n') + 1, 64));
  }
  EXPECT_NE(shown.find("audit"), std::string::npos);
  for (const std::string& secret : secrets)
    EXPECT_EQ(shown.find(secret), std::string::npos) << secret;
}

/// A core dump would hold the private key and passwords.
TEST_F(Secure, ACrashLeavesNoCoreDumpUnlessThatIsAskedFor) {
  if (!read_file("/proc/sys/kernel/core_pattern").starts_with("core"))
    GTEST_SKIP() << "this machine sends core dumps to a program, or to a folder of its own";
  const auto dumps = [&](const std::string& command, const std::string& setting) {
    const Scratch folder;
    // The filter leaves out all memory, so that the file is small.
    const std::string script = "ulimit -c unlimited && echo 0 >/proc/self/coredump_filter && cd " +
                               folder.path() + " && timeout -s ABRT 2 " + command + "; ls";
    const Ended ended = run({"sh", "-c", script}, {nodes_->environment(), setting});
    return ended.out.find("core") != std::string::npos;
  };
  if (!dumps("sleep 9", "HOLDFAST_CORE_DUMPS=")) GTEST_SKIP() << "this user gets no core dumps";
  nodes_->kill(2);
  const std::string member = holdfastd_path() + " --name n3 --data-dir " + nodes_->data_dir(2) +
                             " --certs " + certs_ + " --cluster-token " + nodes_->token() +
                             " --initial-cluster " + nodes_->initial_cluster() +
                             " --listen-http 127.0.0.1:" + std::to_string(nodes_->http_port(2));
  for (const std::string& command : {member, holdfast_path() + " watch k"}) {
    EXPECT_FALSE(dumps(command, "HOLDFAST_CORE_DUMPS=")) << command;
    EXPECT_TRUE(dumps(command, "HOLDFAST_CORE_DUMPS=yes")) << command;
  }
}

/// Connections that a process with these certificates holds open.
class Held {
 public:
  explicit Held(const std::string& folder) {
    loop_.set_credentials(net::Credentials::load(folder).value());
  }
  void connect(std::uint16_t port) {
    (void)loop_.wait(net::dial(loop_, {"127.0.0.1", port}, kPatienceMs)
                         .then([this](std::shared_ptr<net::Socket> socket) {
                           sockets_.push_back(std::move(socket));
                           ++open_;
                           reads_.add(sockets_.back()->fill(1).then(
                               [this](bool) { --open_; }, [this](kj::Exception&&) { --open_; }));
                         }),
                     kPatienceMs);
  }
  /// How many of them the members have not closed yet.
  std::size_t open() {
    (void)loop_.wait(loop_.timer().afterDelay(20 * kj::MILLISECONDS), kPatienceMs);
    return open_;
  }
  std::string last_refusal() const { return sockets_.back()->refusal(); }

 private:
  struct Ignore : kj::TaskSet::ErrorHandler {
    void taskFailed(kj::Exception&&) override {}
  } ignore_;
  net::Loop loop_;
  std::vector<std::shared_ptr<net::Socket>> sockets_;
  std::size_t open_ = 0;
  kj::TaskSet reads_{ignore_};
};

TEST_F(Secure, RevokedCertificatesEndOnOpenConnections) {
  ASSERT_EQ(cert({"client", "bob", "--dir", certs_}).exit_code, 0);
  {
    Held bob(certs_ + "/bob");
    for (std::size_t i = 0; i < nodes_->size(); ++i) {
      bob.connect(nodes_->client_port(i));
      bob.connect(nodes_->members().node(i).etcd_port);
    }
    ASSERT_EQ(bob.open(), 6u);
    const Ended revoked = nodes_->holdfast({"cert", "revoke", "bob", "--dir", certs_});
    ASSERT_EQ(revoked.exit_code, 0) << revoked.err;
    EXPECT_TRUE(wait_until([&] { return bob.open() == 0; }));
    bob.connect(nodes_->client_port(0));
    EXPECT_TRUE(wait_until([&] { return bob.open() == 0; }));
    EXPECT_NE(bob.last_refusal().find("was revoked"), std::string::npos) << bob.last_refusal();
  }
  EXPECT_EQ(nodes_->holdfast({"put", "k", "alice may still write"}).exit_code, 0);
  {
    Held n3(certs_ + "/n3");
    for (const std::size_t i : {0, 1}) {
      n3.connect(nodes_->client_port(i));
      n3.connect(nodes_->peer_port(i));
    }
    ASSERT_EQ(n3.open(), 4u);
    ASSERT_EQ(nodes_->holdfast({"member", "remove", "n3"}).exit_code, 0);
    EXPECT_TRUE(wait_until([&] { return n3.open() == 0; }));
  }
  // A member that was down when it happened knows the list from its own disk and from the others.
  nodes_->kill(0);
  nodes_->start(0);
  EXPECT_EQ(nodes_->holdfast({"get", "k"}).exit_code, 0);
  Held bob(certs_ + "/bob");
  bob.connect(nodes_->client_port(0));
  EXPECT_TRUE(wait_until([&] { return bob.open() == 0; }));
}

TEST_F(Secure, ACrashTakesNoRevocationBack) {
  ASSERT_EQ(cert({"client", "bob", "--dir", certs_}).exit_code, 0);
  const std::size_t leader = nodes_->await_leader();
  ASSERT_EQ(nodes_->holdfast({"cert", "revoke", "bob", "--dir", certs_}).exit_code, 0);
  ASSERT_TRUE(nodes_->wait_caught_up());
  for (std::size_t i = 0; i < nodes_->size(); ++i) nodes_->kill(i);
  nodes_->start(leader);
  ASSERT_TRUE(wait_until([&] { return nodes_->status(leader).has_value(); }));
  const Ended bob = run({holdfast_path(), "--endpoints", nodes_->client_address(leader), "status"},
                        {"HOLDFAST_CERTS=" + certs_ + "/bob"});
  EXPECT_NE(bob.err.find("was revoked"), std::string::npos) << bob.out << bob.err;
}

TEST_F(Secure, ARevocationTakesNoQuorumAway) {
  nodes_->kill(1);
  const Ended slip = nodes_->holdfast({"cert", "revoke", "n1", "--dir", certs_});
  EXPECT_EQ(slip.exit_code, 1);
  EXPECT_NE(slip.err.find("n1 uses this certificate"), std::string::npos) << slip.err;
  const Ended meant = nodes_->holdfast({"cert", "revoke", "n2", "--dir", certs_});
  EXPECT_EQ(meant.exit_code, 0) << meant.err;
  EXPECT_EQ(nodes_->holdfast({"put", "k", "v"}).exit_code, 0);
}

TEST_F(Secure, WhoseCertificateIsRevokedHearsThat) {
  ASSERT_EQ(cert({"client", "bob", "--dir", certs_}).exit_code, 0);
  const std::string program = holdfast_path(), bob = "HOLDFAST_CERTS=" + certs_ + "/bob " + program;
  // The shell ends when the watch has ended.
  const Ended watch = run(
      {"sh", "-c",
       bob + " watch k & sleep 1; " + program + " cert revoke bob --dir " + certs_ + " && wait $!"},
      {nodes_->environment()});
  EXPECT_EQ(watch.exit_code, 1) << watch.err;
  EXPECT_NE(watch.err.find("was revoked"), std::string::npos) << watch.err;
  Ended status;
  EXPECT_TRUE(wait_until([&] {  // a member refuses it once it has applied the revocation
    status = run({"sh", "-c", bob + " status"}, {nodes_->environment()});
    return status.exit_code == 1;
  })) << status.out
      << status.err;
  EXPECT_NE(status.err.find("was revoked"), std::string::npos) << status.err;
  EXPECT_EQ(status.out, "") << "it says that the cluster is down";
}

/// The others refuse its certificate, so nobody can tell it in a message.
TEST_F(Secure, AMemberThatWasRemovedWhileItWasDownShowsNoOldData) {
  ASSERT_EQ(nodes_->holdfast({"put", "k", "old"}).exit_code, 0);
  const auto read = [&] {
    return run({holdfast_path(), "--endpoints", nodes_->client_address(2), "--timeout", "20s",
                "get", "k", "--consistency", "s"});
  };
  ASSERT_TRUE(wait_until([&] { return read().out == "old\n"; }));
  nodes_->kill(2);
  ASSERT_EQ(nodes_->holdfast({"member", "remove", "n3"}).exit_code, 0);
  nodes_->start(2);
  ASSERT_EQ(nodes_->holdfast({"put", "k", "new"}).exit_code, 0);
  // It refuses, and the client asks another member.
  EXPECT_TRUE(wait_until([&] { return read().out == "new\n"; }));
  for (int i = 0; i < 10; ++i) EXPECT_EQ(read().out, "new\n");
}

TEST_F(Secure, AMemberWhoseClockIsAYearOffIsNamedAndTheOthersGoOn) {
  const std::string n3 = nodes_->client_address(2);
  const Ended set =
      run({holdfast_path(), "--endpoints", n3, "fault", "clock-ahead", "by=366d", "--for", "6s"});
  ASSERT_EQ(set.exit_code, 0) << set.err;
  const Ended asks = run({holdfast_path(), "--endpoints", n3, "get", "k"});
  EXPECT_NE(asks.err.find("one clock is wrong: 'n3' takes the certificate of 'alice'"),
            std::string::npos)
      << asks.err;
  EXPECT_EQ(asks.exit_code, 4) << "a wrong clock may pass, so the client may try again";
  EXPECT_EQ(nodes_->holdfast({"put", "k", "v"}).exit_code, 0);
  for (const std::size_t witness : {0, 1}) {
    EXPECT_TRUE(nodes_->wait_logged(witness, "condition=\"clock\" member=\"n3\""))
        << nodes_->log(witness);
  }
  EXPECT_TRUE(wait_until([&] { return nodes_->holdfast({"health"}).exit_code == 0; }))
      << "n3 should come back once its clock is right";
}

TEST_F(Secure, HandshakesThatFailNowAndThenAreNoticed) {
  const std::size_t leader = nodes_->await_leader();
  const Ended set = run({holdfast_path(), "--endpoints", nodes_->client_address(leader), "fault",
                         "fail-handshakes", "share=60%", "--for", "60s"});
  ASSERT_EQ(set.exit_code, 0) << set.err;
  for (int i = 0; i < 5; ++i) EXPECT_EQ(nodes_->holdfast({"put", "k", "v"}).exit_code, 0);
  Ended health;
  EXPECT_TRUE(wait_until([&] {
    health = nodes_->holdfast({"health"});
    return health.out.find(nodes_->name(leader) + ": unserved") != std::string::npos;
  })) << health.out;
}

TEST_F(Secure, EtcdctlBringsARemovedMemberBackUnderItsName) {
  nodes_->kill(2);
  std::filesystem::remove_all(nodes_->data_dir(2));
  ASSERT_EQ(nodes_->holdfast({"member", "remove", "n3"}).exit_code, 0);
  for (const std::size_t i : {0, 1})
    ASSERT_TRUE(nodes_->wait_logged(i, "these certificates are refused"));
  const std::string own = certs_ + "/alice/";
  const auto member = [&](std::vector<std::string> words) {
    words.insert(words.begin(), {"--cacert", own + "ca.crt", "--cert", own + "tls.crt", "--key",
                                 own + "tls.key", "member"});
    return etcdctl(nodes_->members().node(0).etcd_endpoint(), words);
  };
  ASSERT_EQ(member({"add", "n3", "--peer-urls", "https://" + nodes_->peer_address(2)}).exit_code,
            0);
  nodes_->let_join(2);
  nodes_->start(2);
  std::string list;
  EXPECT_TRUE(wait_until([&] {
    list = member({"list"}).out;
    return list.find("unstarted") == std::string::npos &&
           list.find(nodes_->members().node(2).etcd_endpoint() + ", false") != std::string::npos;
  })) << list
      << nodes_->last_words();
}

/// The links of Raft stay open, and the new leader takes no further connection.
TEST_F(Secure, AFollowerThatCannotForwardWritesIsNotReady) {
  ASSERT_TRUE(wait_until([&] { return nodes_->holdfast({"health"}).exit_code == 0; }));
  const std::size_t old = nodes_->await_leader(), next = (old + 1) % 3;
  const std::string own = certs_ + "/alice/";
  const auto get = [&](const std::string& path) {
    return run({"curl", "--silent", "--cacert", own + "ca.crt", "--cert", own + "tls.crt", "--key",
                own + "tls.key", "--write-out", "%{http_code}",
                "https://" + nodes_->members().node(old).etcd_endpoint() + path})
        .out;
  };
  ASSERT_EQ(nodes_
                ->holdfast({"--endpoints", nodes_->client_address(next), "fault", "fail-handshakes",
                            "share=100%"})
                .exit_code,
            0);
  nodes_->holdfast_in_vain({"--timeout", "2s", "--endpoints", nodes_->client_address(old),
                            "move-leader", nodes_->name(next)});
  std::string ready;
  ASSERT_TRUE(wait_until([&] {
    return (ready = get("/readyz")).find("cannot forward writes") != std::string::npos;
  })) << ready;
  EXPECT_TRUE(ready.ends_with("503") && get("/health").ends_with("503"));
  EXPECT_EQ(get("/livez"), "ok\n200");
  nodes_->kill(next);
  EXPECT_TRUE(wait_until([&] { return get("/readyz") == "ok\n200"; }));
}

}  // namespace
}  // namespace cluster
