#include "etcd/transport/http_stream.h"

#include <utility>

namespace etcd {

void HttpStream::begin() {
  count();
  if (peer_.state.has_tls) return;
  start(send_page(*this, {.status = 415,
                          .body = "without TLS, HTTP/2 is only for gRPC here: use HTTP/1.1\n",
                          .type = "text/plain"}));
}

void HttpStream::data(std::string_view bytes) {
  if (started_) return;
  body_.append(bytes);
  moved(bytes.size());
  count();
}

/// The window of a stream holds the longest request, so it never has to open again.
std::size_t HttpStream::handle_request() {
  if (started_) return 0;
  // A probe gets its page even while others have filled the memory.
  const bool no_room = peer_.memory.is_full() && peer_.memory.bytes() > kDrainedBytes;
  if (no_room || body_.size() > PortState::kRequestBytes) {
    const base::Code code = no_room ? base::Code::kOverloaded : base::Code::kTooLarge;
    start(send_page(*this, failure_page(grpc_status_of({code, ""}))));
    std::string().swap(body_);
  } else if (is_request_complete()) {
    start(kj::evalNow(
        [this] { return answer_http(peer_.state, head_, body_, peer_.origin, *this); }));
  }
  count();
  return 0;
}

void HttpStream::start(kj::Promise<void> answered) {
  started_ = true;
  task_ =
      answered
          .catch_([this](kj::Exception&& exception) -> kj::Promise<void> {
            cut_short_ = !response_head_.empty();
            if (cut_short_) return kj::READY_NOW;
            return send_page(*this, failure_page({kInternal, exception.getDescription().cStr()}));
          })
          .then([this] {
            finished_ = !cut_short_;
            changed_();
          })
          .eagerlyEvaluate(nullptr);
}

void HttpStream::send_head(unsigned status, const std::string& type,
                           std::optional<std::size_t> size) {
  response_head_ = {{":status", std::to_string(status)}, {"content-type", type}};
  if (size) response_head_.emplace_back("content-length", std::to_string(*size));
  streams_ = !size;
  changed_();
}

kj::Promise<void> HttpStream::write(Rope text) {
  if (text.size() == 0) return kj::READY_NOW;
  waiting_ = std::move(text);
  count();
  changed_();
  auto pair = kj::newPromiseAndFulfiller<void>();
  taken_ = kj::mv(pair.fulfiller);
  return kj::mv(pair.promise);
}

std::size_t HttpStream::take_answer(std::uint8_t* to, std::size_t size) {
  const std::size_t taken = waiting_.take(to, size);
  moved(taken);
  count();
  if (taken > 0 && waiting_bytes() == 0) taken_->fulfill();
  return taken;
}

void HttpStream::count() {
  held_.set(kCallBytes + head_.url.size() + head_.token.size() + head_.method.size() +
                head_.content_type.size() + head_.grpc_encoding.size() + body_.capacity() +
                waiting_.own_bytes(),
            waiting_.shared_bytes());
}

}  // namespace etcd
