// How a connection to the peer port says that it carries calls of clients, and no Raft messages. It
// begins with a greeting, and then speaks schema/client.capnp. The loop thread only reads the
// greeting and gives the socket away, so these calls delay no heartbeat.
// Runs on the thread of its net::Loop.
#pragma once

#include <cstdint>
#include <optional>

#include <kj/async.h>

#include "base/ids.h"
#include "net/connection.h"

namespace net::peer {

/// On the wire: "FORWARD1", and the three numbers with 8 bytes each, the lowest first.
struct Greeting {
  base::ClusterId cluster;
  base::MemberId from, to;
};

void write_greeting(const Greeting& greeting, Socket& socket);
/// Waits for the first byte. nullopt: no greeting begins there, and nothing was consumed. Is
/// rejected if the greeting is wrong, or not complete within `timeout_ms`.
kj::Promise<std::optional<Greeting>> read_greeting(Loop& loop, Socket& socket,
                                                   std::uint32_t timeout_ms);

}  // namespace net::peer
