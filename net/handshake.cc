#include "net/handshake.h"

#include <array>
#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/buffer.hpp>
#include <asio/steady_timer.hpp>
#include <asio/write.hpp>

#include "net/loop.h"
#include "net/secured_sockets.h"

namespace net {
namespace {

/// How long the other side may take to read why it was refused.
constexpr std::chrono::milliseconds kLastWords(200);

/// Asio's handlers share its ownership.
class Handshake : public std::enable_shared_from_this<Handshake> {
 public:
  using Done = std::function<void(base::Result<std::shared_ptr<Socket>>)>;

  Handshake(Loop& loop, asio::ip::tcp::socket connection, std::unique_ptr<Tls> tls, Done done)
      : loop_(loop),
        connection_(std::move(connection)),
        deadline_(connection_.get_executor()),
        tls_(std::move(tls)),
        done_(std::move(done)) {}

  void start(std::uint32_t timeout_ms) {
    deadline_.expires_after(std::chrono::milliseconds(timeout_ms));
    deadline_.async_wait([self = shared_from_this()](const asio::error_code& cancelled) {
      if (!cancelled) self->finish(failed("the TLS handshake took too long"));
    });
    step({});
  }
  void give_up() { finish(failed("others needed its place before the TLS handshake was done")); }

 private:
  static base::Status failed(std::string why) { return {base::Code::kUnavailable, std::move(why)}; }

  void step(std::string_view received) {
    to_send_.clear();
    result_ = tls_->shake_hands(received, to_send_);
    if (to_send_.empty()) return go_on();
    asio::async_write(connection_, asio::buffer(to_send_),
                      [self = shared_from_this()](const asio::error_code& error, std::size_t) {
                        if (error && self->result_.is_ok())
                          return self->finish(failed(error.message()));
                        self->go_on();
                      });
  }

  void go_on() {
    if (done_ == nullptr) return;  // it was too late
    if (!result_.is_ok()) return to_send_.empty() ? finish(result_.status()) : let_read();
    if (result_.value()) return finish(base::Status::ok());
    connection_.async_read_some(asio::buffer(received_), [self = shared_from_this()](
                                                             const asio::error_code& error,
                                                             std::size_t bytes) {
      if (self->done_ == nullptr) return;
      if (error) {
        return self->finish({self->heard_ ? base::Code::kUnavailable : base::Code::kDisconnected,
                             "the other side has hung up: " + error.message()});
      }
      self->heard_ = true;
      self->step({self->received_.data(), bytes});
    });
  }

  /// The other side was told why it is refused. If the connection were closed now, while bytes of
  /// that side are unread, TCP would throw away what was sent last. So this waits until the other
  /// side has closed.
  void let_read() {
    asio::error_code ignored;
    connection_.shutdown(asio::ip::tcp::socket::shutdown_send, ignored);
    deadline_.expires_after(kLastWords);  // cancels the handshake's own deadline
    deadline_.async_wait([self = shared_from_this()](const asio::error_code& cancelled) {
      if (!cancelled) self->finish(self->result_.status());
    });
    read_in_vain();
  }
  void read_in_vain() {
    connection_.async_read_some(
        asio::buffer(received_),
        [self = shared_from_this()](const asio::error_code& error, std::size_t) {
          if (self->done_ == nullptr) return;
          if (error) return self->finish(self->result_.status());
          self->read_in_vain();
        });
  }

  void finish(const base::Status& status) {
    if (done_ == nullptr) return;
    deadline_.cancel();
    const Done done = std::exchange(done_, nullptr);
    if (!status.is_ok()) {
      asio::error_code ignored;
      connection_.close(ignored);
      return done(status);
    }
    auto socket = std::make_shared<Socket>(std::move(connection_));
    socket->encrypt(std::move(tls_));
    loop_.secured().add(socket);
    done(std::move(socket));
  }

  Loop& loop_;
  asio::ip::tcp::socket connection_;
  asio::steady_timer deadline_;
  std::unique_ptr<Tls> tls_;
  Done done_;  // null once it was called
  base::Result<bool> result_ = false;
  bool heard_ = false;
  std::vector<char> to_send_;
  std::array<char, 8192> received_{};
};

}  // namespace

std::function<void()> shake_hands(Loop& loop, asio::ip::tcp::socket connection,
                                  std::unique_ptr<Tls> tls, std::uint32_t timeout_ms,
                                  std::function<void(base::Result<std::shared_ptr<Socket>>)> done) {
  const auto handshake =
      std::make_shared<Handshake>(loop, std::move(connection), std::move(tls), std::move(done));
  handshake->start(timeout_ms);
  return [weak = std::weak_ptr(handshake)] {
    if (const auto unfinished = weak.lock()) unfinished->give_up();
  };
}

}  // namespace net
