// Connecting to other processes: dial() of net/connection.h. If the resolver fails or is late, the
// addresses that the name had before are tried. The addresses of a name race each other with a
// head start each, as in Happy Eyeballs (RFC 8305).
#include <algorithm>
#include <chrono>
#include <list>
#include <utility>

#include <kj/debug.h>
#include <asio/ip/address.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "base/wire_names.h"
#include "net/connection.h"
#include "net/handshake.h"
#include "net/names.h"
#include "net/socket.h"

namespace net {
namespace {

using asio::ip::tcp;
using Clock = std::chrono::steady_clock;

/// How long an address may stay silent before the next one is tried beside it.
constexpr std::chrono::milliseconds kMaxHeadStart(250);
/// TLS takes one round trip after TCP's, or two if the sides first disagree about the key exchange.
constexpr int kHandshakeRoundTrips = 3;

/// One attempt to connect. Asio's handlers share its ownership. DialAdapter gives it up when the
/// caller drops the promise.
class Attempt : public std::enable_shared_from_this<Attempt> {
 public:
  using Fulfiller = kj::PromiseFulfiller<std::shared_ptr<Socket>>;

  Attempt(Fulfiller& fulfiller, Loop& loop, Address address, std::uint32_t timeout_ms,
          Admits admits)
      : fulfiller_(&fulfiller),
        credentials_(admits == Admits::kPlain ? nullptr : loop.credentials()),
        timeout_(timeout_ms),
        loop_(loop),
        names_(loop.names()),
        deadline_(loop.io()),
        head_start_(loop.io()),
        patience_(loop.io()),
        slowness_(loop.io()),
        address_(std::move(address)) {}

  void start(const std::string& via) {
    expire_at(Clock::now() + timeout_);
    asio::error_code error;
    const auto numeric = asio::ip::make_address(via.empty() ? address_.host : via, error);
    if (!error) return resolved({}, {tcp::endpoint(numeric, address_.port)});
    // An older answer is known, so there is no need to wait long for the resolver.
    if (names_.find(address_.host, address_.port) != nullptr) {
      patience_.expires_after(std::chrono::milliseconds(Names::kPatienceMs));
      patience_.async_wait([self = shared_from_this()](const asio::error_code& cancelled) {
        if (!cancelled) self->resolved(asio::error::timed_out, {});
      });
    }
    resolve();
  }

  /// The lookup goes on, so that its answer is remembered for the next attempt.
  void give_up() {
    fulfiller_ = nullptr;
    patience_.cancel();
    deadline_.cancel();
    end_race();
  }

 private:
  void expire_at(Clock::time_point time) {
    deadline_.expires_at(time);
    deadline_.async_wait([self = shared_from_this()](const asio::error_code& cancelled) {
      if (cancelled || self->fulfiller_ == nullptr || Clock::now() < self->deadline_.expiry())
        return;
      const Address& address = self->address_;
      self->fulfiller_->reject(kj::Exception(
          kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__,
          kj::str(base::tag::kCannotConnectInTime, "; address = ", address.to_string())));
      self->give_up();
    });
  }

  void resolve() {
    NameFaults* faults = names_.faults();
    if (faults != nullptr && faults->hang.on()) return faults->hang.hit();
    if (faults != nullptr && faults->fail.on()) {
      faults->fail.hit();
      // Posted, because a real answer does not come inside start() either.
      asio::post(loop_.io(),
                 [self = shared_from_this()] { self->resolved(asio::error::host_not_found, {}); });
      return;
    }
    if (faults == nullptr || !faults->slow.on()) return ask();
    faults->slow.hit();
    slowness_.expires_after(std::chrono::milliseconds(faults->slow.strength()));
    slowness_.async_wait([self = shared_from_this()](const asio::error_code&) { self->ask(); });
  }

  /// An answer that is too late for this attempt is remembered all the same. Otherwise, with a
  /// resolver that is always slow, every attempt would go to the old address, even when nobody is
  /// there any more.
  void ask() {
    names_.look_up(address_.host, address_.port,
                   [weak = weak_from_this()](const Names::Answer& answer) {
                     if (const auto self = weak.lock())
                       self->resolved(answer.error, answer.endpoints);
                   });
  }

  /// Called when the resolver answers, and when it is late. Only the first call counts.
  void resolved(const asio::error_code& failed, Names::Endpoints endpoints) {
    if (fulfiller_ == nullptr || std::exchange(resolved_, true)) return;
    patience_.cancel();
    if (failed) {
      const Names::Endpoints* known = names_.find(address_.host, address_.port);
      if (known == nullptr) return fail(kj::Exception::Type::DISCONNECTED, failed.message());
      endpoints = *known;
    }
    endpoints_ = std::move(endpoints);
    connect_next();
  }

