#include "etcd/transport/grpc_stream.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "etcd/backend/backend.h"
#include "etcd/transport/gzip.h"

namespace etcd {
namespace {

constexpr std::size_t kQuotedBytes = 200;  // of a path, in an error
constexpr kj::Duration kFirstMessageWait = 200 * kj::MILLISECONDS;

/// gRPC sends the text of a status with every byte that is not plain ASCII as %XX.
std::string percent_encoded(const std::string& text) {
  static const char kDigits[] = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x20 && byte < 0x7f && c != '%') {
      out += c;
    } else {
      out += {'%', kDigits[byte >> 4], kDigits[byte & 15]};
    }
  }
  return out;
}

/// The size of a message, as gRPC writes it: four bytes, the highest first.
std::size_t read_size(std::string_view head) {
  std::size_t size = 0;
  for (const char byte : head) size = size << 8 | static_cast<unsigned char>(byte);
  return size;
}

/// Removes the first `gone` bytes once they are the larger part of the text. So each byte is moved
/// once at most.
void trim(std::string& text, std::size_t& gone) {
  if (gone == 0 || gone < text.size() - gone) return;
  text.substr(gone).swap(text);  // erase() would keep the room
  gone = 0;
}

/// What precedes a message of this size.
std::string frame_head(std::size_t size) {
  std::string head(1, '\0');  // not compressed
  for (int shift = 24; shift >= 0; shift -= 8) head += static_cast<char>(size >> shift);
  return head;
}

}  // namespace

GrpcStream::~GrpcStream() noexcept(false) {
  free_room();
  if (has_asked_ && !finished_)
    peer_.state.ended(*method_, peer_.origin.address,
                      {kCanceled, "the client has cancelled the call, or is gone"});
}

void GrpcStream::begin() {
  const std::string& encoding = head_.grpc_encoding;
  if (!encoding.empty() && encoding != "identity")
    encoding_ = encoding == "gzip" ? Encoding::kGzip : Encoding::kUnknown;
  if (head_.timeout_ms != 0) deadline_ms_ = base::boot_ms() + head_.timeout_ms;
  begin_call();
  count();
  // A client can repeat long headers in a few bytes, in each of thousands of calls.
  for (std::string* each :
       {&head_.method, &head_.url, &head_.content_type, &head_.grpc_encoding, &head_.token})
    std::string().swap(*each);
}

/// After any other code than kUnavailable, a client gives up all watches of the call for good.
GrpcStatus GrpcStream::overloaded() const {
  return {watches_ ? kUnavailable : kResourceExhausted, "etcdserver: too many requests"};
}

void GrpcStream::begin_call() {
  watches_ = head_.url == kWatchPath;
  method_ = find_method(peer_.state.methods, &Method::grpc_path, head_.url);
  if (method_ != nullptr) peer_.state.begins(*method_, peer_.origin);
  if (peer_.origin.is_other_account) {
    finish(other_account());
  } else if (peer_.memory.is_full()) {
    finish(overloaded());
  } else if (method_ == nullptr) {
    finish(
        {kUnimplemented, "holdfast: " + head_.url.substr(0, kQuotedBytes) + " is not supported"});
  } else if (head_.requires_leader && peer_.state.member().leaderless) {
    // handle_request() refuses it. A Go client that has yet to send its message would report EOF.
    leader_lost_ = peer_.state.timer.afterDelay(kFirstMessageWait)
                       .then([this] { end_leaderless(); })
                       .eagerlyEvaluate(nullptr);
  } else {
    backend_ = peer_.state.backend_for(peer_.origin, head_.token, peer_.user);
    earlier_changes_ = peer_.state.changes_of(peer_.origin);
    call_ = method_->begin(*backend_, *this);
    if (!head_.requires_leader || !streams()) return;
    leader_lost_ = when_leaderless(peer_.state, *call_)
                       .then([this] { end_leaderless(); })
                       .eagerlyEvaluate(nullptr);
  }
}

