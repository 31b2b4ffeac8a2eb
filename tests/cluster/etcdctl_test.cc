// Debian's etcdctl against Holdfast: it speaks gRPC, as all official clients of etcd do. The same
// commands also go to a real etcd, and must print the same.
#include <gtest/gtest.h>

#include <fstream>
#include <regex>
#include <string>
#include <vector>

#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"
#include "tests/runner/paths.h"

namespace cluster {
namespace {

/// What etcdctl has printed, without what two clusters cannot have in common: the ids of leases,
/// and the lines that it logs about its attempts.
std::string printed(const Ended& ended) {
  static const std::regex kLog("[^\n]*\\{\"level\"[^\n]*\n"), kLease("[0-9a-f]{16}");
  static const std::regex kOwn("\"(ClusterID|MemberID|RaftTerm)\" : [0-9]+");
  std::string all = ended.out + ended.err + "exit code " + std::to_string(ended.exit_code);
  all = std::regex_replace(all, kOwn, "$1");
  return std::regex_replace(std::regex_replace(all, kLog, ""), kLease, "LEASE");
}

std::string local(std::uint16_t port) {
  return "127.0.0.1:" + std::to_string(port);
}

class EtcdctlTest : public testing::Test {
 protected:
  explicit EtcdctlTest(std::size_t members = 1)
      : nodes_(members, {}, [](Nodes& made) { made.members().options().etcd = true; }) {}
  std::string endpoint(std::size_t i) { return nodes_.members().node(i).etcd_endpoint(); }
  Nodes nodes_;
};

TEST_F(EtcdctlTest, PrintsTheSameAsWithEtcd) {
  ASSERT_TRUE(nodes_.wait_ready());
  const Etcd etcd;
  ASSERT_TRUE(wait_until([&] {
    return etcdctl(local(etcd.port()), {"endpoint", "health"}).exit_code == 0;
  })) << "run scripts/setup tests";
  struct Command {
    std::vector<std::string> words;
    std::string input = "";
  };
  const std::string txn =
      "mod(\"a\") > \"0\"\nvalue(\"b\") = \"2\"\n\nput a 5\nget b\ndel c\n\nget a\n\n";
  for (const Command& command :
       std::vector<Command>{{{"get", "a"}},
                            {{"put", "a", "1"}},
                            {{"put", "a", "2", "--prev-kv"}},
                            {{"put", "b", "2"}},
                            {{"put", "c"}, "from standard input"},
                            {{"put", "a", "3", "--ignore-value"}},
                            {{"put", "a", "--ignore-value"}},
                            {{"get", "", "--prefix"}},
                            {{"get", "a", "z", "--keys-only"}},
                            {{"get", "a", "--from-key", "--limit", "2"}},
                            {{"get", "", "--prefix", "--order", "DESCEND", "--sort-by", "MODIFY"}},
                            {{"get", "", "--prefix", "--count-only", "-w", "fields"}},
                            {{"get", "a", "--rev", "2"}},
                            {{"get", "a", "--rev", "99"}},
                            {{"get", "a", "--print-value-only"}},
                            {{"txn"}, txn},
                            {{"txn"}, "mod(\"a\") = \"0\"\n\nput a 1\n\nget a\n\n"},
                            {{"txn"}, "\nput a 1\nput a 2\n\n\n"},
                            {{"del", "b", "--prev-kv"}},
                            {{"del", "b"}},
                            {{"compaction", "4"}},
                            {{"compaction", "4"}},
                            {{"get", "a", "--rev", "2"}},
                            {{"lease", "grant", "100"}},
                            {{"lease", "revoke", "1234"}},
                            {{"lease", "timetolive", "1234"}},
                            {{"lease", "keep-alive", "1234"}},
                            {{"put", "d", "1", "--lease", "1234"}},
                            {{"put", "", "1"}},
                            {{"alarm", "list"}},
                            {{"lock", "l", "echo", "locked"}},
                            {{"del", "", "--prefix"}}}) {
    std::string shown;
    for (const std::string& word : command.words) shown += word + " ";
    const Ended theirs = etcdctl(local(etcd.port()), command.words, command.input);
    const Ended ours = etcdctl(endpoint(0), command.words, command.input);
    EXPECT_EQ(printed(ours), printed(theirs)) << "etcdctl " << shown;
  }
}

class EtcdctlClusterTest : public EtcdctlTest {
 protected:
  EtcdctlClusterTest() : EtcdctlTest(3) {}
};

/// The port of a follower finds the new leader by itself, and the client notices nothing.
TEST_F(EtcdctlClusterTest, AWatchGoesOnAfterTheLeaderDied) {
  ASSERT_TRUE(nodes_.wait_ready());
  const std::size_t leader = nodes_.leader().value();
  const std::string other = endpoint((leader + 1) % 3);
  client::ctl::Child watch;
  Scratch scratch;
  const std::string told = scratch.path() + "/told";
  ASSERT_TRUE(watch
                  .start({"/bin/sh", "-c",
                          "exec " + paths::etcdctl() + " --endpoints " + other +
                              " watch key --rev 1 >" + told},
                         {{"ETCDCTL_API", "3"}})
                  .is_ok());
  ASSERT_EQ(etcdctl(other, {"put", "key", "before"}).exit_code, 0);
  ASSERT_TRUE(wait_until([&] { return read_file(told) == "PUT\nkey\nbefore\n"; }));
  nodes_.kill(leader);
  ASSERT_EQ(etcdctl(other, {"put", "key", "after"}).exit_code, 0);
  EXPECT_TRUE(wait_until([&] { return read_file(told) == "PUT\nkey\nbefore\nPUT\nkey\nafter\n"; }))
      << read_file(told);
}

TEST_F(EtcdctlClusterTest, MembersWithTheSameKeysHaveTheSameHash) {
  ASSERT_TRUE(nodes_.wait_ready());
  const auto hash = [&](std::size_t i, const std::string& revision) {
    Ended ended;
    EXPECT_TRUE(wait_until([&] {  // a follower may not have got that far yet
      ended = etcdctl(endpoint(i), {"endpoint", "hashkv", "--rev", revision});
      return ended.exit_code == 0;
    })) << ended.err;
    return ended.out.substr(ended.out.find(", ") + 1);  // without the address
  };
  for (const char* value : {"1", "2", "3"}) {
    ASSERT_EQ(etcdctl(endpoint(0), {"put", "key", value}).exit_code, 0);
  }
  const std::string before = hash(0, "3"), newest = hash(0, "4");
  EXPECT_NE(before, newest);
  ASSERT_EQ(etcdctl(endpoint(0), {"compaction", "3"}).exit_code, 0);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(wait_until([&] { return hash(i, "0") == newest; }));
    EXPECT_EQ(hash(i, "3"), before) << "after a compaction";
  }
}

/// A member that starts repeats its log first. Clients have seen all of it before.
TEST_F(EtcdctlTest, AfterARestartNoRevisionIsOlder) {
  ASSERT_TRUE(nodes_.wait_ready());
  const auto revision = [&] {
    Ended told;
    EXPECT_TRUE(wait_until([&] {
      told = etcdctl(endpoint(0), {"endpoint", "status", "-w", "json"});
      return told.exit_code == 0;
    })) << told.err;
    const std::string name = "\"revision\":";
    return std::stoull(told.out.substr(told.out.find(name) + name.size()));
  };
  std::uint64_t before = 0;
  ASSERT_TRUE(wait_until([&] {
    EXPECT_EQ(nodes_.holdfast({"bench", "put", "--duration", "1s"}).exit_code, 0);
    return (before = revision()) > 100;
  }));
  nodes_.kill(0);
  nodes_.start(0);
  EXPECT_GE(revision(), before);
}

TEST_F(EtcdctlTest, ThePortHasThePagesOfEtcd) {
  ASSERT_TRUE(nodes_.wait_ready());
  const std::uint16_t port = nodes_.members().node(0).etcd_port;
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(http_get(port, "/version").code, 200);
    EXPECT_EQ(http_get(port, "/health").code, 200);
    EXPECT_EQ(http_get(port, "/livez").code, 200);
    EXPECT_EQ(http_get(port, "/readyz?verbose").code, 200);
    EXPECT_NE(http_get(port, "/metrics").body.find("holdfast_raft_commit_index"),
              std::string::npos);
  }
}

