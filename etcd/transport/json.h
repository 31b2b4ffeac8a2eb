// Answers HTTP requests that are no gRPC: pages such as /health, and the methods of the API as
// JSON, as the gateway of etcd does. Patroni and shell scripts use that. Runs on the thread of the
// port.
#pragma once

#include <optional>
#include <string>

#include <kj/async.h>

#include "etcd/port_state.h"
#include "etcd/transport/request_head.h"

namespace etcd {

/// The way back to the client, over HTTP/1.1 or HTTP/2.
class HttpResponse {
 public:
  virtual ~HttpResponse() noexcept(false) = default;
  /// Without a `size`, the body is a stream.
  virtual void send_head(unsigned status, const std::string& type,
                         std::optional<std::size_t> size) = 0;
  /// One at a time. Each text is one chunk of HTTP/1.1, which some clients take for one message.
  virtual kj::Promise<void> write(Rope text) = 0;
  /// Is rejected when the client has gone, unless that cancels the answer in any case.
  virtual kj::Promise<void> client_gone() = 0;
};

/// Resolves when the answer is complete. If it is rejected after the head, HTTP must show the
/// client that the body is cut short. `state`, `origin` and `response` must live until then.
kj::Promise<void> answer_http(PortState& state, const RequestHead& head, const std::string& body,
                              Origin& origin, HttpResponse& response);

kj::Promise<void> send_page(HttpResponse& response, Page page);
/// How etcd's gateway reports a failure.
Page failure_page(const GrpcStatus& status);

/// The text as a string of JSON, with its quotes.
std::string json_string(const std::string& text);

}  // namespace etcd
