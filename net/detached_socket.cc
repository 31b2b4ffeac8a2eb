#include "net/detached_socket.h"

#include <unistd.h>
#include <asio/io_context.hpp>

#include <utility>

#include "base/check.h"
#include "net/secured_sockets.h"
#include "net/socket.h"

namespace net {

DetachedSocket::DetachedSocket(Socket& socket) {
  if (!socket.open()) return;
  CHECK(socket.queued_bytes() == 0 && !socket.reading_, "only a socket at rest changes its loop");
  asio::error_code error;
  is_v6_ = socket.socket_.local_endpoint(error).address().is_v6();
  unread_.assign(socket.data(), socket.data() + socket.available());
  tls_ = std::move(socket.tls_);
  descriptor_ = socket.socket_.release(error);
  socket.close("another thread has taken it");
}

DetachedSocket::~DetachedSocket() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

std::shared_ptr<Socket> DetachedSocket::attach(Loop& loop) {
  using asio::ip::tcp;
  if (descriptor_ < 0) return nullptr;
  tcp::socket plain(loop.io());
  asio::error_code error;
  plain.assign(is_v6_ ? tcp::v6() : tcp::v4(), descriptor_, error);
  if (error) return nullptr;
  descriptor_ = -1;
  auto socket = std::make_shared<Socket>(std::move(plain));
  socket->has_received_ = true;
  socket->read_end_ = unread_.size();
  socket->read_buffer_ = std::move(unread_);
  socket->tls_ = std::move(tls_);
  if (socket->tls_ != nullptr) loop.secured().add(socket);
  return socket;
}

}  // namespace net
