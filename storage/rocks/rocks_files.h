// What both databases of a member set about RocksDB's own files.
#pragma once

#include <cstdint>

namespace storage {

/// The format of table files. Pinned, because a newer RocksDB has a newer default, which the
/// RocksDB of an earlier release could not read after a rollback.
inline constexpr std::uint32_t kTableFormatVersion = 5;

/// Each flush and compaction adds to the MANIFEST. At this size RocksDB begins a new one, which
/// lists only the live files. Its default of 1 GB is more than a member's volume may have.
inline constexpr std::uint64_t kMaxManifestBytes = 4 << 20;

}  // namespace storage