  void connect_next() {
    if (fulfiller_ == nullptr || sockets_.size() >= endpoints_.size()) return;
    const tcp::endpoint endpoint = endpoints_[sockets_.size()];
    tcp::socket& socket = sockets_.emplace_back(loop_.io());
    socket.async_connect(endpoint, [self = shared_from_this(), &socket,
                                    began = Clock::now()](const asio::error_code& error) {
      self->connected(socket, error, Clock::now() - began);
    });
    if (sockets_.size() == endpoints_.size()) return;
    // However many addresses there are, the last one has half of the timeout.
    head_start_.expires_after(
        std::min(kMaxHeadStart, timeout_ / static_cast<int>(2 * endpoints_.size())));
    head_start_.async_wait([self = shared_from_this()](const asio::error_code& cancelled) {
      if (!cancelled) self->connect_next();
    });
  }

  void end_race() {
    endpoints_.clear();
    head_start_.cancel();
    asio::error_code ignored;
    for (tcp::socket& socket : sockets_) socket.close(ignored);
  }

  /// When nobody listens on a port of this machine, the kernel may pick that same port as the local
  /// port of the connection. TCP then connects the socket to itself. It would keep the port from
  /// the process that wants to listen there.
  static bool is_connected_to_itself(const tcp::socket& socket) {
    asio::error_code ignored;
    return socket.local_endpoint(ignored) == socket.remote_endpoint(ignored);
  }

  void connected(tcp::socket& socket, asio::error_code error, Clock::duration round_trip) {
    if (fulfiller_ == nullptr || endpoints_.empty()) return;
    if (!error && is_connected_to_itself(socket)) error = asio::error::connection_refused;
    if (error) {
      asio::error_code ignored;
      socket.close(ignored);
      if (++failures_ < endpoints_.size()) return connect_next();
      return fail(kj::Exception::Type::DISCONNECTED, error.message());
    }
    tcp::socket winner = std::move(socket);
    end_race();
    if (credentials_ == nullptr)
      return std::exchange(fulfiller_, nullptr)
          ->fulfill(std::make_shared<Socket>(std::move(winner)));
    const Clock::duration distance = kHandshakeRoundTrips * round_trip;
    expire_at(deadline_.expiry() + distance);
    const auto handshake = timeout_ + std::chrono::ceil<std::chrono::milliseconds>(distance);
    shake_hands(
        loop_, std::move(winner), credentials_->for_dialling(address_.to_string()),
        static_cast<std::uint32_t>(handshake.count()),
        [self = shared_from_this()](base::Result<std::shared_ptr<Socket>> greeted) {
          if (self->fulfiller_ == nullptr) return;
          if (greeted)
            return std::exchange(self->fulfiller_, nullptr)->fulfill(std::move(greeted).value());
          const bool refused = greeted.status().code() == base::Code::kInvalidArgument;
          self->fail(refused ? kj::Exception::Type::FAILED : kj::Exception::Type::DISCONNECTED,
                     greeted.status().detail());
        });
  }

  void fail(kj::Exception::Type type, const std::string& why) {
    // The form is that of KJ's own exceptions: "what; expression = value; …".
    kj::Exception exception(
        type, __FILE__, __LINE__,
        kj::str(base::tag::kCannotConnect, "; address = ", address_.to_string(), "; why = ", why));
    std::exchange(fulfiller_, nullptr)->reject(kj::mv(exception));
  }

  Fulfiller* fulfiller_;                            // null once the promise is settled or dropped
  const std::shared_ptr<Credentials> credentials_;  // null: no TLS
  const std::chrono::milliseconds timeout_;
  Loop& loop_;
  Names& names_;
  asio::steady_timer deadline_;
  asio::steady_timer head_start_;  // of the address that was tried last
  asio::steady_timer patience_;    // for the resolver, if an older answer is known
  asio::steady_timer slowness_;    // of an injected fault
  bool resolved_ = false;
  Names::Endpoints endpoints_;      // the addresses to try; empty once one has won
  std::list<tcp::socket> sockets_;  // one for each address that was tried
  std::size_t failures_ = 0;
  const Address address_;
};

class DialAdapter {
 public:
  DialAdapter(Attempt::Fulfiller& fulfiller, Loop& loop, const Address& address,
              std::uint32_t timeout_ms, Admits admits, const std::string& via)
      : attempt_(std::make_shared<Attempt>(fulfiller, loop, address, timeout_ms, admits)) {
    attempt_->start(via);
  }
  ~DialAdapter() { attempt_->give_up(); }
  DialAdapter(const DialAdapter&) = delete;
  DialAdapter& operator=(const DialAdapter&) = delete;

 private:
  const std::shared_ptr<Attempt> attempt_;
};

}  // namespace

kj::Promise<std::shared_ptr<Socket>> dial(Loop& loop, const Address& address,
                                          std::uint32_t timeout_ms, Admits admits,
                                          const std::string& via) {
  return kj::newAdaptedPromise<std::shared_ptr<Socket>, DialAdapter>(loop, address, timeout_ms,
                                                                     admits, via);
}

}  // namespace net
