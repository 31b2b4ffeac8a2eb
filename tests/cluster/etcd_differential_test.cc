// Makes the same random calls to Debian's etcd and to Holdfast's port for clients of etcd, and
// expects the same replies, down to revisions and the texts of errors. docs/from-etcd.md lists the
// intended differences.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <sstream>
#include <string>

#include "base/random.h"
#include "cli/command/escape.h"
#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

using client::ctl::base64;
using nlohmann::json;

/// The number of calls. HOLDFAST_DIFFERENTIAL_CALLS sets another one, for longer runs by hand.
std::uint64_t calls() {
  const char* text = std::getenv("HOLDFAST_DIFFERENTIAL_CALLS");
  return text == nullptr ? 2'000 : std::strtoull(text, nullptr, 10);
}

struct Call {
  std::string path;
  json body;
};

class Calls {
 public:
  explicit Calls(std::uint64_t seed) : random_(seed) {}

  std::uint64_t revision = 1;  // of the store, from the last reply

  Call next() {
    switch (random_.below(20)) {
      case 0:
        return {"/v3/lease/grant", {{"TTL", 1000}, {"ID", lease()}}};
      case 1:
        return {"/v3/lease/revoke", {{"ID", lease()}}};
      case 2:
        return {"/v3/kv/compaction", {{"revision", to_compact()}}};
      case 3:
      case 4:
      case 5:
      case 6:
      case 7:
        return {"/v3/kv/range", range(true)};
      case 8:
      case 9:
      case 10:
        return {"/v3/kv/deleterange", erase()};
      case 11:
      case 12:
      case 13:
      case 14:
        return {"/v3/kv/txn", transaction(2)};
      default:
        return {"/v3/kv/put", put()};
    }
  }

 private:
  /// Never the first revision: there is nothing to compact, which etcd allows once and Holdfast
  /// again and again.
  std::uint64_t to_compact() {
    const std::uint64_t at =
        random_.chance(3) ? revision + random_.below(3) : revision - revision / 20;
    return std::max<std::uint64_t>(at, 2);
  }
  /// `depth`: how many transactions may lie within this one.
  json transaction(int depth) {
    json made = {
        {"compare", json::array()}, {"success", json::array()}, {"failure", json::array()}};
    for (auto n = random_.below(3); n > 0; --n) made["compare"].push_back(compare());
    for (const char* branch : {"success", "failure"}) {
      for (auto n = random_.below(4); n > 0; --n) {
        made[branch].push_back(operation(depth));
      }
    }
    return made;
  }
  /// Only the outermost transaction deletes: in etcd an inner one may put a key that a later inner
  /// one deletes, which Holdfast refuses.
  json operation(int depth) {
    if (depth > 0 && random_.chance(6)) return {{"request_txn", transaction(depth - 1)}};
    if (depth == 2 && random_.chance(8)) return {{"request_delete_range", erase_some()}};
    if (random_.chance(2)) return {{"request_put", put()}};
    return {{"request_range", range(false)}};
  }
  /// In a transaction, etcd does not notice that a delete up to the last key meets a put.
  json erase_some() {
    const char first = letter(), second = letter();
    json made = {{"key", base64(std::string(1, std::min(first, second)))}};
    if (first != second) made["range_end"] = base64(std::string(1, std::max(first, second)));
    return made;
  }
  json compare() {
    static constexpr const char* kResults[] = {"EQUAL", "NOT_EQUAL", "LESS", "GREATER"};
    static constexpr const char* kTargets[][2] = {{"VERSION", "version"},
                                                  {"CREATE", "create_revision"},
                                                  {"MOD", "mod_revision"},
                                                  {"LEASE", "lease"}};
    json made = random_.chance(3) ? keys() : json{{"key", key()}};
    made["result"] = kResults[random_.below(4)];
    if (random_.chance(5)) {
      made.update({{"target", "VALUE"}, {"value", value()}});
      return made;
    }
    const auto& [target, field] = kTargets[random_.below(4)];
    const std::uint64_t recent = revision - std::min<std::uint64_t>(revision, random_.below(20));
    made.update({{"target", target}, {field, random_.chance(2) ? recent : random_.below(4)}});
    return made;
  }
  char letter() { return static_cast<char>('a' + random_.below(12)); }
  std::string key() { return base64(std::string(1, letter())); }
  std::string value() {
    return base64(std::string(random_.below(3), 'v') + std::to_string(random_.below(4)));
  }
  std::uint64_t lease() { return 1 + random_.below(6); }
  json put() {
    json made = {{"key", key()}, {"value", value()}, {"prev_kv", random_.chance(2)}};
    if (random_.chance(4)) made["lease"] = lease();
    if (random_.chance(8)) made["ignore_lease"] = true;
    if (random_.chance(8)) made["ignore_value"] = true;
    // Whoever keeps a field must leave it out.
    if (made.contains("ignore_lease") && !random_.chance(3)) made.erase("lease");
    if (made.contains("ignore_value")) {
      if (!random_.chance(3)) made.erase("value");
      made.erase("lease");  // if key and lease are both missing, versions of etcd name either
    }
    return made;
  }
  json keys() {
    if (random_.chance(2)) return {{"key", key()}};
    if (random_.chance(3)) return {{"key", key()}, {"range_end", base64(std::string(1, '\0'))}};
    return {{"key", key()}, {"range_end", key()}};
  }
  json erase() {
    json made = keys();
    made["prev_kv"] = random_.chance(2);
    return made;
  }
  json range(bool past) {
    static constexpr const char* kOrders[] = {"NONE", "ASCEND", "DESCEND"};
    static constexpr const char* kTargets[] = {"KEY", "VERSION", "CREATE", "MOD", "VALUE"};
    json made = keys();
    made["limit"] = random_.below(4);
    made["keys_only"] = random_.chance(5);
    made["count_only"] = random_.chance(5);
    if (past && random_.chance(4))
      made["revision"] = revision + 2 - std::min(revision, random_.below(80));
    // Items with the same version come in no particular order, so they are sorted by what is
    // unique.
    if (random_.chance(4)) made["sort_order"] = kOrders[random_.below(3)];
    if (random_.chance(4)) made["sort_target"] = kTargets[random_.chance(2) ? 0 : 3];
    for (const char* bound :
         {"min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"})
      if (random_.chance(12)) made[bound] = revision - std::min(revision, random_.below(40));
    return made;
  }

