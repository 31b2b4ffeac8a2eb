// Makes calls of gRPC that have one request, one call at a time. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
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

  GrpcClient(Endpoint endpoint, std::uint32_t timeout_ms);
  ~GrpcClient();

  /// Connects first if there is no connection. `token` proves who calls, and may be empty. An error
  /// closes the connection. Errors: those of Channel, and kTooLarge above kMostReplyBytes.
  base::Result<GrpcReply> call(const std::string& path, const std::string& request,
                               const std::string& token);

  /// Does nothing if there is a connection. Errors: those of Channel.
  base::Status connect();

  /// Returns whether more responses are wanted.
  using TakeResponse = std::function<bool(const std::string& message)>;
  /// Sends the request on a stream that stays open, and hands over the responses. Returns when
  /// either side has ended it, or on `stop`. Closes the connection. Errors: as call(); the timeout
  /// bounds each silence.
  base::Status stream(const std::string& path, const std::string& request,
                      const std::stop_token& stop, const TakeResponse& take);

 private:
  struct Connection;
  base::Status submit(const std::string& path, const std::string& request, const std::string& token,
                      bool stays_open);

  const Endpoint endpoint_;
  const std::uint32_t timeout_ms_;
  std::unique_ptr<Connection> connection_;  // null: there is none
};

}  // namespace etcd::source
