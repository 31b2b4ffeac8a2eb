// Thousands of clients of one member get large values, at the client port, by gRPC and by JSON. The
// member has the hard limit on its memory that docs/operations.md advises.
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <cstdio>
#include <deque>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "cli/command/escape.h"
#include "client/watch.h"
#include "net/connection.h"
#include "net/socket.h"
#include "tests/cluster/http2.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

constexpr std::size_t kLargeValueBytes = 500'000, kLittleBytes = 2000;
constexpr std::uint64_t kHardLimitBytes = std::uint64_t{3} << 29;
constexpr std::uint64_t kFleetMs = 40'000;  // for all clients together
enum class Protocol : std::uint8_t { kClientPort, kGrpc, kJson };

/// Clients with a connection each. They read only while their loop runs.
class Fleet {
 public:
  Fleet(Protocol protocol, const lab::Node& member)
      : protocol_(protocol), port_(member.etcd_port), options_{.endpoints = {member.endpoint()}} {
    options_.pinned = true;
    options_.choose_timeout(kFleetMs);
  }

  void get(const std::string& key) {
    Client& one = clients_.emplace_back();
    if (protocol_ == Protocol::kClientPort) {
      one.library = client::Client::make(loop_, options_).value();
      one.reading = one.library->read({.then = {kv::RangeOperation{{key, ""}}}})
                        .then([&one](client::Outcome&& outcome) {
                          ASSERT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
                          one.bytes = kLargeValueBytes;
                        })
                        .eagerlyEvaluate(nullptr);
      return;
    }
    etcd::rpc::RangeRequest request;
    request.set_key(key);
    call(one, "KV/Range", request, "kv/range", R"({"key":")" + client::ctl::base64(key) + "\"}");
  }

  /// `has_window`: whether gRPC may send more than 64 KiB.
  void watch(const std::string& key, base::Revision from, bool has_window = true) {
    Client& one = clients_.emplace_back();
    if (protocol_ == Protocol::kClientPort) {
      one.watcher = std::make_unique<client::Watcher>(loop_, options_);
      one.watcher->watch(
          {.range = {key, ""}, .from = from},
          [&one](client::WatchBatch&& batch) -> kj::Promise<void> {
            ++one.bytes;
            for (const auto& each : batch.events) one.bytes += each.event.item.value.size();
            return kj::READY_NOW;
          },
          [](const base::Status& why, base::Revision) { ADD_FAILURE() << why.to_string(); });
      return;
    }
    etcd::rpc::WatchRequest request;
    request.mutable_create_request()->set_key(key);
    call(one, "Watch/Watch", request, "watch",
         R"({"create_request":{"key":")" + client::ctl::base64(key) + "\"}}", has_window);
  }

  /// Reads until each client has got so many bytes of values. With 0: until each has had an answer.
  bool reads(std::size_t bytes) {
    // The greeting of HTTP/2 and the head of an answer are shorter than that with its first
    // message.
    const std::size_t least = protocol_ == Protocol::kClientPort ? 1 : 110;
    const std::size_t wanted =
        std::max(protocol_ == Protocol::kJson ? bytes / 3 * 4 : bytes, least);
    const auto has_all = [wanted](const Client& each) { return each.bytes >= wanted; };
    for (const std::uint64_t end_ms = base::boot_ms() + kFleetMs; base::boot_ms() < end_ms;) {
      if (std::ranges::all_of(clients_, has_all)) return true;
      if (testing::Test::HasFailure()) return false;
      loop_.sleep(2);
    }
    ADD_FAILURE() << "only " << std::ranges::count_if(clients_, has_all) << " clients have all";
    return false;
  }

  base::Revision put(const std::string& key, std::size_t bytes) {
    if (writer_ == nullptr) writer_ = client::Client::make(loop_, options_).value();
    const client::Outcome outcome = loop_.wait_for(
        writer_->write({.then = {kv::PutOperation{key, std::string(bytes, 'v')}}}), kFleetMs, {});
    EXPECT_TRUE(outcome.result.revision) << outcome.status.to_string();
    return outcome.result.revision;
  }

 private:
  struct Client {
    std::size_t bytes = 0;
    std::unique_ptr<client::Client> library;
    std::unique_ptr<client::Watcher> watcher;
    kj::Promise<void> reading = nullptr;
  };

  void call(Client& one, const std::string& method, const google::protobuf::Message& request,
            const std::string& json_path, const std::string& body, bool has_window = true) {
    using namespace http2;
    constexpr std::uint32_t kAll = 0x7fff0000;
    std::string bytes = "POST /v3/" + json_path +
                        " HTTP/1.1\r\nHost: x\r\nContent-Length: " + std::to_string(body.size()) +
                        "\r\n\r\n" + body;
    if (protocol_ == Protocol::kGrpc) {
      bytes = greeting() + frame(kWindow, 0, 0, number(kAll, 4)) +
              (has_window ? frame(kSettings, 0, 0, number(4, 2) + number(kAll, 4)) : "") +
              http2::call(1, "/etcdserverpb." + method) + message(1, request) +
              frame(kData, kEndStream, 1, "");
    }
    const auto socket =
        loop_.wait_for(net::dial(loop_, {"127.0.0.1", port_}, kPatienceMs), kPatienceMs, nullptr);
    socket->write(bytes.data(), bytes.size());
    one.reading = read_on(one, *socket)
                      .attach(kj::defer([socket] { socket->close("the test has ended"); }))
                      .eagerlyEvaluate([](kj::Exception&&) {});
  }
  static kj::Promise<void> read_on(Client& one, net::Socket& socket) {
    return socket.fill(1).then([&one, &socket](bool more) -> kj::Promise<void> {
      one.bytes += socket.available();
      socket.consume(socket.available());
      return more ? read_on(one, socket) : kj::READY_NOW;
    });
  }

  net::Loop loop_;
  const Protocol protocol_;
  const std::uint16_t port_;
  client::Options options_;
  std::unique_ptr<client::Client> writer_;
  std::deque<Client> clients_;
};

