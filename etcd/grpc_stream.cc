#include "etcd/grpc_stream.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace etcd {
namespace {

/// The size of a message, as gRPC writes it: four bytes, the highest first.
std::size_t read_size(std::string_view head) {
  std::size_t size = 0;
  for (const char byte : head) size = size << 8 | static_cast<unsigned char>(byte);
  return size;
}

/// Removes the first `gone` bytes once they are the larger part of the text. So each byte is moved
/// once at most.
void trim(std::string& text, std::size_t& gone) {
  if (gone < text.size() - gone) return;
  text.erase(0, gone);
  gone = 0;
}

}  // namespace

GrpcStream::~GrpcStream() noexcept(false) {
  if (has_asked_ && !finished_)
    state_.ended(*method_, address_, {kCanceled, "the client has cancelled the call, or is gone"});
}

void GrpcStream::header(std::string_view name, std::string_view value) {
  if (name == ":path") path_ = value;
  if (name == "content-type") content_type_ = value;
  // As in etcd, `token` counts if there are both.
  if (name == "token" || (name == "authorization" && token_.empty())) token_ = value;
  if (name == "hasleader") requires_leader_ = value == "true";
}

void GrpcStream::headers_complete() {
  begin_call();
  count();
  // A client can repeat long headers in a few bytes, in each of thousands of calls.
  for (std::string* each : {&path_, &content_type_, &token_}) std::string().swap(*each);
}

/// After any other code than kUnavailable, a client gives up all watches of the call for good.
GrpcStatus GrpcStream::overloaded() const {
  return {watches_ ? kUnavailable : kResourceExhausted, "etcdserver: too many requests"};
}

void GrpcStream::begin_call() {
  watches_ = path_ == kWatchPath;
  methods_ = state_.methods_for(token_, user_, address_);
  if (methods_ != nullptr) method_ = find_method(*methods_, &Method::grpc_path, path_);
  if (!content_type_.starts_with("application/grpc")) {
    finish({kInvalidArgument, "this is a port for gRPC, and for JSON over HTTP/1.1"});
  } else if (methods_ == nullptr) {
    finish(overloaded());
  } else if (method_ == nullptr) {
    finish({kUnimplemented, "holdfast: " + path_ + " is not supported"});
  } else if (memory_.is_full()) {
    finish(overloaded());
  } else {
    call_ = method_->begin(*this);
  }
}

void GrpcStream::data(std::string_view bytes) {
  if (finished_) return;
  received_.append(bytes);
  moved_bytes_ += bytes.size();
  count();
}

std::size_t GrpcStream::handle_request() {
  const std::size_t before = received_.size() - used_;
  while (!finished_ && !is_blocked() && take_message()) {
  }
  if (!finished_ && request_complete_ && !end_told_ && !is_blocked()) {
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
  if (rest[0] != 0) {
    finish({kUnimplemented, "this server takes no compressed messages"});
  } else if (size > PortState::kRequestBytes) {
    finish(grpc_status_of({base::Code::kTooLarge, ""}));
  } else if (rest.size() < kFrameHeadBytes + size) {
    if (memory_.is_full()) finish(overloaded());
    return false;
  } else {
    auto message = method_->request();
    used_ += kFrameHeadBytes + size;
    if (!method_->streams) working_bytes_ += size;
    if (message->ParseFromArray(rest.data() + kFrameHeadBytes, static_cast<int>(size))) {
      has_asked_ = true;
      call_->take(std::move(message));
    } else {
      finish({kInternal, "the request is no message of the expected type"});
    }
  }
  return true;
}

/// Queues the head of a message. Returns the text that it ends; null if the call has ended.
std::string* GrpcStream::begin_message(std::size_t size) {
  // The client must not hear that nothing was applied: this may be the answer to a write.
  if (memory_.is_full() && waiting_bytes() + size > kDrainedBytes)
    finish(grpc_status_of({base::Code::kTimeout, ""}));
  if (finished_) return nullptr;
  trim(waiting_, sent_);
  std::string& to = later_.empty() ? waiting_ : later_.emplace_back();
  to += '\0';  // not compressed
  for (int shift = 24; shift >= 0; shift -= 8) to += static_cast<char>(size >> shift);
  if (!later_.empty()) later_bytes_ += kFrameHeadBytes;
  return &to;
}

void GrpcStream::send(const Message& message) {
  const std::size_t size = message.ByteSizeLong();
  std::string* to = begin_message(size);
  if (to == nullptr) return;
  const std::size_t begin = to->size();
  to->resize(begin + size);
  message.SerializeWithCachedSizesToArray(reinterpret_cast<std::uint8_t*>(to->data() + begin));
  if (!later_.empty()) later_bytes_ += size;
  count();
  changed_();
}

/// Encoded messages that follow each other are read as one, with their lists joined.
void GrpcStream::send_parts(std::vector<std::string> parts) {
  std::size_t size = 0;
  for (const std::string& part : parts) size += part.size();
  if (begin_message(size) == nullptr) return;
  for (std::string& part : parts) later_.push_back(std::move(part));
  later_bytes_ += size;
  count();
  changed_();
}

void GrpcStream::finish(const GrpcStatus& status) {
  if (std::exchange(finished_, true)) return;
  status_ = status;
  working_bytes_ = 0;
  count();
  if (has_asked_) state_.ended(*method_, address_, status);
  changed_();
}

kj::Promise<void> GrpcStream::drained() {
  if (waiting_bytes() <= kDrainedBytes) return kj::READY_NOW;
  auto pair = kj::newPromiseAndFulfiller<void>();
  drains_.push_back(kj::mv(pair.fulfiller));
  return kj::mv(pair.promise);
}

bool GrpcStream::is_abandoned() {
  constexpr int kLooks = 3;
  const bool owes = waiting_bytes() > kDrainedBytes || (received_.size() > used_ && !is_busy());
  const bool stands = owes && moved_bytes_ == seen_moved_bytes_;
  seen_moved_bytes_ = moved_bytes_;
  looks_ = stands ? looks_ + 1 : 0;
  return looks_ > kLooks;
}

std::size_t GrpcStream::take_answer(std::uint8_t* to, std::size_t size) {
  for (; sent_ == waiting_.size() && !later_.empty(); later_.pop_front()) {
    waiting_ = std::move(later_.front());
    later_bytes_ -= waiting_.size();
    sent_ = 0;
  }
  const std::size_t taken = std::min(size, waiting_.size() - sent_);
  std::memcpy(to, waiting_.data() + sent_, taken);
  sent_ += taken;
  moved_bytes_ += taken;
  count();
  if (waiting_bytes() <= kDrainedBytes) {
    for (auto& each : std::exchange(drains_, {})) each->fulfill();
  }
  return taken;
}

}  // namespace etcd
