// The bytes of an answer, as a queue of pieces. Answers can share a piece. So an event for a
// thousand watches is in memory once, however long their clients take to read it. Runs on the
// thread of the port.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "etcd/memory.h"

namespace etcd {

/// It counts in the memory of the port for as long as it exists.
class SharedText {
 public:
  SharedText(Memory& of_port, std::string text) : text_(std::move(text)), held_(of_port) {
    held_.set(text_.capacity());
  }
  std::string_view view() const { return text_; }

 private:
  const std::string text_;
  HeldBytes held_;
};

class Rope {
 public:
  /// A shorter text is copied, since that costs less than a piece of its own.
  static constexpr std::size_t kPieceBytes = 1024;

  Rope() = default;
  explicit Rope(std::string text) { append(std::move(text)); }

  void append(std::string text);
  void append(std::shared_ptr<const SharedText> text);
  /// Requires: nothing was taken of `more`.
  void append(Rope more);
  /// Moves at most `size` bytes from the front to `to`, and returns how many.
  std::size_t take(std::uint8_t* to, std::size_t size);
  /// Valid until the rope is changed. Requires: nothing was taken.
  std::vector<std::string_view> pieces() const;

  std::size_t size() const { return size_; }
  /// The memory that only this rope holds, and that of the shared pieces. See HeldBytes::set().
  std::size_t own_bytes() const { return own_bytes_ + pieces_.capacity() * sizeof(Piece); }
  std::size_t shared_bytes() const { return shared_bytes_; }

 private:
  struct Piece {
    std::string own;
    std::shared_ptr<const SharedText> shared;
    std::string_view view() const { return shared != nullptr ? shared->view() : own; }
  };

  void copy(std::string_view text);
  void push(Piece piece);
  void pop();

  std::vector<Piece> pieces_;
  std::size_t first_ = 0;  // the pieces before it are gone
  std::size_t taken_ = 0;  // bytes of that piece
  std::size_t size_ = 0, own_bytes_ = 0, shared_bytes_ = 0;
};

}  // namespace etcd