  base::Random random_;
};

/// Leaves out what two clusters cannot have in common.
json comparable(const std::string& path, json reply) {
  if (reply.contains("message")) return reply["message"];  // not every etcd has "error", too
  for (const char* own : {"cluster_id", "member_id", "raft_term"}) reply["header"].erase(own);
  // In etcd the revision in replies about leases is that of an earlier moment.
  if (path.starts_with("/v3/lease/")) reply.erase("header");
  return reply;
}

class EtcdDifferential : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(nodes_.wait_ready());
    ASSERT_TRUE(process_.started().is_ok()) << "run scripts/setup tests";
    loop_.emplace();
    ASSERT_TRUE(etcd_.emplace(*loop_, process_.port()).ready());
    ASSERT_TRUE(holdfast_.emplace(*loop_, nodes_.members().node(0).etcd_port).ready());
  }
  /// Each line has a path and a body.
  void expect_the_same(const std::string& script) {
    std::istringstream lines(script);
    for (std::string path, body; lines >> path && std::getline(lines, body);) {
      path.insert(0, "/v3/");
      const json ours = holdfast_->post(path, json::parse(body));
      const json theirs = etcd_->post(path, json::parse(body));
      EXPECT_EQ(comparable(path, ours), comparable(path, theirs)) << path << body;
      EXPECT_EQ(ours.value("code", 0), theirs.value("code", 0)) << path << body;
    }
  }

  Nodes nodes_{1, {}, [](Nodes& made) { made.members().options().etcd = true; }};
  const Etcd process_;
  std::optional<net::Loop> loop_;  // wait_ready() needs one too, and a thread has only one
  std::optional<JsonClient> etcd_, holdfast_;
};

TEST_F(EtcdDifferential, TheSameCallsGiveTheSameReplies) {
  Calls made(20261223);
  std::map<std::string, std::uint64_t> met;
  for (std::uint64_t i = 0; i < calls(); ++i) {
    const Call call = made.next();
    const json theirs = comparable(call.path, etcd_->post(call.path, call.body));
    const json reply = holdfast_->post(call.path, call.body);
    ASSERT_EQ(comparable(call.path, reply), theirs)
        << "call " << i << ": " << call.path << " " << call.body;
    if (reply.contains("header"))
      made.revision = std::stoull(reply["header"].value("revision", "1"));
    ++met[theirs.is_string() ? theirs.get<std::string>() : call.path];
    if (theirs.dump().find("response_txn") != std::string::npos)
      ++met[call.path + " within another"];
  }
  for (const char* what :
       {"etcdserver: mvcc: required revision has been compacted",
        "etcdserver: mvcc: required revision is a future revision",
        "etcdserver: requested lease not found", "etcdserver: lease already exists",
        "etcdserver: duplicate key given in txn request", "etcdserver: key not found",
        "/v3/kv/txn within another", "/v3/kv/txn", "/v3/kv/range", "/v3/kv/deleterange"})
    EXPECT_GT(met[what], calls() / 1000) << what;
}

