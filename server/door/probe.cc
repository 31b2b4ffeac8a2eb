#include "server/door/probe.h"

#include <kj/exception.h>
#include <kj/timer.h>

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/status.h"
#include "schema/status_codec.h"

namespace server {
namespace {

constexpr std::uint64_t kMaxCallTimeouts = 16;   // times ProbeOptions::timeout_ms
constexpr std::uint64_t kAcknowledgeBehind = 1;  // how many earlier outcomes the session keeps

double since_ms(std::uint64_t start_us) {
  return static_cast<double>(base::boot_us() - start_us) / 1000;
}

template <class T>
kj::Promise<T> within(net::Loop& loop, std::uint32_t ms, kj::Promise<T> work) {
  return work.exclusiveJoin(
      loop.timer().afterDelay(ms * kj::MILLISECONDS).then([ms]() -> kj::Promise<T> {
        return kj::Exception(kj::Exception::Type::OVERLOADED, __FILE__, __LINE__,
                             kj::str("no answer within ", ms, " ms"));
      }));
}

/// The outcome of the only call. If it is an error, this throws it, which ends the probe as a
/// failure.
schema::Outcome::Reader only_outcome(const capnp::Response<schema::Holdfast::SubmitResults>& reply,
                                     const char* what) {
  const auto outcomes = reply.getOutcomes();
  KJ_REQUIRE(outcomes.size() == 1, "an outcome for each call");
  const base::Status status = schema::read_status(outcomes[0]);
  if (status.is_ok()) return outcomes[0];
  const std::string text = std::string(what) + ": " + status.to_string();
  kj::throwFatalException(
      kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString(text)));
}

/// Whether the session cannot be used any more. Only then does the probe open another one, because
/// all members have to store each session.
bool session_is_gone(const capnp::Response<schema::Holdfast::SubmitResults>& reply) {
  for (const auto outcome : reply.getOutcomes()) {
    const auto code = static_cast<base::Code>(outcome.getCode());
    if (code == base::Code::kUnknownSession || code == base::Code::kSequenceForgotten ||
        code == base::Code::kSequenceTooFar) {
      return true;
    }
  }
  return false;
}

}  // namespace

/// One probe. It has a connection of its own, like a client.
struct Probe::Attempt {
  std::unique_ptr<net::RpcClient> rpc;
  kj::Maybe<schema::Holdfast::Client> member;
  double dial_ms = 0;
  std::optional<double> write_ms;

  schema::Holdfast::Client& client() { return KJ_ASSERT_NONNULL(member); }
};

Probe::Probe(net::Loop& loop, net::Address address, ProbeOptions options, std::uint64_t seed,
             std::string token, std::function<bool()> leads, ProbeBoard& board)
    : loop_(loop),
      address_(std::move(address)),
      options_(options),
      token_(std::move(token)),
      leads_(std::move(leads)),
      board_(board),
      random_(seed),
      call_timeout_ms_(options.timeout_ms) {
  if (options_.every_ms != 0) task_ = again().eagerlyEvaluate(nullptr);
}
Probe::~Probe() noexcept(false) = default;

kj::Promise<void> Probe::again() {
  const std::uint64_t wait_ms = random_.between(options_.every_ms - options_.jitter_ms(),
                                                options_.every_ms + options_.jitter_ms());
  return loop_.timer()
      .afterDelay(wait_ms * kj::MILLISECONDS)
      .then([this] {
        const std::uint64_t began_ms = base::boot_ms();
        return kj::evalNow([this] { return once(); })
            .catch_([this, began_ms](kj::Exception&& exception) {
              board_.failed(began_ms, base::boot_ms(), exception.getDescription().cStr());
            });
      })
      .then([this] { return again(); });
}

kj::Promise<void> Probe::once() {
  auto attempt = std::make_shared<Attempt>();
  return within(loop_, options_.timeout_ms, connect(attempt))
      .then(
          [this, attempt] { return leads_() ? write(attempt) : kj::Promise<void>(kj::READY_NOW); })
      .then([this, attempt] { return read(attempt); });
}

kj::Promise<void> Probe::connect(std::shared_ptr<Attempt> attempt) {
  const std::uint64_t start_us = base::boot_us();
  return net::dial(loop_, address_, options_.timeout_ms)
      .then([this, attempt, start_us](std::shared_ptr<net::Socket> socket) {
        attempt->dial_ms = since_ms(start_us);
        attempt->rpc = net::RpcClient::make(loop_, std::move(socket), {.holds_receipts = true});
        attempt->member = attempt->rpc->bootstrap().castAs<schema::Holdfast>();
        auto identify = attempt->client().identifyRequest();
        identify.setToken(token_);
        return identify.send().ignoreResult();
      });
}

kj::Promise<Probe::Reply> Probe::send(Submit request) {
  request.setDeadlineMs(call_timeout_ms_);
  const std::uint64_t began_ms = base::boot_ms();
  return within<Reply>(loop_, call_timeout_ms_ + call_timeout_ms_ / 5, request.send())
      .then([this, began_ms](Reply&& reply) {
        note_call(began_ms);
        return kj::mv(reply);
      });
}

/// Where all disks or links are slow, so are the calls, and no other member would serve better.
/// Only an answer shows that, be it that the deadline has passed. The timeout falls slowly, since a
/// fast read follows each slow write.
void Probe::note_call(std::uint64_t began_ms) {
  const std::uint64_t wanted_ms =
      std::max<std::uint64_t>(3 * (base::boot_ms() - began_ms), call_timeout_ms_ * 7 / 8);
  const std::uint64_t floor_ms = options_.timeout_ms;
  call_timeout_ms_ =
      static_cast<std::uint32_t>(std::clamp(wanted_ms, floor_ms, kMaxCallTimeouts * floor_ms));
  board_.set_call_timeout(call_timeout_ms_);
}

/// Writes an empty transaction. It goes the whole way of a write, and stores nothing but its
/// outcome.
kj::Promise<void> Probe::write(std::shared_ptr<Attempt> attempt) {
  if (session_ == 0) {
    auto request = attempt->client().submitRequest();
    request.initCalls(1)[0].setOpenSession();
    return send(kj::mv(request)).then([this, attempt](Reply&& reply) {
      session_ = only_outcome(reply, "opening a session").getSession();
      sequence_ = 0;
      return write(attempt);
    });
  }
  const std::uint64_t start_us = base::boot_us();
  auto request = attempt->client().submitRequest();
  auto call = request.initCalls(1)[0].initWrite();
  call.setSession(session_);
  call.setSequence(++sequence_);
  call.setAcknowledgedBelow(sequence_ - kAcknowledgeBehind);
  call.initTransaction();
  return send(kj::mv(request)).then([this, attempt, start_us](Reply&& reply) {
    if (session_is_gone(reply)) session_ = 0;
    (void)only_outcome(reply, "a write");
    attempt->write_ms = since_ms(start_us);
  });
}

kj::Promise<void> Probe::read(std::shared_ptr<Attempt> attempt) {
  const std::uint64_t start_us = base::boot_us();
  auto request = attempt->client().submitRequest();
  request.initCalls(1)[0].initRead().initTransaction();
  return send(kj::mv(request)).then([this, attempt, start_us](Reply&& reply) {
    (void)only_outcome(reply, "a read");
    board_.passed(base::boot_ms(), attempt->dial_ms, attempt->write_ms, since_ms(start_us));
  });
}

}  // namespace server
