#include "etcd/transport/json.h"

#include <google/protobuf/util/json_util.h>

#include <kj/debug.h>
#include <deque>
#include <utility>

#include "etcd/require_leader.h"
#include "etcd/transport/json_request.h"

namespace etcd {
namespace {

/// Around each message of a stream.
constexpr const char* kLineBegin = "{\"result\":";
constexpr const char* kLineEnd = "}\n";
/// A shorter answer is sent even while the memory of the port is full.
constexpr std::size_t kShortAnswerBytes = 64 << 10;

/// Bytes become base64, and numbers of 64 bits become strings. That is how Protocol Buffers define
/// JSON.
std::string to_json(const Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string text;
  const auto status = google::protobuf::util::MessageToJsonString(message, &text, options);
  return status.ok() ? text : "{}";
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
  JsonCall(PortState& state, const Method& method, Backend& backend, std::string address,
           bool requires_leader)
      : state_(state),
        method_(method),
        address_(std::move(address)),
        requires_leader_(requires_leader),
        held_(state.memory),
        call_(method.begin(backend, *this)) {
    if (!requires_leader || !method.streams) return;
    leader_lost_ = when_leaderless(state, *call_)
                       .then([this] { finish(no_leader()); })
                       .eagerlyEvaluate(nullptr);
  }
  ~JsonCall() noexcept(false) = default;

  void take(std::vector<std::unique_ptr<Message>> messages) {
    for (auto& each : messages) {
      if (!finished_) call_->take(std::move(each));
    }
    if (!finished_) call_->ended();
  }
  bool requires_leader() const override { return requires_leader_; }
  void send(const Message& message) override {
    std::vector<Rope> one;
    one.emplace_back(to_json(message));
    send_encoded(std::move(one));
  }
  std::string encode(const Message& part) const override {
    std::string text = to_json(part);
    text.shrink_to_fit();  // or it takes up to twice its size
    return text;
  }
  void send_encoded(std::vector<Rope> messages) override {
    // The client must not hear that nothing was applied: this may be the answer to a write.
    if (state_.memory.is_full() && messages.front().size() > kShortAnswerBytes)
      finish(grpc_status_of({base::Code::kTimeout, ""}));
    if (finished_) return;
    for (Rope& each : messages) {
      Rope& line = texts_.emplace_back(method_.streams ? kLineBegin : "");
      line.append(std::move(each));
      line.append(method_.streams ? kLineEnd : "");
    }
    count();
    wake();
  }
  void begin_long(std::size_t) override { is_long_ = true; }
  void send_piece(std::string bytes) override {
    if (finished_ || bytes.empty()) return;
    texts_.emplace_back(std::move(bytes));
    count();
    wake();
  }
  bool is_json() const override { return true; }
  void finish(const GrpcStatus& status) override {
    if (std::exchange(finished_, true)) return;
    status_ = status;
    state_.ended(method_, address_, status);
    wake();
  }
  kj::Promise<void> drained() override {
    if (texts_.empty()) return kj::READY_NOW;
    auto pair = kj::newPromiseAndFulfiller<void>();
    drains_.push_back(kj::mv(pair.fulfiller));
    return kj::mv(pair.promise);
  }

  /// Resolves when something can be written: the whole answer, or the next message of a stream.
  kj::Promise<void> writable() {
    if (finished_ || (is_chunked() && !texts_.empty())) return kj::READY_NOW;
    auto pair = kj::newPromiseAndFulfiller<void>();
    woken_ = kj::mv(pair.fulfiller);
    return kj::mv(pair.promise);
  }
  Rope take_text() {
    Rope text = std::move(texts_.front());
    texts_.pop_front();
    count();
    if (texts_.empty()) {
      for (auto& each : std::exchange(drains_, {})) each->fulfill();
    }
    return text;
  }
  bool is_long() const { return is_long_; }
  bool is_chunked() const { return method_.streams || is_long_; }
  bool has_text() const { return !texts_.empty(); }
  bool finished() const { return finished_; }
  const GrpcStatus& status() const { return status_; }

 private:
  void wake() {
    if (woken_.get() != nullptr && (finished_ || is_chunked())) woken_->fulfill();
  }
  void count() {
    std::size_t bytes = 0;
    for (const Rope& text : texts_) bytes += text.own_bytes();
    held_.set(bytes);
  }

  const PortState& state_;
  const Method& method_;
  const std::string address_;
  const bool requires_leader_;
  std::deque<Rope> texts_;
  bool is_long_ = false;
  bool finished_ = false;
  GrpcStatus status_;
  kj::Own<kj::PromiseFulfiller<void>> woken_;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> drains_;
  HeldBytes held_;
  kj::Promise<void> leader_lost_ = nullptr;
  std::unique_ptr<Call> call_;  // last, so that it goes before what it uses
};

/// Without the query. etcd still answers under the older names /v3beta and /v3alpha.
std::string method_path(const std::string& url) {
  std::string path = url.substr(0, url.find('?'));
  for (const std::string_view older : {"/v3beta/", "/v3alpha/"}) {
    if (path.starts_with(older)) path.replace(0, older.size(), "/v3/");
  }
  return path;
}

GrpcStatus parse_body(const std::string& body, const Method& method,
                      std::vector<std::unique_ptr<Message>>& to) {
  std::vector<std::string> texts;
  GrpcStatus status = split_json_requests(body, texts);
  if (status.is_ok() && texts.size() > 1 && !method.takes_stream())
    return {kInvalidArgument,
            "holdfast: " + method.json_path + " takes one JSON object, and nothing after it"};
  for (const std::string& text : texts) {
    if (status.is_ok()) status = parse_json_request(text, *to.emplace_back(method.request()));
  }
  return status;
}

kj::Promise<void> fail(HttpResponse& response, const GrpcStatus& status) {
  return send_page(response, failure_page(status));
}

kj::Promise<void> write_lines(JsonCall& call, HttpResponse& to) {
  if (call.has_text())
    return to.write(call.take_text()).then([&call, &to] { return write_lines(call, to); });
  if (!call.finished()) return call.writable().then([&call, &to] { return write_lines(call, to); });
  if (call.status().is_ok()) return kj::READY_NOW;
  if (call.is_long()) return KJ_EXCEPTION(DISCONNECTED, "the answer is cut short");
  return to.write(Rope(last_failure_json(call.status())));
}

/// A stream has a line for each message, until the call ends.
kj::Promise<void> write_answer(JsonCall& call, HttpResponse& response) {
  const bool streams = call.is_chunked();
  if (!call.status().is_ok() && !(streams && call.has_text())) return fail(response, call.status());
  if (!streams) {
    Rope text = call.has_text() ? call.take_text() : Rope("{}");
    response.send_head(200, "application/json", text.size());
    return response.write(std::move(text));
  }
  response.send_head(200, "application/json", std::nullopt);
  return write_lines(call, response);
}

/// Load balancers check health with all three methods. As in etcd, OPTIONS knows every path.
kj::Promise<void> answer_with_page(PortState& state, const RequestHead& head,
                                   HttpResponse& response) {
  return state.page(head.url).then(
      [&response, method = head.method](Page&& page) -> kj::Promise<void> {
        if (method == "GET") return send_page(response, std::move(page));
        if (method == "HEAD") {
          response.send_head(page.status, page.type, page.body.size());
        } else {
          response.send_head(page.status == 404 ? 200 : page.status, page.type, 0);
        }
        return kj::READY_NOW;
      });
}

}  // namespace

std::string json_string(const std::string& text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    out += static_cast<unsigned char>(c) < 0x20 ? ' ' : c;
  }
  return out + '"';
}

