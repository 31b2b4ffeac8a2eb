// Finds out whether a connection comes from an account that the process serves (net/accounts.h).
#pragma once

#include <asio/ip/tcp.hpp>

namespace net {

/// Asks the kernel whose socket is at the other end of a connection. One thread.
class AccountCheck {
 public:
  /// `listening`: a socket that listens. If the kernel does not find it, it cannot be asked.
  explicit AccountCheck(const asio::ip::tcp::endpoint& listening);
  ~AccountCheck();
  AccountCheck(const AccountCheck&) = delete;
  AccountCheck& operator=(const AccountCheck&) = delete;

  /// Also true if all are served, or if the kernel cannot be asked.
  bool serves(const asio::ip::tcp::socket& accepted) const;

 private:
  int netlink_ = -1;
};

}  // namespace net
