// Serves one HTTP/2 connection, by nghttp2. Its streams are gRPC calls (grpc_stream.h), or plain
// HTTP (http_stream.h). Runs on the thread of the port.
#pragma once

#include <memory>

#include <kj/async.h>

#include "etcd/port_state.h"
#include "net/socket.h"

namespace etcd {

/// One connection.
class GrpcConnection {
 public:
  /// `state` must outlive this. `is_late`: the client has had to wait for the greeting.
  GrpcConnection(PortState& state, std::shared_ptr<net::Socket> socket, bool is_late = false);
  ~GrpcConnection() noexcept(false);
  /// Resolves when the connection has ended. This object must live until then.
  kj::Promise<void> run();
  /// Tells the client to go elsewhere, and ends the calls that would never end by themselves. The
  /// connection then ends with the last call.
  void drain();
  /// One look of a Standstill: ends the calls whose client takes nothing of a long answer.
  void reset_stalled();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace etcd
