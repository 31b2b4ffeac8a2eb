// Finds the claims (log_rows.h) in RocksDB's write-ahead log files. RocksDB's own recovery stops at
// the first damaged record. This reader goes on after it, because the claims in later records show
// that synced data was lost. Any thread.
#pragma once

#include <optional>
#include <string_view>

#include "storage/log/log_rows.h"

namespace storage {

/// The highest claim in any undamaged record of the file; nullopt if there is none. `file` may hold
/// any bytes. Its layout is described in RocksDB's wiki, "Write Ahead Log File Format", and in
/// RocksDB's db/log_format.h.
std::optional<Claim> highest_claim_in_wal(std::string_view file);

/// CRC-32C (Castagnoli) of the bytes, unmasked.
std::uint32_t crc32c(std::string_view bytes);

}  // namespace storage
