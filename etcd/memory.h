// Counts the memory that the clients of the port hold. Runs on the thread of the port.
#pragma once

#include <cstddef>
#include <utility>

namespace etcd {

/// A bound for the bytes of requests that are not complete, of answers that are being put together,
/// and of answers that clients have not taken, also in the buffers of their sockets. The port has
/// one, and each connection has a smaller one, so that no client can use up all.
class Memory {
 public:
  explicit Memory(std::size_t limit_bytes, Memory* all = nullptr)
      : limit_bytes_(limit_bytes), all_(all) {}
  Memory(const Memory&) = delete;
  Memory& operator=(const Memory&) = delete;
  /// Then whatever needs more is refused.
  bool is_full() const { return bytes_ > limit_bytes_ || (all_ != nullptr && all_->is_full()); }
  /// Then clients that take nothing of their streams lose them.
  bool is_short() const {
    return bytes_ > limit_bytes_ / 2 || (all_ != nullptr && all_->is_short());
  }
  /// Then large events of watches wait, so that they do not fill it.
  bool is_nearly_full() const {
    return bytes_ > limit_bytes_ / 4 * 3 || (all_ != nullptr && all_->is_nearly_full());
  }
  std::size_t bytes() const { return bytes_; }

 private:
  friend class HeldBytes;
  void change(std::size_t from, std::size_t to) {
    bytes_ += to - from;
    if (all_ != nullptr) all_->change(from, to);
  }

  const std::size_t limit_bytes_;
  Memory* const all_;
  std::size_t bytes_ = 0;
};

/// Bytes that count for as long as this exists.
class HeldBytes {
 public:
  explicit HeldBytes(Memory& memory) : memory_(memory) {}
  ~HeldBytes() { set(0); }
  HeldBytes(const HeldBytes&) = delete;
  HeldBytes& operator=(const HeldBytes&) = delete;
  /// `shared_bytes` count only for a connection, since the port counts a SharedText once.
  void set(std::size_t bytes, std::size_t shared_bytes = 0) {
    memory_.change(std::exchange(bytes_, bytes), bytes);
    if (memory_.all_ != nullptr)
      memory_.bytes_ += shared_bytes - std::exchange(shared_bytes_, shared_bytes);
  }

 private:
  Memory& memory_;
  std::size_t bytes_ = 0, shared_bytes_ = 0;
};

}  // namespace etcd
