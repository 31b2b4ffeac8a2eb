// How to connect to another process and how to serve one: addresses, listening, dialling, Cap'n
// Proto RPC, and the byte streams for HTTP. Runs on the thread of its net::Loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <capnp/capability.h>
#include <capnp/rpc-twoparty.h>
#include <kj/async-io.h>

#include "base/status.h"
#include "net/address.h"
#include "net/loop.h"
#include "net/tls.h"

namespace net {

/// These are the limits of the ports for clients. Members allow each other larger messages
/// (peer/links.h), because a message may hold many entries.
struct ConnectionLimits {
  std::uint64_t message_bytes = 4 << 20;     // the largest message, in either direction
  std::size_t write_buffer_bytes = 4 << 20;  // a server reads no requests while more is queued
  std::size_t write_buffer_hard_bytes = 64 << 20;  // the connection fails if more is queued
  std::uint32_t incomplete_message_ms = 10000;     // half a message hardly grows so long: closed
  /// Whether nobody waits for a Finish or an empty Return. They then leave with the next other
  /// message, or when many have gathered. A server must call Socket::release_old_held() regularly.
  bool holds_receipts = false;
  bool reads_packed = false;  // see net/packed_frame.h and net/delta_frame.h
};

/// Where users' data begins in the parameters of a call with this method. Null: they have none.
using SecretFinder = const void* (*)(std::uint16_t method, capnp::AnyPointer::Reader parameters);

class Socket;  // see net/socket.h

struct ListenerCounters {
  std::uint64_t accepted = 0;   // given to on_connection
  std::uint64_t displaced = 0;  // closed because they were silent and a new one needed their place
  std::uint64_t refused = 0;    // closed at once: too many connections or open files
  std::uint64_t failed = 0;     // errors of accepting, mostly for want of file descriptors
  std::uint64_t strangers = 0;  // closed because the TLS handshake failed
  std::string stranger;         // why the last of them did; empty: none has

  void operator+=(const ListenerCounters& more) {
    accepted += more.accepted;
    displaced += more.displaced;
    refused += more.refused;
    failed += more.failed;
    strangers += more.strangers;
    if (!more.stranger.empty()) stranger = more.stranger;
  }
};

/// What a listener does with an account that the process does not serve (net/accounts.h). With
/// kMarked, the caller must refuse each socket that is_of_other_account(), in its own protocol.
enum class OtherAccounts : std::uint8_t { kRefused, kMarked };

/// Accepts connections until it is destroyed. `on_connection` must not destroy it. Errors of single
/// connections are only counted. If there are `max_connections` already, a new one takes the place
/// of the one that was silent for longest. So idle connections lock nobody out. If the loop has
/// certificates, `admits` says who has to show one.
class Listener {
 public:
  /// Errors: kInvalidArgument if the host is not known; kIo if the port is in use or cannot be
  /// opened. Both name the address.
  static base::Result<std::unique_ptr<Listener>> listen(
      Loop& loop, const Address& address, std::uint32_t max_connections,
      std::function<void(std::shared_ptr<Socket>)> on_connection,
      Admits admits = Admits::kCertified, OtherAccounts others = OtherAccounts::kRefused);
  virtual ~Listener() = default;
  virtual std::uint16_t port() const = 0;
  virtual ListenerCounters counters() const = 0;
};

/// Connects to an address. A host name is resolved on another thread, so that a slow name server
/// does not hold up the loop. Fails after `timeout_ms` at the latest; TLS gets three of the round
/// trips that TCP has just measured on top. The kj::Exception is of type FAILED if the two can
/// never connect, because one side does not accept the other's certificate or does not speak TLS,
/// or else DISCONNECTED. If the loop has certificates, the other side must show that it is a
/// member, unless `admits` is kPlain: then it is no part of the cluster, and nothing is encrypted.
/// `via`: an IP address to use in place of those of the name; empty: none.
kj::Promise<std::shared_ptr<Socket>> dial(Loop& loop, const Address& address,
                                          std::uint32_t timeout_ms,
                                          Admits admits = Admits::kMembers,
                                          const std::string& via = "");

/// The socket as a KJ byte stream, which is what kj-http takes.
kj::Own<kj::AsyncIoStream> byte_stream(std::shared_ptr<Socket> socket);

/// Offers `bootstrap` to the other side over two-party RPC. Resolves once the connection has ended.
/// No more requests are read while the other side does not take its replies. The same happens while
/// the parameters of unanswered calls add up to two messages of the largest size. That is only a
/// last resort, since it holds up the whole connection: servers should count their calls
/// themselves.
kj::Promise<void> serve_rpc(Loop& loop, std::shared_ptr<Socket> socket,
                            capnp::Capability::Client bootstrap, const ConnectionLimits& limits);

/// The client end of two-party RPC over one socket. Its destructor closes the connection.
class RpcClient {
 public:
  static std::unique_ptr<RpcClient> make(Loop& loop, std::shared_ptr<Socket> socket,
                                         const ConnectionLimits& limits);
  virtual ~RpcClient() noexcept(false) = default;
  virtual capnp::Capability::Client bootstrap() = 0;
  /// From now on both sides pack small messages. Requires: both have
  /// ConnectionLimits::reads_packed.
  virtual void pack() = 0;
  /// Likewise, but as differences. Also requires: no result has users' data.
  virtual void send_differences(SecretFinder find_secret) = 0;
  /// Resolves when the connection is gone.
  virtual kj::Promise<void> on_disconnect() = 0;
  /// Why the other side will never talk to this one: Socket::refusal().
  virtual const std::string& refusal() const = 0;
  /// How many bytes the RPC system has written that the kernel has not taken yet.
  virtual std::size_t queued_bytes() const = 0;
  /// Whether a large message, in either direction, has moved on since the last call.
  virtual bool moved() = 0;
};

}  // namespace net
