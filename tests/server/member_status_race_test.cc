// What a member says about itself while its loop publishes one status after the other.
#include <gtest/gtest.h>

#include <stop_token>
#include <thread>

#include "server/door/wire.h"
#include "storage/log/memory_log.h"

namespace server {
namespace {

/// Tools compare the digests of members at the same index, so a mixed pair is a false divergence.
TEST(StatusOf, TellsTheDigestOfTheIndexThatItTells) {
  const Config config;
  LogSink lines({.node = "n1", .level = LogLevel::kError, .fd = -1});
  FaultPlane faults;
  const auto log =
      storage::MemoryLog::open(std::make_shared<storage::MemoryLogDisk>(storage::Identity{}), 1)
          .value();
  Shared shared(config, lines, faults, *log, NodeStatus(), "/no/such/place");
  const std::jthread loop([&](const std::stop_token& stop) {
    for (NodeStatus status; !stop.stop_requested();) {
      status.replica.position.applied = base::Index(++status.replica.position.digest);
      shared.board.publish(status);
    }
  });
  std::uint64_t last = 0;
  for (int changes = 0; changes < 100;) {
    const schema::MemberStatus status = status_of(shared, "", true);
    ASSERT_EQ(status.digest, status.header.applied.value);
    changes += status.digest != last;
    last = status.digest;
  }
}

}  // namespace
}  // namespace server