/// Older clients read `error`, newer ones `message`.
Page failure_page(const GrpcStatus& status) {
  return {static_cast<unsigned>(http_status_of(status.code)),
          "{\"error\":" + json_string(status.text) + ",\"code\":" + std::to_string(status.code) +
              ",\"message\":" + json_string(status.text) + "}"};
}

kj::Promise<void> send_page(HttpResponse& response, Page page) {
  response.send_head(page.status, page.type, page.body.size());
  return response.write(Rope(std::move(page.body)));
}

kj::Promise<void> answer_http(PortState& state, const RequestHead& head, const std::string& body,
                              Origin& origin, HttpResponse& response) {
  if (origin.is_other_account) return fail(response, other_account());
  if (head.method == "GET" || head.method == "HEAD" || head.method == "OPTIONS")
    return answer_with_page(state, head, response);
  // A page of any site can send a form here, and a form can hold JSON. Browsers then name the site
  // in this header. Clients of etcd never send it.
  if (head.has_origin) {
    return fail(response, {kPermissionDenied,
                           "holdfast: web pages may not call this port, and this request has the "
                           "header Origin, which browsers send"});
  }
  if (state.memory.is_full()) return fail(response, grpc_status_of({base::Code::kOverloaded, ""}));
  const std::string path = method_path(head.url);
  const Method* method = find_method(state.methods, &Method::json_path, path);
  if (head.method != "POST" || method == nullptr || path.empty())
    return fail(response, {kUnimplemented, "holdfast: " + path + " is not supported"});
  if (head.requires_leader && state.member().leaderless) {
    state.refused(*method, no_leader());
    return fail(response, no_leader());
  }
  std::vector<std::unique_ptr<Message>> messages;
  const GrpcStatus parsed = parse_body(body, *method, messages);
  if (!parsed.is_ok()) return fail(response, parsed);
  state.begins(*method, origin);
  // As in etcd, a certificate says nothing here: a gateway may stand before many users.
  auto backend = state.backend_for(origin, head.token, "");
  auto call = kj::heap<JsonCall>(state, *method, *backend, origin.address, head.requires_leader);
  call->take(std::move(messages));
  auto done =
      call->writable().then([&made = *call, &response] { return write_answer(made, response); });
  if (method->streams || method->waits) done = done.exclusiveJoin(response.client_gone());
  return done.attach(kj::mv(call)).attach(std::move(backend));
}

}  // namespace etcd
