// A map from hashes to numbers that needs 12 bytes for a cell. A search has tens of millions of
// keys. Two keys with one hash pass for the same, which is too rare to matter.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "base/random.h"

namespace explore {

/// A hash of two numbers, in their order.
inline std::uint64_t mix(std::uint64_t a, std::uint64_t b) {
  return base::Random(a * 0x2545f4914f6cdd1d + b).next();
}

class Table {
 public:
  /// Zero for a new key. The reference lasts until the next call.
  std::uint32_t& operator[](std::uint64_t hash) {
    if (4 * (used_ + 1) > 3 * cells_.size()) grow();
    const std::uint64_t key = hash | 1;  // zero marks a free cell
    Cell& cell = find(key);
    if (cell.key() == 0) {
      cell = {static_cast<std::uint32_t>(key), static_cast<std::uint32_t>(key >> 32), 0};
      ++used_;
    }
    return cell.value;
  }
  std::size_t size_bytes() const { return cells_.size() * sizeof(Cell); }

 private:
  struct Cell {
    std::uint32_t low = 0, high = 0, value = 0;
    std::uint64_t key() const { return std::uint64_t{high} << 32 | low; }
  };
  Cell& find(std::uint64_t key) {
    const std::size_t mask = cells_.size() - 1;
    std::size_t at = (key >> 1) & mask;
    while (cells_[at].key() != 0 && cells_[at].key() != key) at = (at + 1) & mask;
    return cells_[at];
  }
  void grow() {
    const std::vector<Cell> old = std::exchange(cells_, std::vector<Cell>(2 * cells_.size()));
    for (const Cell& cell : old) {
      if (cell.key() != 0) find(cell.key()) = cell;
    }
  }

  std::vector<Cell> cells_ = std::vector<Cell>(1024);
  std::size_t used_ = 0;
};

}  // namespace explore
