// A list to which one only appends, and which keeps its newest items. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>

namespace client::ctl::playground {

/// Each item has a number, which is one higher than that of the item before it.
template <class Item>
class Recent {
 public:
  explicit Recent(std::size_t most) : most_(most) {}

  void add(Item item) {
    items_.push_back(std::move(item));
    if (items_.size() <= most_) return;
    items_.pop_front();
    ++begin_;
  }
  void clear() {
    begin_ = end();
    items_.clear();
  }
  /// The number of the oldest item, and that of the next one.
  std::uint64_t begin() const { return begin_; }
  std::uint64_t end() const { return begin_ + items_.size(); }
  /// Requires: begin() <= number < end().
  Item& at(std::uint64_t number) { return items_[number - begin_]; }
  const Item& at(std::uint64_t number) const { return items_[number - begin_]; }

 private:
  const std::size_t most_;
  std::uint64_t begin_ = 0;
  std::deque<Item> items_;
};

}  // namespace client::ctl::playground
