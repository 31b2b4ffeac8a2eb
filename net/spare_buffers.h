// The buffers that the sockets of one loop do not need now. A socket has a buffer only while that
// holds bytes, so an idle connection has none, and a busy one allocates none. Runs on the thread of
// its net::Loop.
#pragma once

#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

#include <asio/execution_context.hpp>

namespace net {

/// asio::use_service() makes the one of a loop.
class SpareBuffers final : public asio::execution_context::service {
 public:
  /// Invariant: its buffers take at most kMaxBytes.
  class Stack {
   public:
    static constexpr std::size_t kMaxBytes = 12 << 20;
    static constexpr std::size_t kMaxBufferBytes = 4 << 20;

    /// The one that was given last, or an empty one.
    std::vector<char> take() {
      if (buffers_.empty()) return {};
      std::vector<char> taken = std::move(buffers_.back());
      buffers_.pop_back();
      bytes_ -= cost(taken);
      return taken;
    }
    void give(std::vector<char> buffer) {
      if (buffer.capacity() == 0 || buffer.capacity() > kMaxBufferBytes) return;
      bytes_ += cost(buffers_.emplace_back(std::move(buffer)));
      for (; bytes_ > kMaxBytes; buffers_.pop_front()) bytes_ -= cost(buffers_.front());
    }

   private:
    static std::size_t cost(const std::vector<char>& buffer) {
      return sizeof(std::vector<char>) + buffer.capacity();
    }

    std::deque<std::vector<char>> buffers_;
    std::size_t bytes_ = 0;
  };

  static inline asio::execution_context::id id;
  explicit SpareBuffers(asio::execution_context& context) : service(context) {}

  // Buffers for reading keep their size, since to enlarge one zeroes it.
  Stack for_reading, for_writing;

 private:
  void shutdown() override {}
};

}  // namespace net
