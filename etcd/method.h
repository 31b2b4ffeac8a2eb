// The methods of etcd's API, and one call of them. Neither knows whether the call came over gRPC or
// as JSON. Runs on the thread of the port.
//
// A new method needs its messages in rpc.proto, and a row in the list of its service, such as
// kv_methods() in kv_service.cc.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <google/protobuf/message.h>
#include <kj/async.h>

#include "etcd/grpc_status.h"
#include "etcd/rope.h"

namespace etcd {

using Message = google::protobuf::Message;
class Backend;  // see backend.h

/// The way back to the client of one call.
class Reply {
 public:
  virtual ~Reply() noexcept(false) = default;
  virtual void send(const Message& message) = 0;
  virtual std::string encode(const Message& part) const = 0;
  /// Sends messages of a stream that were put together from such parts. For the bounds on memory
  /// they count as one.
  virtual void send_encoded(std::vector<Rope> messages) = 0;
  /// For the one answer of a call, if it is too long to be in memory: begin_long(), and then its
  /// encoded bytes piece by piece. Only gRPC needs `size_bytes`.
  virtual void begin_long(std::size_t size_bytes) = 0;
  virtual void send_piece(std::string bytes) = 0;
  virtual bool is_json() const { return false; }
  /// Ends the call. Nothing may be sent after that.
  virtual void finish(const GrpcStatus& status) = 0;
  /// Resolves once the client has taken nearly all that was sent. Whoever sends much waits for it.
  virtual kj::Promise<void> drained() = 0;
  /// Whether the client wants to hear when there is no leader, so that it can go elsewhere.
  virtual bool requires_leader() const { return false; }
  /// Call::is_busy() has become false.
  virtual void ready() {}
};

/// One call while its service works on it. It is destroyed when the call has ended, and also when
/// the client has cancelled the call or is gone.
class Call {
 public:
  virtual ~Call() noexcept(false) = default;
  /// A message of the client. Its type is that of Method::request.
  virtual void take(std::unique_ptr<Message> message) = 0;
  /// The client will send no more messages.
  virtual void ended() = 0;
  /// Whether it has so much to do that the client must wait before it sends more.
  virtual bool is_busy() const { return false; }
  /// Whether another member serves it, so that it needs no leader here.
  virtual bool is_served_elsewhere() const { return false; }
};

inline constexpr char kWatchPath[] = "/etcdserverpb.Watch/Watch";
inline constexpr char kSnapshotPath[] = "/etcdserverpb.Maintenance/Snapshot";

struct Method {
  std::string grpc_path;  // such as "/etcdserverpb.KV/Range"
  std::string json_path;  // such as "/v3/kv/range"
  bool streams = false;   // more than one message may come back
  bool waits = false;  // for others, so the answer may take long, and the client may go away first
  std::function<std::unique_ptr<Message>()> request{};  // makes an empty one
  std::function<std::unique_ptr<Call>(Backend& backend, Reply& reply)> begin{};

  /// Whether the client may send more than one message.
  bool takes_stream() const {
    return grpc_path == kWatchPath || grpc_path.ends_with("/LeaseKeepAlive");
  }
};

/// What a method answers that returns one message. `message` is null if the status is not ok.
struct Answer {
  GrpcStatus status;
  std::unique_ptr<Message> message;
  /// If set, this sends the answer (long_answer.h). It lives until its promise has ended.
  std::function<kj::Promise<GrpcStatus>(Reply& reply, const Message& message)> send = nullptr;
};

inline kj::Promise<Answer> refuse(GrpcStatus status) {
  return Answer{std::move(status), nullptr};
}

/// A call with one message in each direction.
template <class Request>
class SingleCall final : public Call {
 public:
  using Work = std::function<kj::Promise<Answer>(Backend&, std::unique_ptr<Request> request)>;

  SingleCall(const Work& work, Backend& backend, Reply& reply)
      : work_(work), backend_(backend), reply_(reply) {}

  void take(std::unique_ptr<Message> message) override {
    if (std::exchange(taken_, true))
      return;  // gRPC allows one request message here, so later ones are ignored
    std::unique_ptr<Request> request(static_cast<Request*>(message.release()));
    auto answered = kj::evalNow([&] { return work_(backend_, std::move(request)); });
    task_ = run(answered.then([this](Answer&& answer) { tell(std::move(answer)); }));
  }
  void ended() override {
    if (!taken_) reply_.finish({kInvalidArgument, "the call ended without a request"});
  }

 private:
  kj::Promise<void> run(kj::Promise<void> step) {
    return step.eagerlyEvaluate([this](kj::Exception&& exception) {
      reply_.finish({kInternal, exception.getDescription().cStr()});
    });
  }
  void tell(Answer&& answer) {
    if (answer.send != nullptr) {
      auto kept = kj::heap(std::move(answer));
      auto sent = kept->send(reply_, *kept->message);
      sending_ =
          run(sent.then([this](GrpcStatus&& end) { reply_.finish(end); }).attach(kj::mv(kept)));
      return;
    }
    if (answer.status.is_ok()) reply_.send(*answer.message);
    reply_.finish(answer.status);
  }

  const Work& work_;
  Backend& backend_;
  Reply& reply_;
  bool taken_ = false;
  kj::Promise<void> task_ = nullptr, sending_ = nullptr;
};

/// A method with one message in each direction.
template <class Request>
Method method(std::string grpc_path, std::string json_path,
              typename SingleCall<Request>::Work work) {
  Method made{.grpc_path = std::move(grpc_path), .json_path = std::move(json_path)};
  made.request = [] { return std::make_unique<Request>(); };
  made.begin = [work = std::move(work)](Backend& backend, Reply& reply) {
    return std::make_unique<SingleCall<Request>>(work, backend, reply);
  };
  return made;
}

}  // namespace etcd
