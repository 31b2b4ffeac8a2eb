// More calls than the cluster can handle. Those that it lets in must stay fast, and leadership must
// stay where it is.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/open_files.h"
#include "cli/command/child.h"
#include "kv/types.h"
#include "tests/cluster/caller.h"
#include "tests/cluster/nodes.h"
#include "tests/cluster/socket.h"
#include "tests/cluster/writers.h"

namespace cluster {
namespace {

/// Sends puts until it is destroyed, far more than the cluster can handle. Each is sent when it is
/// due, whether earlier ones were answered or not.
class Flood {
 public:
  explicit Flood(const Nodes& nodes) {
    for (auto& source : sources_) {
      const auto started =
          source.start({holdfast_path(), "bench", "put", "--rate", "15000", "--clients", "4000",
                        "--duration", "60s", "--time-scale", std::to_string(time_scale())},
                       {{"HOLDFAST_ENDPOINTS", nodes.environment().substr(19)}});
      EXPECT_TRUE(started.is_ok()) << started.to_string();
    }
  }
  ~Flood() {
    for (auto& source : sources_) source.signal(SIGKILL);
    for (auto& source : sources_) (void)source.wait();
  }

 private:
  std::array<client::ctl::Child, 4> sources_;
};

TEST(Overload, AClientThatAsksForLittleIsServed) {
  Nodes nodes(3);
  ASSERT_TRUE(nodes.wait_ready());
  const auto leader = nodes.leader();
  ASSERT_TRUE(leader.has_value());
  const auto term = nodes.await_status(*leader).header.term;
  // It writes one key after the other. So how many writes are done shows how long each one takes.
  Writers innocent({.endpoints = nodes.endpoints(), .clients = 1, .in_flight = 1});
  Flood flood(nodes);
  nodes.members().sleep_ms(2000);
  const std::uint64_t before = innocent.acknowledged();
  nodes.members().sleep_ms(8000);
  const std::uint64_t written = innocent.acknowledged() - before;
  innocent.stop();
  std::fprintf(stderr, "%llu writes in 8 s\n", static_cast<unsigned long long>(written));
  EXPECT_GE(written, 30u) << "a write should not wait for the calls of other clients";
  EXPECT_EQ(innocent.refused() + innocent.unknown(), 0u);
  const auto now = nodes.status(*leader);
  ASSERT_TRUE(now.has_value());
  EXPECT_TRUE(now->leads() && now->header.term == term) << "a busy leader should stay leader";
}

/// Puts `keys` keys under k/, in transactions of the largest size.
void fill(Caller& caller, int keys) {
  const int each = static_cast<int>(kv::Limits().operations);
  auto all = kj::heapArrayBuilder<kj::Promise<void>>((keys + each - 1) / each);
  for (int next = 0; next < keys; next += each) {
    kv::Transaction transaction;
    for (int i = next; i < std::min(next + each, keys); ++i)
      transaction.then.push_back(kv::PutOperation{"k/" + std::to_string(i), "v"});
    all.add(caller.client().write(std::move(transaction)).then([](client::Outcome&& outcome) {
      EXPECT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
    }));
  }
  ASSERT_TRUE(caller.loop().wait(kj::joinPromises(all.finish()), 60'000 * time_scale()));
}

/// Each of these calls visits as many keys as a write may, which takes a member about 50 ms.
TEST(Overload, LongCallsHoldUpNobody) {
  Nodes nodes(3);
  ASSERT_TRUE(nodes.wait_ready());
  const auto endpoints = nodes.endpoints();
  Caller caller(nodes);
  ASSERT_NO_FATAL_FAILURE(fill(caller, 99'000));
  std::vector<kj::Promise<void>> calls;
  for (int i = 0; i < 1000; ++i) {
    kv::Transaction transaction;
    kv::RangeOperation count{{"k/", "k0"}};
    count.count_only = true;
    transaction.then = {count, kv::PutOperation{"counted", "v"}};
    calls.push_back(caller.client().write(std::move(transaction)).ignoreResult());
  }
  (void)caller.loop().wait(kj::NEVER_DONE, 500);
  Writers innocent({.endpoints = endpoints, .clients = 1, .in_flight = 1});
  (void)caller.loop().wait(kj::NEVER_DONE, 8000);
  const std::uint64_t written = innocent.acknowledged();
  innocent.stop();
  std::fprintf(stderr, "%llu writes in 8 s\n", static_cast<unsigned long long>(written));
  EXPECT_GE(written, 12u) << "a write should not wait for long calls of other clients";
  EXPECT_EQ(innocent.refused() + innocent.unknown(), 0u);
}

TEST(Overload, IdleConnectionsLockNobodyOut) {
  base::raise_open_files_limit();
  Nodes nodes(1);
  ASSERT_TRUE(nodes.wait_ready());
  // The member has the same limit of open files as this process, and shares it out like this.
  const base::OpenFiles files = base::open_files();
  const std::uint64_t places = std::min<std::uint64_t>(4096 + 64, files.below_for_clients / 2);
  std::vector<Socket> idle;
  for (std::uint64_t i = 0; i < places + 100; ++i) {
    idle.emplace_back(nodes.client_port(0));
    ASSERT_TRUE(idle.back().connected());
  }
  nodes.members().sleep_ms(1500);
  EXPECT_EQ(nodes.holdfast({"put", "k", "v"}).exit_code, 0);
  EXPECT_EQ(nodes.holdfast({"status"}).exit_code, 0);
}

}  // namespace
}  // namespace cluster
