// A KJ byte stream over a net::Socket, for kj-http: byte_stream() of net/connection.h.
#include <algorithm>
#include <utility>

#include <kj/debug.h>

#include "net/connection.h"
#include "net/socket.h"

namespace net {
namespace {

/// A write is done once the kernel has taken all of it. So a stream may be destroyed as soon as its
/// writes are done.
class ByteStream final : public kj::AsyncIoStream {
 public:
  explicit ByteStream(std::shared_ptr<Socket> socket) : socket_(std::move(socket)) {}
  ~ByteStream() noexcept(false) { socket_->close("closed on this side"); }

  kj::Promise<size_t> tryRead(void* buffer, size_t min_bytes, size_t max_bytes) override {
    return socket_->fill(std::max<size_t>(min_bytes, 1)).then([=, this](bool) {
      const size_t bytes = std::min(max_bytes, socket_->available());
      std::copy_n(socket_->data(), bytes, static_cast<char*>(buffer));
      socket_->consume(bytes);
      return bytes;
    });
  }

  /// The socket copies what it is given, and a client may never take it. So a long text goes to it
  /// part by part.
  kj::Promise<void> write(const void* buffer, size_t size) override {
    const size_t part = std::min(size, kPartBytes);
    socket_->write(buffer, part);
    if (part == size) return socket_->drained_to(0);
    return socket_->drained_to(0).then(
        [=, this] { return write(static_cast<const char*>(buffer) + part, size - part); });
  }
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override {
    while (pieces.size() > 0 && socket_->queued_bytes() + pieces[0].size() <= kPartBytes) {
      socket_->write(pieces[0].begin(), pieces[0].size());
      pieces = pieces.slice(1, pieces.size());
    }
    if (pieces.size() == 0) return socket_->drained_to(0);
    return write(pieces[0].begin(), pieces[0].size()).then([=, this] {
      return write(pieces.slice(1, pieces.size()));
    });
  }
  kj::Promise<void> whenWriteDisconnected() override { return socket_->on_close(); }
  void shutdownWrite() override { socket_->shutdown_send(); }
  void abortRead() override { socket_->close("reading was given up"); }

 private:
  static constexpr size_t kPartBytes = 64 << 10;

  const std::shared_ptr<Socket> socket_;
};

}  // namespace

kj::Own<kj::AsyncIoStream> byte_stream(std::shared_ptr<Socket> socket) {
  return kj::heap<ByteStream>(std::move(socket));
}

}  // namespace net
