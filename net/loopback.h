// Tells the hosts that are certain to be this machine. Any thread.
#pragma once

#include <string>

namespace net {

inline bool is_loopback(const std::string& host) {
  // A name such as 127.example.org may lead anywhere.
  const bool is_number = host.find_first_not_of("0123456789.") == std::string::npos;
  return (is_number && host.starts_with("127.")) || host == "localhost" || host == "::1";
}

}  // namespace net
