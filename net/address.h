// The address of a process: a host and a port. Any thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"

namespace net {

struct Address {
  std::string host;
  std::uint16_t port = 0;
  bool operator==(const Address&) const = default;
  /// As parse_address() reads it: an IPv6 host stands in brackets.
  std::string to_string() const {
    const bool ipv6 = host.find(':') != std::string::npos;
    return (ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
  }
  /// Whether the host is 0.0.0.0 or ::, in any spelling. A server can listen there, but a caller
  /// reaches only its own machine.
  bool is_wildcard() const;
  /// The host at which this machine reaches a server that listens here.
  std::string local_host() const { return is_wildcard() ? "127.0.0.1" : host; }
};
/// Reads "host:port". White space around it is dropped. Errors: kInvalidArgument, saying what is
/// wrong.
base::Result<Address> parse_address(const std::string& padded);

/// The same for a flag, which may also be a URL as etcd takes it: "http://host:port/". https:// is
/// refused unless `tls` is on, since whoever writes it relies on encryption.
base::Result<Address> parse_typed_address(const std::string& typed, bool tls);

/// Whether this HOST:PORT is an address, and Address::is_wildcard().
bool is_wildcard(const std::string& address);

}  // namespace net
