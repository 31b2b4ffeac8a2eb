// `holdfast import etcd` between Debian's etcd and a member. Debian's etcdctl reads both stores
// afterwards, so the import is not the judge of its own work.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "cli/backup/etcd_import.h"
#include "etcd/source/reader.h"
#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

class EtcdImport : public testing::Test {
 protected:
  using Words = std::vector<std::string>;

  explicit EtcdImport(Words flags = {})
      : nodes_(1, std::move(flags), [](Nodes& made) { made.members().options().etcd = true; }) {}
  void SetUp() override { ASSERT_TRUE(nodes_.wait_ready()); }
  void start_etcd(const std::string& certs = "") {
    etcd_ = std::make_unique<Etcd>(certs);
    address_ = "127.0.0.1:" + std::to_string(etcd_->port());
    ASSERT_TRUE(wait_until([&] {
      return ask(address_, {"get", "k"}).exit_code == 0;
    })) << "run scripts/setup tests";
  }
  Ended ask(const std::string& address, Words words, const std::string& input = "") {
    if (address == address_) words.insert(words.end(), etcd_flags_.begin(), etcd_flags_.end());
    return etcdctl(address, words, input);
  }
  std::string in_etcd(const Words& words, const std::string& input = "") {
    const Ended ended = ask(address_, words, input);
    EXPECT_EQ(ended.exit_code, 0) << ended.err;
    return ended.out;
  }
  std::string in_holdfast(const Words& words) {
    return ask(nodes_.members().node(0).etcd_endpoint(), words).out;
  }
  /// Puts the keys PREFIX0, PREFIX1 and so on into etcd, a hundred times `hundreds`.
  void fill(const std::string& prefix, int hundreds, const std::string& put_flags = "") {
    for (int i = 0; i < hundreds; ++i) {
      std::string puts = "\n";
      for (int n = i * 100; n < (i + 1) * 100; ++n)
        puts += "put " + prefix + std::to_string(n) + " v" + std::to_string(n) + put_flags + "\n";
      in_etcd({"txn"}, puts + "\n\n");
    }
  }
  /// A new member is behind every etcd that was written to.
  Ended import(Words flags = {}, const std::string& input = "") {
    flags.emplace_back("--revisions-go-back");
    return import_plainly(std::move(flags), input);
  }
  Ended import_plainly(Words flags = {}, const std::string& input = "") {
    flags.insert(flags.begin(), {"import", "etcd", address_});
    return nodes_.holdfast(flags, kPatienceMs, input);
  }
  /// Imports all keys in this process. Calls `disturb` once, after the first page of the step.
  base::Status import_disturbed(std::string_view in_step, std::function<void()> disturb) {
    client::ctl::Global global;
    global.client.endpoints = nodes_.endpoints();
    global.client.timeout_ms = kPatienceMs;
    const auto to = client::ctl::BlockingClient::open(global);
    etcd::source::Reader from({"127.0.0.1", etcd_->port(), false, "", "", ""}, {}, kPatienceMs);
    const auto progress = [&](std::string_view step, std::uint64_t, std::uint64_t) {
      if (step == in_step && disturb) std::exchange(disturb, nullptr)();
    };
    const std::string lowest(1, '\0');
    client::ctl::ImportCounts counts;
    return import_keys(*client::ctl::etcd_source(from, {lowest, lowest}), *to.value(),
                       {false, true, false, progress}, counts);
  }
  /// Grants a lease in etcd, and returns its id.
  std::string lease_of(const std::string& seconds) {
    return in_etcd({"lease", "grant", seconds}).substr(6, 16);
  }
  static bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
  }

  const Words kAll = {"get", "", "--prefix", "--hex"};
  Nodes nodes_;
  std::unique_ptr<Etcd> etcd_;
  std::string address_;
  Words etcd_flags_;
};

TEST_F(EtcdImport, CopiesKeysOfEverySizeAndThenHasNothingLeftToDo) {
  start_etcd();
  fill("many/", 12);
  for (const char* key : {"large/1", "large/2", "large/3"})
    in_etcd({"put", key}, std::string(1'500'000, key[6]));
  in_etcd({"put", "\x01\xff\xff"}, std::string("\0\n\xff", 3));
  in_etcd({"put", std::string(4096, 'k'), "the longest key"});
  in_etcd({"put", "empty", ""});

  const Ended first = import();
  EXPECT_EQ(first.exit_code, 0) << first.err;
  EXPECT_TRUE(has(first.out, "wrote 1206 keys")) << first.out;
  EXPECT_TRUE(has(first.err, "of 1206 keys")) << "no progress was shown: " << first.err;
  EXPECT_TRUE(in_holdfast(kAll) == in_etcd(kAll));

  const Ended again = import({"-w", "json"});
  EXPECT_EQ(nlohmann::json::parse(again.out)["written"], 0);
  EXPECT_EQ(nlohmann::json::parse(again.out)["unchanged"], 1206);
}

