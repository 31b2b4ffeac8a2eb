// Serves the pages and the JSON API on an HTTP/1.1 connection. Runs on the thread of the port.
#pragma once

#include <memory>

#include <kj/async.h>

#include "etcd/port_state.h"
#include "net/socket.h"

namespace etcd {

/// Resolves when the connection has ended. `state` must live until then.
kj::Promise<void> serve_http1(PortState& state, std::shared_ptr<net::Socket> socket);

}  // namespace etcd
