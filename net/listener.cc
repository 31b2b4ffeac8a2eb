// Accepting connections, up to a given number: Listener of net/connection.h.
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <asio/ip/tcp.hpp>
#include <asio/ip/v6_only.hpp>
#include <asio/steady_timer.hpp>

#include "base/clock.h"
#include "base/open_files.h"
#include "net/account_check.h"
#include "net/accounts.h"
#include "net/connection.h"
#include "net/handshake.h"
#include "net/socket.h"

namespace net {
namespace {

using asio::ip::tcp;

constexpr std::uint64_t kSilentUs = 1'000'000;  // a connection that is silent for so long may go
constexpr std::uint32_t kHandshakeMs = 5'000;
constexpr std::uint32_t kMostRefused = 32;    // connections that are being told why
constexpr std::size_t kMostHandshakes = 512;  // at a time
/// So many connections wait in the kernel until they are accepted. If there is no room for one, its
/// client hears nothing and tries again only after a second.
constexpr int kWaiting = 4096;

/// Stands for the machine at the other end. With IPv6 a machine has 2^64 addresses of its own, so
/// only the first half of an address tells machines apart.
std::uint64_t machine_of(const tcp::socket& socket) {
  asio::error_code closed;
  const asio::ip::address address = socket.remote_endpoint(closed).address();
  if (address.is_v4()) return address.to_v4().to_uint();
  const asio::ip::address_v6 long_address = address.to_v6();
  if (long_address.is_v4_mapped())
    return asio::ip::make_address_v4(asio::ip::v4_mapped, long_address).to_uint();
  std::uint64_t network = 0;
  for (std::size_t i = 0; i < 8; ++i) network = network << 8 | long_address.to_bytes()[i];
  return network;
}

/// What the Listener shares with Asio's handlers. It lives until the last of them has run.
class Acceptor : public std::enable_shared_from_this<Acceptor> {
 public:
  Acceptor(Loop& loop, std::uint32_t max_connections, Admits admits, OtherAccounts others,
           std::function<void(std::shared_ptr<Socket>)> on_connection)
      : acceptor(loop.io()),
        loop_(loop),
        retry_(loop.io()),
        all_{max_connections, admits == Admits::kAnybody},
        uncertified_{max_connections - max_connections / 4, true},
        admits_(admits),
        others_(others),
        credentials_(admits == Admits::kPlain ? nullptr : loop.credentials()),
        on_connection_(std::move(on_connection)) {}

  void accept() {
    acceptor.async_accept(
        [self = shared_from_this()](const asio::error_code& error, tcp::socket socket) {
          if (!self->acceptor.is_open()) return;
          if (error) return self->retry();
          self->take(std::move(socket));
          self->accept();
        });
  }

  void close() {
    asio::error_code ignored;
    acceptor.close(ignored);
    retry_.cancel();
    on_connection_ = nullptr;
  }

  tcp::acceptor acceptor;
  std::optional<AccountCheck> accounts;  // nothing: the port is for anybody
  ListenerCounters counters;

 private:
  struct Connection {
    std::weak_ptr<Socket> socket;
    std::uint64_t machine = 0;
  };
  /// Room for a number of connections.
  struct Places {
    std::uint32_t most = 0;
    bool for_anybody = false;
    std::vector<Connection> taken{};  // some may be closed already
  };

  /// Closes the connection at once if there are too many, or if it got one of the file descriptors
  /// that are kept for the databases.
  void take(tcp::socket socket) {
    const std::uint64_t machine = machine_of(socket);
    const auto descriptor = static_cast<std::uint64_t>(socket.native_handle());
    const bool scarce = descriptor >= base::open_files().below_for_members;
    if (scarce || (admits_ != Admits::kAnybody && !make_room(all_, machine))) {
      ++counters.refused;
      return;
    }
    const bool is_served = !accounts || accounts->serves(socket);
    if (credentials_ != nullptr) return greet(std::move(socket), machine, is_served);
    keep(std::make_shared<Socket>(std::move(socket)), machine, is_served);
  }

