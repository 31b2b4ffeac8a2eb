// A connection to the JSON API of one etcd member on this machine. Loop thread.
#pragma once

#include <cstdint>
#include <string>

#include <kj/async-io.h>
#include <kj/compat/http.h>

#include "net/loop.h"

namespace client::ctl::playground {

class EtcdConnection {
 public:
  /// Connects with the first call.
  EtcdConnection(net::Loop& loop, std::uint16_t port) : loop_(loop), port_(port) {}
  /// Calls a method such as `/v3/kv/put`, and returns the reply. Fails with a kj::Exception if the
  /// reply is an error, or if none comes in time. Then this connection is of no more use. Requires:
  /// no other call is under way.
  kj::Promise<std::string> post(std::string method, std::string body, std::uint32_t timeout_ms);

 private:
  kj::Promise<std::string> send(const std::string& method, const std::string& body);

  net::Loop& loop_;
  const std::uint16_t port_;
  const kj::HttpHeaderTable table_;
  kj::Own<kj::AsyncIoStream> stream_;
  kj::Own<kj::HttpClient> http_;  // uses the stream, and ends before it
};

}  // namespace client::ctl::playground
