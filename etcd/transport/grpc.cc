#include "etcd/transport/grpc.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "etcd/transport/grpc_stream.h"
#include "etcd/transport/http_stream.h"
#include "etcd/transport/send_timeout.h"

namespace etcd {
namespace {

constexpr std::uint32_t kStreams = 10'000;  // at once on one connection
constexpr std::uint32_t kConnectionWindowBytes = 8 << 20;
constexpr std::size_t kQueuedBytes = 128 << 10;  // in the socket, before nghttp2 is asked for more
constexpr std::uint64_t kLookMs = 10'000;     // how often answers are looked at that nobody takes
constexpr std::uint64_t kLastWordsMs = 1000;  // for what is still to be sent when a connection ends
constexpr std::uint64_t kThrottleMs = 20;     // until streams go on that wait for Peer::inflation
/// The whole frame that answers the ping with which grpc-go sizes its window.
constexpr std::string_view kSizingAck("\0\0\x08\x06\x01\0\0\0\0\x02\x04\x10\x10\x09\x0e\x07\x07",
                                      17);
constexpr std::size_t kSizedBytes = 16 << 10;  // a quarter of its smallest window
constexpr std::uint32_t kLateAckMs = 500;
/// In this time a client sends all calls that have waited for a late greeting.
constexpr kj::Duration kFirstCalls = 20 * kj::MILLISECONDS;
/// A stream that is reset before its answer has begun may leave work behind, and frees its place
/// for the next one: "rapid reset". A client may cancel all its kStreams calls at once, and then so
/// many a second. A call counts once more for each kResetBytes of its request.
constexpr std::uint32_t kResetsPerSecond = 1000;
constexpr std::size_t kResetBytes = 64 << 10;

/// The name in the certificate of the client. That of a member names no user.
std::string user_of(const net::Socket& socket) {
  const net::Identity* other = socket.other();
  return other == nullptr || other->is_member ? "" : other->name;
}

/// Headers as nghttp2 takes them. It copies names and values, so one list serves all calls.
class HeaderList {
 public:
  /// Valid until the next call, and while the headers live.
  const std::vector<nghttp2_nv>& of(const Http2Stream::Headers& first,
                                    const Http2Stream::Headers& second = {}) {
    all_.clear();
    for (const auto* headers : {&first, &second}) {
      for (const auto& [name, value] : *headers)
        all_.push_back(
            {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE});
    }
    return all_;
  }

