// A connection on its way from the event loop of one thread to that of another, with its encryption
// and its unread bytes. One thread at a time.
#pragma once

#include <memory>
#include <vector>

#include "net/connection.h"

namespace net {

/// If nobody attaches it, the connection is closed.
class DetachedSocket {
 public:
  /// Leaves `socket` closed. Requires: it has no faults, nothing was written to it, and no fill()
  /// waits.
  explicit DetachedSocket(Socket& socket);
  ~DetachedSocket();
  DetachedSocket(const DetachedSocket&) = delete;
  DetachedSocket& operator=(const DetachedSocket&) = delete;

  /// Null if the connection has failed.
  std::shared_ptr<Socket> attach(Loop& loop);

 private:
  int descriptor_ = -1;
  bool is_v6_ = false;
  std::unique_ptr<Tls> tls_;
  std::vector<char> unread_;
};

}  // namespace net