TEST_F(EtcdImport, TakesOnlyThePrefixAndReplacesOnlyIfAsked) {
  start_etcd();
  for (const char* key : {"a", "a/1", "a/2", "a0"}) in_etcd({"put", key, "etcd"});
  for (const char* key : {"a/2", "a/3"}) in_holdfast({"put", key, "own"});

  const Ended refused = import({"--prefix", "a/"});
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_TRUE(has(refused.err, "the key a/2; add --overwrite")) << refused.err;
  EXPECT_EQ(in_holdfast({"get", "a", "--prefix"}), "a/2\nown\na/3\nown\n");

  const Ended done = import({"--prefix", "a/", "--overwrite"});
  EXPECT_TRUE(has(done.out, "kept 1 key that only Holdfast has")) << done.out << done.err;
  EXPECT_EQ(in_holdfast({"get", "a", "--prefix"}), "a/1\netcd\na/2\netcd\na/3\nown\n");
}

TEST_F(EtcdImport, TakesNoRevisionBackInSilence) {
  start_etcd();
  for (const char* key : {"a", "a", "a", "/registry/pods/p"}) in_etcd({"put", key, "v"});
  for (const Words& flags : {Words{}, Words{"--prefix", "a"}}) {
    const Ended refused = import_plainly(flags);
    EXPECT_NE(refused.exit_code, 0);
    EXPECT_TRUE(has(refused.err, "would go back from 5 to 1")) << refused.err;
    EXPECT_TRUE(has(refused.err, "--revisions-go-back")) << refused.err;
  }
  EXPECT_EQ(in_holdfast(kAll), "");
  EXPECT_EQ(import().exit_code, 0);
  for (const char* key : {"b", "c", "d"}) in_holdfast({"put", key, "v"});
  const Ended level = import_plainly();
  EXPECT_EQ(level.exit_code, 0) << level.err;
}

TEST_F(EtcdImport, IsTheAdviceForASnapshotOfEtcd) {
  start_etcd();
  const Scratch scratch;
  in_etcd({"snapshot", "save", scratch.path() + "/etcd.db"});
  const Ended refused = nodes_.holdfast({"snapshot", "status", scratch.path() + "/etcd.db"});
  EXPECT_NE(refused.exit_code, 0);
  EXPECT_TRUE(has(refused.err, "holdfast snapshot from-etcd")) << refused.err;
}

TEST_F(EtcdImport, WritesNothingIfAKeyIsTooLong) {
  start_etcd();
  in_etcd({"put", "a", "1"});
  // More of them than the first page holds, so that a page ends with such a key.
  for (int i = 0; i < 20; ++i) in_etcd({"put", std::string(5000, 'z') + std::to_string(i), "1"});
  const Ended refused = import();
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_TRUE(has(refused.err, "cannot take 20 keys (the first is zzz")) << refused.err;
  EXPECT_EQ(in_holdfast(kAll), "");
}

TEST_F(EtcdImport, KeysWithALeaseComeOnlyIfAskedAndEndWithIt) {
  start_etcd();
  const std::string lease = lease_of("1000");
  in_etcd({"put", "leased", "1", "--lease", lease});
  const Ended without = import();
  EXPECT_TRUE(has(without.out, "left out 1 key with a lease")) << without.out << without.err;
  EXPECT_EQ(in_holdfast(kAll), "");

  in_holdfast({"put", "leased", "1"});
  EXPECT_EQ(import({"--with-leases"}).exit_code, 1)
      << "the same value without a lease is another key";
  EXPECT_TRUE(has(import({"--with-leases", "--overwrite"}).out, "granted 1 lease"));
  const std::string told = in_holdfast({"lease", "timetolive", lease, "--keys"});
  EXPECT_TRUE(has(told, "TTL(1000s)") && has(told, "[leased]")) << told;
  in_holdfast({"lease", "revoke", lease});
  EXPECT_EQ(in_holdfast(kAll), "");
}