// etcd 3.4 answers a change of the members before its Raft knows that the change was applied. It
// drops another change that arrives in between, and never answers it. So a put follows each change.
TEST_F(EtcdDifferential, RareAndWrongRequests) {
  expect_the_same(R"(
    kv/put {"key":"YQ==","value":"eg=="}
    kv/put {"key":"Yg==","value":"eA=="}
    kv/put {"key":"Yw==","value":"eQ=="}
    kv/put {"key":"YQ==","value":"eg=="}
    kv/put {"key":"YQ==","value":"eg=="}
    kv/put {"key":"Yg==","value":"eA=="}
    kv/range {"key":"YQ==","range_end":"AA==","sort_target":"VERSION","sort_order":"ASCEND"}
    kv/range {"key":"YQ==","range_end":"AA==","sort_target":"VALUE","sort_order":"DESCEND"}
    kv/range {"key":"YQ==","range_end":"AA==","sort_target":"VALUE","keys_only":true}
    kv/range {}
    kv/put {}
    kv/deleterange {}
    kv/txn {"compare":[{}]}
    kv/txn {"success":[{}]}
    kv/txn {"compare":[{"key":"YQ==","version":-1,"result":"GREATER"}]}
    kv/txn {"compare":[{"key":"YQ==","version":-1,"result":"LESS"}]}
    kv/txn {"compare":[{"key":"eg==","version":-1,"result":"EQUAL"}]}
    kv/txn {"compare":[{"key":"eg==","version":-1,"result":"NOT_EQUAL"}]}
    cluster/member/add {"peerURLs":["nonsense"]}
    cluster/member/remove {"ID":1}
    kv/put {"key":"YQ==","value":"eg=="}
    cluster/member/promote {"ID":1}
    kv/put {"key":"YQ==","value":"eg=="}
    cluster/member/update {"ID":1,"peerURLs":["http://127.0.0.1:1"]}
    maintenance/transfer-leadership {"targetID":1})");
}

TEST_F(EtcdDifferential, UsersAndRoles) {
  expect_the_same(R"(
    auth/user/get {"name":"ada"}
    auth/user/delete {"name":"ada"}
    auth/user/changepw {"name":"ada","password":"new"}
    auth/role/get {"role":"app"}
    auth/role/delete {"role":"app"}
    auth/role/revoke {"role":"app","key":"YQ=="}
    auth/user/add {"name":""}
    auth/role/add {"name":""}
    auth/user/add {"name":"ada","password":"old"}
    auth/user/add {"name":"ada","password":"old"}
    auth/user/changepw {"name":"ada","password":"new"}
    auth/user/grant {"user":"ada","role":"app"}
    auth/role/add {"name":"app"}
    auth/role/add {"name":"app"}
    auth/user/revoke {"name":"ada","role":"app"}
    auth/user/grant {"user":"bob","role":"app"}
    auth/user/grant {"user":"ada","role":"app"}
    auth/user/get {"name":"ada"}
    auth/role/grant {"name":"app","perm":{"permType":"WRITE","key":"Yg=="}}
    auth/role/grant {"name":"app","perm":{"key":"YQ==","range_end":"Yg=="}}
    auth/role/get {"role":"app"}
    auth/role/revoke {"role":"app","key":"YQ=="}
    auth/role/revoke {"role":"app","key":"YQ==","range_end":"Yg=="}
    auth/role/get {"role":"app"}
    auth/role/add {"name":"admin"}
    auth/user/grant {"user":"ada","role":"admin"}
    auth/user/get {"name":"ada"}
    auth/user/revoke {"name":"ada","role":"admin"}
    auth/role/delete {"role":"app"}
    auth/user/get {"name":"ada"}
    auth/role/list {}
    auth/authenticate {"name":"ada","password":"new"}
    auth/enable {}
    auth/user/add {"name":"root","password":"secret"}
    auth/enable {}
    auth/user/delete {"name":"ada"}
    auth/user/list {})");
}

}  // namespace
}  // namespace cluster