 private:
  static std::uint8_t* bytes(std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  }
  std::vector<nghttp2_nv> all_;
};

}  // namespace

/// The callbacks of nghttp2 only take notes. The services are called after nghttp2 has returned,
/// and calls are destroyed only then. So nothing that a service does can happen inside nghttp2.
class GrpcConnection::Impl final : private kj::TaskSet::ErrorHandler {
 public:
  Impl(PortState& state, std::shared_ptr<net::Socket> socket, bool is_late)
      : state_(state),
        socket_(std::move(socket)),
        peer_(state),
        resets_(state.timer, kStreams, kResetsPerSecond),
        is_late_(is_late),
        tasks_(*this) {
    peer_.user = user_of(*socket_);
    peer_.origin.address = socket_->remote_address();
    peer_.origin.uncertified = socket_->is_uncertified();
    peer_.origin.is_other_account = socket_->is_of_other_account();
    peer_.origin.certificate = socket_->shown_certificate();
    peer_.origin.unexposed = socket_.get();
    open_session();
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kStreams},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, Http2Stream::kWindowBytes},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, HeaderCheck::kMaxBytes}};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings, std::size(settings));
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes);
    plan_send();
    look_later();
    tasks_.add(
        allow_pauses(state.timer, *socket_, peer_.memory, [this] { return !streams_.empty(); }));
  }
  ~Impl() noexcept(false) {
    streams_.clear();
    closed_.clear();
    nghttp2_session_del(session_);
    socket_->close("closed on this side");
  }

  kj::Promise<void> run() {
    return socket_->fill(1).then([this](bool more) -> kj::Promise<void> {
      if (!more) return closes_ ? socket_->drained_to(0) : kj::READY_NOW;
      closes_ ? socket_->consume(socket_->available()) : receive();
      return run();
    });
  }

  void drain() {
    go_away("");
    for (const auto& [id, stream] : streams_) stream->stop();
    plan_send();
  }

  /// While the socket is the bottleneck, a stream may wait for its turn however fast its client is.
  void reset_stalled() {
    if (socket_->queued_bytes() > 0) return;
    for (const auto& [id, stream] : streams_) {
      if (stream->is_stalled()) reset(id, *stream);
    }
    plan_send();
  }

 private:
  enum class Received { kHeaders, kData, kEnd };

  void open_session() {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_option* option = nullptr;
    nghttp2_option_new(&option);
    nghttp2_option_set_no_closed_streams(option, 1);      // otherwise it keeps them, for priorities
    nghttp2_option_set_no_auto_window_update(option, 1);  // handle() says what was dealt with
    nghttp2_option_set_no_http_messaging(option, 1);      // HeaderCheck does that
    // nghttp2 would also count resets after the answer, as each KeepAliveOnce of Go's client sends.
    nghttp2_option_set_stream_reset_rate_limit(option, UINT32_MAX, UINT32_MAX);
    nghttp2_session_server_new2(&session_, callbacks, this, option);
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
  }

  Http2Stream* find(std::int32_t id) {
    const auto at = streams_.find(id);
    return at == streams_.end() ? nullptr : at->second.get();
  }
  bool is_over() {
    return !nghttp2_session_want_read(session_) && !nghttp2_session_want_write(session_);
  }

  void receive() {
    const ssize_t taken = nghttp2_session_mem_recv(
        session_, reinterpret_cast<const std::uint8_t*>(socket_->data()), socket_->available());
    if (taken < 0) return linger();
    socket_->consume(static_cast<std::size_t>(taken));
    if (resets_.is_empty()) {
      nghttp2_session_terminate_session(session_, NGHTTP2_ENHANCE_YOUR_CALM);
      send();
      return linger();
    }
    call_services();
    plan_send();
    if (is_over()) linger();
  }

  // ---- What nghttp2 tells ----

  static Impl& of(void* user) { return *static_cast<Impl*>(user); }
  static bool is_request(const nghttp2_frame* frame) {
    return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
  }
  static bool ends_stream(const nghttp2_frame* frame) {
    const bool carries = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    return carries && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  }

  static int on_begin(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    of(user).check_ = HeaderCheck(!is_request(frame));
    of(user).head_ = {};
    return 0;
  }
  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name_bytes,
                       std::size_t name_size, const std::uint8_t* value_bytes,
                       std::size_t value_size, std::uint8_t, void* user) {
    const std::string_view name(reinterpret_cast<const char*>(name_bytes), name_size);
    const std::string_view value(reinterpret_cast<const char*>(value_bytes), value_size);
    if (!of(user).check_.add(name, value)) {
      of(user).refuse_malformed(frame->hd.stream_id);
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    of(user).head_.add(name, value);
    return 0;
  }
  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    Impl& self = of(user);
    const std::int32_t id = frame->hd.stream_id;
    if (frame->hd.type == NGHTTP2_SETTINGS && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0 &&
        std::exchange(self.is_late_, false))
      self.peer_.first_calls_until = self.state_.timer.now() + kFirstCalls;
    if (is_request(frame)) {
      self.check_.is_complete() ? self.open_stream(id) : self.refuse_malformed(id);
    } else if (frame->hd.type == NGHTTP2_HEADERS && !ends_stream(frame)) {
      self.refuse_malformed(id);  // only trailers may follow the head
    }
    const Http2Stream* stream = ends_stream(frame) ? self.find(id) : nullptr;
    if (stream == nullptr) return 0;
    if (stream->content_length.value_or(stream->body_bytes) == stream->body_bytes) {
      self.received_.emplace_back(id, Received::kEnd);
    } else {
      self.refuse_malformed(id);
    }
    return 0;
  }
  static int on_data(nghttp2_session* session, std::uint8_t, std::int32_t id,
                     const std::uint8_t* bytes, std::size_t size, void* user) {
    // The window of the connection opens at once, so that streams do not wait for each other.
    nghttp2_session_consume_connection(session, size);
    Http2Stream* stream = of(user).find(id);
    if (stream == nullptr) return 0;
    stream->body_bytes += size;
    if (stream->body_bytes > stream->content_length.value_or(UINT64_MAX)) {
      of(user).refuse_malformed(id);
    } else if (!stream->finished()) {
      stream->data({reinterpret_cast<const char*>(bytes), size});
      of(user).received_.emplace_back(id, Received::kData);
    }
    return 0;
  }
  /// Once the whole answer was sent, the rest of the request means nothing.
  static int on_sent(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    const std::int32_t id = frame->hd.stream_id;
    Http2Stream* stream = ends_stream(frame) ? of(user).find(id) : nullptr;
    if (stream != nullptr && !stream->is_request_complete()) {
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_NO_ERROR);
    }
    return 0;
  }
  static int on_close(nghttp2_session*, std::int32_t id, std::uint32_t, void* user) {
    of(user).close_stream(id);
    return 0;
  }
  static ssize_t on_read(nghttp2_session* session, std::int32_t id, std::uint8_t* to,
                         std::size_t size, std::uint32_t* flags, nghttp2_data_source*, void* user) {
    Http2Stream* stream = of(user).find(id);
    if (stream == nullptr || stream->is_cut_short()) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    const std::size_t taken = stream->take_answer(to, size);
    if (stream->finished() && stream->waiting_bytes() == 0) {
      *flags |= NGHTTP2_DATA_FLAG_EOF;
      const auto& trailers = of(user).headers_.of(stream->trailers());
      if (!trailers.empty()) {
        *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
        nghttp2_submit_trailer(session, id, trailers.data(), trailers.size());
      }
    } else if (taken == 0) {
      return NGHTTP2_ERR_DEFERRED;  // until answer() resumes it
    }
    return static_cast<ssize_t>(taken);
  }

  // ---- Requests ----

  void open_stream(std::int32_t id) {
    // nghttp2 takes new streams until the GOAWAY has left, and their client will repeat them.
    if (goes_away_) return;
    const auto changed = [this, id] {
      if (changed_.empty() || changed_.back() != id) changed_.push_back(id);
      plan_send();
    };
    if (head_.expects_continue) {
      const Http2Stream::Headers go_on = {{":status", "100"}};
      nghttp2_submit_headers(session_, NGHTTP2_FLAG_NONE, id, nullptr, headers_.of(go_on).data(),
                             go_on.size(), nullptr);
    }
    std::unique_ptr<Http2Stream>& stream = streams_[id];
    if (head_.is_grpc()) {
      stream = std::make_unique<GrpcStream>(peer_, std::move(head_), changed);
    } else {
      stream = std::make_unique<HttpStream>(peer_, std::move(head_), changed);
    }
    stream->content_length = check_.content_length();
    received_.emplace_back(id, Received::kHeaders);
  }

  /// Destroying the stream also destroys the call at its service, which must not happen inside
  /// nghttp2.
  void close_stream(std::int32_t id) {
    const auto at = streams_.find(id);
    if (at == streams_.end()) return;
    if (!at->second->response_submitted) resets_.take(1 + at->second->body_bytes / kResetBytes);
    if (!at->second->is_turned_away()) last_begun_ = std::max(last_begun_, id);
    closed_.push_back(std::move(at->second));
    streams_.erase(at);
  }

  void refuse_malformed(std::int32_t id) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, NGHTTP2_PROTOCOL_ERROR);
    resets_.take(1);
    close_stream(id);
  }

  /// The calls that have begun go on, and the client makes all later ones on another connection.
  /// Those that were turned away have not begun: gRPC's core repeats only what a GOAWAY disowns.
  void go_away(std::string_view why) {
    if (std::exchange(goes_away_, true)) return;
    for (const auto& [id, stream] : streams_) {
      if (!stream->is_turned_away()) last_begun_ = std::max(last_begun_, id);
    }
    nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE, last_begun_, NGHTTP2_NO_ERROR,
                          reinterpret_cast<const std::uint8_t*>(why.data()), why.size());
  }

  /// gRPC repeats a refused call once. The GOAWAY comes first, so that it does not do so here. It
  /// waits for the first calls, since a watch among them must be able to hear "no leader".
  void turn_away(std::int32_t id) {
    if (state_.timer.now() < peer_.first_calls_until) {
      return tasks_.add(state_.timer.atTime(peer_.first_calls_until).then([this, id] {
        if (find(id) != nullptr) turn_away(id);
        plan_send();
      }));
    }
    go_away(no_leader().text);
    if (id <= last_begun_)
      nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, NGHTTP2_REFUSED_STREAM);
  }

  void call_services() {
    for (const auto& [id, what] : std::exchange(received_, {})) {
      Http2Stream* stream = find(id);
      if (stream == nullptr) continue;
      if (what == Received::kHeaders) stream->begin();
      if (what == Received::kEnd) stream->request_complete();
      handle(id, *stream);
    }
    closed_.clear();
  }

  void handle(std::int32_t id, Http2Stream& stream) {
    const std::size_t used = stream.handle_request();
    if (used > 0) nghttp2_session_consume_stream(session_, id, used);
    if (stream.needs_large_window() && !stream.is_request_complete() &&
        !std::exchange(stream.has_large_window, true)) {
      nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, id,
                                            Http2Stream::kLargeWindowBytes);
      plan_send();
    }
    if (stream.is_blocked()) blocked_.insert(id);
    if (!std::exchange(peer_.throttled, false) || std::exchange(retry_planned_, true)) return;
    tasks_.add(state_.timer.afterDelay(kThrottleMs * kj::MILLISECONDS).then([this] {
      retry_planned_ = false;
      handle_blocked();
      plan_send();
    }));
  }

  void handle_blocked() {
    for (const std::int32_t id : std::exchange(blocked_, {})) {
      if (Http2Stream* stream = find(id)) handle(id, *stream);
    }
  }

  // ---- Answers ----

  /// Something waits to be sent. It goes out in the next turn of the loop, together with all else.
  void plan_send() {
    if (std::exchange(send_planned_, true)) return;
    tasks_.add(kj::evalLater([this] { send(); }));
  }

  void send() {
    if (closes_) return;
    send_planned_ = false;
    std::vector<std::int32_t> changed = std::exchange(changed_, {});
    std::ranges::sort(changed);
    changed.erase(std::ranges::unique(changed).begin(), changed.end());
    for (const std::int32_t id : changed) answer(id);
    while (socket_->open() && socket_->queued_bytes() < kQueuedBytes) {
      const std::uint8_t* bytes = nullptr;
      const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
      if (size < 0) return socket_->close("nghttp2 has failed");
      if (size == 0) break;
      write_frame({reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size)});
    }
    closed_.clear();
    if (socket_->queued_bytes() >= kQueuedBytes && !std::exchange(send_planned_, true)) {
      tasks_.add(socket_->drained_to(kQueuedBytes / 2).then([this] { send(); }));
    }
    handle_blocked();
    if (is_over()) linger();
  }

  /// grpc-go pings after each answer to size its window, unless such a ping is still open. While
  /// the answers are too small for that window to matter, the ack waits.
  void write_frame(std::string_view frame) {
    if (frame != kSizingAck) {
      // Before a large answer, so that the client can measure all of that.
      if (unsized_bytes_ + frame.size() >= kSizedBytes) send_owed_ack();
      unsized_bytes_ += frame.size();
      return socket_->write(frame.data(), frame.size());
    }
    if (std::exchange(owes_ack_, true)) socket_->write(frame.data(), frame.size());
    if (unsized_bytes_ >= kSizedBytes) {
      send_owed_ack();
    } else if (!std::exchange(ack_planned_, true)) {
      tasks_.add(state_.timer.afterDelay(kLateAckMs * kj::MILLISECONDS).then([this] {
        ack_planned_ = false;
        if (!closes_ && socket_->open()) send_owed_ack();
      }));
    }
  }

  void send_owed_ack() {
    if (!std::exchange(owes_ack_, false)) return;
    socket_->write(kSizingAck.data(), kSizingAck.size());
    unsized_bytes_ = 0;
  }

  void answer(std::int32_t id) {
    Http2Stream* stream = find(id);
    if (stream == nullptr) return;
    if (stream->finished()) stream->end_call();
    if (std::exchange(stream->response_submitted, true)) {
      nghttp2_session_resume_data(session_, id);
      return;
    }
    if (stream->is_turned_away()) return turn_away(id);
    // An answer without a body has its trailers in the head.
    const bool only_head = stream->finished() && stream->waiting_bytes() == 0;
    const auto& head =
        only_head ? headers_.of(stream->head(), stream->trailers()) : headers_.of(stream->head());
    const nghttp2_data_provider body{{.ptr = nullptr}, on_read};
    nghttp2_submit_response(session_, id, head.data(), head.size(), only_head ? nullptr : &body);
  }

  /// Ends the sending side, and drops what still comes until the client closes, for a moment at
  /// most. To close at once would answer those bytes with a reset, which discards unsent answers.
  void linger() {
    if (std::exchange(closes_, true)) return;
    socket_->shutdown_send();
    tasks_.add(state_.timer.afterDelay(kLastWordsMs * kj::MILLISECONDS).then([this] {
      socket_->close("it is over");
    }));
  }

  /// Ends streams whose client does not go on. Otherwise a few of them could hold all the memory
  /// that the port may use. A watch may wait for a paused client while there is enough memory.
  void look_later() {
    tasks_.add(state_.timer.afterDelay(kLookMs * kj::MILLISECONDS).then([this] {
      for (const auto& [id, stream] : streams_) {
        if (stream->is_abandoned() && (!stream->streams() || peer_.memory.is_short()))
          reset(id, *stream);
      }
      plan_send();
      look_later();
    }));
  }

  /// gRPC reports REFUSED_STREAM as UNAVAILABLE, after which clients repeat the call. So a write
  /// must not get that code.
  void reset(std::int32_t id, const Http2Stream& stream) {
    const auto code = stream.streams() ? NGHTTP2_REFUSED_STREAM : NGHTTP2_ENHANCE_YOUR_CALM;
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, code);
  }

  void taskFailed(kj::Exception&&) override { socket_->close("the connection has failed"); }

  PortState& state_;
  const std::shared_ptr<net::Socket> socket_;
  nghttp2_session* session_ = nullptr;
  Peer peer_;
  TokenBucket resets_;
  bool closes_ = false;  // see linger()
  bool is_late_;         // until the client has acknowledged such a greeting
  bool goes_away_ = false;
  std::int32_t last_begun_ = 0;  // of the closed streams; after go_away(), of all
  std::map<std::int32_t, std::unique_ptr<Http2Stream>> streams_;
  std::vector<std::unique_ptr<Http2Stream>> closed_;         // to be destroyed outside of nghttp2
  std::vector<std::pair<std::int32_t, Received>> received_;  // what the services were not told yet
  std::vector<std::int32_t> changed_;                        // streams with something new to send
  std::set<std::int32_t> blocked_;  // streams that are heard again once their client takes answers
  // Of the header block that is just arriving.
  HeaderCheck check_;
  RequestHead head_;
  HeaderList headers_;
  std::size_t unsized_bytes_ = 0;  // sent since the last kSizingAck
  bool owes_ack_ = false, ack_planned_ = false;
  bool retry_planned_ = false;
  bool send_planned_ = false;
  kj::TaskSet tasks_;  // last, so that its tasks go before what they use
};

GrpcConnection::GrpcConnection(PortState& state, std::shared_ptr<net::Socket> socket, bool is_late)
    : impl_(std::make_unique<Impl>(state, std::move(socket), is_late)) {}
GrpcConnection::~GrpcConnection() noexcept(false) = default;
kj::Promise<void> GrpcConnection::run() {
  return impl_->run();
}
void GrpcConnection::drain() {
  impl_->drain();
}
void GrpcConnection::reset_stalled() {
  impl_->reset_stalled();
}

}  // namespace etcd
