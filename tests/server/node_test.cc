// Whole members that run in the test's process, with real event loops, disks and sockets, and a
// real client connection.
#include "server/node.h"

#include <gtest/gtest.h>

#include <map>
#include <nlohmann/json.hpp>

#include "base/clock.h"
#include "schema/codec.h"
#include "tests/server/running_node.h"

namespace server {
namespace {

using base::Code;
using testing::Answer;
using testing::Caller;
using testing::free_port;
using testing::http;
using testing::http_get;
using testing::loopback_config;
using testing::RunningNode;
using testing::TemporaryDirectory;

bool is_ready(schema::MemberStatusMessage::Reader status) {
  return status.getReady();
}
bool leads(schema::MemberStatusMessage::Reader status) {
  return status.getReady() && status.getRole() == "leader";
}

struct OneNode {
  TemporaryDirectory directory;
  Config config = loopback_config(0, {free_port()}, directory.path());
  net::Loop loop;
  std::unique_ptr<RunningNode> node;
  std::unique_ptr<Caller> caller;

  OneNode() { start(); }
  void start() {
    node = std::make_unique<RunningNode>(config);
    caller = std::make_unique<Caller>(loop, node->client_port());
    EXPECT_TRUE(caller->wait_for_status(leads));
  }
  void restart_with(void (*change)(Config& config)) {
    caller.reset();
    node.reset();
    change(config);
    start();
  }
  std::uint64_t session() {
    const Answer answer = caller->open_session();
    EXPECT_EQ(answer.code, Code::kOk) << answer.detail;
    EXPECT_NE(answer.session, 0u);
    return answer.session;
  }
};

TEST(Node, PutsAndGetsThroughRpc) {
  OneNode one;
  const std::uint64_t session = one.session();
  const Answer put = one.caller->put(session, 1, "key", "value");
  EXPECT_EQ(put.code, Code::kOk) << put.detail;
  EXPECT_EQ(put.revision, 2u);
  for (const bool serializable : {false, true}) {
    const Answer got = one.caller->get("key", serializable);
    EXPECT_EQ(got.code, Code::kOk) << got.detail;
    EXPECT_EQ(got.values, std::vector<std::string>{"value"});
  }
  const Answer again = one.caller->put(session, 1, "key", "value");
  EXPECT_TRUE(again.repeated);
  EXPECT_EQ(again.revision, 2u);
  EXPECT_TRUE(one.caller->get("missing").values.empty());
}

/// A write of 2,000 keys.
Caller::Fill large_write(std::uint64_t session, std::uint64_t sequence) {
  kv::Transaction transaction;
  for (int list = 0; list < 16; ++list) {
    kv::Transaction inner;
    for (int i = 0; i < 125; ++i)
      inner.then.push_back(kv::PutOperation{std::to_string(list * 125 + i), "v"});
    transaction.then.push_back(std::move(inner));
  }
  return [=](schema::Call::Builder call) {
    auto write = call.initWrite();
    write.setSession(session);
    write.setSequence(sequence);
    schema::write(transaction, write.initTransaction());
  };
}

/// For tests that hold up a thread of their member for a while. It must not step down for that.
void be_patient(Config& config) {
  config.stall_reactions = false;
}

/// One client sends writes of 2,000 keys each, and then another client sends a small one. Returns
/// how many of the large ones were applied before the small one.
std::uint64_t applied_before_a_small_one(std::uint64_t large, bool turns) {
  OneNode one;
  one.config.protections.turns = turns;
  one.restart_with(be_patient);
  const std::uint64_t session = one.session(), other_session = one.session();
  EXPECT_EQ(one.caller->fault("stall-apply", true), Code::kOk);
  std::vector<std::shared_ptr<Caller::Sent>> sent;
  for (std::uint64_t i = 1; i <= large; ++i) {
    sent.push_back(one.caller->send(large_write(session, i)));
  }
  // Once this is answered, the member has read all of them.
  (void)one.caller->status_is(leads);
  Caller other(one.loop, one.node->client_port());
  const auto small = other.send(Caller::put_call(other_session, 1, "small", "v"));
  EXPECT_EQ(other.fault("stall-apply", false), Code::kOk);
  EXPECT_TRUE(other.wait_for_status([&](auto) { return small->answered; }));
  EXPECT_EQ(small->answer.code, Code::kOk) << small->answer.detail;
  return small->answer.revision - 2;
}

TEST(Node, ASmallWriteOvertakesLargeOnes) {
  EXPECT_LE(applied_before_a_small_one(40, true), 34u);
  EXPECT_EQ(applied_before_a_small_one(20, false), 20u) << "without turns it should wait for all";
}

/// Its client soon gives up, but the member still has to apply what is in the log.
TEST(Node, AClientThatSoonGivesUpDoesNotFillTheLog) {
  constexpr std::uint64_t kWrites = 40;
  OneNode one;
  one.restart_with(be_patient);
  const std::uint64_t session = one.session(), other_session = one.session();
  ASSERT_EQ(one.caller->fault("stall-apply", true), Code::kOk);
  std::uint32_t deadline_ms = 20;
  bool one_was_sent = false;
  for (std::uint64_t i = 1; i <= kWrites; ++i) {
    const Code code = one.caller->submit({large_write(session, i)}, deadline_ms)[0].code;
    EXPECT_NE(code, Code::kOk);
    // On a busy machine, a write needs longer to reach the log.
    one_was_sent = one_was_sent || code == Code::kTimeout;
    if (!one_was_sent) deadline_ms += 50;
  }
  ASSERT_EQ(one.caller->fault("stall-apply", false), Code::kOk);
  const Answer small = one.caller->put(other_session, 1, "small", "v", 20'000);
  EXPECT_EQ(small.code, Code::kOk) << small.detail;
  EXPECT_GT(small.revision, 2u) << "no large write has reached the log";
  EXPECT_LT(small.revision - 2, kWrites / 2) << "large writes that were applied before it";
}

/// Otherwise its client would take the outcome for unknown, and the audit would write a line for
/// each change that it asks for.
TEST(Node, AWriteThatStillWaitsForRightsSurelyHadNoEffect) {
  OneNode one;
  one.restart_with(be_patient);
  using Change = kv::RightsOperation::Kind;
  const auto change = [session = one.session()](std::uint64_t sequence,
                                                std::vector<kv::Operation> then) -> Caller::Fill {
    kv::Write write{kv::SessionId(session), sequence, 0, {}};
    write.transaction.then = std::move(then);
    return [write](schema::Call::Builder call) { schema::write(write, call.initWrite()); };
  };
  ASSERT_EQ(one.caller->fault("slow-apply", true, 0, {{"delay", "2s"}}), Code::kOk);
  const Answer root = one.caller->submit(
      {change(1, {kv::RightsOperation{.kind = Change::kAddUser, .user = "root"},
                  kv::RightsOperation{.kind = Change::kGrantRole, .user = "root", .role = "root"},
                  kv::RightsOperation{.kind = Change::kEnable}})},
      20'000)[0];
  ASSERT_EQ(root.code, Code::kOk) << root.detail;
  const Answer late = one.caller->submit(
      {change(2, {kv::RightsOperation{.kind = Change::kAddUser, .user = "me"}})}, 50)[0];
  EXPECT_EQ(late.code, Code::kTimeoutBeforeSend) << late.detail;
}

TEST(Node, NobodyGuessesTheSessionOfAnotherOrPassesForIt) {
  OneNode one;
  const std::uint64_t mine = one.session();
  const std::uint64_t other = one.session();
  // Session ids are random numbers of 64 bits. By chance, one is below 2^32, or two are that close,
  // only once in billions of runs.
  EXPECT_GT(mine, std::uint64_t{1} << 32);
  EXPECT_GT(std::max(mine, other) - std::min(mine, other), std::uint64_t{1} << 32);
  EXPECT_EQ(one.caller->put(mine, 1, "key", "another's").code, Code::kOk);
  const Answer refused = one.caller->put(mine, 1, "key", "mine");
  EXPECT_EQ(refused.code, Code::kSequenceReused);
  EXPECT_FALSE(refused.repeated);
  EXPECT_NE(refused.detail.find("this one was not applied"), std::string::npos) << refused.detail;
  EXPECT_EQ(one.caller->get("key").values, std::vector<std::string>{"another's"});
}

TEST(Node, AnswersListsInTheirOrderAndMixesRefusals) {
  OneNode one;
  const std::uint64_t session = one.session();
  std::vector<Caller::Fill> calls;
  for (std::uint64_t i = 1; i <= 500; ++i) {
    calls.push_back(Caller::put_call(session, i, "k" + std::to_string(i), std::to_string(i)));
  }
  calls.push_back(Caller::put_call(session, 501, "", "empty key"));
  calls.push_back(Caller::put_call(session, 501, std::string(5000, 'k'), "long key"));
  calls.push_back(Caller::put_call(session, 501, "big", std::string((1536 << 10) + 1, 'v')));
  calls.push_back(Caller::put_call(0, 1, "k", "no session"));
  calls.push_back(Caller::put_call(session, 0, "k", "no sequence"));
  calls.push_back(Caller::put_call(session + 12345, 1, "k", "unknown session"));
  const auto answers = one.caller->submit(calls);
  for (std::size_t i = 0; i < 500; ++i) {
    ASSERT_EQ(answers[i].code, Code::kOk) << answers[i].detail;
    ASSERT_EQ(answers[i].revision, i + 2);
  }
  EXPECT_EQ(answers[500].code, Code::kInvalidArgument);
  EXPECT_EQ(answers[501].code, Code::kTooLarge);
  EXPECT_EQ(answers[502].code, Code::kTooLarge);
  EXPECT_EQ(answers[503].code, Code::kInvalidArgument);
  EXPECT_EQ(answers[504].code, Code::kInvalidArgument);
  EXPECT_EQ(answers[505].code, Code::kUnknownSession);
  EXPECT_EQ(one.caller->get("k500").values, std::vector<std::string>{"500"});
}

TEST(Node, AReadMayNotWrite) {
  OneNode one;
  const auto answers = one.caller->submit({[](schema::Call::Builder call) {
    auto put = call.initRead().initTransaction().initThen(1)[0].initPut();
    put.setKey(kj::StringPtr("k").asBytes());
  }});
  EXPECT_EQ(answers[0].code, Code::kInvalidArgument);
}

TEST(Node, KeepsWhatItAcknowledgedAcrossARestart) {
  OneNode one;
  const std::uint64_t session = one.session();
  for (std::uint64_t i = 1; i <= 20; ++i) {
    ASSERT_EQ(one.caller->put(session, i, "k" + std::to_string(i), "v").code, Code::kOk);
  }
  one.caller.reset();
  one.node.reset();
  one.start();
  for (std::uint64_t i = 1; i <= 20; ++i) {
    EXPECT_EQ(one.caller->get("k" + std::to_string(i)).values, std::vector<std::string>{"v"});
  }
  const Answer again = one.caller->put(session, 20, "k20", "v");
  EXPECT_TRUE(again.repeated) << "the session was lost in the restart";
}

std::uint64_t hits(schema::MemberStatusMessage::Reader status, const std::string& fault) {
  for (auto each : status.getFaults()) {
    if (std::string(each.getName()) == fault) return each.getHits();
  }
  return 0;
}

TEST(Node, AHungSyncTimesOutAndSaysWhy) {
  OneNode one;
  const std::uint64_t session = one.session();
  ASSERT_EQ(one.caller->fault("hang-log-sync", true), Code::kOk);
  const Answer put = one.caller->put(session, 1, "k", "v", 300);
  EXPECT_TRUE(put.code == Code::kTimeout || put.code == Code::kLeadershipLost)
      << base::traits(put.code).name;
  EXPECT_TRUE(one.caller->wait_for_status([](schema::MemberStatusMessage::Reader status) {
    return status.getStalled() && !status.getReady() && status.getReason().size() > 0 &&
           hits(status, "hang-log-sync") > 0;
  }));
  EXPECT_NE(http_get(one.node->http_port(), "/readyz").find("503"), std::string::npos);
  EXPECT_NE(http_get(one.node->http_port(), "/livez").find("200 OK"), std::string::npos);
  const Answer read = one.caller->get("k", false, 300);
  EXPECT_NE(read.code, Code::kOk);
  EXPECT_EQ(base::traits(read.code).applied, base::Applied::kNo);
  ASSERT_EQ(one.caller->fault("hang-log-sync", false), Code::kOk);
  EXPECT_TRUE(one.caller->wait_for_status(leads))
      << "the member did not lead again after the fault";
  EXPECT_EQ(one.caller->put(session, 1, "k", "v").code, Code::kOk);
}

/// It uses no processor time, unlike one that works on a long entry (long_work.h).
TEST(Node, AnApplyThreadThatHangsIsFound) {
  OneNode one;
  const std::uint64_t session = one.session();
  ASSERT_EQ(one.caller->fault("stall-apply", true), Code::kOk);
  const auto sent = one.caller->send(Caller::put_call(session, 1, "key", "value"));
  EXPECT_TRUE(one.caller->wait_for_status([](auto status) { return status.getStalled(); }));
  EXPECT_EQ(one.caller->fault("stall-apply", false), Code::kOk);
  EXPECT_TRUE(one.caller->wait_for_status(leads));
}

TEST(Node, AFaultEndsByItself) {
  OneNode one;
  one.restart_with(be_patient);
  const std::uint64_t session = one.session();
  ASSERT_EQ(one.caller->fault("hang-log-sync", true, 2000), Code::kOk);
  EXPECT_NE(one.caller->put(session, 1, "k", "v", 200).code, Code::kOk);
  EXPECT_EQ(one.caller->put(session, 1, "k", "v", 30'000).code, Code::kOk)
      << "the fault did not end by itself";
  EXPECT_TRUE(one.caller->wait_for_status([](schema::MemberStatusMessage::Reader status) {
    return hits(status, "hang-log-sync") > 0 && !status.getFaults()[0].getOn();
  }));
}

TEST(Node, FaultsOfClientsMeetCallsAndLeaveOperatorsAlone) {
  OneNode one;
  const std::uint64_t session = one.session();
  const std::vector<FaultParameter> clients = {{"peer", "clients"}};
  Caller operator_(one.loop, one.node->client_port());
  const auto passes = [&](std::uint32_t ms) {
    one.loop.wait(one.loop.timer().afterDelay(ms * kj::MILLISECONDS), ms + 1000);
  };
  const auto comes_true = [&](const auto& holds) {
    return operator_.wait_for_status([&](auto) { return holds(); });
  };
  const auto caught = [&] {
    return operator_.wait_for_status([](schema::MemberStatusMessage::Reader status) {
      return hits(status, "cut-link") > 0 || hits(status, "reset-link") > 0;
    });
  };

  ASSERT_EQ(operator_.fault("cut-link", true, 0, clients), Code::kOk);
  const auto cut = one.caller->send(Caller::put_call(session, 1, "k", "v"));
  passes(300);
  EXPECT_FALSE(cut->answered || cut->broken)
      << "a cut link should neither answer nor break the call";
  Caller late(one.loop, one.node->client_port());
  const auto fresh = late.send(Caller::get_call("k", true));
  passes(300);
  EXPECT_FALSE(fresh->answered || fresh->broken) << "a new connection should be cut as well";
  EXPECT_TRUE(caught());
  ASSERT_EQ(operator_.fault("cut-link", false), Code::kOk);
  EXPECT_TRUE(comes_true([&] { return cut->answered && fresh->answered; }));
  EXPECT_TRUE(cut->answered && cut->answer.code == Code::kOk)
      << "the held call should be answered after the fault";

  ASSERT_EQ(operator_.fault("reset-link", true, 0, clients), Code::kOk);
  const auto reset = one.caller->send(Caller::put_call(session, 2, "k", "w"));
  EXPECT_TRUE(comes_true([&] { return reset->broken; }));
  ASSERT_EQ(operator_.fault("reset-link", false), Code::kOk);
  Caller again(one.loop, one.node->client_port());
  EXPECT_EQ(again.put(session, 2, "k", "w").code, Code::kOk)
      << "the repeated write should succeed, whether the first attempt had arrived or not";
  EXPECT_EQ(again.get("k").values, std::vector<std::string>{"w"});
}

TEST(Node, FaultsNeedTheirFlagAndAName) {
  OneNode one;
  EXPECT_EQ(one.caller->fault("no-such-fault", true), Code::kInvalidArgument);
  EXPECT_EQ(one.caller->fault("", false), Code::kOk);
  one.caller.reset();
  one.node.reset();
  one.config.allow_faults = false;
  one.start();
  EXPECT_EQ(one.caller->fault("hang-log-sync", true), Code::kFaultsNotAllowed);
}

TEST(Node, HttpPagesAnswer) {
  OneNode one;
  const std::uint16_t port = one.node->http_port();
  EXPECT_TRUE(http_get(port, "/livez").ends_with("\r\n\r\nok\n"));
  const std::string ready = http_get(port, "/readyz?verbose");
  EXPECT_TRUE(ready.starts_with("HTTP/1.1 200 OK")) << ready;
  EXPECT_TRUE(ready.ends_with("\r\n\r\nok\n")) << ready;
  EXPECT_NE(http_get(port, "/version").find("{\"version\":\"" HOLDFAST_VERSION "\"}"),
            std::string::npos);
  const std::string metrics = http_get(port, "/metrics");
  for (const char* line :
       {"holdfast_server_has_leader 1", "holdfast_server_is_leader 1",
        "holdfast_disk_wal_fsync_duration_seconds_bucket{le=\"+Inf\"}",
        "holdfast_door_write_duration_seconds_count", "holdfast_door_read_duration_seconds_count",
        "# TYPE process_resident_memory_bytes gauge", "holdfast_health_ready{purpose=\"write\"} 1",
        "holdfast_health_stops_to_outage 1"}) {
    EXPECT_NE(metrics.find(line), std::string::npos) << line;
  }
  EXPECT_TRUE(http_get(port, "/nothing").starts_with("HTTP/1.1 404"));
}

/// The body of an HTTP answer as JSON.
nlohmann::json json_page(std::uint16_t port, const std::string& path) {
  const std::string page = http_get(port, path);
  const std::size_t body = page.find("\r\n\r\n");
  return body == std::string::npos ? nlohmann::json()
                                   : nlohmann::json::parse(page.substr(body + 4), nullptr, false);
}

/// Requests the page until `found` is true for it, for at most ten seconds.
template <class Found>
bool page_becomes(std::uint16_t port, const std::string& path, Found found) {
  for (int i = 0; i < 2400; ++i) {
    if (found(json_page(port, path))) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  return false;
}

TEST(Node, RemembersWhatHappenedBeforeARestart) {
  OneNode one;
  one.restart_with([](Config&) {});
  const nlohmann::json page = json_page(one.node->http_port(), "/health?verbose");
  ASSERT_TRUE(page.contains("events")) << page;
  std::map<std::string, int> events;
  for (const auto& event : page["events"]) ++events[event["what"].get<std::string>()];
  EXPECT_EQ(events["started"], 2);
  EXPECT_GE(events["became-leader"], 2);
}

TEST(Node, ProbesItselfAsAClientWould) {
  OneNode one;
  one.restart_with([](Config& config) { config.probe_ms = 100; });
  const std::uint16_t port = one.node->http_port();
  EXPECT_TRUE(page_becomes(port, "/health", [](const nlohmann::json& page) {
    return page["healthy"] == true && page["probe"]["write_ms"].is_number() &&
           page["probe"]["read_ms"].is_number();
  })) << json_page(port, "/health");
  // While the disk hangs, the member must report that it cannot serve writes. Reads of its own
  // state still work.
  ASSERT_EQ(one.caller->fault("hang-log-sync", true), Code::kOk);
  EXPECT_TRUE(page_becomes(port, "/health?verbose", [](const nlohmann::json& page) {
    return page["healthy"] == false && page["probe"]["failures"] >= 3 && page.contains("events");
  })) << json_page(port, "/health?verbose");
  EXPECT_TRUE(http_get(port, "/readyz?for=write").starts_with("HTTP/1.1 503"));
  EXPECT_TRUE(http_get(port, "/readyz?for=stale").starts_with("HTTP/1.1 200"));
  EXPECT_TRUE(http_get(port, "/readyz?for=nothing").starts_with("HTTP/1.1 400"));
  ASSERT_EQ(one.caller->fault("hang-log-sync", false), Code::kOk);
  EXPECT_TRUE(page_becomes(port, "/health", [](const nlohmann::json& page) {
    return page["healthy"] == true;
  })) << json_page(port, "/health");
}

TEST(Node, HttpRefusesBodiesAndNonsenseAndGoesOn) {
  OneNode one;
  const std::uint16_t port = one.node->http_port();
  const std::string refused =
      http(port, "POST /livez HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nhello");
  EXPECT_TRUE(refused.starts_with("HTTP/1.1 400")) << refused;
  EXPECT_TRUE(http(port, "GET / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n")
                  .starts_with("HTTP/1.1 400"));
  EXPECT_TRUE(http(port, std::string(20 << 10, 'x')).starts_with("HTTP/1.1 400"));
  EXPECT_TRUE(http(port, "DELETE /livez HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
                  .starts_with("HTTP/1.1 405"));
  // Sends two requests at once. The header of the second one must be checked, too.
  const std::string both = http(port,
                                "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"
                                "POST /livez HTTP/1.1\r\nContent-Length: 1\r\n\r\nx");
  EXPECT_TRUE(both.starts_with("HTTP/1.1 200")) << both;
  EXPECT_NE(both.find("HTTP/1.1 400"), std::string::npos) << both;
  EXPECT_NE(http_get(port, "/livez").find("200 OK"), std::string::npos);
}

TEST(Node, ASecondOpeningOfADirectoryIsRefusedInPlainWords) {
  OneNode one;
  FaultPlane faults;
  LogSink lines({.node = "n1", .level = LogLevel::kError, .fd = -1});
  const auto second = Node::open(one.config, lines, faults, [](const std::string&) {});
  ASSERT_FALSE(second.is_ok());
  EXPECT_EQ(second.status().code(), Code::kLocked);
  EXPECT_NE(second.status().detail().find(one.directory.path()), std::string::npos);
}

TEST(Node, APortInUseIsSaidBeforeAnythingRuns) {
  OneNode one;
  TemporaryDirectory directory;
  Config config = loopback_config(0, {free_port()}, directory.path());
  config.listen_client.port = one.node->client_port();
  FaultPlane faults;
  LogSink lines({.node = "n1", .level = LogLevel::kError, .fd = -1});
  auto node = Node::open(config, lines, faults, [](const std::string&) {}).value();
  std::vector<std::thread> threads;
  for (auto& role : node->roles()) threads.emplace_back(std::move(role.run));
  const auto status = node->wait_until_listening();
  EXPECT_EQ(status.code(), Code::kIo) << status.to_string();
  EXPECT_NE(status.detail().find(std::to_string(config.listen_client.port)), std::string::npos);
  node->stop();
  EXPECT_TRUE(node->wait_until_stopped(10'000));
  for (auto& thread : threads) thread.join();
}

struct ThreeNodes {
  TemporaryDirectory directory;
  std::vector<std::uint16_t> ports = {free_port(), free_port(), free_port()};
  net::Loop loop;
  std::vector<std::unique_ptr<RunningNode>> nodes;
  std::vector<std::unique_ptr<Caller>> callers;

  ThreeNodes() {
    for (std::size_t i = 0; i < 3; ++i) {
      nodes.push_back(std::make_unique<RunningNode>(
          loopback_config(i, ports, directory.path() + "/" + std::to_string(i))));
    }
    for (auto& node : nodes) callers.push_back(std::make_unique<Caller>(loop, node->client_port()));
    for (auto& caller : callers) EXPECT_TRUE(caller->wait_for_status(is_ready));
  }
  /// The member that says it leads. Waits up to a minute for one.
  std::size_t leader() {
    for (const std::uint64_t end_ms = base::boot_ms() + 60'000; base::boot_ms() < end_ms;) {
      for (std::size_t i = 0; i < 3; ++i) {
        if (callers[i] != nullptr && callers[i]->status_is(leads)) return i;
      }
      loop.wait(loop.timer().afterDelay(5 * kj::MILLISECONDS), 1000);
    }
    ADD_FAILURE() << "no member leads";
    std::abort();
  }
};

TEST(Node, ThreeMembersReplicateAndFollowersNameTheLeader) {
  ThreeNodes three;
  const std::size_t leader = three.leader();
  const std::uint64_t session = three.callers[leader]->open_session().session;
  ASSERT_EQ(three.callers[leader]->put(session, 1, "k", "v").code, Code::kOk);
  const std::size_t follower = (leader + 1) % 3;
  ASSERT_TRUE(three.callers[follower]->wait_for_status(is_ready));
  const Answer refused = three.callers[follower]->put(session, 2, "k", "w");
  EXPECT_EQ(refused.code, Code::kNotLeader);
  EXPECT_EQ(refused.leader, three.nodes[leader]->config().self.value);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(three.callers[i]->wait_for_status(
        [](auto status) { return status.getHeader().getRevision() == 2; }));
    EXPECT_EQ(three.callers[i]->get("k", true).values, std::vector<std::string>{"v"});
  }
}

TEST(Node, ADrainedLeaderHandsOnAndTheOthersGoOn) {
  ThreeNodes three;
  const std::size_t first = three.leader();
  const std::uint64_t session = three.callers[first]->open_session().session;
  ASSERT_EQ(three.callers[first]->put(session, 1, "k", "v").code, Code::kOk);
  EXPECT_TRUE(three.nodes[first]->drain());
  EXPECT_EQ(three.callers[first]->put(session, 2, "k", "w").code, Code::kUnavailable);
  three.callers[first].reset();
  three.nodes[first].reset();
  const std::size_t second = three.leader();
  EXPECT_NE(second, first);
  EXPECT_EQ(three.callers[second]->put(session, 2, "k", "w").code, Code::kOk);
  EXPECT_EQ(three.callers[second]->get("k").values, std::vector<std::string>{"w"});
}

TEST(Node, OneOfThreeAloneIsAliveAndNotReady) {
  ThreeNodes three;
  const std::size_t leader = three.leader();
  for (std::size_t i = 0; i < 3; ++i) {
    if (i == leader) continue;
    three.callers[i].reset();
    three.nodes[i].reset();
  }
  EXPECT_TRUE(three.callers[leader]->wait_for_status(
      [](auto status) { return !status.getReady() && status.getLeader() == 0; }));
  const std::uint16_t port = three.nodes[leader]->http_port();
  EXPECT_TRUE(http_get(port, "/livez").starts_with("HTTP/1.1 200"));
  const std::string ready = http_get(port, "/readyz");
  EXPECT_TRUE(ready.starts_with("HTTP/1.1 503")) << ready;
  EXPECT_NE(ready.find("no-leader: no leader is known\n"), std::string::npos) << ready;
  const Answer read = three.callers[leader]->get("k", false, 500);
  EXPECT_EQ(base::traits(read.code).exit_code, 4) << base::traits(read.code).name;
}

}  // namespace
}  // namespace server