class ManyClients : public testing::Test {
 protected:
  void SetUp() override {
    rlimit files{};
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = files.rlim_max;
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &files), 0);
    ASSERT_TRUE(nodes_.wait_ready());
    const rlimit memory{kHardLimitBytes, kHardLimitBytes};
    ASSERT_EQ(::prlimit(nodes_.pid(0), RLIMIT_DATA, &memory, nullptr), 0);
  }
  void TearDown() override {
    ASSERT_TRUE(nodes_.runs(0)) << nodes_.last_words();
    std::printf("the member has peaked at %zu MiB\n", mebibytes("VmHWM:"));
  }

  std::size_t mebibytes(const std::string& field) {
    const std::string status = read_file("/proc/" + std::to_string(nodes_.pid(0)) + "/status");
    return std::stoul(status.substr(status.find(field) + field.size())) >> 10;
  }
  const lab::Node& member() { return nodes_.members().node(0); }

  void expect_readers_to_keep_little(Protocol protocol) {
    constexpr std::size_t kReaders = 4096, kMebibytesOfThousand = 50;
    ASSERT_EQ(
        nodes_.holdfast({"put", "k"}, kPatienceMs, std::string(kLargeValueBytes, 'v')).exit_code,
        0);
    const std::size_t before = mebibytes("RssAnon:");
    Fleet fleet(protocol, member());
    for (std::size_t i = 0; i < kReaders; ++i) fleet.get("k");
    ASSERT_TRUE(fleet.reads(kLargeValueBytes));
    const std::size_t bound = before + kReaders * kMebibytesOfThousand / 1000;
    EXPECT_TRUE(wait_until([&] { return mebibytes("RssAnon:") < bound; })) << mebibytes("RssAnon:");
  }

  /// On a thread of its own, so that other fleets can stand still. Puts `count` values, and returns
  /// the longest time that one more watcher of the key has waited after a put.
  std::future<std::uint64_t> put_and_watch(Protocol protocol, const std::string& key, int count,
                                           std::size_t bytes) {
    return std::async(std::launch::async, [=, node = member()] {
      Fleet one(protocol, node);
      one.watch(key, one.put("other", 1));
      std::uint64_t longest_ms = 0;
      for (int i = 0; i < count && one.reads(i * bytes); ++i) {
        one.put(key, bytes);
        const std::uint64_t put_ms = base::boot_ms();
        one.reads((i + 1) * bytes);
        longest_ms = std::max(longest_ms, base::boot_ms() - put_ms);
      }
      std::printf("a watcher of %zu bytes has waited for %d ms\n", bytes,
                  static_cast<int>(longest_ms));
      return longest_ms;
    });
  }

  void expect_watchers_to_get_all(Protocol protocol, bool pauses) {
    constexpr int kWatchers = 1000, kPuts = 10;
    constexpr std::uint64_t kMostDelayMs = 4000;  // to send a value to all others takes a second
    Fleet fleet(protocol, member());
    // The library tells a quiet watch only that it has passed a revision.
    const base::Revision from = fleet.put("other", 1);
    for (int i = 0; i < kWatchers; ++i) fleet.watch("k", from);
    ASSERT_TRUE(fleet.reads(0));
    auto delay_ms = put_and_watch(protocol, "k", kPuts, kLargeValueBytes);
    if (pauses) {
      EXPECT_LT(delay_ms.get(), kMostDelayMs);
    }
    fleet.reads(kPuts * kLargeValueBytes);
  }

  Nodes nodes_{1, {}, [](Nodes& made) { made.members().options().etcd = true; }};
};

