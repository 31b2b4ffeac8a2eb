// RocksDB moves a table that overlaps no other to the next level as it is, however small. The
// history is written in order, so each flush of a quiet store would leave tables for good. This
// chooses which of them to merge. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace storage {

/// Neighbours in one level.
struct TableRun {
  std::size_t begin = 0, end = 0;
  bool operator==(const TableRun&) const = default;
};

/// `sizes`: of the tables of a level, in the order of their keys. A run has at most `max_bytes`,
/// and none of its tables has more than half of it. So a row is rewritten only when its table
/// doubles, and not with each new neighbour.
std::vector<TableRun> runs_to_merge(std::span<const std::uint64_t> sizes, std::uint64_t max_bytes);

}  // namespace storage