TEST_F(EtcdImport, ASecondImportRenewsTheLeasesOfTheFirst) {
  start_etcd();
  const std::string lease = lease_of("1000");
  in_etcd({"put", "leased", "1", "--lease", lease});
  ASSERT_EQ(import({"--with-leases"}).exit_code, 0);
  const auto left_s = [&] {
    return nlohmann::json::parse(in_holdfast({"lease", "timetolive", lease, "-w", "json"}))["ttl"]
        .get<int>();
  };
  ASSERT_TRUE(wait_until([&] { return left_s() <= 996; }));
  const std::uint64_t began_ms = now_ms();
  ASSERT_EQ(import({"--with-leases"}).exit_code, 0);
  const int renewed_s = left_s();
  EXPECT_GE(renewed_s + (now_ms() - began_ms) / 1000, 998u);
}

TEST_F(EtcdImport, ALeaseMayHaveMoreKeysThanAtVersion1) {
  start_etcd();
  const std::string lease = lease_of("1000");
  fill("leased/", 101, " --lease=" + lease);
  const Ended ended = import({"--with-leases"});
  EXPECT_TRUE(has(ended.out, "wrote 10100 keys")) << ended.err;
}

class EtcdImportAtVersion1 : public EtcdImport {
 protected:
  EtcdImportAtVersion1() : EtcdImport({"--max-cluster-version", "1"}) {}
};

TEST_F(EtcdImportAtVersion1, ALeaseThatWouldOverflowIsRefusedBeforeAnythingIsWritten) {
  start_etcd();
  const std::string lease = lease_of("1000");
  fill("leased/", 100, " --lease=" + lease);
  const Ended first = import({"--with-leases"});
  ASSERT_EQ(first.exit_code, 0) << first.err;
  const std::string before = in_holdfast(kAll);
  const auto expect_refusal = [&](const Words& flags) {
    const Ended ended = import(flags);
    EXPECT_EQ(ended.exit_code, 1);
    EXPECT_TRUE(has(ended.err, lease + " would have more than 10000 keys")) << ended.err;
    EXPECT_TRUE(in_holdfast(kAll) == before);
  };
  fill("early/", 2);
  in_etcd({"put", "early/last", "1", "--lease", lease});
  expect_refusal({"--with-leases"});
  expect_refusal({"--with-leases", "--prefix", "early/"});
  // Keys are written in their order. So a key that leaves the lease makes room only for later keys.
  in_etcd({"put", "leased/0", "has left the lease"});
  expect_refusal({"--with-leases", "--overwrite"});
  in_etcd({"del", "early/last"});
  in_etcd({"put", "very late", "1", "--lease", lease});
  in_etcd({"put", "leased/1", "stays in the lease", "--lease", lease});
  const Ended last = import({"--with-leases", "--overwrite"});
  EXPECT_EQ(last.exit_code, 0) << last.err;
}

TEST_F(EtcdImport, ALeaseThatEndsInHoldfastMeanwhileIsNamed) {
  start_etcd();
  const std::string lease = lease_of("1000");
  in_etcd({"put", "leased", "1", "--lease", lease});
  const base::Status status = import_disturbed("checking", [&] {
    in_holdfast({"lease", "revoke", lease});
  });
  EXPECT_TRUE(has(status.detail(), lease + " has ended in Holdfast")) << status.to_string();
}

TEST_F(EtcdImport, TakesNoLeaseOfHoldfastThatOnlyHasTheSameId) {
  start_etcd();
  {
    net::Loop loop;
    JsonClient(loop, etcd_->port()).post("/v3/lease/grant", {{"ID", "7"}, {"TTL", "1000"}});
    JsonClient(loop, nodes_.members().node(0).etcd_port)
        .post("/v3/lease/grant", {{"ID", "7"}, {"TTL", "500"}});
  }
  in_etcd({"put", "leased", "1", "--lease", "7"});
  EXPECT_TRUE(has(import({"--with-leases"}).err, "another time to live"));
  EXPECT_EQ(in_holdfast(kAll), "");
}

TEST_F(EtcdImport, CopiesOneRevisionWhileEtcdIsWrittenTo) {
  start_etcd();
  fill("k", 1);
  const std::string before = in_etcd(kAll);
  const base::Status status = import_disturbed("comparing", [&] {
    in_etcd({"put", "k99", "later"});
    in_etcd({"del", "k98"});
  });
  EXPECT_TRUE(status.is_ok()) << status.to_string();
  EXPECT_EQ(in_holdfast(kAll), before);
}

