// Watches at the etcd port: many of them, large revisions, and a member that cannot feed them.
// HOLDFAST_LIMITS=all runs the large revision at its full size.
#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <deque>
#include <set>
#include <string>

#include "base/clock.h"
#include "cli/command/escape.h"
#include "tests/cluster/etcd.h"
#include "tests/cluster/http2.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/socket.h"
#include "tests/runner/paths.h"

namespace cluster {
namespace {

/// One call of Watch.
class WatchCall {
 public:
  explicit WatchCall(std::uint16_t port) : socket_(port) {
    using namespace http2;
    constexpr std::uint32_t kAll = 0x7fff0000;
    socket_.send(greeting() + frame(kSettings, 0, 0, number(4, 2) + number(kAll, 4)) +
                 frame(kWindow, 0, 0, number(kAll, 4)) + call(1, "/etcdserverpb.Watch/Watch"));
  }

  etcd::rpc::WatchCreateRequest& create(const std::string& key, const std::string& end = "") {
    etcd::rpc::WatchCreateRequest& made = *unsent_.emplace_back().mutable_create_request();
    made.set_key(key);
    made.set_range_end(end);
    return made;
  }
  void request_progress() { unsent_.emplace_back().mutable_progress_request(); }

  /// Sends the requests, and waits for an answer.
  etcd::rpc::WatchResponse next() {
    std::string requests;
    for (const auto& each : std::exchange(unsent_, {})) requests += http2::message(1, each);
    if (!requests.empty()) socket_.send(requests);
    etcd::rpc::WatchResponse answer;
    const auto is_whole = [&] {
      return body_.size() >= 5 && body_.size() >= 5 + size_of(body_, 1, 5);
    };
    const auto arrives = [&] {
      while (receive() && !is_whole()) continue;
      return is_whole();
    };
    if (!is_whole() && !wait_until(kPatienceMs, arrives)) throw std::runtime_error("no answer");
    const std::size_t size = size_of(body_, 1, 5);
    (void)answer.ParseFromString(body_.substr(5, size));
    body_.erase(0, 5 + size);
    return answer;
  }

 private:
  static std::size_t size_of(std::string_view bytes, std::size_t begin, std::size_t end) {
    std::size_t size = 0;
    for (const char each : bytes.substr(begin, end - begin))
      size = size << 8 | static_cast<unsigned char>(each);
    return size;
  }
  bool receive() {
    const std::string got = socket_.receive_until_closed(2);
    frames_ += got;
    std::string_view rest = frames_;
    while (rest.size() >= 9 && rest.size() >= 9 + size_of(rest, 0, 3)) {
      if (rest[3] == http2::kData) body_ += rest.substr(9, size_of(rest, 0, 3));
      rest.remove_prefix(9 + size_of(rest, 0, 3));
    }
    frames_.erase(0, frames_.size() - rest.size());
    return !got.empty();
  }

  Socket socket_;
  std::deque<etcd::rpc::WatchRequest> unsent_;
  std::string frames_, body_;
};

class EtcdWatches : public testing::Test {
 protected:
  using Json = nlohmann::json;

  explicit EtcdWatches(std::size_t members = 1)
      : nodes_(members, {}, [](Nodes& made) { made.members().options().etcd = true; }) {}
  void SetUp() override { ASSERT_TRUE(nodes_.wait_ready()); }

  std::uint16_t port(std::size_t i = 0) { return nodes_.members().node(i).etcd_port; }
  /// Returns the revision of the answer.
  std::int64_t post(const std::string& path, const Json& body, std::size_t at = 0) {
    net::Loop loop;
    const Json reply = JsonClient(loop, port(at)).post("/v3/kv/" + path, body);
    if (reply.contains("error")) throw std::runtime_error(reply.dump());
    return std::stoll(reply["header"]["revision"].get<std::string>());
  }
  static Json pair(const std::string& key, const std::string& value = "v") {
    return {{"key", client::ctl::base64(key)}, {"value", client::ctl::base64(value)}};
  }
  std::int64_t remove(const std::string& begin, const std::string& end) {
    return post("deleterange",
                {{"key", client::ctl::base64(begin)}, {"range_end", client::ctl::base64(end)}});
  }