void GrpcStream::end_leaderless() {
  if (finished_) return;
  if (!watches_ || !head_.is_go_client) return finish(no_leader());
  const kj::TimePoint now = peer_.state.timer.now();
  finish(now < peer_.first_calls_until ? peer_.state.redirects.next(peer_.origin.address, now)
                                       : peer_.redirects.next(now));
}

/// For a call that ends with "no leader". That promises only that its last step had no effect, and
/// a call such as Lock has several. So nothing may have changed on its connection since it began.
bool GrpcStream::is_better_elsewhere() const {
  const MemberView member = peer_.state.member();
  if (!member.sends_clients_on || response_submitted || waiting_bytes() > 0) return false;
  if (method_->grpc_path.starts_with("/etcdserverpb.Maintenance/")) return false;
  if (head_.requires_leader && (watches_ || !member.is_left_out)) return false;
  return backend_ == nullptr || peer_.state.changes_of(peer_.origin) == earlier_changes_;
}

void GrpcStream::data(std::string_view bytes) {
  if (finished_) return;
  received_.append(bytes);
  moved(bytes.size());
  count();
}

std::size_t GrpcStream::handle_request() {
  const std::size_t before = received_.size() - used_;
  if (!finished_ && call_ == nullptr) {
    if (before == 0 && !is_request_complete()) return 0;
    end_leaderless();
  }
  throttled_ = false;
  while (!finished_ && !is_blocked() && take_message()) {
  }
  if (!finished_ && is_request_complete() && !end_told_ && !is_blocked()) {
    end_told_ = true;
    if (used_ == received_.size()) {
      call_->ended();
    } else {
      finish({kInternal, "the request ended within a message"});
    }
  }
  if (finished_) used_ = received_.size();
  const std::size_t used = before - (received_.size() - used_);
  trim(received_, used_);
  count();
  return used;
}

/// Hands the next message to the call. Returns false if it is not complete.
bool GrpcStream::take_message() {
  const std::string_view rest = std::string_view(received_).substr(used_);
  if (rest.size() < kFrameHeadBytes) return false;
  const std::size_t size = read_size(rest.substr(1, 4));
  const bool compressed = rest[0] != 0;
  if (compressed && encoding_ == Encoding::kUnknown) {
    finish({kUnimplemented, "holdfast: this compression is not supported: use gzip, or none"});
  } else if (compressed && (encoding_ == Encoding::kIdentity || rest[0] != 1)) {
    finish({kInternal, "the flag of the message does not fit the header grpc-encoding"});
  } else if (size > PortState::kRequestBytes) {
    finish(message_too_large(PortState::kRequestBytes));
  } else if (rest.size() < kFrameHeadBytes + size) {
    if (peer_.memory.is_full()) finish(overloaded());
    throttled_ = !finished_ && !take_room(size);
    return false;
  } else if (compressed && peer_.inflation.is_empty()) {
    throttled_ = peer_.throttled = true;
  } else {
    used_ += kFrameHeadBytes + size;
    const std::string_view bytes = rest.substr(kFrameHeadBytes, size);
    compressed ? take_compressed(bytes) : hand_on(bytes);
    if (streams()) free_room();
  }
  return true;
}

/// Whether the client may send the rest of a message. HTTP/2 opens a window once half of it is
/// used, so only that half is sure.
bool GrpcStream::take_room(std::size_t size) {
  if (size + kFrameHeadBytes <= kWindowBytes / 2 || large_bytes_ > 0) return true;
  std::size_t& all = peer_.large_request_bytes;
  if (all > 0 && (all + size > kLargeRequestsBytes || peer_.memory.is_short())) return false;
  all += large_bytes_ = size;
  return true;
}

void GrpcStream::take_compressed(std::string_view bytes) {
  if (peer_.memory.is_full()) return finish(overloaded());
  std::string inflated;
  const GrpcStatus status = gunzip(bytes, PortState::kRequestBytes, inflated);
  peer_.inflation.take(inflated.size());
  status.is_ok() ? hand_on(inflated) : finish(status);
}

