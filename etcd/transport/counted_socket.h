// Counts the buffers of a client's socket in the memory of the port, and tells whether that client
// takes what is sent. Runs on the thread of the port.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "etcd/memory.h"
#include "etcd/transport/standstill.h"
#include "net/socket.h"

namespace etcd {

class CountedSocket {
 public:
  CountedSocket(Memory& memory, std::shared_ptr<net::Socket> socket)
      : socket_(std::move(socket)), held_(memory) {
    socket_->count_buffers([this](std::size_t bytes) { held_.set(bytes); });
  }
  ~CountedSocket() { socket_->count_buffers(nullptr); }
  CountedSocket(const CountedSocket&) = delete;
  CountedSocket& operator=(const CountedSocket&) = delete;

  /// One look of a Standstill. The kernel wakes a writer only once much has left, so this asks it
  /// what the client has acknowledged.
  void close_if_stalled() {
    const bool waits = socket_->queued_bytes() > 0;
    const std::size_t unacknowledged = waits ? socket_->unacknowledged_bytes() : 0;
    if (stall_.look(waits, socket_->sent_bytes() - unacknowledged) >= Standstill::kStalledLooks)
      socket_->close("the client takes nothing, and others need its memory");
  }

 private:
  const std::shared_ptr<net::Socket> socket_;
  HeldBytes held_;
  Standstill stall_;
};

}  // namespace etcd
