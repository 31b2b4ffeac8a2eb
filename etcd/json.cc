#include "etcd/json.h"

#include <google/protobuf/util/json_util.h>

#include <strings.h>

#include <deque>
#include <utility>

#include <kj/compat/http.h>

#include "etcd/json_request.h"
#include "net/connection.h"
#include "net/http_guard.h"

namespace etcd {
namespace {

/// Around each message of a stream.
constexpr const char* kLineBegin = "{\"result\":";
constexpr const char* kLineEnd = "}\n";
/// Some clients take each chunk of HTTP for one message. So a line is cut only after so many bytes.
constexpr std::size_t kChunkBytes = 4 << 20;

/// Bytes become base64, and numbers of 64 bits become strings. That is how Protocol Buffers define
/// JSON.
std::string to_json(const Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string text;
  const auto status = google::protobuf::util::MessageToJsonString(message, &text, options);
  return status.ok() ? text : "{}";
}

/// A failure of a method that returns one message. Older clients read `error`, newer ones
/// `message`.
std::string failure_json(const GrpcStatus& status) {
  return "{\"error\":" + json_string(status.text) + ",\"code\":" + std::to_string(status.code) +
         ",\"message\":" + json_string(status.text) + "}";
}
/// A failure after which no more messages come.
std::string last_failure_json(const GrpcStatus& status) {
  return "{\"error\":{\"grpc_code\":" + std::to_string(status.code) +
         ",\"http_code\":" + std::to_string(http_status_of(status.code)) +
         ",\"message\":" + json_string(status.text) + "}}\n";
}

/// One call, and what it has answered so far.
class JsonCall final : public Reply {
 public:
  /// `address`: of the client.
  JsonCall(PortState& state, const Method& method, std::string address)
      : state_(state),
        method_(method),
        address_(std::move(address)),
        held_(state.memory),
        call_(method.begin(*this)) {}
  ~JsonCall() noexcept(false) = default;

  void take(std::unique_ptr<Message> message) {
    call_->take(std::move(message));
    if (!finished_) call_->ended();
  }
  void send(const Message& message) override {
    texts_.push_back(method_.streams ? kLineBegin + to_json(message) + kLineEnd : to_json(message));
    count();
    wake();
  }
  std::string encode(const Message& part) const override {
    std::string text = to_json(part);
    text.shrink_to_fit();  // or it takes up to twice its size
    return text;
  }
  /// Each part ends with the `]}` of its list, and each later one begins with `{"name":[`.
  void send_parts(std::vector<std::string> parts) override {
    texts_.emplace_back(kLineBegin);
    bool cut = false;
    for (std::size_t i = 0; i < parts.size(); ++i) {
      std::string part = std::move(parts[i]);
      if (i > 0) part.replace(0, part.find('[') + 1, ",");
      if (i + 1 < parts.size()) part.resize(part.size() - 2);
      cut = cut || texts_.back().size() >= kChunkBytes;
      if (cut) {
        texts_.push_back(std::move(part));
      } else {
        texts_.back() += part;
      }
    }
    texts_.back() += kLineEnd;
    count();
    wake();
  }
  void finish(const GrpcStatus& status) override {
    if (std::exchange(finished_, true)) return;
    status_ = status;
    state_.ended(method_, address_, status);
    wake();
  }
  kj::Promise<void> drained() override {
    if (texts_.empty()) return kj::READY_NOW;
    auto pair = kj::newPromiseAndFulfiller<void>();
    drained_ = kj::mv(pair.fulfiller);
    return kj::mv(pair.promise);
  }

  /// Resolves when something can be written: the whole answer, or the next message of a stream.
  kj::Promise<void> writable() {
    if (finished_ || (method_.streams && !texts_.empty())) return kj::READY_NOW;
    auto pair = kj::newPromiseAndFulfiller<void>();
    woken_ = kj::mv(pair.fulfiller);
    return kj::mv(pair.promise);
  }
  std::string take_text() {
    std::string text = std::move(texts_.front());
    texts_.pop_front();
    count();
    if (texts_.empty() && drained_.get() != nullptr) drained_->fulfill();
    return text;
  }
  bool has_text() const { return !texts_.empty(); }
  bool finished() const { return finished_; }
  const GrpcStatus& status() const { return status_; }

