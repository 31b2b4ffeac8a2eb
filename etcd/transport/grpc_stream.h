// One gRPC call on its HTTP/2 stream: takes the request apart into messages, and puts the answer
// together. grpc.cc connects it to nghttp2. Runs on the thread of the port.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <kj/async.h>

#include "etcd/method.h"
#include "etcd/transport/http2_stream.h"
#include "etcd/transport/request_head.h"

namespace etcd {

/// Invariants:
/// - The call gets each message once and in order, and none after finish().
/// - While the client does not take its answers, or the service is busy, the client's messages wait
///   here. Then HTTP/2 lets the client send no more.
/// - The same holds for the rest of a large request, while others of its connection have
///   kLargeRequestsBytes.
class GrpcStream final : public Http2Stream, public Reply {
 public:
  GrpcStream(Peer& peer, RequestHead head, std::function<void()> changed)
      : peer_(peer), changed_(std::move(changed)), head_(std::move(head)), held_(peer.memory) {}
  ~GrpcStream() noexcept(false) override;

  // ---- From the client ----

  void begin() override;
  void data(std::string_view bytes) override;
  std::size_t handle_request() override;

  // ---- To the client ----

  void send(const Message& message) override;
  std::string encode(const Message& part) const override { return part.SerializeAsString(); }
  void send_encoded(std::vector<Rope> messages) override;
  void begin_long(std::size_t size_bytes) override;
  void send_piece(std::string bytes) override;
  void finish(const GrpcStatus& status) override;
  kj::Promise<void> drained() override;
  bool requires_leader() const override { return head_.requires_leader; }
  void ready() override { changed_(); }

  /// The client takes too little of its answers, or has asked for more than the port gets done.
  bool is_blocked() const override {
    return waiting_bytes() > kUntakenBytes || is_busy() || throttled_;
  }
  bool needs_large_window() const override { return large_bytes_ > 0; }
  const Headers& head() const override;
  const Headers& trailers() const override;
  bool finished() const override { return finished_; }
  bool is_turned_away() const override { return is_turned_away_; }
  const GrpcStatus& status() const { return status_; }
  std::size_t waiting_bytes() const override { return waiting_.size(); }
  std::size_t take_answer(std::uint8_t* to, std::size_t size) override;
  bool streams() const override { return method_ != nullptr && method_->streams; }
  /// Ends the call, unless it ends soon by itself.
  void stop() override;
  void end_call() override {
    leader_lost_ = nullptr;
    call_ = nullptr;
  }

 private:
  static constexpr std::size_t kFrameHeadBytes = 5;  // a flag, and the size of the message
  static constexpr std::size_t kUntakenBytes = 1 << 20;
  static constexpr std::size_t kLargeRequestsBytes = 32 << 20;
  enum class Encoding : std::uint8_t { kIdentity, kGzip, kUnknown };

  bool waits_for_client() const override;
  bool is_busy() const { return call_ != nullptr && call_->is_busy(); }
  void begin_call();
  void end_leaderless();
  bool is_better_elsewhere() const;
  bool take_message();
  bool take_room(std::size_t size);
  void free_room() { peer_.large_request_bytes -= std::exchange(large_bytes_, 0); }
  void take_compressed(std::string_view bytes);
  void hand_on(std::string_view bytes);
  bool admit_message(std::size_t size);
  GrpcStatus overloaded() const;
  void count() {
    const std::size_t open_bytes = call_ == nullptr || finished_ ? 0 : kCallBytes;
    const std::size_t received_bytes = received_.empty() ? 0 : received_.capacity();
    held_.set(open_bytes + received_bytes + working_bytes_ + waiting_.own_bytes(),
              waiting_.shared_bytes());
  }

  Peer& peer_;
  const std::function<void()> changed_;
  RequestHead head_;               // its texts only until begin()
  std::uint64_t deadline_ms_ = 0;  // of the client; 0: none
  Encoding encoding_ = Encoding::kIdentity;
  bool throttled_ = false;       // the next message waits for Peer::inflation, or for room
  std::size_t large_bytes_ = 0;  // its part of Peer::large_request_bytes
  bool watches_ = false;         // this is a call of etcd's service Watch
  std::string received_;         // of the request; the first used_ bytes were handed to the call
  std::size_t used_ = 0;
  std::size_t working_bytes_ = 0;  // of the request that a call with one answer works on
  bool has_asked_ = false;         // the call has got a message, and may have done what it asks for
  bool end_told_ = false;          // the call knows that the request is complete
  Rope waiting_;                   // of the answer
  std::uint64_t earlier_changes_ = 0;  // PortState::changes_of() when the call began
  bool finished_ = false, is_turned_away_ = false;
  GrpcStatus status_;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> drains_;
  HeldBytes held_;
  kj::Promise<void> leader_lost_ = nullptr;
  std::shared_ptr<Backend> backend_;
  const Method* method_ = nullptr;
  std::unique_ptr<Call> call_;  // last, so that it goes before what it uses
};

}  // namespace etcd
