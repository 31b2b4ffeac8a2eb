// The table of all calls and what they need (server/pipeline/call_rights.h): every call by every
// kind of user, at the leader and at a follower, before and after a change of their rights.
#include "server/pipeline/call_rights.h"

#include <capnp/schema.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "base/clock.h"
#include "client/client.h"
#include "client/identity.h"
#include "net/password.h"
#include "tests/server/running_node.h"

namespace server {
namespace {

using base::Code;
using kv::RightsOperation;
using RightsKind = RightsOperation::Kind;
using testing::Caller;

TEST(CallRights, EachCallOfTheSchemaIsInTheTable) {
  const auto methods = capnp::Schema::from<schema::Holdfast>().getMethods();
  ASSERT_EQ(methods.size(), kMethodRights.size());
  for (std::size_t i = 0; i < methods.size(); ++i)
    EXPECT_EQ(methods[static_cast<unsigned>(i)].getProto().getName(), kMethodRights[i].call.data());
  const auto calls = capnp::Schema::from<schema::Call>().getUnionFields();
  ASSERT_EQ(calls.size(), kSubmitRights.size());
  for (auto field : calls) {
    const auto place = field.getProto().getDiscriminantValue();
    EXPECT_EQ(field.getProto().getName(), kSubmitRights[place].call.data());
  }
}

/// What a user of the test may do.
struct Powers {
  bool read = false, write = false, administration = false, faults = false, snapshots = false;
};

class RightsOfCalls : public ::testing::Test {
 protected:
  RightsOfCalls() {
    for (std::size_t i = 0; i < 3; ++i) {
      nodes_.push_back(std::make_unique<testing::RunningNode>(
          testing::loopback_config(i, ports_, directory_.path() + "/" + std::to_string(i))));
    }
    std::vector<std::string> endpoints;
    for (const auto& node : nodes_)
      endpoints.push_back("127.0.0.1:" + std::to_string(node->client_port()));
    client::Options options{.endpoints = endpoints, .timeout_ms = 20'000};
    options.leaderless_ms = options.timeout_ms;
    nobody_ = client::Client::make(loop_, options).value();
    make_users();
    options.identity = std::make_shared<client::Identity>();
    options.identity->token = tokens_.at("root");
    root_ = client::Client::make(loop_, options).value();
  }

  client::Outcome wait(kj::Promise<client::Outcome> promise) {
    client::Outcome outcome;
    outcome.status = {Code::kInternal, "no answer"};
    (void)loop_.wait(promise.then([&](client::Outcome&& told) { outcome = std::move(told); }),
                     30'000);
    return outcome;
  }
  void change(client::Client& by, const std::vector<RightsOperation>& changes) {
    kv::Transaction transaction;
    for (const RightsOperation& each : changes) transaction.then.emplace_back(each);
    const client::Outcome outcome = wait(by.write(transaction));
    ASSERT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
    changed_ = outcome.header.applied;
  }

  /// Each user has the role of its own name.
  void make_users() {
    std::vector<RightsOperation> all;
    const auto grant = [&](const std::string& role, bool read, bool write, std::uint8_t rights) {
      all.push_back({.kind = RightsKind::kGrantPermission,
                     .role = role,
                     .permission = {{"a/", "a0"}, read, write},
                     .rights = rights});
    };
    for (const auto& [name, powers] : powers_) {
      if (name.empty()) continue;
      all.push_back({.kind = RightsKind::kAddUser,
                     .user = name,
                     .password = net::hash_password(name).value()});
      all.push_back({.kind = RightsKind::kAddRole, .role = name});
      if (powers.read || powers.write) grant(name, powers.read, powers.write, 0);
      if (powers.administration) grant(name, false, false, kv::kAdministration);
      if (powers.faults) grant(name, false, false, kv::kFaults | kv::kSnapshots);
      all.push_back({.kind = RightsKind::kGrantRole, .user = name, .role = name});
    }
    all.push_back({.kind = RightsKind::kEnable});
    change(*nobody_, all);
    for (const auto& [name, powers] : powers_) {
      if (name.empty()) continue;
      const client::Outcome login = wait(nobody_->log_in(name, name));
      ASSERT_TRUE(login.status.is_ok()) << login.status.to_string();
      tokens_[name] = login.secret;
    }
  }

  std::size_t leader() {
    for (const std::uint64_t end_ms = base::boot_ms() + 60'000; base::boot_ms() < end_ms;) {
      for (std::size_t i = 0; i < 3; ++i) {
        if (at(i, "").status_is([](auto status) { return status.getRole() == "leader"; })) return i;
      }
    }
    ADD_FAILURE() << "no member leads";
    return 0;
  }
  /// The connection of a user with a member. It is made once, so later calls are made on an old
  /// connection.
  Caller& at(std::size_t member, const std::string& user) {
    auto& caller = callers_[{member, user}];
    if (caller == nullptr) {
      caller = std::make_unique<Caller>(loop_, nodes_[member]->client_port());
      if (!user.empty()) {
        EXPECT_EQ(caller->identify(tokens_.at(user)), Code::kOk) << user;
      }
    }
    return *caller;
  }

  template <class Request, class Read>
  Code ask(Request request, Read read) {
    Code code = Code::kInternal;
    (void)loop_.wait(
        request.send().then([&](auto&& reply) { code = static_cast<Code>(read(reply)); },
                            [&](kj::Exception&& exception) {
                              const std::string why = exception.getDescription().cStr();
                              const bool denied = why.find("no right") != std::string::npos ||
                                                  why.find("who you are") != std::string::npos;
                              code = denied ? Code::kPermissionDenied : Code::kUnavailable;
                            }),
        15'000);
    return code;
  }
  static Code submit(Caller& caller, const Caller::Fill& fill) {
    return caller.submit({fill})[0].code;
  }

  static constexpr auto of_batch = [](auto& reply) { return reply.getBatch().getCode(); };
  static auto events(Caller& to, std::uint32_t wait_ms) {
    auto request = to.member().eventsRequest();
    request.initWatch().initRange().setBegin(kj::StringPtr("a/k").asBytes());
    request.setWaitMs(wait_ms);
    return request;
  }

  /// Tries each call of the table once. None of them changes more than a key.
  std::map<std::string_view, std::function<Code(Caller&)>> attempts() {
    const auto code = [](auto& reply) { return reply.getCode(); };
    const auto none = [](auto&) { return 0; };
    return {
        {"submit", [](Caller& to) { return to.submit({}), Code::kOk; }},
        {"status", [=, this](Caller& to) { return ask(to.member().statusRequest(), none); }},
        {"fault", [](Caller& to) { return to.fault("", false); }},
        {"snapshot", [=, this](Caller& to) { return ask(to.member().snapshotRequest(), code); }},
        {"health", [=, this](Caller& to) { return ask(to.member().healthRequest(), none); }},
        {"traces", [=, this](Caller& to) { return ask(to.member().tracesRequest(), code); }},
        {"leases", [=, this](Caller& to) { return ask(to.member().leasesRequest(), code); }},
        {"watch",
         [=, this](Caller& to) {
           class Receiver final : public schema::WatchReceiver::Server {};
           auto request = to.member().watchRequest();
           request.setReceiver(kj::heap<Receiver>());
           return ask(kj::mv(request), code);
         }},
        {"events", [this](Caller& to) { return ask(events(to, 1), of_batch); }},
        {"identify", [=, this](Caller& to) { return ask(to.member().identifyRequest(), none); }},
        {"branch", [=, this](Caller& to) { return ask(to.member().branchRequest(), none); }},
        {"openSession", [](Caller& to) { return to.open_session().code; }},
        {"closeSession",
         [](Caller& to) {
           return submit(to, [](schema::Call::Builder call) { call.setCloseSession(12345); });
         }},
        {"write",
         [](Caller& to) {
           return to.put(std::max<std::uint64_t>(to.open_session().session, 1), 1, "a/k", "v").code;
         }},
        {"read", [](Caller& to) { return to.get("a/k").code; }},
        {"members",
         [](Caller& to) {
           return submit(to, [](schema::Call::Builder call) {
             call.initMembers().setKind(3);
             call.getMembers().setName("nobody");
           });
         }},
        {"moveLeader",
         [](Caller& to) {
           return submit(to, [](schema::Call::Builder call) { call.setMoveLeader("nobody"); });
         }},
        {"logIn",
         [](Caller& to) {
           return submit(to, [](schema::Call::Builder call) {
             call.initLogIn().setUser("root");
             call.getLogIn().setPassword("root");
           });
         }},
        {"hashPassword", [](Caller& to) {
           return submit(to, [](schema::Call::Builder call) { call.setHashPassword("x"); });
         }}};
  }
  bool allows(const std::string& user, const CallRight& row) const {
    const Powers& powers = powers_.at(user);
    if (row.call == "events") return powers.read;
    if (row.call == "branch") return false;  // at the client port
    switch (row.needs) {
      case Needs::kNothing:
        return true;
      case Needs::kUser:
        return !user.empty();
      case Needs::kKeys:
        return row.call == "write" ? powers.write : powers.read;
      case Needs::kAdministration:
        return powers.administration;
      case Needs::kFaults:
        return powers.faults;
      case Needs::kSnapshots:
        return powers.snapshots;
    }
    return false;
  }

  void try_all(std::size_t member) {
    const auto tries = attempts();
    std::vector<CallRight> rows(kMethodRights.begin(), kMethodRights.end());
    rows.insert(rows.end(), kSubmitRights.begin(), kSubmitRights.end());
    for (const CallRight& row : rows) {
      ASSERT_TRUE(tries.contains(row.call)) << "no attempt for " << row.call;
      for (const auto& [user, powers] : powers_) {
        // During a change of leader a member cannot judge. That is neither a yes nor a no.
        Code code = Code::kNoLeader;
        for (const std::uint64_t end_ms = base::boot_ms() + 60'000;
             code == Code::kNoLeader && base::boot_ms() < end_ms;)
          code = tries.at(row.call)(at(member, user));
        ASSERT_NE(code, Code::kNoLeader) << row.call;
        const bool denied = code == Code::kUnauthenticated || code == Code::kPermissionDenied;
        EXPECT_EQ(!denied, allows(user, row))
            << row.call << " by '" << user << "' at " << nodes_[member]->config().name << ": "
            << base::traits(code).name;
        EXPECT_NE(code, Code::kInternal) << row.call << ": no answer";
      }
    }
  }
  void wait_until_applied(std::size_t member) {
    EXPECT_TRUE(at(member, "").wait_for_status([&](auto status) {
      return status.getHeader().getApplied() >= changed_.value;
    }));
  }

  std::map<std::string, Powers> powers_ = {{"", {}},
                                           {"root", {true, true, true, true, true}},
                                           {"reader", {true}},
                                           {"writer", {true, true}},
                                           {"admin", {false, false, true}},
                                           {"operator", {false, false, false, true, true}}};
  testing::TemporaryDirectory directory_;
  std::vector<std::uint16_t> ports_ = {testing::free_port(), testing::free_port(),
                                       testing::free_port()};
  net::Loop loop_;
  std::vector<std::unique_ptr<testing::RunningNode>> nodes_;
  std::unique_ptr<client::Client> nobody_, root_;
  std::map<std::string, std::string> tokens_;
  std::map<std::pair<std::size_t, std::string>, std::unique_ptr<Caller>> callers_;
  base::Index changed_;
};

TEST_F(RightsOfCalls, EveryCallByEveryUser) {
  const std::size_t leader = this->leader(), follower = (leader + 1) % 3;
  for (const std::size_t member : {leader, follower}) {
    wait_until_applied(member);
    try_all(member);
  }

  // These wait for a change of a/k when the reader loses its right.
  std::map<std::size_t, Code> ended;
  std::vector<kj::Promise<void>> waiting;
  for (const std::size_t member : {leader, follower}) {
    waiting.push_back(events(at(member, "reader"), 30'000)
                          .send()
                          .then([&ended, member](auto&& reply) {
                            ended[member] = static_cast<Code>(of_batch(reply));
                          })
                          .eagerlyEvaluate(nullptr));
  }
  (void)loop_.wait(loop_.timer().afterDelay(50 * kj::MILLISECONDS), 1000);
  EXPECT_TRUE(ended.empty());
  change(*root_, {{.kind = RightsKind::kRevokeRole, .user = "reader", .role = "reader"},
                  {.kind = RightsKind::kGrantRole, .user = "admin", .role = "writer"},
                  {.kind = RightsKind::kRevokeRole, .user = "operator", .role = "operator"}});
  powers_["reader"] = {};
  powers_["admin"] = {true, true, true};
  powers_["operator"] = {};
  for (const std::size_t member : {leader, follower}) {
    wait_until_applied(member);
    try_all(member);
  }
  EXPECT_EQ(ended, (std::map<std::size_t, Code>{{leader, Code::kPermissionDenied},
                                                {follower, Code::kPermissionDenied}}));
}

/// The member that leads next has not applied `auth enable` yet.
TEST_F(RightsOfCalls, ANewLeaderLetsNobodyChangeMembersByOldRights) {
  const std::size_t next = (leader() + 1) % 3;
  change(*root_, {{.kind = RightsKind::kDisable}});
  wait_until_applied(next);
  ASSERT_EQ(at(next, "root").fault("slow-apply", true, 0, {{"delay", "400ms"}}), Code::kOk);
  change(*root_, {{.kind = RightsKind::kEnable}});
  const client::Outcome moved = wait(root_->move_leader(nodes_[next]->config().name));
  ASSERT_TRUE(moved.status.is_ok()) << moved.status.to_string();
  EXPECT_EQ(submit(at(next, ""),
                   [](schema::Call::Builder call) {
                     call.initMembers().setKind(5);
                     call.getMembers().setName("n1");
                     call.getMembers().setClientAddress("127.0.0.1:1");
                   }),
            Code::kUnauthenticated);
}

/// Neither one of wrong passwords, for whatever name, nor one of right passwords.
TEST_F(RightsOfCalls, AFloodOfLoginsKeepsNobodyOut) {
  change(*root_, {{.kind = RightsKind::kAddUser,
                   .user = "late",
                   .password = net::hash_password("late").value()}});
  const auto log_in = [](const std::string& user, const std::string& password) -> Caller::Fill {
    return [=](schema::Call::Builder call) {
      call.initLogIn().setUser(user);
      call.getLogIn().setPassword(password);
    };
  };
  const std::uint16_t port = nodes_[leader()]->client_port();
  Caller flood(loop_, port);
  std::vector<std::shared_ptr<Caller::Sent>> sent;
  for (int i = 0; i < 100; ++i) {
    for (const char* user : {"late", "root", "nobody"})
      sent.push_back(flood.send(log_in(user, "")));
    sent.push_back(flood.send(log_in("reader", "reader")));
  }
  Caller person(loop_, port);
  for (const char* user : {"late", "root"}) {
    const testing::Answer in = person.submit({log_in(user, user)}, 10'000)[0];
    EXPECT_EQ(in.code, Code::kOk) << user << ": " << in.detail;
  }
}

/// Otherwise the first call with a new token waits for the next status, and the etcd port tells an
/// old compaction. The loop publishes now and then anyway, so one round would prove little.
TEST_F(RightsOfCalls, TheStatusShowsALoginOrACompactionBeforeItsAnswerLeaves) {
  const auto shows = [&](const client::Outcome& outcome, const Caller::Condition& condition) {
    EXPECT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      if (nodes_[i]->config().self == outcome.header.member)
        return at(i, "root").status_is(condition);
    }
    return false;
  };
  for (const char* name : {"a", "b", "c"}) {
    change(*root_, {{.kind = RightsKind::kAddUser,
                     .user = name,
                     .password = net::hash_password(name).value()}});
    const client::Outcome login = wait(nobody_->log_in(name, name));
    const std::uint64_t index = std::stoull(login.secret.substr(login.secret.find('.') + 1));
    EXPECT_TRUE(
        shows(login, [&](auto status) { return status.getHeader().getApplied() >= index; }));
    const auto last = wait(root_->write({.then = {kv::PutOperation{name, ""}}})).result.revision;
    EXPECT_TRUE(shows(wait(root_->write({.then = {kv::CompactOperation{last}}})),
                      [&](auto status) { return status.getCompacted() == last.value; }));
  }
}

}  // namespace
}  // namespace server
