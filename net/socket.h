// A TCP socket with a read and a write buffer. Every connection has one. Cap'n Proto's messages
// (net/message_stream.h) and HTTP (net/byte_stream.cc) are layers over it. Runs on the thread of
// its net::Loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <kj/async.h>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "net/shown_certificate.h"
#include "net/socket_faults.h"
#include "net/spare_buffers.h"
#include "net/tls.h"

namespace net {

/// The read buffer has bytes that nobody has consumed yet, the write buffer those that the kernel
/// has not taken yet. Asio's handlers share the ownership of the socket. So a layer above may be
/// destroyed at any time, and closes the socket then. The socket fails if the other side takes
/// nothing of what was sent for 30 s, or if the other machine has been gone for about as long.
/// Invariants:
/// - At most one read and one write operation of Asio are under way.
/// - A socket that has nothing to consume and nothing to send holds no buffer.
/// - Once the socket has failed or was closed, nothing more is read or written, and everybody who
///   waits is told.
class Socket : public std::enable_shared_from_this<Socket> {
 public:
  explicit Socket(asio::ip::tcp::socket socket)
      : Socket(std::move(socket), kj::newPromiseAndFulfiller<void>()) {}
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  // ---- Reading: nothing is read from the kernel unless fill() asks for it ----

  /// Valid until the next consume() or fill().
  const char* data() const { return read_buffer_.data() + read_begin_; }
  std::size_t available() const { return read_end_ - read_begin_; }
  /// Requires: bytes <= available().
  void consume(std::size_t bytes);
  /// Resolves with true once available() >= bytes, or with false if the other side ended before
  /// that. Rejects when the socket fails. One caller at a time. The buffer grows only as bytes
  /// arrive, so a message that only claims to be large takes no memory.
  kj::Promise<bool> fill(std::size_t bytes);

  // ---- Writing: bytes are copied, and leave at the end of the turn or once there are 128 KiB ----

  /// Nobody waits for bytes that are kLater. They leave with the next others, and after kLaterUs at
  /// the latest. That saves a system call here, and a wake-up at the other side.
  enum class Leave { kThisTurn, kLater };
  static constexpr std::uint64_t kLaterUs = 10'000;

  /// Fails the socket if more than the hard limit would be queued.
  void write(const void* bytes, std::size_t size, Leave leave = Leave::kThisTurn);
  /// Keeps bytes back until the next write(), without a timer.
  void hold(std::string_view bytes) { held_ += bytes; }
  std::size_t held_bytes() const { return held_.size(); }
  /// Sends what is held, if some of it was held at the last call, too.
  void release_old_held();
  std::size_t queued_bytes() const { return write_buffer_.size() + writing_.size(); }
  /// Resolves once at most `bytes` are queued. Rejects when the socket fails.
  kj::Promise<void> drained_to(std::size_t bytes);
  /// Closes the sending side once everything is written.
  void shutdown_send();
  void set_hard_limit(std::size_t bytes) { hard_limit_bytes_ = bytes; }

  /// Closes the socket at once. Everybody who waits is rejected with `why`. May be called again.
  void close(const std::string& why);
  bool open() const { return open_; }
  /// Resolves when the socket has failed or was closed.
  kj::Promise<void> on_close() { return closed_.addBranch(); }
  /// The file descriptor; -1 if the socket is closed. Its number tells how many files are open
  /// (base/open_files.h).
  int descriptor() { return open_ ? socket_.native_handle() : -1; }
  /// HOST:PORT of the other side; empty if the socket is closed.
  std::string remote_address() const;
  /// Memory held by the buffers, and by the layer above for this connection.
  std::size_t buffer_bytes() const {
    return read_buffer_.capacity() + write_buffer_.capacity() + writing_.capacity() + above_bytes_;
  }
  /// The layer above holds so much memory for this connection.
  void count_as_buffer(std::size_t bytes) { above_bytes_ = bytes; }
  /// `grown` is called whenever the read buffer has grown for a large message.
  void on_growth(std::function<void()> grown) { grown_ = std::move(grown); }
  /// `count` is called with buffer_bytes() whenever the buffers have changed. Null: nobody is.
  void count_buffers(std::function<void(std::size_t)> count) { count_ = std::move(count); }
  /// When bytes last came in or were taken by the kernel, on the clock of base::boot_us().
  std::uint64_t last_active_us() const { return last_active_us_; }
  /// How many bytes have come in, as they were on the wire.
  std::uint64_t received_bytes() const { return received_bytes_; }
  /// The same for those that go out.
  std::uint64_t sent_bytes() const { return sent_bytes_; }
  /// How many bytes the kernel has taken that the other side has not acknowledged. A system call.
  std::size_t unacknowledged_bytes();
  /// How many writes were given to the kernel.
  std::uint64_t flushes() const { return flushes_; }
  /// From now on, bytes meet these faults in both directions. Bytes that are queued already get no
  /// delay of their own.
  void meet(std::shared_ptr<SocketFaults> faults);
  /// From now on, everything is encrypted. Requires: the handshake is complete, and nothing was
  /// read or written yet.
  void encrypt(std::unique_ptr<Tls> tls);
  bool is_encrypted() const { return tls_ != nullptr; }
  /// Whom the certificate of the other side names. Null without TLS, or without a certificate.
  const Identity* other() const { return tls_ == nullptr ? nullptr : tls_->other(); }
  /// Whether it uses TLS, and the other side has shown no certificate.
  bool is_uncertified() const { return tls_ != nullptr && tls_->other() == nullptr; }
  /// See OtherAccounts in net/connection.h.
  void mark_as_of_other_account() { is_of_other_account_ = true; }
  bool is_of_other_account() const { return is_of_other_account_; }
  ShownCertificate shown_certificate() const {
    const Identity* shown = other();
    if (shown == nullptr) return {};
    return {shown->serial, shown->is_member ? shown->name : ""};
  }
  /// Closes the connection if the certificate of the other side is not accepted any more.
  void check_certificate();
  /// Why the two sides will never talk to each other, although they can connect: one does not
  /// accept the other's certificate, only one speaks TLS, or the other does not serve this
  /// account. Empty if that is not why the socket is closed.
  const std::string& refusal() const { return refusal_; }
  /// Keeps `token` until the socket is gone.
  void attach(std::shared_ptr<void> token) { tokens_.push_back(std::move(token)); }