TEST_F(EtcdImport, TheCheckFindsAKeyThatChangedAfterItWasCopied) {
  start_etcd();
  fill("k", 1);
  const base::Status status = import_disturbed("copying", [&] { in_holdfast({"put", "k0", "x"}); });
  EXPECT_TRUE(has(status.detail(), "differs from etcd in the key k0")) << status.to_string();
}

TEST_F(EtcdImport, FailsIfEtcdCompactsMeanwhileAndGoesOnTheNextTime) {
  start_etcd();
  fill("k", 12);  // more than a page
  const base::Status status = import_disturbed("copying", [&] {
    in_etcd({"put", "later", "1"});
    in_etcd({"compaction", "14"});
  });
  EXPECT_TRUE(has(status.detail(), "switch its compaction off")) << status.to_string();
  const Ended again = import();
  EXPECT_TRUE(has(again.out, "wrote 201 keys") && has(again.out, "already had 1000")) << again.out;
  EXPECT_EQ(in_holdfast(kAll), in_etcd(kAll));
}

TEST_F(EtcdImport, LogsInAsAUserOfEtcd) {
  start_etcd();
  in_etcd({"put", "k", "v"});
  in_etcd({"user", "add", "root:secret"});
  in_etcd({"auth", "enable"});
  EXPECT_TRUE(has(import().err, "name a user of etcd with --etcd-user"));
  EXPECT_EQ(import({"--etcd-user", "root:secret"}).exit_code, 2);
  const Words as_root = {"--etcd-user", "root", "--etcd-password-file", "-"};
  EXPECT_TRUE(has(import(as_root, "wrong\n").err, "check --etcd-user and its password"));
  EXPECT_TRUE(has(import(as_root, "secret\n").err, "--force")) << "Holdfast is open to all";
  Words forced = as_root;
  forced.emplace_back("--force");
  EXPECT_EQ(import(forced, "secret\n").exit_code, 0);
  EXPECT_EQ(in_holdfast({"get", "k"}), "k\nv\n");
}

TEST_F(EtcdImport, ChecksTheCertificateOfEtcdAndShowsItsOwn) {
  const Scratch scratch;
  const std::string ours = scratch.path() + "/ours", others = scratch.path() + "/others";
  for (const Words& words : {Words{"ca", "--cluster-token", "t", "--dir", ours},
                             Words{"ca", "--cluster-token", "t", "--dir", others},
                             Words{"member", "e", "--host", "127.0.0.1", "--dir", ours},
                             Words{"client", "me", "--dir", ours}}) {
    Words command = {holdfast_path(), "cert"};
    command.insert(command.end(), words.begin(), words.end());
    ASSERT_EQ(run(command).exit_code, 0);
  }
  const std::string ca = ours + "/ca.crt", cert = ours + "/me/tls.crt", key = ours + "/me/tls.key";
  etcd_flags_ = {"--cacert", ca, "--cert", cert, "--key", key};
  start_etcd(ours + "/e");
  in_etcd({"put", "k", "v"});

  EXPECT_TRUE(has(import().err, "if etcd uses TLS"));
  EXPECT_TRUE(has(import({"--etcd-cacert", ca}).err, "--etcd-cert"));
  const Ended distrusted =
      import({"--etcd-cacert", others + "/ca.crt", "--etcd-cert", cert, "--etcd-key", key});
  EXPECT_TRUE(has(distrusted.err, "its certificate is refused")) << distrusted.err;
  const Words right = {"--etcd-cacert", ca, "--etcd-cert", cert, "--etcd-key", key};
  // 127.1 is a short form of the same address, but no certificate names it.
  const std::string named = std::exchange(address_, "127.1:" + std::to_string(etcd_->port()));
  EXPECT_TRUE(has(import(right).err, "its certificate is refused"));
  EXPECT_EQ(in_holdfast(kAll), "");
  address_ = named;
  EXPECT_EQ(import(right).exit_code, 0);
  EXPECT_EQ(in_holdfast({"get", "k"}), "k\nv\n");
}

TEST_F(EtcdImport, APortThatIsNotEtcdsIsAnErrorAndNoEmptyStore) {
  for (const std::uint16_t port : {nodes_.http_port(0), nodes_.client_port(0), std::uint16_t{1}}) {
    address_ = "127.0.0.1:" + std::to_string(port);
    const Ended ended = import();
    EXPECT_EQ(ended.exit_code, 4) << ended.out;
    EXPECT_TRUE(has(ended.err, "etcd at " + address_)) << ended.err;
  }
}

}  // namespace
}  // namespace cluster