  /// Says why, and closes the connection once the other side has had time to read that.
  void turn_away(std::shared_ptr<Socket> connection) {
    const std::string answer = std::string(kOtherAccountHead) + std::string(kOtherAccount) + "\n";
    connection->write(answer.data(), answer.size());
    connection->shutdown_send();
    const auto timer = std::make_shared<asio::steady_timer>(loop_.io(), std::chrono::seconds(1));
    timer->async_wait([timer, connection = std::move(connection)](const asio::error_code&) {});
  }

  void greet(tcp::socket socket, std::uint64_t machine, bool is_served) {
    if (unfinished_ >= kMostHandshakes) give_up_one();
    const std::uint64_t number = ++greeted_;
    handshakes_[machine][number] = [] {};
    ++unfinished_;
    auto give_up =
        shake_hands(loop_, std::move(socket), credentials_->for_accepting(admits_), kHandshakeMs,
                    [self = shared_from_this(), machine, is_served,
                     number](base::Result<std::shared_ptr<Socket>> greeted) {
                      self->forget_handshake(machine, number);
                      if (!self->acceptor.is_open()) return;
                      if (greeted)
                        return self->keep(std::move(greeted).value(), machine, is_served);
                      // Load balancers probe a port like this.
                      if (greeted.status().code() == base::Code::kDisconnected) return;
                      ++self->counters.strangers;
                      self->counters.stranger = greeted.status().detail();
                    });
    const auto of_machine = handshakes_.find(machine);
    if (of_machine == handshakes_.end()) return;
    const auto at = of_machine->second.find(number);
    if (at != of_machine->second.end()) at->second = std::move(give_up);
  }

  void forget_handshake(std::uint64_t machine, std::uint64_t number) {
    const auto of_machine = handshakes_.find(machine);
    unfinished_ -= of_machine->second.erase(number);
    if (of_machine->second.empty()) handshakes_.erase(of_machine);
  }

  /// The machine with most unfinished handshakes loses its oldest one. So a machine that opens very
  /// many connections and says nothing is only in its own way.
  void give_up_one() {
    const auto most = std::max_element(
        handshakes_.begin(), handshakes_.end(),
        [](const auto& a, const auto& b) { return a.second.size() < b.second.size(); });
    const std::function<void()> give_up = most->second.begin()->second;
    give_up();
  }

  void keep(std::shared_ptr<Socket> connection, std::uint64_t machine, bool is_served) {
    if (!is_served) {
      (void)make_room(of_other_accounts_, machine);
      of_other_accounts_.taken.push_back({connection, machine});
      connection->mark_as_of_other_account();
      return others_ == OtherAccounts::kRefused ? turn_away(std::move(connection))
                                                : on_connection_(std::move(connection));
    }
    // Not before the handshake: who does not complete it takes nobody's place.
    if (admits_ == Admits::kAnybody) (void)make_room(all_, machine);
    if (admits_ == Admits::kCertified && connection->is_uncertified()) {
      (void)make_room(uncertified_, machine);
      uncertified_.taken.push_back({connection, machine});
    }
    ++counters.accepted;
    all_.taken.push_back({connection, machine});
    on_connection_(std::move(connection));
  }

  /// Returns whether there is room for one more connection, of this machine. One that is there
  /// already may have to go for it.
  bool make_room(Places& places, std::uint64_t machine) {
    if (places.taken.size() < places.most) return true;
    std::erase_if(places.taken, [](const Connection& each) {
      const auto socket = each.socket.lock();
      return socket == nullptr || !socket->open();
    });
    if (places.taken.size() < places.most) return true;
    const std::shared_ptr<Socket> first = first_to_go(places, machine);
    if (first == nullptr) return false;
    // Only a silent one has to go: if all are busy, the new one would only take the place of
    // somebody who comes back at once. But where anybody may connect, somebody may keep all places
    // busy.
    const bool silent = base::boot_us() >= first->last_active_us() + kSilentUs;
    if (!silent && !places.for_anybody) return false;
    first->close("it was idle, and another connection needed its place");
    ++counters.displaced;
    return true;
  }

