// Makes calls of gRPC, one call at a time. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "etcd/source/channel.h"

namespace etcd::source {

/// What the server has answered.
struct GrpcReply {
  int code = -1;        // of gRPC (etcd/grpc_status.h)
  std::string text;     // says why, if the code is not 0
  std::string message;  // the encoded response, if the code is 0
};

class GrpcClient {
 public:
  /// Bounds the memory that a server can make this process use.
  static constexpr std::size_t kMostReplyBytes = 64 << 20;

  /// The server may send `window_bytes` that were not received yet. With the usual window of
  /// HTTP/2, a far server would wait for a round trip after each 64 KiB.
  GrpcClient(Endpoint endpoint, std::uint32_t timeout_ms,
             std::uint32_t window_bytes = kMostReplyBytes);
  ~GrpcClient();

  /// Connects first if there is no connection. `token` proves who calls, and may be empty. An error
  /// closes the connection. Errors: those of Channel; kTooLarge above kMostReplyBytes; kNoLeader if
  /// the server has turned the call away, so that it had no effect.
  base::Result<GrpcReply> call(const std::string& path, const std::string& request,
                               const std::string& token);

  /// Does nothing if there is a connection that takes calls. Errors: those of Channel.
  base::Status connect();

  // A call in steps, for a stream or for an answer that may never come. It ends with this object.
  // Errors: as call(). After one, only begin() may follow.
  base::Status begin(const std::string& path, const std::string& token = "");
  base::Status send(const std::string& request, bool is_last = false);
  /// The next response; nothing if none arrives within `wait_ms`. The end of the call is an error.
  base::Result<std::optional<std::string>> receive(std::uint64_t wait_ms);

 private:
  struct Connection;

  const Endpoint endpoint_;
  const std::uint32_t timeout_ms_, window_bytes_;
  std::unique_ptr<Connection> connection_;  // null: there is none
};

}  // namespace etcd::source
