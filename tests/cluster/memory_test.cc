// Clients that make a member hold as much memory as they can. It must stay under its ceiling, and
// an operator must get an answer from it meanwhile.
#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "schema/codec.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/recorded_client.h"
#include "tests/cluster/socket.h"

namespace cluster {
namespace {

/// What the buffers of all clients may hold (256 MiB, server/door/door_thread.h), what waits to be
/// sent (64 MiB, server/threads/apply_thread.h), and as much again for what the allocator keeps.
constexpr std::uint64_t kCeilingBytes = 2 * (std::uint64_t{256 + 64} << 20);

class Memory : public testing::Test {
 protected:
  explicit Memory(std::vector<std::string> flags = {}) : nodes_(3, std::move(flags)) {}
  void SetUp() override {
    ASSERT_TRUE(nodes_.wait_ready());
    leader_ = nodes_.await_leader();
  }
  /// Looks at the leader for some seconds, and asks it for its status all the time.
  void watch_leader(std::uint64_t for_ms) {
    std::uint64_t most = 0;
    const std::uint64_t end_ms = lab::Cluster::now_ms() + for_ms;
    while (lab::Cluster::now_ms() < end_ms) {
      // On a busy machine a single question may time out. Then the next one must be answered.
      EXPECT_TRUE(wait_until([&] {
        return nodes_.holdfast({"--endpoints", nodes_.client_address(leader_), "status"})
                   .exit_code == 0;
      })) << "an operator gets no answer";
      most = std::max(most, resident_bytes(nodes_.pid(leader_)));
      most_queued_ =
          std::max(most_queued_,
                   metric(nodes_.http_port(leader_), "holdfast_door_queued_bytes").value_or(0));
      nodes_.members().sleep_ms(50);
    }
    std::fprintf(stderr, "the leader took at most %llu MiB, of which %.0f MiB were answers\n",
                 static_cast<unsigned long long>(most >> 20), most_queued_ / (1 << 20));
    EXPECT_LT(most, kCeilingBytes);
  }
  Nodes nodes_;
  std::size_t leader_ = 0;
  double most_queued_ = 0;  // bytes of answers that nobody had taken
};

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
/// Only the linker connects the member with its allocator, and the allocator with its settings. If
/// it left either out, the member would work, too: more slowly, or with more memory.
TEST(Allocator, IsJemallocWithTheSettingsOfTheMember) {
  const Ended ended = run({holdfastd_path(), "--version"}, {"MALLOC_CONF=stats_print:true"});
  EXPECT_NE(ended.err.find("opt.dirty_decay_ms: 1000 "), std::string::npos) << ended.err;
  EXPECT_NE(ended.err.find("(background_thread: true)"), std::string::npos) << ended.err;
}
#endif

/// Each connection asks for 90 MB, and takes nothing of it.
TEST_F(Memory, OfAnswersThatNobodyTakes) {
  ASSERT_EQ(nodes_.holdfast({"put", "large"}, kPatienceMs, std::string(1 << 20, 'x')).exit_code, 0);
  const std::string bytes = bytes_of_a_client(30, [](auto& member) {
    auto request = member.submitRequest();
    kv::Transaction transaction;
    transaction.then = {kv::RangeOperation{{"large", ""}}};
    auto calls = request.initCalls(3);
    for (auto call : calls) schema::write(transaction, call.initRead().initTransaction());
    return request.send().ignoreResult();
  });
  ASSERT_GT(bytes.size(), 3'000u);
  std::vector<Socket> sockets;
  // What the system keeps for a connection is not in the member's memory.
  for (int i = 0; i < 12; ++i) sockets.emplace_back(nodes_.client_port(leader_), 4096);
  // If all calls came at once, the member would refuse nearly all of them, or they would time out.
  constexpr std::size_t kParts = 20;
  for (std::size_t part = 0; part < kParts; ++part) {
    const std::size_t begin = bytes.size() * part / kParts;
    const std::size_t end = bytes.size() * (part + 1) / kParts;
    for (Socket& each : sockets) (void)each.send(bytes.substr(begin, end - begin));
    nodes_.members().sleep_ms(100);
  }
  watch_leader(2000);
  EXPECT_GT(most_queued_, 20 << 20) << "the calls got no answers, so this test shows nothing";
}

/// Each connection announces a message of nearly 4 MiB, and never sends its last byte.
TEST_F(Memory, OfCallsThatNeverFinish) {
  constexpr std::uint32_t kWords = 500'000;
  std::string message(8 + std::size_t{kWords} * 8 - 1, '\0');
  for (int i = 0; i < 4; ++i) message[4 + i] = static_cast<char>(kWords >> (8 * i));
  std::vector<Socket> sockets;
  for (int i = 0; i < 200; ++i) {
    sockets.emplace_back(nodes_.client_port(leader_));
    (void)sockets.back().send(message);
  }
  watch_leader(4000);
}

class MemoryWithAShortLog : public Memory {
 protected:
  MemoryWithAShortLog() : Memory({"--log-bytes-max", "1048576"}) {}
  /// Writes for a second, and returns how many bytes that were.
  std::uint64_t write() {
    constexpr std::uint64_t kHeldValueBytes = 1 << 16;
    const Ended ended =
        nodes_.holdfast({"bench", "put", "-w", "json", "--duration", "1s", "--clients", "16",
                         "--value-size", std::to_string(kHeldValueBytes)});
    EXPECT_EQ(ended.exit_code, 0) << ended.err;
    const auto told = nlohmann::json::parse(ended.out, nullptr, false);
    return told.value("operations", std::uint64_t{0}) * kHeldValueBytes;
  }
  bool has_logged(std::size_t i, const std::string& what) {
    return nodes_.log(i).find(what) != std::string::npos;
  }
};

/// The member gets its snapshot slowly. Everything that is written meanwhile waits for it, too, on
/// the disk of the leader and not in its memory.
TEST_F(MemoryWithAShortLog, WhileAMemberWaitsForItsSnapshot) {
  constexpr std::uint64_t kWrittenBytes = 160 << 20, kMoreBytes = 80 << 20;
  const std::size_t late = (leader_ + 1) % nodes_.size();
  nodes_.kill(late);
  for (std::uint64_t written = 0; written < 40 << 20;) written += write();
  const std::uint64_t usual = resident_bytes(nodes_.pid(leader_));
  const Ended slowed = nodes_.holdfast({"--endpoints", nodes_.client_address(leader_), "fault",
                                        "slow-link", "peer=" + nodes_.name(late), "delay=250ms"});
  ASSERT_EQ(slowed.exit_code, 0) << slowed.err;
  nodes_.start(late);
  ASSERT_TRUE(wait_until([&] { return has_logged(leader_, "snapshot-sending"); }));
  std::uint64_t most = 0;
  for (std::uint64_t written = 0; written < kWrittenBytes;) {
    written += write();
    most = std::max(most, resident_bytes(nodes_.pid(leader_)));
  }
  std::fprintf(stderr, "the leader took %llu MiB before, and at most %llu MiB\n",
               static_cast<unsigned long long>(usual >> 20),
               static_cast<unsigned long long>(most >> 20));
  EXPECT_LT(most, usual + kMoreBytes);
  EXPECT_FALSE(has_logged(late, "snapshot-installed")) << "it did not wait, so this shows nothing";
}

}  // namespace
}  // namespace cluster