 private:
  void wake() {
    if (woken_.get() != nullptr && (finished_ || method_.streams)) woken_->fulfill();
  }
  void count() {
    std::size_t bytes = 0;
    for (const std::string& text : texts_) bytes += text.size();
    held_.set(bytes);
  }

  const PortState& state_;
  const Method& method_;
  const std::string address_;
  std::deque<std::string> texts_;
  bool finished_ = false;
  GrpcStatus status_;
  kj::Own<kj::PromiseFulfiller<void>> woken_, drained_;
  HeldBytes held_;
  std::unique_ptr<Call> call_;  // last, so that it goes before what it uses
};

/// One connection. It has a server of its own, since only this object knows the socket.
class JsonConnection final : public kj::HttpService {
 public:
  JsonConnection(PortState& state, const Pages& pages, std::shared_ptr<net::Socket> socket)
      : state_(state),
        pages_(pages),
        socket_(std::move(socket)),
        headers_(kj::HttpHeaderTable::Builder().build()),
        server_(state.timer, *headers_, *this) {}

  kj::Promise<void> run() {
    return server_.listenHttp(net::guard_http(net::byte_stream(socket_), PortState::kRequestBytes));
  }

  kj::Promise<void> request(kj::HttpMethod method, kj::StringPtr url,
                            const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                            Response& response) override {
    const std::string path = path_of(url.cStr());
    if (method == kj::HttpMethod::GET) {
      return pages_(url.cStr()).then([this, &response](Page&& page) {
        return write(response, page.status, std::move(page.body), page.type);
      });
    }
    // A page of any site can send a form here, and a form can hold JSON. Browsers then name the
    // site in this header. Clients of etcd never send it.
    if (!header_of(headers, "origin").empty()) {
      return fail(response, {kPermissionDenied,
                             "holdfast: web pages may not call this port, and this request has the "
                             "header Origin, which browsers send"});
    }
    // As in etcd, a certificate says nothing here: a gateway may stand before many users.
    const PortState::MethodsPtr methods =
        state_.methods_for(header_of(headers, "authorization"), "", socket_->remote_address());
    if (methods == nullptr) {
      return fail(response, {kResourceExhausted, "etcdserver: too many requests"});
    }
    const Method* found = find_method(*methods, &Method::json_path, path);
    if (method != kj::HttpMethod::POST || found == nullptr) {
      return fail(response, {kUnimplemented, "holdfast: " + path + " is not supported"});
    }
    if (state_.memory.is_full()) {
      return fail(response, {kResourceExhausted, "etcdserver: too many requests"});
    }
    auto held = kj::heap<HeldBytes>(state_.memory);
    KJ_IF_MAYBE (bytes, body.tryGetLength()) held->set(*bytes);
    return body.readAllText(PortState::kRequestBytes)
        .then([this, found, &response](kj::String&& text) {
          return call(*found, {text.begin(), text.size()}, response);
        })
        .attach(kj::mv(held), PortState::MethodsPtr(methods));
  }

 private:
  /// Empty if there is no such header.
  static std::string header_of(const kj::HttpHeaders& headers, const char* wanted) {
    std::string found;
    headers.forEach([&](kj::StringPtr name, kj::StringPtr value) {
      if (::strcasecmp(name.cStr(), wanted) == 0) found = value.cStr();
    });
    return found;
  }
  /// Without the query. etcd still answers under the older names /v3beta and /v3alpha.
  static std::string path_of(const std::string& url) {
    std::string path = url.substr(0, url.find('?'));
    for (const std::string_view older : {"/v3beta/", "/v3alpha/"}) {
      if (path.starts_with(older)) path.replace(0, older.size(), "/v3/");
    }
    return path;
  }