  Nodes nodes_;
};

TEST_F(EtcdWatches, AHundredThousandHearEachOfTheirOwnKeys) {
  constexpr int kWatches = 100'000, kAtOnce = 500;
  const auto key = [](int i) { return std::to_string(1'000'000 + i) + "/"; };
  WatchCall call(port());
  for (int first = 0; first < kWatches; first += kAtOnce) {
    for (int i = first; i < first + kAtOnce; ++i) {
      const std::string ends[] = {"", key(i).substr(0, 7) + "0", key(i) + "m"};
      call.create(key(i), ends[i % 3]);
    }
    for (int i = first; i < first + kAtOnce; ++i) ASSERT_EQ(call.next().watch_id(), i);
  }
  for (int i = 0; i < kWatches; i += 997) {
    post("put", pair(key(i)));
    const auto told = call.next();
    ASSERT_EQ(told.watch_id(), i) << told.cancel_reason();
    ASSERT_EQ(told.events_size(), 1);
  }
  const std::int64_t newest = post("put", pair(key(2) + "n"));  // behind the range
  call.request_progress();
  const auto progress = call.next();
  EXPECT_EQ(progress.watch_id(), -1);
  EXPECT_EQ(progress.header().revision(), newest);
}

TEST_F(EtcdWatches, OneFromTheCompactedRevisionHearsOfItsDelete) {
  post("put", pair("a"));
  post("put", pair("a"));
  const std::int64_t deleted = remove("a", "b");
  post("put", pair("b"));
  post("compaction", {{"revision", deleted}});
  ASSERT_TRUE(wait_until([&] {
    WatchCall older(port());
    older.create("a").set_start_revision(deleted - 1);
    older.next();
    return older.next().compact_revision() != 0;
  }));
  const std::uint64_t until_ms = base::boot_ms() + 2500;  // so that the sweep has come by
  while (base::boot_ms() < until_ms) {
    WatchCall call(port());
    call.create("a").set_start_revision(deleted);
    call.next();
    const auto told = call.next();
    ASSERT_EQ(told.events_size(), 1) << told.cancel_reason();
    ASSERT_EQ(told.events(0).type(), etcd::rpc::Event::DELETE);
  }
}

using LimitsOfEtcdWatches = EtcdWatches;

TEST_F(LimitsOfEtcdWatches, ALargeRevisionComesWholeLiveAndFromTheHistory) {
  const int keys = std::getenv("HOLDFAST_LIMITS") == nullptr ? 15'000 : 200'000;
  const std::string prefix = "k" + std::string(keys < 100'000 ? 250 : 60, 'x');
  for (int first = 0; first < keys; first += 125) {
    Json puts = Json::array();
    for (int i = first; i < first + 125; ++i)
      puts.push_back({{"request_put", pair(prefix + std::to_string(i), std::to_string(i))}});
    post("txn", {{"success", puts}});
  }
  WatchCall live(port()), late(port());
  live.create("k", "l").set_prev_kv(true);
  live.next();
  const std::int64_t deleted = remove("k", "l");
  const auto whole = live.next();
  ASSERT_EQ(whole.events_size(), keys) << whole.cancel_reason();
  for (const auto& each : whole.events())
    ASSERT_EQ(prefix + each.prev_kv().value(), each.kv().key());
  for (int i = 0; i < 8; ++i) post("put", pair("other", std::string(1 << 20, 'v')));
  etcd::rpc::WatchCreateRequest& in_parts = late.create("k", "l");
  in_parts.set_start_revision(deleted);
  in_parts.set_fragment(true);
  late.next();
  std::set<std::string> seen;
  int parts = 0;
  for (bool more = true; more; ++parts) {
    const auto part = late.next();
    for (const auto& each : part.events()) ASSERT_TRUE(seen.insert(each.kv().key()).second);
    more = part.fragment();
  }
  EXPECT_EQ(seen.size(), keys);
  EXPECT_GT(parts, 2);
}

class EtcdWatchesOfThree : public EtcdWatches {
 protected:
  EtcdWatchesOfThree() : EtcdWatches(3) {}
};

TEST_F(EtcdWatchesOfThree, OneMovesAwayFromAStuckMemberAndComesBack) {
  const std::size_t leader = nodes_.leader().value(), stuck = (leader + 1) % 3;
  WatchCall call(port(stuck));
  call.create("k");
  call.next();
  const auto hears_of_a_put = [&] {
    const std::int64_t written = post("put", pair("k"), leader);
    const auto told = call.next();
    return told.events_size() == 1 && told.events(0).kv().mod_revision() == written;
  };
  const auto fault = [&](const std::string& name) {
    return nodes_.holdfast({"--endpoints", nodes_.client_address(stuck), "fault", name}).exit_code;
  };
  const auto watches_at = [&](std::size_t i) {
    return metric(nodes_.http_port(i), "holdfast_door_watches").value();
  };
  ASSERT_TRUE(hears_of_a_put());
  ASSERT_EQ(fault("stall-apply"), 0);
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(hears_of_a_put());
  ASSERT_EQ(fault("clear"), 0);
  EXPECT_TRUE(wait_until([&] {
    EXPECT_TRUE(hears_of_a_put());
    return watches_at(stuck) == 1 && watches_at(leader) + watches_at(3 - leader - stuck) == 0;
  }));
  EXPECT_TRUE(hears_of_a_put());
}

TEST_F(EtcdWatches, EachFragmentFitsTheDefaultLimitOfGrpc) {
  const std::string value(1'450'000, 'v');
  post("put", pair("a", value));
  post("put", pair("b", value));
  WatchCall call(port());
  auto& request = call.create("a", "c");
  request.set_prev_kv(true);
  request.set_fragment(true);
  call.next();
  post("txn", {{"success", {{{"request_put", pair("a")}}, {{"request_put", pair("b", value)}}}}});
  for (const bool is_last : {false, true}) {
    const auto told = call.next();
    ASSERT_LT(told.ByteSizeLong(), 4u << 20);
    EXPECT_EQ(told.events_size(), 1);
    EXPECT_EQ(told.fragment(), !is_last);
  }
}

/// Go's client resumes each watch from the answer, and would get events twice.
TEST_F(EtcdWatches, ProgressIsNeverBelowAnEventThatWasSent) {
  for (int i = 0; i < 20; ++i) post("put", pair("old", std::string(300'000, 'v')));
  WatchCall call(port());
  call.create("busy");
  call.create("old").set_start_revision(2);
  call.request_progress();
  std::int64_t newest = 0;
  auto told = call.next();
  for (; told.watch_id() != -1; told = call.next()) {
    for (const auto& event : told.events()) newest = std::max(newest, event.kv().mod_revision());
    post("put", pair("busy"));
  }
  EXPECT_GE(newest, 21);
  EXPECT_GE(told.header().revision(), newest);
}

TEST_F(EtcdWatchesOfThree, AKeyThatIsTooLongIsRefusedInAnOutageToo) {
  WatchCall call(port());
  call.create("k");
  call.next();
  post("put", pair("k"));
  call.next();
  nodes_.kill(1);
  nodes_.kill(2);
  ASSERT_TRUE(
      wait_until([&] { return metric(nodes_.http_port(0), "holdfast_door_watches") == 0; }));
  call.create(std::string(10'000, 'k')).set_start_revision(1);
  EXPECT_TRUE(call.next().created());
  EXPECT_EQ(call.next().cancel_reason(), "etcdserver: request is too large");
}

/// etcdctl requires a leader for its watches, as Kubernetes does.
TEST_F(EtcdWatchesOfThree, ThoseOfGoTellEachChangeOnceWhateverHappensToOneMember) {
  std::string endpoints;
  for (std::size_t i = 0; i < 3; ++i)
    endpoints += (i == 0 ? "" : ",") + nodes_.members().node(i).etcd_endpoint();
  const Scratch scratch;
  std::array<client::ctl::Child, 12> watches;
  const auto file = [&](std::size_t i) { return scratch.path() + "/" + std::to_string(i); };
  for (std::size_t i = 0; i < watches.size(); ++i) {
    const std::string command = "exec " + paths::etcdctl() + " --dial-timeout=60s --endpoints " +
                                endpoints + " watch k --rev 1 >" + file(i);
    ASSERT_TRUE(watches[i].start({"/bin/sh", "-c", command}, {{"ETCDCTL_API", "3"}}).is_ok());
  }
  std::string expected;
  const auto all_tell = [&](const std::string& value) {
    EXPECT_EQ(nodes_.holdfast({"put", "k", value}).exit_code, 0);
    expected += "PUT\nk\n" + value + "\n";
    for (std::size_t i = 0; i < watches.size() && !HasFailure(); ++i) {
      wait_until(
          [&] { return !watches[i].runs() || read_file(file(i)).size() >= expected.size(); });
      EXPECT_EQ(read_file(file(i)), expected);
    }
    return !HasFailure();
  };
  ASSERT_TRUE(all_tell("first"));
  for (int turn = 0; turn < 4; ++turn) {
    const std::size_t leader = nodes_.await_leader();
    if (turn == 0) nodes_.terminate(leader, kPatienceMs);
    nodes_.kill(leader);
    nodes_.start(leader);
    ASSERT_TRUE(all_tell("turn" + std::to_string(turn)));
    ASSERT_TRUE(nodes_.wait_caught_up());
  }
  // A removed member stays without a leader. The watches of the killed one come to it, too.
  const std::size_t removed = nodes_.await_leader(), killed = (removed + 1) % 3;
  ASSERT_EQ(nodes_.holdfast({"member", "remove", nodes_.name(removed), "--force"}).exit_code, 0);
  ASSERT_TRUE(wait_until([&] {
    return run({"curl", "--silent", "--header", "Grpc-Metadata-Hasleader: true", "--data",
                "no JSON", nodes_.members().node(removed).etcd_endpoint() + "/v3/kv/range"})
               .out.find("no leader") != std::string::npos;
  }));
  ASSERT_TRUE(all_tell("removed"));
  nodes_.kill(killed);
  nodes_.start(killed);
  EXPECT_TRUE(all_tell("last"));
}

}  // namespace
}  // namespace cluster
