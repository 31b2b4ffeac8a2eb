#include "net/address.h"

#include <arpa/inet.h>

#include <charconv>

#include "base/excerpt.h"
#include "base/text.h"

namespace net {

bool Address::is_wildcard() const {
  in_addr v4{};
  in6_addr v6{};
  if (::inet_aton(host.c_str(), &v4) != 0) return v4.s_addr == 0;
  return ::inet_pton(AF_INET6, host.c_str(), &v6) == 1 && IN6_IS_ADDR_UNSPECIFIED(&v6);
}

bool is_wildcard(const std::string& address) {
  const auto parsed = parse_address(address);
  return parsed.is_ok() && parsed->is_wildcard();
}

base::Result<Address> parse_address(const std::string& padded) {
  const std::string text(base::trimmed(padded));
  const auto bad = [&](const char* why) {
    return base::Status(base::Code::kInvalidArgument, "\"" + base::printable(base::excerpt(text)) +
                                                          "\" is not HOST:PORT: " + why);
  };
  if (text.find("://") != std::string::npos) return bad("leave out what stands before the host");
  if (text.find_first_of(" \t\r\n,;") != std::string::npos)
    return bad(
        "one address has no space, comma or semicolon; those of a list are parted by commas");
  if (base::printable(text) != text) return bad("it has bytes that are no text");
  const std::size_t colon = text.rfind(':');
  if (colon == std::string::npos) return bad("there is no colon");
  Address address;
  address.host = text.substr(0, colon);
  if (address.host.size() > 2 && address.host.front() == '[' && address.host.back() == ']') {
    address.host = address.host.substr(1, address.host.size() - 2);
  } else if (address.host.find(':') != std::string::npos) {
    return bad("an IPv6 host stands in brackets");
  }
  if (address.host.empty()) return bad("the host is empty");
  const char* begin = text.data() + colon + 1;
  const char* end = text.data() + text.size();
  unsigned port = 0;
  const auto [rest, error] = std::from_chars(begin, end, port);
  if (error != std::errc() || rest != end || port > 65535) {
    return bad("the port is a number from 0 to 65535");
  }
  address.port = static_cast<std::uint16_t>(port);
  return address;
}

base::Result<Address> parse_typed_address(const std::string& typed, bool tls) {
  std::string text(base::trimmed(typed));
  const std::string lower = base::lower_case(text);
  const auto bad = [&](const char* why) {
    return base::Status(base::Code::kInvalidArgument,
                        "\"" + base::printable(base::excerpt(typed)) + "\" " + why);
  };
  const bool https = lower.starts_with("https://");
  if (https && !tls)
    return bad("asks for TLS: give certificates with --certs DIR (HOLDFAST_CERTS)");
  if (https || lower.starts_with("http://")) text.erase(0, text.find("//") + 2);
  if (text.ends_with('/')) text.pop_back();
  if (text.find('/') != std::string::npos && text.find("://") == std::string::npos)
    return bad("is not HOST:PORT: leave out the path");
  return parse_address(text);
}

}  // namespace net
