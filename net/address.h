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
};
/// Reads "host:port". White space around it is dropped. Errors: kInvalidArgument, saying what is
/// wrong.
base::Result<Address> parse_address(const std::string& padded);

/// The same for a flag, which may also be a URL as etcd takes it: "http://host:port/". https:// is
/// refused unless `tls` is on, since whoever writes it relies on encryption.
base::Result<Address> parse_typed_address(const std::string& typed, bool tls);

/// Whether the host of this HOST:PORT is 0.0.0.0 or ::. A server can listen there, but a caller
/// reaches only its own machine.
bool is_wildcard(const std::string& address);

}  // namespace net
