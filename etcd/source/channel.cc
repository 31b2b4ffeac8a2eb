#include "etcd/source/channel.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "base/clock.h"
#include "net/pem.h"

namespace etcd::source {
namespace {

base::Status unreachable(const std::string& why) {
  return {base::Code::kUnavailable, why};
}

/// Returns false once the deadline has passed.
bool await_socket(int socket, short events, std::uint64_t deadline_ms) {
  for (;;) {
    const std::uint64_t now_ms = base::boot_ms();
    if (now_ms >= deadline_ms) return false;
    pollfd wanted{socket, events, 0};
    if (::poll(&wanted, 1, static_cast<int>(deadline_ms - now_ms)) > 0) return true;
  }
}

/// Returns 0, or the number of the error.
int connect_to(int socket, const addrinfo& address, std::uint64_t deadline_ms) {
  if (::connect(socket, address.ai_addr, address.ai_addrlen) == 0) return 0;
  if (errno != EINPROGRESS) return errno;
  if (!await_socket(socket, POLLOUT, deadline_ms)) return ETIMEDOUT;
  int error = 0;
  socklen_t size = sizeof error;
  return ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

/// Tries each address of the host. Returns a socket that never blocks.
base::Result<int> dial(const Endpoint& endpoint, std::uint64_t deadline_ms) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string port = std::to_string(endpoint.port);
  if (const int error = ::getaddrinfo(endpoint.host.c_str(), port.c_str(), &hints, &found))
    return unreachable(::gai_strerror(error));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> list(found, ::freeaddrinfo);
  int error = 0;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    const int socket = ::socket(each->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    error = socket < 0 ? errno : connect_to(socket, *each, deadline_ms);
    if (error == 0) {
      const int on = 1;
      ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
      return socket;
    }
    if (socket >= 0) ::close(socket);
  }
  return unreachable(std::strerror(error));
}

/// The first reason that OpenSSL has noted; empty if it has none.
std::string openssl_reason() {
  const unsigned long error = ERR_get_error();
  ERR_clear_error();
  if (error == 0) return "";
  if (ERR_SYSTEM_ERROR(error)) return std::strerror(ERR_GET_REASON(error));
  const char* reason = ERR_reason_error_string(error);
  return reason != nullptr ? reason : "TLS failed";
}

/// The defaults of OpenSSL are the paths of the system that built it. A packaged program runs on
/// others, too.
void trust_system_authorities(SSL_CTX* context) {
  SSL_CTX_set_default_verify_paths(context);
  if (std::getenv("SSL_CERT_FILE") != nullptr || std::getenv("SSL_CERT_DIR") != nullptr) return;
  for (const char* bundle :
       {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem",
        "/etc/ssl/cert.pem"}) {
    if (SSL_CTX_load_verify_file(context, bundle) == 1) break;
  }
  ERR_clear_error();
}

base::Status load_certificates(SSL_CTX* context, const Endpoint& endpoint) {
  base::Status status;
  if (endpoint.ca_file.empty()) {
    trust_system_authorities(context);
  } else {
    status = net::load_authority(context, endpoint.ca_file);
  }
  if (!status.is_ok() || endpoint.cert_file.empty()) return status;
  return net::load_key_pair(context, endpoint.cert_file, endpoint.key_file, /*may_prompt=*/true);
}

}  // namespace

std::string Endpoint::address() const {
  const bool ipv6 = host.find(':') != std::string::npos;
  return (ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

base::Result<Channel> Channel::open(const Endpoint& endpoint, std::uint64_t deadline_ms) {
  const base::Result<int> socket = dial(endpoint, deadline_ms);
  if (!socket) return socket.status();
  Channel channel(Bio(BIO_new_socket(socket.value(), BIO_CLOSE), BIO_free_all));
  CHECK(channel.bio_ != nullptr, "OpenSSL has no memory");
  const base::Status secured =
      endpoint.tls ? channel.begin_tls(endpoint, deadline_ms) : base::Status();
  if (!secured.is_ok()) return secured;
  return channel;
}

base::Status Channel::begin_tls(const Endpoint& endpoint, std::uint64_t deadline_ms) {
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> context(SSL_CTX_new(TLS_client_method()),
                                                             SSL_CTX_free);
  CHECK(context != nullptr, "OpenSSL has no memory");
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  constexpr unsigned char kHttp2[] = {2, 'h', '2'};
  SSL_CTX_set_alpn_protos(context.get(), kHttp2, sizeof kHttp2);
  base::Status status = load_certificates(context.get(), endpoint);
  if (!status.is_ok()) return status;

  BIO* secured = BIO_new_ssl(context.get(), /*client=*/1);
  CHECK(secured != nullptr, "OpenSSL has no memory");
  bio_.reset(BIO_push(secured, bio_.release()));
  SSL* tls = nullptr;
  BIO_get_ssl(secured, &tls);
  X509_VERIFY_PARAM* wanted = SSL_get0_param(tls);
  if (X509_VERIFY_PARAM_set1_ip_asc(wanted, endpoint.host.c_str()) != 1 &&
      X509_VERIFY_PARAM_set1_host(wanted, endpoint.host.c_str(), 0) != 1)
    return {base::Code::kInvalidArgument, "no certificate can name this host"};
  SSL_set_tlsext_host_name(tls, endpoint.host.c_str());
  while (status.is_ok() && BIO_do_handshake(secured) != 1) status = await_retry(deadline_ms);

  const long verdict = SSL_get_verify_result(tls);
  if (verdict == X509_V_OK) return status;
  return {base::Code::kInvalidArgument,
          std::string("its certificate is refused: ") + X509_verify_cert_error_string(verdict)};
}

base::Status Channel::send(std::string_view bytes, std::uint64_t deadline_ms) {
  while (!bytes.empty()) {
    std::size_t sent = 0;
    if (BIO_write_ex(bio_.get(), bytes.data(), bytes.size(), &sent) == 1) {
      bytes.remove_prefix(sent);
    } else if (base::Status status = await_retry(deadline_ms); !status.is_ok()) {
      return status;
    }
  }
  return {};
}

base::Result<std::string> Channel::receive(std::uint64_t deadline_ms) {
  // A server that never stops sending must not keep the caller beyond the deadline either.
  if (base::boot_ms() >= deadline_ms) return unreachable("its answer did not end in time");
  std::string bytes(64 << 10, '\0');
  std::size_t received = 0;
  while (BIO_read_ex(bio_.get(), bytes.data(), bytes.size(), &received) != 1)
    if (base::Status status = await_retry(deadline_ms); !status.is_ok()) return status;
  bytes.resize(received);
  return bytes;
}

bool Channel::await_input(std::uint64_t deadline_ms) {
  return BIO_pending(bio_.get()) > 0 ||
         await_socket(static_cast<int>(BIO_get_fd(bio_.get(), nullptr)), POLLIN, deadline_ms);
}

base::Status Channel::await_retry(std::uint64_t deadline_ms) {
  if (!BIO_should_retry(bio_.get())) {
    const std::string reason = openssl_reason();
    return unreachable(reason.empty() ? "it closed the connection" : reason);
  }
  const short events = BIO_should_read(bio_.get()) ? POLLIN : POLLOUT;
  if (await_socket(static_cast<int>(BIO_get_fd(bio_.get(), nullptr)), events, deadline_ms))
    return {};
  return unreachable("it did not answer in time");
}

}  // namespace etcd::source