TEST_F(ManyClients, ReadAtTheClientPort) {
  expect_readers_to_keep_little(Protocol::kClientPort);
}
TEST_F(ManyClients, ReadByGrpc) {
  expect_readers_to_keep_little(Protocol::kGrpc);
}
TEST_F(ManyClients, ReadByJson) {
  expect_readers_to_keep_little(Protocol::kJson);
}

TEST_F(ManyClients, WatchAtTheClientPort) {
  expect_watchers_to_get_all(Protocol::kClientPort, /*pauses=*/false);
}
TEST_F(ManyClients, WatchByGrpc) {
  expect_watchers_to_get_all(Protocol::kGrpc, /*pauses=*/false);
}
TEST_F(ManyClients, WatchByJson) {
  expect_watchers_to_get_all(Protocol::kJson, /*pauses=*/false);
}

TEST_F(ManyClients, PauseAtTheClientPort) {
  expect_watchers_to_get_all(Protocol::kClientPort, /*pauses=*/true);
}
TEST_F(ManyClients, PauseByGrpc) {
  expect_watchers_to_get_all(Protocol::kGrpc, /*pauses=*/true);
}
TEST_F(ManyClients, PauseByJson) {
  expect_watchers_to_get_all(Protocol::kJson, /*pauses=*/true);
}

/// These share no event, so they fill the memory of the port.
TEST_F(ManyClients, ThatPauseWithValuesOfTheirOwnAreDroppedForOneThatReads) {
  constexpr int kWatchers = 1000;
  Fleet fleet(Protocol::kGrpc, member());
  for (int i = 0; i < kWatchers; ++i) fleet.watch(std::to_string(i), {}, /*has_window=*/false);
  ASSERT_TRUE(fleet.reads(0));
  auto little = put_and_watch(Protocol::kGrpc, "little", 2000, kLittleBytes);
  auto large = put_and_watch(Protocol::kGrpc, "large", 200, kLargeValueBytes);
  for (int i = 0; i < kWatchers; ++i) fleet.put(std::to_string(i), kLargeValueBytes);
  EXPECT_LT(put_and_watch(Protocol::kGrpc, "last", 1, kLargeValueBytes).get(), 8000U);
  EXPECT_LT(little.get(), 1000U);
  EXPECT_LT(large.get(), 8000U);
}

}  // namespace
}  // namespace cluster