  kj::Promise<void> call(const Method& method, const std::string& text, Response& response) {
    auto message = method.request();
    const GrpcStatus parsed = parse_json_request(text, *message);
    if (!parsed.is_ok()) return fail(response, parsed);
    auto call = kj::heap<JsonCall>(state_, method, socket_->remote_address());
    JsonCall& made = *call;
    made.take(std::move(message));
    auto done = method.streams ? stream(made, response) : single(made, response);
    if (method.streams || method.waits) done = done.exclusiveJoin(client_gone());
    return done.attach(kj::mv(call));
  }

  kj::Promise<void> single(JsonCall& call, Response& response) {
    return call.writable().then([this, &call, &response] {
      if (!call.status().is_ok()) return fail(response, call.status());
      return write(response, 200, call.has_text() ? call.take_text() : "{}");
    });
  }

  /// Answers with a line for each message, until the call ends or the client is gone.
  kj::Promise<void> stream(JsonCall& call, Response& response) {
    return call.writable().then([this, &call, &response]() -> kj::Promise<void> {
      if (!call.has_text() && !call.status().is_ok()) return fail(response, call.status());
      auto body = response.send(200, "OK", json_headers());
      kj::AsyncOutputStream& to = *body;
      return write_lines(call, to).attach(kj::mv(body));
    });
  }

  /// kj-http does not read while an answer is being written, so it would not notice that the client
  /// has closed the connection. A client that only sends its next request early is still there.
  kj::Promise<void> client_gone() {
    return socket_->fill(socket_->available() + 1).then([](bool more) -> kj::Promise<void> {
      if (more) return kj::NEVER_DONE;
      return KJ_EXCEPTION(DISCONNECTED, "the client has closed the connection");
    });
  }

  kj::Promise<void> write_lines(JsonCall& call, kj::AsyncOutputStream& to) {
    std::string text;
    if (call.has_text()) {
      text = call.take_text();
    } else if (call.finished()) {
      if (call.status().is_ok()) return kj::READY_NOW;
      text = last_failure_json(call.status());
    } else {
      return call.writable().then([this, &call, &to] { return write_lines(call, to); });
    }
    auto kept = kj::heap<std::string>(std::move(text));
    auto written = to.write(kept->data(), kept->size()).attach(kj::mv(kept));
    if (!call.has_text() && call.finished()) return written;
    return written.then([this, &call, &to] { return write_lines(call, to); });
  }

  kj::HttpHeaders json_headers() const {
    kj::HttpHeaders headers(*headers_);
    headers.set(kj::HttpHeaderId::CONTENT_TYPE, "application/json");
    return headers;
  }

  kj::Promise<void> fail(Response& response, const GrpcStatus& status) {
    return write(response, static_cast<unsigned>(http_status_of(status.code)),
                 failure_json(status));
  }

  kj::Promise<void> write(Response& response, unsigned status, std::string text,
                          const std::string& type = "application/json") {
    auto kept = kj::heap<std::string>(std::move(text));
    auto headers = json_headers();
    headers.set(kj::HttpHeaderId::CONTENT_TYPE, kj::str(type.c_str()));
    auto body = response.send(status, status == 200 ? "OK" : "Error", headers, kept->size());
    auto written = body->write(kept->data(), kept->size());
    return written.attach(kj::mv(kept), kj::mv(body));
  }

  PortState& state_;
  const Pages& pages_;
  const std::shared_ptr<net::Socket> socket_;
  kj::Own<kj::HttpHeaderTable> headers_;
  kj::HttpServer server_;
};

}  // namespace

std::string json_string(const std::string& text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    out += static_cast<unsigned char>(c) < 0x20 ? ' ' : c;
  }
  return out + '"';
}

kj::Promise<void> serve_json(PortState& state, const Pages& pages,
                             std::shared_ptr<net::Socket> socket) {
  auto connection = kj::heap<JsonConnection>(state, pages, std::move(socket));
  auto done = connection->run();
  return done.attach(kj::mv(connection));
}

}  // namespace etcd
