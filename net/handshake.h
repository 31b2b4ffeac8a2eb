// The TLS handshake of a new connection, before it becomes a Socket. Runs on the thread of its
// net::Loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include <asio/ip/tcp.hpp>

#include "base/status.h"
#include "net/socket.h"
#include "net/tls.h"

namespace net {

class Loop;

/// Shakes hands over the connection, and passes the Socket to `done`. Errors: as Tls::shake_hands,
/// with the reason; kUnavailable also if it takes longer than `timeout_ms`; kDisconnected if the
/// other side hangs up without a byte. The connection is closed then. Returns a function that gives
/// up the handshake; it does nothing after the end.
std::function<void()> shake_hands(Loop& loop, asio::ip::tcp::socket connection,
                                  std::unique_ptr<Tls> tls, std::uint32_t timeout_ms,
                                  std::function<void(base::Result<std::shared_ptr<Socket>>)> done);

}  // namespace net