void GrpcStream::hand_on(std::string_view bytes) {
  auto message = method_->request();
  if (!method_->streams) working_bytes_ += bytes.size();
  if (!message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return finish({kInternal, "the request is no message of the expected type"});
  has_asked_ = true;
  if (backend_ != nullptr) backend_->deadline_ms = deadline_ms_;
  call_->take(std::move(message));
  if (backend_ != nullptr) backend_->deadline_ms = 0;
}

/// Returns false if the call has ended.
bool GrpcStream::admit_message(std::size_t size) {
  // The client must not hear that nothing was applied: this may be the answer to a write.
  if (peer_.memory.is_full() && waiting_bytes() + size > kDrainedBytes)
    finish(grpc_status_of({base::Code::kTimeout, ""}));
  return !finished_;
}

void GrpcStream::send(const Message& message) {
  const std::size_t size = message.ByteSizeLong();
  if (!admit_message(size)) return;
  std::string bytes = frame_head(size);
  bytes.resize(kFrameHeadBytes + size);
  (void)message.SerializeWithCachedSizesToArray(
      reinterpret_cast<std::uint8_t*>(bytes.data() + kFrameHeadBytes));
  send_piece(std::move(bytes));
}

void GrpcStream::send_encoded(std::vector<Rope> messages) {
  if (!admit_message(messages.front().size())) return;
  for (Rope& each : messages) {
    waiting_.append(frame_head(each.size()));
    waiting_.append(std::move(each));
  }
  count();
  changed_();
}

void GrpcStream::begin_long(std::size_t size_bytes) {
  send_piece(frame_head(size_bytes));
}

void GrpcStream::send_piece(std::string bytes) {
  if (finished_ || bytes.empty()) return;
  waiting_.append(std::move(bytes));
  count();
  changed_();
}

void GrpcStream::finish(const GrpcStatus& status) {
  if (std::exchange(finished_, true)) return;
  status_ = status;
  if (!status.is_ok()) {
    trailers_ = {{"grpc-status", std::to_string(status.code)},
                 {"grpc-message", percent_encoded(status.text)}};
  }
  is_turned_away_ = status.code == kUnavailable && status == no_leader() && is_better_elsewhere();
  working_bytes_ = 0;
  free_room();
  count();
  if (has_asked_) {
    peer_.state.ended(*method_, peer_.origin.address, status);
  } else if (method_ != nullptr) {
    peer_.state.refused(*method_, status);
  }
  changed_();
}

kj::Promise<void> GrpcStream::drained() {
  if (waiting_bytes() <= kDrainedBytes) return kj::READY_NOW;
  auto pair = kj::newPromiseAndFulfiller<void>();
  drains_.push_back(kj::mv(pair.fulfiller));
  return kj::mv(pair.promise);
}

void GrpcStream::stop() {
  if (method_ != nullptr && (method_->streams || method_->waits))
    finish({kUnavailable, "etcdserver: server stopped"});
}

bool GrpcStream::waits_for_client() const {
  return waiting_bytes() > kDrainedBytes || (received_.size() > used_ && !is_busy() && !throttled_);
}

const Http2Stream::Headers& GrpcStream::head() const {
  static const Headers usual = {{":status", "200"}, {"content-type", "application/grpc"}};
  static const Headers naming_gzip = {usual[0], usual[1], {"grpc-accept-encoding", "gzip"}};
  return encoding_ == Encoding::kUnknown ? naming_gzip : usual;
}

const Http2Stream::Headers& GrpcStream::trailers() const {
  static const Headers ok = {{"grpc-status", "0"}};
  return status_.is_ok() ? ok : trailers_;
}

std::size_t GrpcStream::take_answer(std::uint8_t* to, std::size_t size) {
  const std::size_t taken = waiting_.take(to, size);
  moved(taken);
  count();
  if (waiting_bytes() <= kDrainedBytes) {
    for (auto& each : std::exchange(drains_, {})) each->fulfill();
  }
  return taken;
}

}  // namespace etcd
