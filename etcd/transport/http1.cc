#include "etcd/transport/http1.h"

#include <sys/socket.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include <kj/compat/http.h>

#include "etcd/transport/json.h"
#include "etcd/transport/send_timeout.h"
#include "net/connection.h"
#include "net/http_guard.h"

namespace etcd {
namespace {

/// Pools of clients keep idle connections for minutes. When the port is full, a new connection
/// displaces an idle one.
constexpr kj::Duration kIdleTimeout = 60 * kj::MINUTES;
constexpr std::size_t kBodyPartBytes = 64 << 10;

/// One request and its response.
class Exchange final : public HttpResponse {
 public:
  /// `http10`: the connection, if the client knows no chunks.
  Exchange(PortState& state, Origin& origin, net::Socket& socket, const kj::HttpHeaderTable& table,
           kj::HttpService::Response& response, kj::AsyncOutputStream* http10)
      : state_(state),
        origin_(origin),
        socket_(socket),
        table_(table),
        response_(response),
        http10_(http10),
        held_(state.memory) {}

  kj::Promise<void> run(RequestHead head, kj::AsyncInputStream& from) {
    return read_body(from)
        .then([this, head = std::move(head)](bool whole) {
          if (!whole)
            return send_page(*this, failure_page(grpc_status_of({base::Code::kOverloaded, ""})));
          pauses_ = allow_pauses(state_.timer, socket_, state_.memory, [] { return true; });
          return answer_http(state_, head, body_, origin_, *this);
        })
        .catch_([this](kj::Exception&& exception) -> kj::Promise<void> {
          if (streams_) reset();
          return kj::mv(exception);
        })
        .then([this]() -> kj::Promise<void> {
          if (to_.get() != nullptr) return kj::READY_NOW;
          // This makes kj-http close the connection without a response of its own.
          return write(Rope()).then([]() -> kj::Promise<void> {
            return KJ_EXCEPTION(DISCONNECTED, "the response has ended");
          });
        });
  }

  void send_head(unsigned status, const std::string& type,
                 std::optional<std::size_t> size) override {
    kj::HttpHeaders headers(table_);
    headers.set(kj::HttpHeaderId::CONTENT_TYPE, type.c_str());
    kj::Maybe<std::uint64_t> length;
    if (size) length = *size;
    if (size || http10_ == nullptr) {
      to_ = response_.send(status, status == 200 ? "OK" : "Error", headers, length);
    } else {
      unsent_head_ = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Type: " + type + "\r\n\r\n";
    }
    streams_ = !size;
    if (size) pauses_ = nullptr;
  }
  kj::Promise<void> write(Rope text) override {
    text_ = Rope(std::exchange(unsent_head_, ""));
    text_.append(std::move(text));
    count();
    auto pieces = KJ_MAP(each, text_.pieces()) {
      return kj::arrayPtr(each.data(), each.size()).asBytes();
    };
    auto written = (to_.get() != nullptr ? *to_ : *http10_).write(pieces);
    return written.attach(kj::mv(pieces)).then([this] {
      text_ = Rope();
      count();
    });
  }
  /// kj-http does not read while an answer is being written, so it would not notice that the client
  /// has closed the connection. A client that only sends its next request early is still there.
  kj::Promise<void> client_gone() override {
    return socket_.fill(socket_.available() + 1).then([](bool more) -> kj::Promise<void> {
      if (more) return kj::NEVER_DONE;
      return KJ_EXCEPTION(DISCONNECTED, "the client has closed the connection");
    });
  }

 private:
  void count() { held_.set(body_.capacity() + text_.own_bytes()); }

  /// kj-http would send the last chunk. And in HTTP/1.0 an orderly close is the end of the body.
  void reset() {
    const linger at_once{.l_onoff = 1, .l_linger = 0};
    ::setsockopt(socket_.descriptor(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    socket_.close("the response is cut short");
  }

  /// Resolves with false if the port has no memory for it. The guard bounds its length.
  kj::Promise<bool> read_body(kj::AsyncInputStream& from) {
    const std::size_t before = body_.size();
    const std::size_t part =
        std::min<std::size_t>(from.tryGetLength().orDefault(kBodyPartBytes), kBodyPartBytes);
    if (part == 0) return true;
    if (state_.memory.is_full()) return false;
    body_.resize(before + part);
    count();
    return from.tryRead(body_.data() + before, part, part)
        .then([this, &from, before, part](std::size_t got) -> kj::Promise<bool> {
          body_.resize(before + got);
          if (got < part) return true;
          return read_body(from);
        });
  }

  PortState& state_;
  Origin& origin_;
  net::Socket& socket_;
  const kj::HttpHeaderTable& table_;
  kj::HttpService::Response& response_;
  kj::AsyncOutputStream* const http10_;
  bool streams_ = false;  // the response has begun, and has no length
  std::string unsent_head_;
  std::string body_;  // of the request
  Rope text_;         // that is being written
  HeldBytes held_;
  kj::Own<kj::AsyncOutputStream> to_;
  kj::Promise<void> pauses_ = nullptr;
};

/// It has a server of its own, since only this object knows the socket.
class Http1Connection final : public kj::HttpService {
 public:
  Http1Connection(PortState& state, std::shared_ptr<net::Socket> socket)
      : state_(state),
        socket_(std::move(socket)),
        origin_{.memory = state.memory,
                .address = socket_->remote_address(),
                .uncertified = socket_->is_uncertified(),
                .is_other_account = socket_->is_of_other_account(),
                .certificate = socket_->shown_certificate(),
                .unexposed = socket_.get()},
        server_(state.timer, table_, *this, {.pipelineTimeout = kIdleTimeout}) {}

  kj::Promise<void> run() {
    auto guarded =
        net::guard_http(net::byte_stream(socket_), PortState::kRequestBytes, &is_http10_);
    stream_ = guarded.get();
    return server_.listenHttp(kj::mv(guarded));
  }

  kj::Promise<void> request(kj::HttpMethod method, kj::StringPtr url,
                            const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                            Response& response) override {
    RequestHead head{.method = kj::str(method).cStr(), .url = url.cStr()};
    headers.forEach([&head](kj::StringPtr name, kj::StringPtr value) {
      std::string lower = name.cStr();
      for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
      head.add(lower, value.cStr());
    });
    auto exchange = kj::heap<Exchange>(state_, origin_, *socket_, table_, response,
                                       is_http10_ ? stream_ : nullptr);
    auto done = exchange->run(std::move(head), body);
    return done.attach(kj::mv(exchange));
  }

 private:
  PortState& state_;
  const std::shared_ptr<net::Socket> socket_;
  Origin origin_;
  kj::AsyncOutputStream* stream_ = nullptr;
  bool is_http10_ = false;  // of the request under way
  kj::HttpHeaderTable table_;
  kj::HttpServer server_;
};

}  // namespace

kj::Promise<void> serve_http1(PortState& state, std::shared_ptr<net::Socket> socket) {
  auto connection = kj::heap<Http1Connection>(state, std::move(socket));
  auto done = connection->run();
  return done.attach(kj::mv(connection));
}

}  // namespace etcd
