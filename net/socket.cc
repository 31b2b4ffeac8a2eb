#include "net/socket.h"

#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <string_view>
#include <system_error>
#include <utility>

#include <kj/debug.h>
#include <asio/buffer.hpp>
#include <asio/write.hpp>

#include "base/check.h"
#include "base/clock.h"
#include "net/accounts.h"

namespace net {
namespace {

constexpr std::size_t kReadChunkBytes = 64 * 1024;
// With so much queued, bytes leave before the end of the turn: large replies should not wait.
constexpr std::size_t kFlushBytes = 128 * 1024;
// Bytes that may leave later are receipts. A member drops its messages while too many of its calls
// are unanswered (Link::has_room), so only a few receipts may wait.
constexpr std::size_t kMostLaterBytes = 4096;

constexpr int kUnacknowledgedMs = 30000;  // how long sent bytes may stay unacknowledged

/// Makes the kernel notice that the other side is gone. A machine that loses its power closes no
/// connection. Without these options its connections would stay open and keep their buffers for
/// ever, and so would those of a side that never reads. Errors are ignored, because a system
/// without these options works, too.
void watch_the_other_side(asio::ip::tcp::socket& socket) {
  asio::error_code ignored;
  socket.set_option(asio::ip::tcp::socket::keep_alive(true), ignored);
  const auto set = [&](int option, int value) {
    ::setsockopt(socket.native_handle(), IPPROTO_TCP, option, &value, sizeof value);
  };
  set(TCP_KEEPIDLE, 15);
  set(TCP_KEEPINTVL, 5);
  set(TCP_USER_TIMEOUT, kUnacknowledgedMs);
}

kj::Exception disconnected(const std::string& why) {
  return KJ_EXCEPTION(DISCONNECTED, "connection closed", why.c_str());
}

void flip_a_bit(char* bytes, std::size_t size, Pacer& pacer) {
  const std::uint64_t bit = pacer.draw(size * 8);
  bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << (bit % 8)));
}

}  // namespace

Socket::Socket(asio::ip::tcp::socket socket, kj::PromiseFulfillerPair<void> closed)
    : socket_(std::move(socket)),
      spare_(asio::use_service<SpareBuffers>(
          asio::query(socket_.get_executor(), asio::execution::context))),
      last_active_us_(base::boot_us()),
      closed_fulfiller_(kj::mv(closed.fulfiller)),
      closed_(closed.promise.fork()) {
  asio::error_code ignored;
  socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
  watch_the_other_side(socket_);
}

std::string Socket::remote_address() const {
  asio::error_code closed;
  const auto remote = socket_.remote_endpoint(closed);
  if (closed) return "";
  asio::ip::address address = remote.address();
  if (address.is_v6() && address.to_v6().is_v4_mapped())
    address = asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6());
  return address.to_string() + ":" + std::to_string(remote.port());
}

std::size_t Socket::unacknowledged_bytes() {
  int bytes = 0;
  return ::ioctl(descriptor(), SIOCOUTQ, &bytes) == 0 ? static_cast<std::size_t>(bytes) : 0;
}

Socket::~Socket() {
  close("destroyed");
}

// ---- Reading ----

void Socket::consume(std::size_t bytes) {
  CHECK(bytes <= available());
  read_begin_ += bytes;
  release_read_buffer();
}

/// Bytes that a fault holds up lie behind read_end_. So nothing may move before they are handed on.
void Socket::release_read_buffer() {
  if (available() > 0 || reads_buffer_ || read_buffer_.capacity() == 0) return;
  read_begin_ = read_end_ = 0;
  spare_.for_reading.give(std::exchange(read_buffer_, {}));
  recount();
}

kj::Promise<bool> Socket::fill(std::size_t bytes) {
  CHECK(reader_ == nullptr || !KJ_ASSERT_NONNULL(reader_)->isWaiting(), "one reader at a time");
  if (available() >= bytes) return true;
  if (!open_) return disconnected(close_reason_);
  if (ended_) return false;
  auto pair = kj::newPromiseAndFulfiller<bool>();
  wanted_bytes_ = bytes;
  reader_ = kj::mv(pair.fulfiller);
  read_more();
  return kj::mv(pair.promise);
}

