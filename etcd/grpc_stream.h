// One gRPC call on its HTTP/2 stream: takes the request apart into messages, and puts the answer
// together. grpc.cc connects it to nghttp2. Runs on the thread of the port.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <kj/async.h>

#include "etcd/method.h"
#include "etcd/port_state.h"

namespace etcd {

/// Invariants:
/// - The call gets each message once and in order, and none after finish().
/// - While the client does not take its answers, or the service is busy, the client's messages wait
///   here. Then HTTP/2 lets the client send no more.
/// - `changed` is called whenever there is something new to send.
class GrpcStream final : public Reply {
 public:
  /// `memory`: of the connection. `user`: the name in the client's certificate, if it has one.
  /// `address`: of the client.
  GrpcStream(const PortState& state, Memory& memory, std::function<void()> changed,
             std::string user = "", std::string address = "")
      : state_(state),
        memory_(memory),
        changed_(std::move(changed)),
        user_(std::move(user)),
        address_(std::move(address)),
        held_(memory) {}
  ~GrpcStream() noexcept(false);

  // ---- From the client. Only handle_request() calls the service. ----

  void header(std::string_view name, std::string_view value);
  /// From here on the call counts as kCallBytes of memory, until it is finished.
  void headers_complete();
  void data(std::string_view bytes);
  void request_complete() { request_complete_ = true; }
  /// Hands the complete messages to the call. Returns how many bytes of the request were used up.
  std::size_t handle_request();

  // ---- To the client ----

  void send(const Message& message) override;
  std::string encode(const Message& part) const override { return part.SerializeAsString(); }
  void send_parts(std::vector<std::string> parts) override;
  void finish(const GrpcStatus& status) override;
  kj::Promise<void> drained() override;
  bool requires_leader() const override { return requires_leader_; }

  void ready() override { changed_(); }

  /// Whether the client is not heard for now: it takes too little of its answers, or has asked for
  /// more than the service gets done.
  bool is_blocked() const { return waiting_bytes() > kUntakenBytes || is_busy(); }
  /// To be called every few seconds. Returns true if the client has taken nothing of a long answer,
  /// and sent nothing of a request that it has begun, since the third call before this one.
  bool is_abandoned();
  bool finished() const { return finished_; }
  bool is_request_complete() const { return request_complete_; }
  const GrpcStatus& status() const { return status_; }
  std::size_t waiting_bytes() const { return waiting_.size() - sent_ + later_bytes_; }
  /// Copies at most `size` bytes of the answer to `to`.
  std::size_t take_answer(std::uint8_t* to, std::size_t size);
  /// Frees what the service keeps for this call. Not to be called from inside the service.
  void end_call() { call_ = nullptr; }
  /// Whether the call ends soon by itself.
  bool ends_by_itself() const {
    return method_ == nullptr || (!method_->streams && !method_->waits);
  }

  bool response_submitted = false;  // nghttp2 has the head of the answer

  /// What a call takes besides its request and its answer: this object, and what the service and
  /// nghttp2 keep for it.
  static constexpr std::size_t kCallBytes = 4 << 10;

 private:
  static constexpr std::size_t kFrameHeadBytes = 5;  // a flag, and the size of the message
  static constexpr std::size_t kDrainedBytes = 64 << 10;
  static constexpr std::size_t kUntakenBytes = 1 << 20;

  bool is_busy() const { return call_ != nullptr && call_->is_busy(); }
  void begin_call();
  bool take_message();
  std::string* begin_message(std::size_t size);
  GrpcStatus overloaded() const;
  void count() {
    const std::size_t open_bytes = call_ == nullptr || finished_ ? 0 : kCallBytes;
    held_.set(open_bytes + received_.size() - used_ + working_bytes_ + waiting_bytes());
  }

  const PortState& state_;
  Memory& memory_;
  const std::function<void()> changed_;
  const std::string user_, address_;
  std::string path_, content_type_, token_;  // only until the headers are complete
  bool requires_leader_ = false;
  bool watches_ = false;  // this is a call of etcd's service Watch
  std::string received_;  // of the request; the first used_ bytes were handed to the call
  std::size_t used_ = 0;
  std::size_t working_bytes_ = 0;  // of the request that a call with one answer works on
  bool request_complete_ = false;
  bool has_asked_ = false;  // the call has got a message, and may have done what it asks for
  bool end_told_ = false;   // the call knows that the request is complete
  std::string waiting_;     // of the answer; the first sent_ bytes are gone
  std::size_t sent_ = 0;
  std::deque<std::string> later_;  // what follows on waiting_, from the first send_parts() on
  std::size_t later_bytes_ = 0;
  std::uint64_t moved_bytes_ = 0;       // in both directions
  std::uint64_t seen_moved_bytes_ = 0;  // what moved_bytes_ was at the last is_abandoned()
  int looks_ = 0;                       // how many calls of is_abandoned() have seen no progress
  bool finished_ = false;
  GrpcStatus status_;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> drains_;
  HeldBytes held_;
  PortState::MethodsPtr methods_;
  const Method* method_ = nullptr;  // one of methods_
  std::unique_ptr<Call> call_;      // last, so that it goes before what it uses
};

}  // namespace etcd