/// etcd's scripts repeat `member promote` until it succeeds.
TEST_F(EtcdctlTest, PromotesOnlyALearnerThatIsInSync) {
  ASSERT_TRUE(nodes_.wait_ready());
  const auto add = [&](const std::string& name, const std::string& peer, const std::string& door) {
    const Ended added = nodes_.holdfast(
        {"member", "add", name, "--learner", "--peer-address", peer, "--client-address", door});
    ASSERT_EQ(added.exit_code, 0) << added.err;
  };
  const auto promote = [&](const std::string& name) {
    const std::string list = etcdctl(endpoint(0), {"member", "list"}).out;
    const std::size_t line = list.rfind('\n', list.find(", " + name + ",")) + 1;
    return etcdctl(endpoint(0),
                   {"member", "promote", list.substr(line, list.find(',', line) - line)});
  };
  const Ended voter = promote("n1");
  EXPECT_NE(voter.err.find("can only promote a learner member"), std::string::npos) << voter.err;
  add("late", "127.0.0.1:1", "127.0.0.1:2");  // it never starts
  const Ended late = promote("late");
  EXPECT_NE(late.err.find("which is in sync with leader"), std::string::npos) << late.err;

  const std::size_t joined = nodes_.join();
  add(nodes_.name(joined), nodes_.peer_address(joined), nodes_.client_address(joined));
  Ended status;
  EXPECT_TRUE(wait_until([&] {
    status = etcdctl(endpoint(joined), {"endpoint", "status", "-w", "json"});
    return status.out.find("\"isLearner\":true") != std::string::npos;
  })) << status.out
      << status.err;
  Ended promoted;
  EXPECT_TRUE(wait_until([&] {
    promoted = promote(nodes_.name(joined));
    return promoted.exit_code == 0;
  })) << promoted.err;
}

TEST_F(EtcdctlClusterTest, EachMemberNamesThePortsOfAll) {
  ASSERT_TRUE(nodes_.wait_ready());
  for (std::size_t i = 0; i < 3; ++i) {
    for (std::size_t j = 0; j < 3; ++j) {
      const std::string row = ", " + nodes_.name(j) + ", http://" + nodes_.peer_address(j) +
                              ", http://" + endpoint(j) + ", false";
      std::string listed;
      EXPECT_TRUE(wait_until([&] {  // it waits only briefly for each of the others
        listed = etcdctl(endpoint(i), {"member", "list"}).out;
        return listed.find(row) != std::string::npos;
      })) << listed;
    }
  }
}

}  // namespace
}  // namespace cluster