/// Makes room for one chunk behind read_end_, by moving the unread bytes or enlarging the buffer.
void Socket::make_room() {
  if (read_buffer_.empty()) read_buffer_ = spare_.for_reading.take();
  if (read_buffer_.size() - read_end_ >= kReadChunkBytes) return;
  if (read_begin_ > 0) {
    std::memmove(read_buffer_.data(), read_buffer_.data() + read_begin_, available());
    read_end_ -= read_begin_;
    read_begin_ = 0;
  }
  if (read_buffer_.size() - read_end_ < kReadChunkBytes) {
    read_buffer_.resize(std::max(read_end_ + kReadChunkBytes, read_buffer_.size() * 3 / 2));
    if (grown_ && read_end_ > 0) grown_();
  }
}

void Socket::read_more() {
  if (reading_ || !open_) return;
  reading_ = true;
  // Most connections wait most of the time. They need no buffer for that.
  release_read_buffer();
  socket_.async_wait(asio::ip::tcp::socket::wait_read,
                     [self = shared_from_this()](const asio::error_code& error) {
                       if (!self->open_) return;
                       if (error) return self->close(error.message());
                       self->read_some();
                     });
}

/// An operation of Asio would cost another turn of the reactor before its handler runs.
void Socket::read_some() {
  make_room();
  recount();
  reading_ = false;
  const ssize_t received = ::recv(descriptor(), read_buffer_.data() + read_end_,
                                  read_buffer_.size() - read_end_, MSG_DONTWAIT);
  if (received < 0) {
    if (errno == EAGAIN || errno == EINTR) return read_more();
    return close(std::generic_category().message(errno));
  }
  last_active_us_ = base::boot_us();
  const auto bytes = static_cast<std::size_t>(received);
  faults_ ? hold_read(bytes, bytes == 0) : on_read(bytes, bytes == 0);
}

/// Replaces the bytes behind read_end_, which were just received, by what they say. Returns false
/// if the socket has failed.
bool Socket::decrypt(std::size_t bytes) {
  std::vector<char> plain;
  const base::Status status = tls_->decrypt({read_buffer_.data() + read_end_, bytes}, plain);
  if (!status.is_ok()) {
    status.code() == base::Code::kInvalidArgument ? refuse(status.detail())
                                                  : close(status.detail());
    return false;
  }
  if (read_buffer_.size() < read_end_ + plain.size()) read_buffer_.resize(read_end_ + plain.size());
  std::copy(plain.begin(), plain.end(),
            read_buffer_.begin() + static_cast<std::ptrdiff_t>(read_end_));
  read_end_ += plain.size();
  return true;
}

void Socket::encrypt(std::unique_ptr<Tls> tls) {
  tls_ = std::move(tls);
  // The last bytes of the handshake may have come together with the first ones that follow it.
  if (decrypt(0)) ended_ = tls_->ended();
}

void Socket::check_certificate() {
  const std::string why = tls_ == nullptr ? "" : tls_->objection();
  if (!why.empty()) close(why);
}

void Socket::refuse(const std::string& why) {
  refusal_ = why;
  close(why);
}

/// Looks at the first bytes of a connection without TLS. If the other side speaks TLS, the socket
/// fails, and the other side is told.
bool Socket::only_one_speaks_tls(std::size_t bytes) {
  if (std::exchange(has_received_, true)) return false;
  const std::string_view first(read_buffer_.data() + read_end_, bytes);
  if (first.starts_with(kOnlyOneSpeaksTls)) {
    refuse("the port there speaks TLS: give certificates with --certs DIR (HOLDFAST_CERTS)");
  } else if (begins_tls(first)) {
    asio::error_code ignored;
    socket_.send(asio::buffer(kOnlyOneSpeaksTls), 0, ignored);
    refuse("the other side speaks TLS, and this port does not");
  }
  return !open_;
}

void Socket::on_read(std::size_t bytes, bool end) {
  received_bytes_ += bytes;
  if (tls_ == nullptr) {
    if (only_one_speaks_tls(bytes)) return;
    read_end_ += bytes;
  } else if (!decrypt(bytes)) {
    return;
  }
  if (available() > 0 && !std::exchange(has_plain_bytes_, true) &&
      std::string_view(data(), available()).starts_with(kOtherAccountHead))
    return refuse(std::string(kOtherAccount));
  ended_ = end || (tls_ != nullptr && tls_->ended());
  KJ_IF_MAYBE (reader, reader_) {
    if (!(*reader)->isWaiting()) {
      reader_ = nullptr;
    } else if (available() >= wanted_bytes_ || ended_) {
      auto waiter = kj::mv(*reader);
      reader_ = nullptr;
      waiter->fulfill(available() >= wanted_bytes_);
    } else {
      read_more();
    }
  }
}

// ---- Writing ----

