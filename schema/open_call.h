// OpenCall: a Cap'n Proto call that is answered some time after its method has returned, for
// example once the write is applied. It makes sure that nobody writes into the results of a call
// that has ended. Runs on the thread of the call.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include <capnp/capability.h>
#include <kj/async.h>
#include <kj/exception.h>

namespace schema {

/// The base of each capability whose methods use OpenCall. With it a client can cancel a call. From
/// Cap'n Proto 1.0 on, the capability allows that, and no longer the call.
template <class Interface>
class Cancellable : public Interface::Server {
#if CAPNP_VERSION_MAJOR >= 1
 public:
  capnp::Capability::Server::DispatchCallResult dispatchCall(
      std::uint64_t interface, std::uint16_t method,
      capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> context) override {
    auto result = Interface::Server::dispatchCall(interface, method, context);
    result.allowCancellation = true;
    return result;
  }
#endif
};

/// Cap'n Proto frees the context of a call as soon as the call ends: after its answer, when its
/// method throws, when the client cancels it or loses the connection. If we kept the context in a
/// list of waiting calls, we would then write into freed memory. So such lists keep an OpenCall.
/// Invariants:
/// - An OpenCall exists only after its request was read completely and freed. So a malformed
///   request, which makes `read` throw, leaves nothing behind.
/// - answer() does nothing once the call has ended.
/// - If an OpenCall is destroyed without an answer, its call fails.
/// `kReturnsCapability`: whether the results hold a capability. Clients may then call methods on it
/// before the results have arrived (promise pipelining).
template <class Params, class Results, bool kReturnsCapability = false>
class OpenCall {
 public:
  using Context = capnp::CallContext<Params, Results>;

  /// An RPC method calls this and returns the promise. `read` copies what is needed out of the
  /// parameters. `keep` gets the open call and what `read` returned. It answers the call, or stores
  /// it until there is an answer.
  template <class Read, class Keep>
  static kj::Promise<void> begin(Context context, Read read, Keep keep) {
    auto request = read(context.getParams());
    context.releaseParams();
#if CAPNP_VERSION_MAJOR < 1
    context.allowCancellation();
#endif
    if constexpr (!kReturnsCapability) {
      // The results hold no capability, so calls on them fail at once. Otherwise they would wait
      // for this call, and keep it open after the client has gone.
      context.setPipeline(capnp::PipelineBuilder<Results>().build());
    }
    auto pair = kj::newPromiseAndFulfiller<void>();
    auto given_up = std::make_shared<std::function<void()>>();
    auto promise = pair.promise.attach(kj::defer([given_up] {
      if (const auto tell = std::exchange(*given_up, nullptr)) tell();
    }));
    keep(OpenCall(context, kj::mv(pair.fulfiller), std::move(given_up)), std::move(request));
    return kj::mv(promise);
  }

  /// The same for a method without parameters.
  template <class Keep>
  static kj::Promise<void> begin(Context context, Keep keep) {
    return begin(
        context, [](auto) { return true; },
        [&keep](OpenCall call, bool) { keep(std::move(call)); });
  }

  OpenCall(OpenCall&&) noexcept = default;
  OpenCall& operator=(OpenCall&&) = delete;
  ~OpenCall() {
    if (given_up_ != nullptr) *given_up_ = nullptr;
  }

  /// `tell` runs if the call ends without an answer, because the client has cancelled it or lost
  /// its connection. It never runs after this object was destroyed, so it may remove the call from
  /// its list.
  void when_given_up(std::function<void()> tell) {
    *given_up_ = std::move(tell);
  }
  /// False once the call was answered or cancelled, or its connection has ended.
  bool waits() {
    return fulfiller_->isWaiting();
  }
  /// `write` fills in the results. If it throws, the call fails with what was thrown.
  template <class Write>
  void answer(Write write) {
    if (!waits()) return;
    *given_up_ = nullptr;
    auto failure = kj::runCatchingExceptions([&] { write(context_.getResults()); });
    KJ_IF_MAYBE (exception, failure) {
      fulfiller_->reject(kj::mv(*exception));
    } else {
      fulfiller_->fulfill();
    }
  }

 private:
  OpenCall(Context context, kj::Own<kj::PromiseFulfiller<void>> fulfiller,
           std::shared_ptr<std::function<void()>> given_up)
      : context_(context), fulfiller_(kj::mv(fulfiller)), given_up_(std::move(given_up)) {}

  Context context_;
  kj::Own<kj::PromiseFulfiller<void>> fulfiller_;
  /// What when_given_up() was told. Shared with the promise, which runs it when it is cancelled.
  std::shared_ptr<std::function<void()>> given_up_;
};

}  // namespace schema
