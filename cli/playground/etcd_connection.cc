#include "cli/playground/etcd_connection.h"

#include <memory>
#include <utility>

#include <kj/debug.h>

#include "net/connection.h"

namespace client::ctl::playground {

kj::Promise<std::string> EtcdConnection::post(std::string method, std::string body,
                                              std::uint32_t timeout_ms) {
  kj::Promise<void> connected = kj::READY_NOW;
  if (http_.get() == nullptr) {
    connected = net::dial(loop_, {"127.0.0.1", port_}, timeout_ms, net::Admits::kPlain)
                    .then([this](std::shared_ptr<net::Socket> socket) {
                      stream_ = net::byte_stream(std::move(socket));
                      http_ = kj::newHttpClient(table_, *stream_);
                    });
  }
  auto answered = connected.then(
      [this, method = std::move(method), body = std::move(body)] { return send(method, body); });
  return loop_.timer().timeoutAfter(timeout_ms * kj::MILLISECONDS, kj::mv(answered));
}

kj::Promise<std::string> EtcdConnection::send(const std::string& method, const std::string& body) {
  kj::HttpHeaders headers(table_);
  headers.set(kj::HttpHeaderId::HOST, "127.0.0.1");
  auto request = http_->request(kj::HttpMethod::POST, method, headers, body.size());
  auto text = kj::heapString(body.data(), body.size());
  auto written = request.body->write(text.begin(), text.size());
  return written.attach(kj::mv(text), kj::mv(request.body))
      .then([response = kj::mv(request.response)]() mutable { return kj::mv(response); })
      .then([](kj::HttpClient::Response&& response) {
        KJ_REQUIRE(response.statusCode == 200, "the call has failed", response.statusCode);
        auto all = response.body->readAllText();
        return all.attach(kj::mv(response.body));
      })
      .then([](kj::String&& all) { return std::string(all.cStr()); });
}

}  // namespace client::ctl::playground