void Socket::write(const void* bytes, std::size_t size, Leave leave) {
  if (!held_.empty()) {
    const std::string held = std::exchange(held_, {});
    held_is_old_ = false;
    write(held.data(), held.size(), leave);
  }
  if (!open_ || size == 0) return;
  if (queued_bytes() + size > hard_limit_bytes_) {
    return close("the other side does not take what is sent to it");
  }
  if (faults_) {
    const Impairment impairment = faults_->on(Direction::kOut);
    if (impairment.any()) faults_->caught(impairment, Direction::kOut);
    faults_->pacer.written(size, base::boot_us(), impairment);
  }
  const char* from = static_cast<const char*>(bytes);
  const std::size_t capacity = write_buffer_.capacity();
  if (capacity == 0 && writing_.empty()) {
    write_buffer_ = spare_.for_writing.take();
    write_buffer_.clear();
  }
  write_buffer_.insert(write_buffer_.end(), from, from + size);
  if (write_buffer_.capacity() != capacity) recount();
  if (write_buffer_.size() >= kFlushBytes) {
    flush();
  } else if (leave == Leave::kLater && write_buffer_.size() < kMostLaterBytes) {
    flush_later();
  } else {
    schedule_flush();
  }
}

void Socket::release_old_held() {
  if (std::exchange(held_is_old_, !held_.empty())) write(nullptr, 0);
}

void Socket::flush_later() {
  if (std::exchange(flushes_later_, true)) return;
  after(kLaterUs, [this] {
    flushes_later_ = false;
    flush();
  });
}

void Socket::schedule_flush() {
  if (flush_scheduled_) return;
  flush_scheduled_ = true;
  // This runs after everything else in this turn of the loop, so that one write is enough for a
  // turn.
  flush_task_ = kj::evalLast([this] {
                  flush_scheduled_ = false;
                  flush();
                }).eagerlyEvaluate(nullptr);
}

void Socket::flush() {
  if (!open_ || !writing_.empty() || write_buffer_.empty()) return;
  if (faults_) {
    const std::size_t due = paced_bytes();
    if (!open_ || due == 0) return;
    const auto end = write_buffer_.begin() + static_cast<std::ptrdiff_t>(due);
    writing_.assign(write_buffer_.begin(), end);
    write_buffer_.erase(write_buffer_.begin(), end);
  } else {
    writing_.swap(write_buffer_);
  }
  if (tls_ != nullptr && !tls_->encrypt(writing_)) return close("TLS has failed");
  if (faults_ && faults_->on(Direction::kOut).corrupt)
    flip_a_bit(writing_.data(), writing_.size(), faults_->pacer);
  send();
}

/// Gives what is in writing_ to the kernel.
void Socket::send() {
  ++flushes_;
  sent_bytes_ += writing_.size();
  // The kernel mostly takes a write whole. The rest is left to Asio.
  if (!faults_) {
    const ssize_t sent =
        ::send(descriptor(), writing_.data(), writing_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR)
      return close(std::generic_category().message(errno));
    const auto rest = writing_.begin() + std::max<ssize_t>(sent, 0);
    if (rest == writing_.end()) {
      writing_.clear();
      last_active_us_ = base::boot_us();
      return on_written();
    }
    // The other side may never take the rest, so that gets a buffer of just its size.
    spare_.for_writing.give(std::exchange(writing_, std::vector<char>(rest, writing_.end())));
    settle_drains();
  }
  recount();
  asio::async_write(socket_, asio::buffer(writing_),
                    [self = shared_from_this()](const asio::error_code& error, std::size_t) {
                      self->last_active_us_ = base::boot_us();
                      self->writing_.clear();
                      if (!self->open_) return;
                      if (error) return self->close(error.message());
                      self->on_written();
                    });
}

/// The smaller one has mostly held only the tail of a message.
void Socket::release_write_buffers() {
  if (queued_bytes() > 0) return;
  if (writing_.capacity() < write_buffer_.capacity()) writing_.swap(write_buffer_);
  write_buffer_ = std::vector<char>();
  spare_.for_writing.give(std::exchange(writing_, {}));
  recount();
}

void Socket::on_written() {
  flush();
  release_write_buffers();
  settle_drains();
  if (!open_ || !shutdown_wanted_ || queued_bytes() > 0) return;
  if (tls_ != nullptr && !std::exchange(farewell_sent_, true)) {
    writing_ = tls_->farewell();
    if (!writing_.empty()) return send();
  }
  asio::error_code ignored;
  socket_.shutdown(asio::ip::tcp::socket::shutdown_send, ignored);
}