  /// The connection that was silent for longest. Where anybody may connect, it is one of the
  /// machine that has most of them, with the new one. Requires: all connections are open.
  static std::shared_ptr<Socket> first_to_go(const Places& places, std::uint64_t newcomer) {
    std::map<std::uint64_t, std::size_t> shares;
    if (places.for_anybody) {
      ++shares[newcomer];
      for (const Connection& each : places.taken) ++shares[each.machine];
    }
    std::shared_ptr<Socket> first;
    std::size_t most = 0;
    for (const Connection& each : places.taken) {
      auto socket = each.socket.lock();
      const std::size_t share = shares.empty() ? 0 : shares.at(each.machine);
      const bool stays =
          first != nullptr &&
          (share < most || (share == most && socket->last_active_us() >= first->last_active_us()));
      if (stays) continue;
      first = std::move(socket);
      most = share;
    }
    return first;
  }

  /// Mostly there are no file descriptors left. Without a pause this would fail again and again.
  void retry() {
    ++counters.failed;
    accept_after(std::chrono::milliseconds(100));
  }

  void accept_after(std::chrono::milliseconds pause) {
    retry_.expires_after(pause);
    retry_.async_wait([self = shared_from_this()](const asio::error_code& error) {
      if (!error && self->acceptor.is_open()) self->accept();
    });
  }

  Loop& loop_;
  asio::steady_timer retry_;
  Places all_;
  Places uncertified_;  // among them; the rest stays free for those with a certificate
  Places of_other_accounts_{kMostRefused, true};  // beside them
  const Admits admits_;
  const OtherAccounts others_;
  const std::shared_ptr<Credentials> credentials_;  // null: no TLS
  std::uint64_t greeted_ = 0;                       // how many handshakes have begun
  std::size_t unfinished_ = 0;                      // how many of them are under way
  /// How to give up each of those, by machine and number: the oldest of a machine first.
  std::map<std::uint64_t, std::map<std::uint64_t, std::function<void()>>> handshakes_;
  std::function<void(std::shared_ptr<Socket>)> on_connection_;
};

class TcpListener final : public Listener {
 public:
  explicit TcpListener(std::shared_ptr<Acceptor> acceptor) : acceptor_(std::move(acceptor)) {
    acceptor_->accept();
  }
  ~TcpListener() override { acceptor_->close(); }
  std::uint16_t port() const override { return acceptor_->acceptor.local_endpoint().port(); }
  ListenerCounters counters() const override { return acceptor_->counters; }

 private:
  const std::shared_ptr<Acceptor> acceptor_;
};

}  // namespace

base::Result<std::unique_ptr<Listener>> Listener::listen(
    Loop& loop, const Address& address, std::uint32_t max_connections,
    std::function<void(std::shared_ptr<Socket>)> on_connection, Admits admits,
    OtherAccounts others) {
  asio::error_code error;
  tcp::resolver resolver(loop.io());
  const auto found =
      resolver.resolve(address.host, std::to_string(address.port), tcp::resolver::passive, error);
  if (error || found.empty()) {
    return base::Status(base::Code::kInvalidArgument,
                        "the host of " + address.to_string() + " is not known: " + error.message());
  }
  tcp::endpoint endpoint = found.begin()->endpoint();
  auto acceptor =
      std::make_shared<Acceptor>(loop, max_connections, admits, others, std::move(on_connection));
  tcp::acceptor& socket = acceptor->acceptor;
  socket.open(endpoint.protocol(), error);
  // [::] stands for all addresses: those of IPv4, too, and only those on a kernel without IPv6.
  if (endpoint.address() == asio::ip::address_v6::any()) {
    if (!error) {
      socket.set_option(asio::ip::v6_only(false), error);
    } else if (error == asio::error::address_family_not_supported) {
      endpoint.address(asio::ip::address_v4::any());
      socket.open(endpoint.protocol(), error);
    }
  }
  if (!error) socket.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) socket.bind(endpoint, error);
  if (!error) socket.listen(kWaiting, error);
  if (error) {
    return base::Status(base::Code::kIo,
                        "cannot listen on " + address.to_string() + ": " + error.message());
  }
  if (admits != Admits::kAnybody) acceptor->accounts.emplace(socket.local_endpoint(error));
  return std::unique_ptr<Listener>(std::make_unique<TcpListener>(std::move(acceptor)));
}

}  // namespace net
