#include "etcd/rope.h"

#include <algorithm>
#include <cstring>

namespace etcd {

void Rope::append(std::string text) {
  text.size() < kPieceBytes ? copy(text) : push({std::move(text), nullptr});
}

void Rope::append(std::shared_ptr<const SharedText> text) {
  text->view().size() < kPieceBytes ? copy(text->view()) : push({"", std::move(text)});
}

void Rope::append(Rope more) {
  for (Piece& each : more.pieces_)
    each.shared != nullptr ? append(std::move(each.shared)) : append(std::move(each.own));
}

/// A large piece never grows, since that would copy it, and double its memory.
void Rope::copy(std::string_view text) {
  constexpr std::size_t kGrowsBelowBytes = 16 << 10;
  if (text.empty()) return;
  if (pieces_.empty() || pieces_.back().shared != nullptr ||
      pieces_.back().own.size() >= kGrowsBelowBytes)
    return push({std::string(text), nullptr});
  std::string& last = pieces_.back().own;
  own_bytes_ -= last.capacity();
  own_bytes_ += last.append(text).capacity();
  size_ += text.size();
}

void Rope::push(Piece piece) {
  size_ += piece.view().size();
  if (piece.shared != nullptr) {
    shared_bytes_ += piece.view().size();
  } else {
    own_bytes_ += piece.own.capacity();
  }
  pieces_.push_back(std::move(piece));
}

void Rope::pop() {
  const Piece gone = std::move(pieces_[first_++]);
  if (gone.shared != nullptr) {
    shared_bytes_ -= gone.view().size();
  } else {
    own_bytes_ -= gone.own.capacity();
  }
  taken_ = 0;
  if (first_ <= pieces_.size() / 2) return;
  pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<std::ptrdiff_t>(first_));
  first_ = 0;
  if (pieces_.empty()) pieces_ = std::vector<Piece>();
}

std::size_t Rope::take(std::uint8_t* to, std::size_t size) {
  size = std::min(size, size_);
  for (std::size_t left = size; left > 0;) {
    const std::string_view rest = pieces_[first_].view().substr(taken_);
    const std::size_t part = std::min(left, rest.size());
    std::memcpy(to + (size - left), rest.data(), part);
    left -= part;
    taken_ += part;
    if (part == rest.size()) pop();
  }
  size_ -= size;
  return size;
}

std::vector<std::string_view> Rope::pieces() const {
  std::vector<std::string_view> all(pieces_.size());
  std::ranges::transform(pieces_, all.begin(), &Piece::view);
  return all;
}

}  // namespace etcd
