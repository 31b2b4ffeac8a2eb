#include "storage/state/small_tables.h"

#include <algorithm>

namespace storage {

std::vector<TableRun> runs_to_merge(std::span<const std::uint64_t> sizes, std::uint64_t max_bytes) {
  // RocksDB looks up each table of a compaction while it holds its mutex.
  constexpr std::size_t kMinTables = 8, kMaxTables = 1000;
  std::vector<TableRun> runs;
  for (std::size_t begin = 0; begin < sizes.size();) {
    std::size_t end = begin;
    std::uint64_t bytes = 0, largest = 0;
    for (std::size_t last = begin; last < std::min(sizes.size(), begin + kMaxTables); ++last) {
      bytes += sizes[last];
      largest = std::max(largest, sizes[last]);
      if (bytes > max_bytes) break;
      if (2 * largest <= bytes) end = last + 1;
    }
    const bool is_run = end - begin >= kMinTables;
    if (is_run) runs.push_back({begin, end});
    begin = is_run ? end : begin + 1;
  }
  return runs;
}

}  // namespace storage
