// How a member divides the memory that it may take for its state. Any thread.
#pragma once

#include <algorithm>
#include <cstdint>

namespace storage {

struct MemoryBudget {
  static constexpr std::uint64_t kLeastBytes = 32 << 20, kDefaultBytes = 128 << 20;

  std::uint64_t bytes = kDefaultBytes;
  std::uint64_t quota_bytes =
      UINT64_MAX;  // of the state on the disk; a small one keeps memtables small

  /// Of all column families together. As much again is being flushed.
  std::uint64_t memtables_bytes() const { return bytes / 4; }
  /// Of the changes that the state machine has not given to RocksDB yet.
  std::uint64_t write_back_bytes() const { return std::min<std::uint64_t>(bytes / 32, 4 << 20); }
  std::uint64_t block_cache_bytes() const { return bytes / 4 - write_back_bytes(); }
  /// See kv::MetadataCache.
  std::uint64_t metadata_cache_bytes() const { return bytes / 4; }
};

}  // namespace storage