void Socket::settle_drains() {
  std::vector<Drain> left;
  for (Drain& each : drains_) {
    if (queued_bytes() <= each.bytes) {
      each.fulfiller->fulfill();
    } else {
      left.push_back(kj::mv(each));
    }
  }
  drains_ = kj::mv(left);
}

kj::Promise<void> Socket::drained_to(std::size_t bytes) {
  if (!open_) return disconnected(close_reason_);
  if (queued_bytes() <= bytes) return kj::READY_NOW;
  auto pair = kj::newPromiseAndFulfiller<void>();
  drains_.push_back({bytes, kj::mv(pair.fulfiller)});
  return kj::mv(pair.promise);
}

void Socket::shutdown_send() {
  shutdown_wanted_ = true;
  if (open_ && queued_bytes() == 0) on_written();
}

// ---- Faults ----

void Socket::meet(std::shared_ptr<SocketFaults> faults) {
  faults_ = std::move(faults);
  if (!write_buffer_.empty()) faults_->pacer.written(write_buffer_.size(), base::boot_us(), {});
}

void Socket::after(std::uint64_t wait_us, std::function<void()> work) {
  auto timer = std::make_shared<asio::steady_timer>(socket_.get_executor());
  timer->expires_after(std::chrono::microseconds(wait_us));
  // The timer must not keep the socket, whose promises would then outlive the KJ loop.
  timer->async_wait(
      [weak = weak_from_this(), timer, work = std::move(work)](const asio::error_code& error) {
        const auto self = weak.lock();
        if (!error && self != nullptr && self->open_) work();
      });
}

/// How many of the queued bytes may leave now, under the injected faults. If some may not, flush()
/// is called again later.
std::size_t Socket::paced_bytes() {
  const Impairment impairment = faults_->on(Direction::kOut);
  if (impairment.reset) {
    // write() has not counted the fault if these bytes were queued before it began.
    faults_->caught(impairment, Direction::kOut);
    close("reset by an injected fault");
    return 0;
  }
  const std::uint64_t now = base::boot_us();
  const std::size_t due = faults_->pacer.take_due(now, impairment);
  const auto again = faults_->pacer.ask_again_us(now);
  if (again && !flush_awaited_) {
    flush_awaited_ = true;
    after(*again - now, [this] {
      flush_awaited_ = false;
      flush();
    });
  }
  return due;
}

/// Holds up received bytes as the injected faults demand. Nothing more is read until they are
/// handed on. So the buffers of the other side fill up, as they do on a slow network.
void Socket::hold_read(std::size_t bytes, bool end) {
  const Impairment impairment = faults_->on(Direction::kIn);
  if (!impairment.any()) return on_read(bytes, end);
  faults_->caught(impairment, Direction::kIn);
  if (impairment.reset) return close("reset by an injected fault");
  if (impairment.corrupt && bytes > 0) {
    flip_a_bit(read_buffer_.data() + read_end_, bytes, faults_->pacer);
  }
  // The socket's own pacer holds what is to be sent. So what was received gets another one.
  Pacer once(faults_->pacer.draw(~std::uint64_t{0}));
  const std::uint64_t now = base::boot_us();
  once.written(bytes, now, impairment);
  reading_ = reads_buffer_ = true;
  release_read(bytes, end, once.due_us());
}

void Socket::release_read(std::size_t bytes, bool end, std::uint64_t due_us) {
  constexpr std::uint64_t kLookUs = 5'000;  // how often to see whether a fault has ended
  const Impairment impairment = faults_->on(Direction::kIn);
  const bool stuck = impairment.cut || (impairment.large_lost && bytes > kPacketBytes);
  if (stuck || (impairment.any() && base::boot_us() < due_us)) {
    after(kLookUs, [this, bytes, end, due_us] { release_read(bytes, end, due_us); });
    return;
  }
  reading_ = reads_buffer_ = false;
  on_read(bytes, end);
}

// ---- The end ----

void Socket::close(const std::string& why) {
  if (!open_) return;
  open_ = false;
  close_reason_ = why;
  asio::error_code ignored;
  socket_.close(ignored);
  write_buffer_.clear();
  KJ_IF_MAYBE (reader, reader_) {
    auto waiter = kj::mv(*reader);
    reader_ = nullptr;
    waiter->reject(disconnected(why));
  }
  for (Drain& each : std::exchange(drains_, {})) each.fulfiller->reject(disconnected(why));
  closed_fulfiller_->fulfill();
}

}  // namespace net