 private:
  friend class DetachedSocket;
  Socket(asio::ip::tcp::socket socket, kj::PromiseFulfillerPair<void> closed);

  struct Drain {
    std::size_t bytes;
    kj::Own<kj::PromiseFulfiller<void>> fulfiller;
  };

  void read_more();
  void read_some();
  void on_read(std::size_t bytes, bool end);
  bool decrypt(std::size_t bytes);
  bool only_one_speaks_tls(std::size_t bytes);
  void refuse(const std::string& why);
  // Used only while there are faults.
  void hold_read(std::size_t bytes, bool end);
  void release_read(std::size_t bytes, bool end, std::uint64_t due_us);
  std::size_t paced_bytes();

  void after(std::uint64_t wait_us, std::function<void()> work);
  void schedule_flush();
  void flush_later();
  void flush();
  void send();
  void on_written();
  void settle_drains();
  void make_room();
  void release_read_buffer();
  void release_write_buffers();
  void recount() const {
    if (count_) count_(buffer_bytes());
  }

  asio::ip::tcp::socket socket_;
  SpareBuffers& spare_;
  std::unique_ptr<Tls> tls_;              // null: nothing is encrypted
  std::shared_ptr<SocketFaults> faults_;  // null: there are none
  bool flush_awaited_ = false;            // a timer will call flush()
  std::vector<std::shared_ptr<void>> tokens_;
  bool open_ = true;
  std::string close_reason_;
  std::string refusal_;
  bool has_received_ = false, has_plain_bytes_ = false, is_of_other_account_ = false;

  std::vector<char> read_buffer_;
  std::size_t read_begin_ = 0;
  std::size_t read_end_ = 0;
  bool reading_ = false;          // an operation of Asio is under way
  bool reads_buffer_ = false;     // a fault holds up bytes behind read_end_
  bool ended_ = false;            // the other side has sent all that it will
  std::size_t wanted_bytes_ = 0;  // what fill() waits for
  kj::Maybe<kj::Own<kj::PromiseFulfiller<bool>>> reader_;

  std::vector<char> write_buffer_;  // not given to Asio yet
  std::vector<char> writing_;       // the operation under way
  std::string held_;
  bool held_is_old_ = false;
  std::function<void()> grown_;
  std::function<void(std::size_t)> count_;
  bool flush_scheduled_ = false;
  bool flushes_later_ = false;  // the timer of flush_later() runs
  bool shutdown_wanted_ = false;
  bool farewell_sent_ = false;   // see Tls::farewell()
  std::size_t above_bytes_ = 0;  // see count_as_buffer()
  std::size_t hard_limit_bytes_ = std::size_t{64} << 20;
  std::vector<Drain> drains_;
  kj::Promise<void> flush_task_ = nullptr;
  std::uint64_t flushes_ = 0;
  std::uint64_t received_bytes_ = 0, sent_bytes_ = 0;
  std::uint64_t last_active_us_;

  kj::Own<kj::PromiseFulfiller<void>> closed_fulfiller_;
  kj::ForkedPromise<void> closed_;
};

}  // namespace net
